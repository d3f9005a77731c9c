#include "migration/sql/editing/conflict_target.h"

#include <cstddef>
#include <vector>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

// The name after the first such keyword.
std::string table_after(const TokenList& tokens, std::string_view keyword) {
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens[i].is(keyword)) continue;
    i += tokens[i + 1].is("ONLY") ? 2 : 1;
    return tokens.is_name(i) ? tokens.qualified_name(i).name : "";
  }
  return "";
}

bool is_constant_at(const TokenList& tokens, std::size_t i) {
  if (tokens[i].kind == LexemeKind::kString || tokens[i].kind == LexemeKind::kNumber) return true;
  return tokens.is_any(i, {"TRUE", "FALSE"}) && !tokens.is_any(i - 1, {"IS", "NOT"});
}

// The token of each constant or parameter number between ON CONFLICT and DO.
std::vector<std::size_t> values_of_conflict_target(const TokenList& tokens) {
  std::vector<std::size_t> values;
  std::size_t i = 0;
  while (i < tokens.size() && !(tokens[i].is("CONFLICT") && tokens[i - 1].is("ON"))) ++i;
  for (; i < tokens.size() && !tokens[i].is("DO"); ++i) {
    if (is_constant_at(tokens, i)) values.push_back(i);
  }
  return values;
}

}  // namespace

std::optional<std::string> with_constants_of_index(std::string_view statement, std::string_view index) {
  if (!index.starts_with("CREATE UNIQUE ")) return std::nullopt;
  const TokenList tokens(Dialect::kPostgres, statement);
  const TokenList definition(Dialect::kPostgres, index);
  if (table_after(tokens, "INTO") != table_after(definition, "ON")) return std::nullopt;
  std::vector<std::string_view> constants;
  for (std::size_t i = 0; i < definition.size(); ++i) {
    if (is_constant_at(definition, i)) constants.push_back(definition[i].text);
  }
  const std::vector<std::size_t> values = values_of_conflict_target(tokens);
  if (values.empty() || values.size() != constants.size()) return std::nullopt;

  std::string text;
  std::size_t copied = 0;
  for (std::size_t n = 0; n < values.size(); ++n) {
    const Lexeme dollar = tokens[values[n] - 1];
    if (dollar.text != "$") continue;
    text.append(statement.substr(copied, dollar.offset - copied)).append(constants[n]);
    copied = tokens[values[n]].end();
  }
  return text.append(statement.substr(copied));
}

}  // namespace syzygy::migration
