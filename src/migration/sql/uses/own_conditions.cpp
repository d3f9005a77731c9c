#include "migration/sql/uses/own_conditions.h"

#include <algorithm>
#include <utility>

#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace {

class OwnCondition {
 public:
  explicit OwnCondition(const JsonValue& statement)
      : change_(postgres::child(statement, statement.contains("UpdateStmt") ? "UpdateStmt" : "DeleteStmt")),
        relation_(postgres::child(change_, "relation")) {}

  [[nodiscard]] std::string_view table() const { return postgres::view(relation_, "relname"); }
  [[nodiscard]] const JsonValue& where() const { return postgres::child(change_, "whereClause"); }

  [[nodiscard]] bool requires_null(const JsonValue& condition, const std::set<std::string>& columns) const {
    if (const auto& test = postgres::child(condition, "NullTest"); postgres::view(test, "nulltesttype") == "IS_NULL") {
      return columns.contains(own_column(postgres::child(test, "arg")));
    }
    const auto& joined = postgres::child(condition, "BoolExpr");
    const auto holds = [&](const JsonValue& part) { return requires_null(part, columns); };
    if (postgres::view(joined, "boolop") == "OR_EXPR")
      return std::ranges::all_of(postgres::list(joined, "args"), holds);
    return postgres::view(joined, "boolop") == "AND_EXPR" && std::ranges::any_of(postgres::list(joined, "args"), holds);
  }

  void add_equations(const JsonValue& condition, std::string_view column, std::vector<ColumnPath>& equated) const {
    if (const auto& joined = postgres::child(condition, "BoolExpr"); postgres::view(joined, "boolop") == "AND_EXPR") {
      for (const JsonValue& part : postgres::list(joined, "args")) add_equations(part, column, equated);
    }
    const auto& compared = postgres::child(condition, "A_Expr");
    if (postgres::view(compared, "kind") != "AEXPR_OP") return;
    if (postgres::strings(postgres::list(compared, "name")) != std::vector<std::string>{"="}) return;
    for (const auto& [own, other] : {std::pair{"lexpr", "rexpr"}, std::pair{"rexpr", "lexpr"}}) {
      ColumnPath path = names_of(postgres::child(compared, other));
      if (!path.empty() && own_column(postgres::child(compared, own)) == column) equated.push_back(std::move(path));
    }
  }

 private:
  // Empty unless the expression is a column.
  static ColumnPath names_of(const JsonValue& expression) {
    const JsonValue& fields = postgres::list(postgres::child(expression, "ColumnRef"), "fields");
    const bool plain = std::ranges::all_of(fields, [](const JsonValue& field) { return field.contains("String"); });
    return plain ? postgres::strings(fields) : ColumnPath();
  }

  // If the table has a column that is written without a qualifier, the server accepts no other meaning of that name.
  [[nodiscard]] std::string own_column(const JsonValue& expression) const {
    const ColumnPath names = names_of(expression);
    const std::string_view alias = postgres::view(postgres::child(relation_, "alias"), "aliasname");
    const bool own = names.size() == 1 || (names.size() == 2 && names[0] == (alias.empty() ? table() : alias));
    return own ? names.back() : std::string();
  }

  const JsonValue& change_;
  const JsonValue& relation_;
};

}  // namespace

std::vector<ColumnPath> equated_columns(std::string_view statement, std::string_view column) {
  std::vector<ColumnPath> equated;
  if (const auto tree = parse_postgres(statement)) {
    const OwnCondition condition(tree->root());
    condition.add_equations(condition.where(), column, equated);
  }
  return equated;
}

bool may_select_complete_rows(std::string_view statement, std::string_view table,
                              const std::set<std::string>& columns) {
  const auto tree = parse_postgres(statement);
  if (!tree) return false;
  const OwnCondition condition(tree->root());
  return condition.table() == table && !condition.requires_null(condition.where(), columns);
}

}  // namespace syzygy::migration
