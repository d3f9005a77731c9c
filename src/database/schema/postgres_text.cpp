#include "schema/postgres_text.h"

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/sql/text/lexer.h"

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
  [[nodiscard]] bool is_name(std::size_t at) const {
    return at < size() && (tokens_[at].kind == LexemeKind::kWord || tokens_[at].kind == LexemeKind::kQuotedName);
  }
  [[nodiscard]] bool has_cast(std::size_t at) const { return has(at, ":") && has(at + 1, ":"); }
  [[nodiscard]] std::string_view text_of(std::size_t from, std::size_t end) const {
    return text_.substr(tokens_[from].offset, tokens_[end - 1].end() - tokens_[from].offset);
  }

  // The end of the type name that begins at this token, without its modifier and brackets.
  [[nodiscard]] std::size_t end_of_type(std::size_t at) const {
    if (!is_name(at)) return at;
    if (has(at + 1, ".") && at + 2 < size()) return at + 3;
    std::size_t end = at + 1;
    const auto continues = [&](std::string_view word) { return has(end, word); };
    while (std::ranges::any_of(std::array{"varying", "precision", "with", "without", "time", "zone"}, continues)) ++end;
    return end;
  }

  // Whether the parenthesis at this token belongs to the name before it.
  [[nodiscard]] bool opens_arguments(std::size_t at) const {
    return at > 0 && is_name(at - 1) && tokens_[at - 1].end() == tokens_[at].offset;
  }

  void insert_before(std::size_t at, std::string_view text) { edits_[tokens_[at].offset].inserted += text; }
  void insert_after(std::size_t at, std::string_view text) { edits_[tokens_[at].end()].inserted += text; }
  void remove_one(std::size_t at) { edits_[tokens_[at].offset].resume = tokens_[at].end(); }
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

struct ArrayElement {
  std::size_t first = 0;     // its token
  bool is_compound = false;  // even pretty output would put it in parentheses before a cast
};

// `close` is the last token of ARRAY[...], which has these elements.
void move_cast_to_elements(Rewriter& rewriter, const std::vector<ArrayElement>& elements, std::size_t close) {
  const std::size_t array = elements.front().first - 2;
  const bool enclosed =
      array > 0 && rewriter.has(array - 1, "(") && rewriter.has(close + 1, ")") && !rewriter.opens_arguments(array - 1);
  const std::size_t cast = close + (enclosed ? 2 : 1);
  if (!rewriter.has_cast(cast)) return;
  const std::size_t end = rewriter.end_of_type(cast + 2);
  if (!rewriter.has(end, "[") || !rewriter.has(end + 1, "]")) return;
  for (std::size_t i = 0; i < elements.size(); ++i) {
    const std::size_t last = i + 1 < elements.size() ? elements[i + 1].first - 2 : close - 1;
    if (enclosed || elements[i].is_compound) {
      rewriter.insert_before(elements[i].first, "(");
      rewriter.insert_after(last, ")");
    }
    rewriter.insert_after(last, rewriter.text_of(cast, end));
  }
  if (enclosed) rewriter.remove_one(array - 1);
  rewriter.remove(close + 1, end + 2);
}

std::string with_casts_on_elements(std::string_view text) {
  Rewriter rewriter(text);
  std::vector<std::vector<ArrayElement>> open;  // for each bracket; empty unless it is that of an ARRAY
  const auto element_at = [&](std::size_t first) { return ArrayElement{first, rewriter.has(first, "(")}; };
  for (std::size_t i = 0; i < rewriter.size(); ++i) {
    const std::string_view token = rewriter.token(i).text;
    if (token == "(" || token == "[") {
      open.emplace_back();
      const bool is_array = token == "[" && i > 0 && rewriter.has(i - 1, "ARRAY") && !rewriter.has(i + 1, "]");
      if (is_array) open.back().push_back(element_at(i + 1));
    } else if (open.empty()) {
      continue;
    } else if (token == ")" || token == "]") {
      if (!open.back().empty()) move_cast_to_elements(rewriter, open.back(), i);
      open.pop_back();
    } else if (!open.back().empty() && token == ",") {
      open.back().push_back(element_at(i + 1));
    } else if (!open.back().empty() && std::string_view("+-*/<>=~!@#%^&|?").contains(token.front())) {
      open.back().back().is_compound = true;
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
  if (definition.contains("]::") || definition.contains("])::")) definition = with_casts_on_elements(definition);
  if (definition.contains("varying::") || definition.contains(" AS "))
    definition = without_redundant_tokens(definition);
  return definition;
}

}  // namespace syzygy::schema
