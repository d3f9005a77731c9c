#include "migration/sql/uses/typed_literals.h"

#include <cstddef>
#include <utility>

#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace {

using postgres::child;
using postgres::list;

class LiteralFinder {
 public:
  explicit LiteralFinder(const JsonValue& root) : table_(postgres::relation(child(root.front(), "relation"))) {
    root.walk([&](std::string_view key, const JsonValue& node) {
      if (key != "view" && node.contains("relname")) tables_.push_back(postgres::relation(node));
      has_other_columns_ = has_other_columns_ || key == "CommonTableExpr" || key == "RangeSubselect" ||
                           key == "RangeFunction" || node.contains("colnames") ||
                           postgres::view(node, "subtype") == "AT_AlterColumnType";
      return true;
    });
    root.walk([&](std::string_view key, const JsonValue& node) { return read(key, node); });
  }

  std::vector<TypedLiteral> literals() && { return std::move(found_); }

 private:
  // Returns whether to read the node's children.
  bool read(std::string_view key, const JsonValue& node) {
    // IF EXISTS and IF NOT EXISTS may skip what they introduce.
    if (postgres::flag(node, "missing_ok") || postgres::flag(node, "if_not_exists")) return false;
    if (key == "TypeCast") add(child(node, "arg"), {.value = "", .type = type_of(node)});
    if (key == "ColumnDef") read_definition(node);
    if (key == "A_Expr" && !has_other_columns_) read_comparison(node);
    if (key == "AlterTableCmd" && postgres::view(node, "subtype") == "AT_ColumnDefault")
      assign(child(node, "def"), table_, node);
    if (key == "UpdateStmt") read_assignments(node, postgres::relation(child(node, "relation")));
    if (key == "InsertStmt") read_insert(node, postgres::relation(child(node, "relation")));
    return true;
  }

  static std::string type_of(const JsonValue& node) { return postgres::type_name(child(node, "typeName")); }

  void read_definition(const JsonValue& column) {
    for (const JsonValue& item : list(column, "constraints")) {
      if (postgres::view(item.front(), "contype") == "CONSTR_DEFAULT")
        add(child(item.front(), "raw_expr"), {.value = "", .type = type_of(column)});
    }
  }

  void read_comparison(const JsonValue& comparison) {
    const std::string_view sign = postgres::view_of(list(comparison, "name").back());
    if (sign != "=" && sign != "<>" && sign != "<" && sign != "<=" && sign != ">" && sign != ">=") return;
    for (const auto& [one, other] : {std::pair{"lexpr", "rexpr"}, std::pair{"rexpr", "lexpr"}}) {
      const std::string column = postgres::column_of(child(comparison, one));
      if (!column.empty()) add(child(comparison, other), {.value = "", .column = column, .tables = tables_});
    }
  }

  void read_assignments(const JsonValue& update, const ObjectName& table) {
    for (const JsonValue& target : list(update, "targetList"))
      assign(child(target.front(), "val"), table, target.front());
  }

  void read_insert(const JsonValue& insert, const ObjectName& table) {
    const auto read_row = [&](const JsonValue& values) {
      const JsonValue& columns = list(insert, "cols");
      if (columns.size() != values.size()) return;
      auto column = columns.begin();
      for (const JsonValue& value : values)
        assign(value.contains("ResTarget") ? child(value.front(), "val") : value, table, (column++)->front());
    };
    const JsonValue& select = child(child(insert, "selectStmt"), "SelectStmt");
    for (const JsonValue& row : list(select, "valuesLists")) read_row(list(row.front(), "items"));
    read_row(list(select, "targetList"));
    read_assignments(child(insert, "onConflictClause"), table);
  }

  void assign(const JsonValue& expression, const ObjectName& table, const JsonValue& target) {
    add(expression, {.value = "", .column = postgres::text(target, "name"), .tables = {table}});
  }

  // Adds the literals that give the expression its value. Its depth is bounded by kParseDepthMax.
  void add(const JsonValue& expression, const TypedLiteral& typed) {
    if (expression.empty()) return;
    const JsonValue& node = expression.front();
    if (node.key() == "A_Const" && node.contains("sval")) {
      add_text(postgres::view(child(node, "sval"), "sval"), typed);
    } else if (node.key() == "List" || node.key() == "A_ArrayExpr") {
      for (const JsonValue& item : list(node, node.key() == "List" ? "items" : "elements")) add(item, typed);
    } else if (!typed.column.empty() && (node.key() == "CaseExpr" || node.key() == "CoalesceExpr")) {
      // Under a cast, these would be text that is converted for each row.
      for (const JsonValue& item : list(node, "args"))
        add(item.contains("CaseWhen") ? child(item.front(), "result") : item, typed);
      add(child(node, "defresult"), typed);
    }
  }

  // 'a', or the array '{a,"b"}'.
  void add_text(std::string_view text, const TypedLiteral& typed) {
    found_.emplace_back(typed).value = text;
    if (!text.starts_with('{') || !text.ends_with('}')) return;
    for (std::size_t at = 0; (at = text.find_first_not_of("{}\", ", at)) != std::string_view::npos;) {
      const std::size_t end = text.find_first_of(text[at - 1] == '"' ? "\"" : ",}", at);
      found_.emplace_back(typed).value = text.substr(at, end - at);
      at = end;
    }
  }

  ObjectName table_;                // of an ALTER TABLE
  std::vector<ObjectName> tables_;  // all that the statement names
  bool has_other_columns_ = false;  // than those that `tables_` have after the statement
  std::vector<TypedLiteral> found_;
};

}  // namespace

std::vector<TypedLiteral> typed_literals(std::string_view statement) {
  const auto tree = parse_postgres(statement);
  if (!tree || tree->root().empty()) return {};
  return LiteralFinder(tree->root()).literals();
}

}  // namespace syzygy::migration
