#include "migration/sql/text/keywords.h"

#include <algorithm>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {

std::string_view from_first_token(Dialect dialect, std::string_view text) {
  const auto first = Lexer(dialect, text).next_visible();
  return text.substr(first ? first->offset : text.size());
}

bool has_keyword_at(Dialect dialect, std::string_view text, std::size_t position,
                    std::initializer_list<std::string_view> keywords) {
  Lexer lexer(dialect, text);
  for (std::size_t i = 0; i < position; ++i) lexer.next_visible();
  return lexer.next_visible().value_or(Lexeme{}).is_any(keywords);
}

std::size_t find_keyword(Dialect dialect, std::string_view text, std::string_view keyword) {
  Lexer lexer(dialect, text);
  while (const auto token = lexer.next_visible()) {
    if (token->is(keyword)) return token->offset;
  }
  return std::string_view::npos;
}

bool has_any_name(std::string_view text, std::span<const std::string> names, int depth) {
  Lexer lexer(Dialect::kPostgres, text);
  while (const auto token = lexer.next_visible()) {
    const auto is_it = [&](const std::string& name) { return spells(Dialect::kPostgres, *token, name); };
    if (std::ranges::any_of(names, is_it)) return true;
    const auto inner = depth > 0 ? string_value(*token) : std::nullopt;
    if (inner && has_any_name(*inner, names, depth - 1)) return true;
  }
  return false;
}

std::string_view first_token(Dialect dialect, std::string_view text) {
  return Lexer(dialect, text).next_visible().value_or(Lexeme{}).text;
}

bool begins_with(Dialect dialect, std::string_view code, std::initializer_list<std::string_view> keywords) {
  Lexer lexer(dialect, code);
  const auto comes_next = [&](std::string_view keyword) { return lexer.next_visible().value_or(Lexeme{}).is(keyword); };
  return std::ranges::all_of(keywords, comes_next);
}

std::vector<std::string> names_in(Dialect dialect, std::string_view code) {
  std::vector<std::string> names;
  const TokenList tokens(dialect, code);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens.is_name(i)) names.push_back(tokens.name(i));
  }
  return names;
}

bool creates_object(Dialect dialect, std::string_view text, std::string_view kind, std::string_view name) {
  if (name.empty() || !text.contains(name)) return false;
  Lexer lexer(dialect, text);
  while (auto token = lexer.next_visible()) {
    if (!token->is("CREATE")) continue;
    token = lexer.next_visible();
    if (!token || !token->is(kind)) continue;
    while ((token = lexer.next_visible()) && token->kind != LexemeKind::kOpen &&
           token->kind != LexemeKind::kSemicolon) {
      const bool is_name = token->kind == LexemeKind::kWord || token->kind == LexemeKind::kQuotedName;
      if (is_name && name_of(dialect, *token) == name) return true;
      if (token->is("AS")) break;
    }
  }
  return false;
}

bool has_conditions_or_options(std::string_view statement) {
  const TokenList tokens(Dialect::kPostgres, statement);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].is("EXISTS") || (tokens[i].is("WITH") && tokens[i + 1].text == "(")) return true;
  }
  return false;
}

std::vector<std::string> string_values(Dialect dialect, std::string_view code) {
  std::vector<std::string> values;
  Lexer lexer(dialect, code);
  while (const auto token = lexer.next_visible()) {
    if (token->kind != LexemeKind::kString) continue;
    // string_value() does not decode E'...', which is read as written.
    values.push_back(string_value(*token).value_or(std::string(token->text.substr(2, token->text.size() - 3))));
  }
  return values;
}

}  // namespace syzygy::migration
