#include "migration/sql/editing/row_lookup.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "migration/sql/editing/update_text.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/text/tokens.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration {
namespace {

// Also a total, which later rows change.
bool may_invent_value(const std::string& sql) {
  static constexpr auto kKeywords = std::to_array<std::string_view>({"CASE", "COALESCE", "EXISTS", "OVER"});
  static constexpr auto kFunctions = std::to_array<std::string_view>({"avg", "count", "greatest", "least", "sum"});
  const auto has_keyword = [&](std::string_view keyword) {
    return find_keyword(Dialect::kPostgres, sql, keyword) != std::string::npos;
  };
  const auto summarizes = [](const std::string& function) {
    return std::ranges::count(kFunctions, function) > 0 || function.ends_with("_agg");
  };
  return std::ranges::any_of(kKeywords, has_keyword) ||
         std::ranges::any_of(references_of(Dialect::kPostgres, sql).functions, summarizes);
}

bool is_scalar_subquery(const JsonValue& value) {
  const JsonValue* inner = &value;
  while (inner->contains("TypeCast")) inner = &postgres::child(postgres::child(*inner, "TypeCast"), "arg");
  return postgres::view(postgres::child(*inner, "SubLink"), "subLinkType") == "EXPR_SUBLINK";
}

bool assigns_scalar_subquery(const JsonValue& update, const std::string& column) {
  for (const JsonValue& item : postgres::list(update, "targetList")) {
    const JsonValue& target = postgres::child(item, "ResTarget");
    if (postgres::view(target, "name") == column) return is_scalar_subquery(postgres::child(target, "val"));
  }
  return false;
}

}  // namespace

std::optional<std::string> lookup_for_new_row(const std::string& statement, const std::string& column) {
  const std::optional<UpdateText> text = read_update_text(statement);
  const auto tree = parse_postgres(statement);
  if (!text || !tree) return std::nullopt;
  const auto assignment = std::ranges::find(text->assignments, column, &UpdateText::Assignment::column);
  if (assignment == text->assignments.end()) return std::nullopt;
  // As it is written, because a subquery needs its qualified names.
  const std::string value = assignment->written.substr(TokenList(Dialect::kPostgres, assignment->written)[2].offset);
  const JsonValue& update = postgres::child(tree->root(), "UpdateStmt");
  const bool joins = update.contains("fromClause");
  if (!(joins || assigns_scalar_subquery(update, column)) || may_invent_value(joins ? value + " " + text->tail : value))
    return std::nullopt;

  const JsonValue& table = postgres::child(update, "relation");
  const std::string alias = table.contains("alias") ? postgres::text(postgres::child(table, "alias"), "aliasname")
                                                    : postgres::text(table, "relname");
  std::string query = fmt::format("SELECT {} FROM (SELECT NEW.*) AS {}", value, sql_name(alias));
  if (joins) return query + "," + text->tail.substr(std::string_view("FROM").size());
  return text->tail.empty() ? query : query + " " + text->tail;
}

}  // namespace syzygy::migration
