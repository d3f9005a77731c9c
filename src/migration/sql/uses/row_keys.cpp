#include "migration/sql/uses/row_keys.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace postgres {
namespace {

constexpr std::size_t kRowKeysMax = 1'000;

const JsonValue& item_at(const JsonValue& items, std::size_t position) {
  return position < items.size() ? *std::next(items.begin(), static_cast<std::ptrdiff_t>(position))
                                 : child(items, "none");
}

bool selects_star(const JsonValue& target) {
  const JsonValue& fields = list(child(child(child(target, "ResTarget"), "val"), "ColumnRef"), "fields");
  return !fields.empty() && fields.back().contains("A_Star");
}

// Each function that returns a bool adds keys, and says whether those are all. Depths are bounded by kParseDepthMax.
class RowKeyReader {
 public:
  explicit RowKeyReader(const KeyColumn& key) : key_(key) {}

  std::optional<RowKeys> read(const JsonValue& root) && {
    std::size_t named = 0;
    std::size_t keyed = 0;
    root.walk([&](std::string_view kind, const JsonValue& node) {
      if (is_table(node)) ++named;
      if (take_statement(kind, node)) ++keyed;
      return true;
    });
    if (named == 0 || keyed != named || found_.keys.size() > kRowKeysMax) return std::nullopt;
    return std::move(found_);
  }

 private:
  [[nodiscard]] bool is_table(const JsonValue& range_var) const { return view(range_var, "relname") == key_.table; }

  bool take_statement(std::string_view kind, const JsonValue& node) {
    const JsonValue& where = child(node, "whereClause");
    if (const JsonValue& target = child(node, "relation"); is_table(target)) {
      if (kind == "InsertStmt") return take_insert(node);
      return (kind == "DeleteStmt" || kind == "UpdateStmt") && keeps_keys(node) && take_condition(where, target);
    }
    const JsonValue& from = list(node, "fromClause");
    if ((kind != "SelectStmt" && kind != "larg" && kind != "rarg") || from.size() != 1) return false;
    const JsonValue& source = child(from.front(), "RangeVar");
    return is_table(source) && take_condition(where, source);
  }

  [[nodiscard]] bool keeps_keys(const JsonValue& update) const {
    return std::ranges::none_of(list(update, "targetList"), [&](const JsonValue& target) {
      const std::string column = text(child(target, "ResTarget"), "name");
      return column == key_.name || key_.drawn.contains(column);
    });
  }

  bool take_insert(const JsonValue& insert) {
    std::vector<std::string> columns;
    for (const JsonValue& column : list(insert, "cols")) columns.push_back(text(child(column, "ResTarget"), "name"));
    if (columns.empty()) columns = key_.columns;
    const auto is_drawn = [&](const std::string& column) { return key_.drawn.contains(column); };
    const auto key = std::ranges::find(columns, key_.name);
    found_.inserts = true;
    return key != columns.end() && std::ranges::none_of(columns, is_drawn) &&
           keeps_keys(child(insert, "onConflictClause")) &&
           take_output(child(child(insert, "selectStmt"), "SelectStmt"),
                       static_cast<std::size_t>(key - columns.begin()));
  }

  // The values of one column of a query's result.
  bool take_output(const JsonValue& select, std::size_t position) {
    if (const JsonValue* rows = select.find("valuesLists")) {
      return std::ranges::all_of(*rows, [&](const JsonValue& row) {
        return take_constant(item_at(list(child(row, "List"), "items"), position));
      });
    }
    const JsonValue& targets = list(select, "targetList");
    const JsonValue& from = list(select, "fromClause");
    const JsonValue& source = child(from.size() == 1 ? from.front() : from, "RangeSubselect");
    const JsonValue& inner = child(child(source, "subquery"), "SelectStmt");
    if (std::ranges::any_of(targets, selects_star)) return targets.size() == 1 && take_output(inner, position);
    const JsonValue& value = child(child(item_at(targets, position), "ResTarget"), "val");
    const std::vector<std::string> names = strings(list(child(source, "alias"), "colnames"));
    const auto named = std::ranges::find(names, column_of(value));
    if (named == names.end()) return take_constant(value);
    return take_output(inner, static_cast<std::size_t>(named - names.begin()));
  }

  bool take_condition(const JsonValue& condition, const JsonValue& table) {
    const auto take_part = [&](const JsonValue& part) { return take_condition(part, table); };
    const JsonValue& joined = child(condition, "BoolExpr");
    if (view(joined, "boolop") == "AND_EXPR") return std::ranges::any_of(list(joined, "args"), take_part);
    if (view(joined, "boolop") == "OR_EXPR") return std::ranges::all_of(list(joined, "args"), take_part);

    const JsonValue& compared = child(condition, "A_Expr");
    if (strings(list(compared, "name")) != std::vector<std::string>{"="}) return false;
    const std::string_view kind = view(compared, "kind");
    const JsonValue& left = child(compared, "lexpr");
    const JsonValue& right = child(compared, "rexpr");
    if (kind == "AEXPR_OP")
      return (is_key(left, table) && take_constant(right)) || (is_key(right, table) && take_constant(left));
    const JsonValue& items =
        kind == "AEXPR_OP_ANY" ? list(child(right, "A_ArrayExpr"), "elements") : list(child(right, "List"), "items");
    return is_key(left, table) && !items.empty() &&
           std::ranges::all_of(items, [&](const JsonValue& item) { return take_constant(item); });
  }

  [[nodiscard]] bool is_key(const JsonValue& expression, const JsonValue& table) const {
    const JsonValue& alias = child(table, "alias");
    const std::vector<std::string> fields = strings(list(child(expression, "ColumnRef"), "fields"));
    const std::vector<std::string> qualified{alias.empty() ? key_.table : text(alias, "aliasname"), key_.name};
    return !alias.contains("colnames") && (fields == std::vector{key_.name} || fields == qualified);
  }

  bool take_constant(const JsonValue& expression) {
    const JsonValue& constant = child(expression, "A_Const");
    if (!constant.contains(key_.is_integer ? "ival" : "sval")) return false;
    std::string key = key_.is_integer ? std::to_string(number(child(constant, "ival"), "ival"))
                                      : text(child(constant, "sval"), "sval");
    key.erase(key.find_last_not_of(' ') + 1);  // varchar(n) cuts trailing spaces off
    found_.keys.insert(std::move(key));
    return true;
  }

  const KeyColumn& key_;
  RowKeys found_;
};

}  // namespace
}  // namespace postgres

std::optional<RowKeys> row_keys_of(std::string_view statement, const KeyColumn& key) {
  const auto tree = parse_postgres(statement);
  if (!tree) return std::nullopt;
  return postgres::RowKeyReader(key).read(tree->root());
}

}  // namespace syzygy::migration
