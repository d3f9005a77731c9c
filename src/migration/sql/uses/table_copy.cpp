#include "migration/sql/uses/table_copy.h"

#include <algorithm>

#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace {

bool has_only_keys(const JsonValue& node, std::initializer_list<std::string_view> keys) {
  return std::ranges::all_of(node, [&](const JsonValue& member) { return std::ranges::count(keys, member.key()) > 0; });
}

// Empty unless the condition is "column IS NOT NULL".
std::string column_with_value(const JsonValue& condition) {
  const JsonValue& test = postgres::child(condition, "NullTest");
  return postgres::view(test, "nulltesttype") == "IS_NOT_NULL" ? postgres::column_of(postgres::child(test, "arg")) : "";
}

}  // namespace

std::optional<TableCopy> read_table_copy(std::string_view statement) {
  using namespace postgres;
  const auto tree = parse_postgres(statement);
  if (!tree) return std::nullopt;
  const JsonValue& insert = child(tree->root(), "InsertStmt");
  const JsonValue& select = child(child(insert, "selectStmt"), "SelectStmt");
  const JsonValue& from = list(select, "fromClause");
  if (from.size() != 1 || !has_only_keys(insert, {"relation", "cols", "selectStmt", "override"}) ||
      !has_only_keys(select, {"targetList", "fromClause", "whereClause", "limitOption", "op"})) {
    return std::nullopt;
  }
  const JsonValue* table = from.front().find("RangeVar");
  if (table == nullptr || child(*table, "alias").contains("colnames")) return std::nullopt;
  TableCopy copy{relation(*table), {}, {}, {}};
  for (const JsonValue& target : list(insert, "cols")) {
    if (child(target, "ResTarget").contains("indirection")) return std::nullopt;
    copy.targets.push_back(text(child(target, "ResTarget"), "name"));
  }
  for (const JsonValue& value : list(select, "targetList"))
    copy.columns.push_back(column_of(child(child(value, "ResTarget"), "val")));
  if (const JsonValue& any = child(child(select, "whereClause"), "BoolExpr"); view(any, "boolop") == "OR_EXPR") {
    for (const JsonValue& test : list(any, "args")) copy.any_not_null.push_back(column_with_value(test));
  } else if (const JsonValue* condition = select.find("whereClause")) {
    copy.any_not_null.push_back(column_with_value(*condition));
  }
  if (std::ranges::count(copy.columns, "") + std::ranges::count(copy.any_not_null, "") > 0) return std::nullopt;
  return copy;
}

}  // namespace syzygy::migration
