#include "migration/sql/uses/row_copies.h"

#include <cstddef>
#include <utility>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

bool expands_row(const TokenList& tokens, std::size_t i) {
  const std::size_t dot = tokens[i + 1].kind == LexemeKind::kClose ? i + 2 : i + 1;  // (NEW).*
  return tokens.is_any(i, {"NEW", "OLD"}) && tokens[dot].text == "." && tokens[dot + 1].text == "*";
}

std::string outside_trigger(const TokenList& tokens, std::size_t i, std::string_view table) {
  if (tokens.is_any(i, {"NEW", "OLD"})) return "(NULL::" + std::string(table) + ")";
  if (tokens.is_any(i, {"TG_LEVEL", "TG_NAME", "TG_OP", "TG_TABLE_NAME", "TG_TABLE_SCHEMA", "TG_WHEN"})) {
    return "NULL::text";
  }
  return std::string(tokens[i].text);
}

}  // namespace

std::vector<std::string> row_copies_in(std::string_view body, std::string_view table) {
  std::vector<std::string> copies;
  const TokenList tokens(Dialect::kPostgres, body);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens[i].is("INSERT") || !tokens[i + 1].is("INTO")) continue;
    std::string insert(tokens[i].text);
    bool copies_row = false;
    for (++i; i < tokens.size(); ++i) {
      if (tokens[i].kind == LexemeKind::kSemicolon || tokens[i].is("RETURNING")) break;
      copies_row = copies_row || expands_row(tokens, i);
      if (tokens[i - 1].end() != tokens[i].offset) insert += ' ';
      insert += outside_trigger(tokens, i, table);
    }
    if (copies_row) copies.push_back(std::move(insert));
  }
  return copies;
}

}  // namespace syzygy::migration
