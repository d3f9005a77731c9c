#include "migration/sql/keywords.h"

#include <algorithm>

#include "migration/sql/lexer.h"

namespace syzygy::migration {

std::string_view from_first_token(Dialect dialect, std::string_view text) {
  const auto first = Lexer(dialect, text).next_visible();
  return text.substr(first ? first->offset : text.size());
}

bool has_keyword_at(Dialect dialect, std::string_view text, std::size_t position,
                    std::initializer_list<std::string_view> keywords) {
  Lexer lexer(dialect, text);
  for (std::size_t i = 0; i < position; ++i) lexer.next_visible();
  const Lexeme token = lexer.next_visible().value_or(Lexeme{});
  return std::ranges::any_of(keywords, [&](std::string_view keyword) { return token.is(keyword); });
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

}  // namespace syzygy::migration
