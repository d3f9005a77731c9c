#include "migration/sql/postgres/rows.h"

#include <algorithm>
#include <set>

namespace syzygy::migration::postgres {
namespace {

bool is_constant(const JsonValue& expression) {
  bool constant = !expression.empty() && !expression.contains("ColumnRef");
  expression.walk([&](std::string_view key, const JsonValue&) {
    constant = constant && key != "ColumnRef";
    return constant;
  });
  return constant;
}

bool is_equation(const JsonValue& compared, std::string_view kind) {
  const JsonValue& sign = list(compared, "name");
  return view(compared, "kind") == kind && sign.size() == 1 && view_of(sign.front()) == "=";
}

bool is_nought(const JsonValue& count) {
  const auto& constant = child(count, "A_Const");
  return constant.contains("ival") && !child(constant, "ival").contains("ival");
}

// The column of SELECT max(id) or coalesce(max(id), 0) + 1, which an index answers directly; otherwise empty.
std::vector<std::string> extreme_of(const JsonValue& select) {
  std::vector<std::string> columns;
  bool more = select.contains("groupClause");
  list(select, "targetList").walk([&](std::string_view key, const JsonValue& found) {
    more = more || key == "ColumnRef" || flag(found, "agg_star") || found.contains("over");
    const JsonValue& name = list(found, "funcname");
    if (name.empty() || (view_of(name.back()) != "max" && view_of(name.back()) != "min")) return true;
    for (const JsonValue& argument : list(found, "args")) columns.push_back(column_of(argument));
    return false;
  });
  if (more || columns.size() != 1) columns.clear();
  return columns;
}

// LIMIT 1 of an arbitrary row.
bool takes_any_row(const JsonValue& select) {
  if (number(child(child(child(select, "limitCount"), "A_Const"), "ival"), "ival") != 1) return false;
  bool plain = std::ranges::none_of(
      select, [](const JsonValue& one) { return one.key().ends_with("Clause") && one.key() != "fromClause"; });
  select.walk([&](std::string_view key, const JsonValue&) {
    plain = plain && key != "FuncCall" && key != "SelectStmt" && key != "JoinExpr";
    return plain;
  });
  return plain;
}

// VALUES, or a SELECT without FROM, reads what its subqueries read.
void take_subqueries(const JsonValue& values, op::Query& query) {
  bool keyed = true;
  values.walk([&](std::string_view key, const JsonValue& found) {
    const bool any_row = view(found, "subLinkType") == "EXISTS_SUBLINK" &&
                         !child(child(found, "subselect"), "SelectStmt").contains("whereClause");
    if (key != "SelectStmt") return !any_row;
    op::Query part;
    take_rows(found, RowUse::kStored, part);
    if (!part.reads_rows) return false;
    query.reads_rows = true;
    keyed = keyed && !part.found_by.empty();
    for (std::string& column : part.found_by) {
      if (std::ranges::find(query.found_by, column) == query.found_by.end())
        query.found_by.push_back(std::move(column));
    }
    return false;
  });
  if (!keyed) query.found_by.clear();
}

// The first column that the condition tests with IS NULL, looking through AND and OR.
std::string tested_for_null(const JsonValue& condition) {
  if (const auto& test = child(condition, "NullTest"); view(test, "nulltesttype") == "IS_NULL") {
    return column_of(child(test, "arg"));
  }
  const auto& joined = child(condition, "BoolExpr");
  if (view(joined, "boolop") == "NOT_EXPR") return {};
  for (const auto& part : list(joined, "args")) {
    if (std::string column = tested_for_null(part); !column.empty()) return column;
  }
  return {};
}

// Whether the condition requires a range or, unless it `joins` tables, equality with something that is not a constant.
bool bounds_rows(const JsonValue& condition, bool joins) {
  if (const auto& joined = child(condition, "BoolExpr"); view(joined, "boolop") == "AND_EXPR") {
    return std::ranges::any_of(list(joined, "args"), [&](const JsonValue& part) { return bounds_rows(part, joins); });
  }
  const auto& compared = child(condition, "A_Expr");
  const JsonValue& name = list(compared, "name");
  const std::string_view sign = name.empty() ? std::string_view() : view_of(name.back());
  if (sign == "<" || sign == "<=" || sign == ">" || sign == ">=" || sign.starts_with("BETWEEN")) return true;
  return sign == "=" && !joins && !is_constant(child(compared, "lexpr")) && !is_constant(child(compared, "rexpr"));
}

}  // namespace

std::vector<std::string> filtered_by(const JsonValue& change) {
  std::set<std::string> columns;
  for (const char* clause : {"whereClause", "withClause"}) {
    if (!change.contains(clause)) continue;
    child(change, clause).walk([&](std::string_view key, const JsonValue& found) {
      if (key == "ColumnRef" && !list(found, "fields").empty()) columns.insert(string_of(list(found, "fields").back()));
      return view(found, "nulltesttype") != "IS_NOT_NULL";
    });
  }
  columns.erase("");  // *
  return {columns.begin(), columns.end()};
}

std::string null_filled_by(const JsonValue& update) {
  const auto& where = child(update, "whereClause");
  std::string column = tested_for_null(where);
  if (column.empty() || bounds_rows(where, update.contains("fromClause"))) return {};
  bool limited = false;
  update.walk([&](std::string_view key, const JsonValue&) {
    limited = limited || key == "limitCount";
    return key != "ResTarget";  // a LIMIT in an assigned value bounds nothing
  });
  return limited ? std::string() : column;
}

std::vector<std::string> found_by(const JsonValue& condition) {
  std::vector<std::string> columns;
  if (const auto& joined = child(condition, "BoolExpr"); view(joined, "boolop") == "AND_EXPR") {
    for (const auto& part : list(joined, "args")) {
      for (std::string& column : found_by(part)) columns.push_back(std::move(column));
    }
    return columns;
  }
  if (const auto& either = child(condition, "BoolExpr");
      view(either, "boolop") == "OR_EXPR") {  // columns that every branch constrains
    const JsonValue& sides = list(either, "args");
    for (const auto& side : sides) {
      const std::vector<std::string> its = found_by(side);
      if (&side == &sides.front()) columns = its;
      std::erase_if(columns, [&](const std::string& column) { return std::ranges::find(its, column) == its.end(); });
    }
    return columns;
  }
  const auto& compared = child(condition, "A_Expr");
  const auto& left = child(compared, "lexpr");
  const auto& right = child(compared, "rexpr");
  const bool listed = is_equation(compared, "AEXPR_OP_ANY") && right.contains("A_ArrayExpr");
  if (!listed && !is_equation(compared, "AEXPR_OP") && !is_equation(compared, "AEXPR_IN")) return columns;
  std::string column = is_constant(right) ? column_of(left) : is_constant(left) ? column_of(right) : std::string();
  if (!column.empty()) columns.push_back(std::move(column));
  return columns;
}

bool is_never(const JsonValue& condition) {
  if (const auto& constant = child(condition, "A_Const"); constant.contains("boolval")) {
    return !flag(child(constant, "boolval"), "boolval");
  }
  const auto& compared = child(condition, "A_Expr");
  const auto& left = child(child(compared, "lexpr"), "A_Const");
  const auto& right = child(child(compared, "rexpr"), "A_Const");
  return is_equation(compared, "AEXPR_OP") && left.contains("ival") && right.contains("ival") &&
         number(child(left, "ival"), "ival") != number(child(right, "ival"), "ival");
}

void take_rows(const JsonValue& select, RowUse use, op::Query& query) {
  if (const auto& first = child(select, "larg"); !first.empty()) {  // UNION, INTERSECT, EXCEPT
    for (const char* side : {"larg", "rarg"}) {
      op::Query part;
      take_rows(child(select, side), RowUse::kStored, part);
      query.reads_rows = query.reads_rows || part.reads_rows;
    }
    return;
  }
  if (const JsonValue* values = select.find("valuesLists")) return take_subqueries(*values, query);
  const JsonValue& from = list(select, "fromClause");
  if (from.empty()) return take_subqueries(list(select, "targetList"), query);
  const bool relations = std::ranges::any_of(
      from, [](const JsonValue& one) { return !one.contains("RangeFunction") && !one.contains("RangeTableFunc"); });
  const auto& where = child(select, "whereClause");
  if (!relations || is_never(where) || is_nought(child(select, "limitCount"))) return;
  if (use == RowUse::kReturned && takes_any_row(select)) return;
  query.reads_rows = true;
  if (from.size() == 1 && from.front().contains("RangeVar")) {
    query.found_by = where.empty() ? extreme_of(select) : found_by(where);
  }
}

}  // namespace syzygy::migration::postgres
