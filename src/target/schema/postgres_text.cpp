#include "schema/postgres_text.h"

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/sql/lexer.h"

namespace syzygy::schema {
namespace {

using migration::Lexeme;
using migration::LexemeKind;

// The types whose name in SQL is not the one that a column gets from them.
constexpr std::array<std::pair<std::string_view, std::string_view>, 13> kInternalTypeNames{{
    {"character varying", "varchar"},
    {"character", "bpchar"},
    {"bit varying", "varbit"},
    {"boolean", "bool"},
    {"smallint", "int2"},
    {"integer", "int4"},
    {"bigint", "int8"},
    {"real", "float4"},
    {"double precision", "float8"},
    {"timestamp with time zone", "timestamptz"},
    {"timestamp without time zone", "timestamp"},
    {"time with time zone", "timetz"},
    {"time without time zone", "time"},
}};

std::string_view unquoted(std::string_view name) {
  return name.size() > 2 && name.front() == '"' ? name.substr(1, name.size() - 2) : name;
}

// Edits the text token by token. Each rewrite looks at the original tokens.
class Rewriter {
 public:
  explicit Rewriter(std::string_view text) : text_(text) {
    migration::Lexer lexer(migration::Dialect::kPostgres, text);
    while (const auto token = lexer.next()) tokens_.push_back(*token);
  }

  [[nodiscard]] std::size_t size() const { return tokens_.size(); }
  [[nodiscard]] const Lexeme& token(std::size_t at) const { return tokens_[at]; }
  [[nodiscard]] bool has(std::size_t at, std::string_view text) const {
    return at < size() && tokens_[at].text == text;
  }
  [[nodiscard]] bool has_cast(std::size_t at) const { return has(at, ":") && has(at + 1, ":"); }
  [[nodiscard]] std::string_view text_of(std::size_t from, std::size_t end) const {
    return text_.substr(tokens_[from].offset, tokens_[end - 1].end() - tokens_[from].offset);
  }

  // The end of the type name that begins at this token, without its modifier and brackets.
  [[nodiscard]] std::size_t end_of_type(std::size_t at) const {
    if (at >= size() || (tokens_[at].kind != LexemeKind::kWord && tokens_[at].kind != LexemeKind::kQuotedName))
      return at;
    if (has(at + 1, ".") && at + 2 < size()) return at + 3;
    std::size_t end = at + 1;
    const auto continues = [&](std::string_view word) { return has(end, word); };
    while (std::ranges::any_of(std::array{"varying", "precision", "with", "without", "time", "zone"}, continues)) ++end;
    return end;
  }

  void insert_after(std::size_t at, std::string_view text) { edits_[tokens_[at].end()].inserted += text; }
  // Also removes the blanks before the first token.
  void remove(std::size_t from, std::size_t end) { edits_[tokens_[from - 1].end()].resume = tokens_[end - 1].end(); }

  [[nodiscard]] std::string result() const {
    std::string text;
    std::size_t copied = 0;
    for (const auto& [offset, edit] : edits_) {
      if (offset > copied) text += text_.substr(copied, offset - copied);
      text += edit.inserted;
      copied = std::max({copied, offset, edit.resume});
    }
    return text.append(text_.substr(copied));
  }

 private:
  struct Edit {
    std::string inserted;
    std::size_t resume = 0;  // the offset from which the original continues
  };

  std::string_view text_;
  std::vector<Lexeme> tokens_;
  std::map<std::size_t, Edit> edits_;  // by offset
};

std::string with_casts_on_elements(std::string_view text) {
  struct Bracket {
    bool is_array = false;
    std::vector<std::size_t> element_ends = {};
  };
  Rewriter rewriter(text);
  std::vector<Bracket> open;
  for (std::size_t i = 0; i < rewriter.size(); ++i) {
    if (rewriter.has(i, "(") || rewriter.has(i, "[")) {
      open.push_back({i > 0 && rewriter.has(i - 1, "ARRAY") && rewriter.has(i, "[") && !rewriter.has(i + 1, "]")});
    } else if (!open.empty() && rewriter.has(i, ",")) {
      open.back().element_ends.push_back(i - 1);
    } else if (!open.empty() && (rewriter.has(i, ")") || rewriter.has(i, "]"))) {
      Bracket closed = std::move(open.back());
      open.pop_back();
      if (!closed.is_array || !rewriter.has_cast(i + 1)) continue;
      const std::size_t end = rewriter.end_of_type(i + 3);
      if (!rewriter.has(end, "[") || !rewriter.has(end + 1, "]")) continue;
      closed.element_ends.push_back(i - 1);
      for (const std::size_t last : closed.element_ends) rewriter.insert_after(last, rewriter.text_of(i + 1, end));
      rewriter.remove(i + 1, end + 2);
    }
  }
  return rewriter.result();
}

bool is_default_name(std::string_view type, std::string_view last_word, std::string_view name) {
  const auto internal = std::ranges::find(kInternalTypeNames, type, &decltype(kInternalTypeNames)::value_type::first);
  return unquoted(name) == unquoted(internal != kInternalTypeNames.end() ? internal->second : last_word);
}

std::string without_redundant_tokens(std::string_view text) {
  Rewriter rewriter(text);
  for (std::size_t i = 1; i < rewriter.size(); ++i) {
    if (!rewriter.has_cast(i)) continue;
    const std::size_t end = rewriter.end_of_type(i + 2);
    if (end == i + 2) continue;
    const std::string_view type = rewriter.text_of(i + 2, end);
    if (type == "character varying" && rewriter.token(i - 1).kind == LexemeKind::kString && rewriter.has_cast(end) &&
        rewriter.has(end + 2, "text") && !rewriter.has(end + 3, "[")) {
      rewriter.remove(i, end);
    }
    const std::size_t alias = rewriter.has(end, "[") && rewriter.has(end + 1, "]") ? end + 2 : end;
    if (rewriter.has(alias, "AS") && alias + 1 < rewriter.size() &&
        is_default_name(type, rewriter.token(end - 1).text, rewriter.token(alias + 1).text)) {
      rewriter.remove(alias, alias + 2);
    }
  }
  return rewriter.result();
}

}  // namespace

std::string canonical_postgres(std::string definition) {
  if (definition.contains("]::")) definition = with_casts_on_elements(definition);
  if (definition.contains("varying::") || definition.contains(" AS "))
    definition = without_redundant_tokens(definition);
  return definition;
}

}  // namespace syzygy::schema
