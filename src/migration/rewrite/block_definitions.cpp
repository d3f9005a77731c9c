#include "migration/rewrite/block_definitions.h"

#include <optional>

namespace syzygy::migration {
namespace {

void append_definitions(std::string_view body, std::vector<std::string>& to) {
  Lexer lexer(Dialect::kPostgres, body);
  std::optional<std::size_t> begin;
  while (const auto token = lexer.next_visible()) {
    if (!begin && begins_definition(*token)) begin = token->offset;
    if (!begin || token->kind != LexemeKind::kSemicolon) continue;
    to.emplace_back(body.substr(*begin, token->offset - *begin));
    begin.reset();
  }
}

}  // namespace

std::vector<std::string> definitions_in_block(std::string_view statement) {
  std::vector<std::string> found;
  Lexer lexer(Dialect::kPostgres, statement);
  while (const auto token = lexer.next_visible()) append_definitions(string_value(*token).value_or(""), found);
  return found;
}

}  // namespace syzygy::migration
