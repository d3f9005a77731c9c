// tokens.h - the visible tokens of a text, for readers that look ahead and back. The text must outlive them. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {

class TokenList {
 public:
  TokenList(Dialect dialect, std::string_view text) : dialect_(dialect), tokens_(visible_tokens(dialect, text)) {}

  [[nodiscard]] std::size_t size() const { return tokens_.size(); }
  // An empty symbol if `i` is out of range, which includes 0 - 1.
  [[nodiscard]] Lexeme operator[](std::size_t i) const { return i < tokens_.size() ? tokens_[i] : Lexeme{}; }

  [[nodiscard]] bool is_name(std::size_t i) const {
    return (*this)[i].kind == LexemeKind::kWord || (*this)[i].kind == LexemeKind::kQuotedName;
  }
  // One of the uppercase words, and not the last part of a qualified name.
  [[nodiscard]] bool is_any(std::size_t i, std::initializer_list<std::string_view> keywords) const {
    return (*this)[i - 1].text != "." && (*this)[i].is_any(keywords);
  }
  [[nodiscard]] std::string name(std::size_t i) const { return name_of(dialect_, (*this)[i]); }
  // By how much the token changes the depth of parentheses and brackets.
  [[nodiscard]] int nesting(std::size_t i) const {
    const std::string_view text = (*this)[i].text;
    return static_cast<int>(text == "(" || text == "[") - static_cast<int>(text == ")" || text == "]");
  }

  // Reads a.b.c, and leaves `i` at its last part. REQUIRES: is_name(i).
  ObjectName qualified_name(std::size_t& i) const {
    ObjectName found{ObjectKind::kTable, "", name(i)};
    for (; (*this)[i + 1].text == "." && is_name(i + 2); i += 2) found.schema = std::exchange(found.name, name(i + 2));
    return found;
  }

 private:
  Dialect dialect_;
  std::vector<Lexeme> tokens_;
};

}  // namespace syzygy::migration
