#include "migration/sql/generated/guarded_fills.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "migration/sql/text/keywords.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

// The text after token `i` up to one of the keywords, outside any nested CASE. Leaves `i` at that keyword.
std::string take_case_part(const std::string& code, const TokenList& tokens, std::size_t& i,
                           std::initializer_list<std::string_view> keywords) {
  if (i >= tokens.size()) return {};
  const std::size_t begin = tokens[i].end();
  for (int depth = 0; ++i < tokens.size();) {
    if (depth == 0 && tokens.is_any(i, keywords)) return code.substr(begin, tokens[i].offset - begin);
    if (tokens.is_any(i, {"CASE", "END"})) depth += tokens[i].is("CASE") ? 1 : -1;
  }
  return {};
}

}  // namespace

std::vector<RowWrite> guarded_fills_in(std::string_view block) {
  constexpr Dialect kPostgres = Dialect::kPostgres;
  std::vector<RowWrite> fills;
  for (const std::string& code : string_values(kPostgres, block)) {
    const TokenList tokens(kPostgres, code);
    std::string table;
    for (std::size_t i = 0; i < tokens.size(); ++i) {
      if (tokens[i - 1].is("UPDATE") && tokens.is_name(i)) table = sql_name(tokens.qualified_name(i));
      if (table.empty() || !tokens[i].is("WHEN") || !tokens[i - 1].is("CASE") || tokens[i - 2].text != "=") continue;
      const std::string update = "UPDATE " + table + " SET " + std::string(tokens[i - 3].text) + " = ";
      const std::string condition = take_case_part(code, tokens, i, {"THEN"});
      const std::string value = take_case_part(code, tokens, i, {"WHEN", "ELSE", "END"});
      const auto others = names_in(kPostgres, tokens[i].is("END") ? "" : take_case_part(code, tokens, i, {"END"}));
      std::ranges::copy_if(
          row_writes_of(kPostgres, update + value + " WHERE " + condition).writes, std::back_inserter(fills),
          [&](const RowWrite& fill) { return std::ranges::find_first_of(others, fill.value.columns) == others.end(); });
    }
  }
  return fills;
}

}  // namespace syzygy::migration
