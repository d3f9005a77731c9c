#include "migration/sql/postgres/views.h"

#include <map>
#include <optional>
#include <set>

namespace syzygy::migration::postgres {
namespace {

// The name that the server gives a result column without AS; empty if unknown.
std::string own_name(const JsonValue& expression) {
  const JsonValue& names = expression.contains("FuncCall") ? list(child(expression, "FuncCall"), "funcname")
                                                           : list(child(expression, "ColumnRef"), "fields");
  return names.empty() ? std::string() : string_of(names.back());
}

std::vector<std::string> listed_columns(const JsonValue& query) {
  const JsonValue* select = &child(query, "SelectStmt");
  while (select->contains("larg")) select = &child(*select, "larg");  // a UNION's first branch names the columns
  std::vector<std::string> columns;
  for (const auto& item : list(*select, "targetList")) {
    const auto& target = child(item, "ResTarget");
    std::string name = text(target, "name");
    if (name.empty()) name = own_name(child(target, "val"));
    if (name.empty()) return {};
    columns.push_back(std::move(name));
  }
  return columns;
}

struct ResultColumns {
  std::set<std::string> named;
  std::set<ObjectName> all_of;
  bool known = true;

  void add(const ResultColumns& more) {
    named.insert(more.named.begin(), more.named.end());
    all_of.insert(more.all_of.begin(), more.all_of.end());
    known = known && more.known;
  }
};

ResultColumns unknown_columns() { return {{}, {}, false}; }

// One SELECT, which sees the WITH queries of those around it.
class SelectScope {
 public:
  SelectScope(const JsonValue& select, const SelectScope* outer) : select_(select), outer_(outer) {
    for (const JsonValue& item : list(child(select, "withClause"), "ctes")) {
      const JsonValue& query = child(item, "CommonTableExpr");
      with_[text(query, "ctename")] =
          query.contains("aliascolnames") ? unknown_columns() : columns_of_nested(child(query, "ctequery"));
    }
  }

  [[nodiscard]] ResultColumns columns() const {
    if (select_.contains("larg")) return SelectScope(child(select_, "larg"), this).columns();
    ResultColumns result;
    std::set<std::string> starred;  // the names before .*; "" for a * alone
    for (const JsonValue& item : list(select_, "targetList")) {
      const JsonValue& target = child(item, "ResTarget");
      const JsonValue* value = &child(target, "val");
      const JsonValue& fields = list(child(*value, "ColumnRef"), "fields");
      if (!fields.empty() && fields.back().contains("A_Star")) {
        starred.insert(fields.size() == 1 ? "" : qualified(fields, ObjectKind::kTable, 1).name);
        continue;
      }
      while (value->contains("TypeCast")) value = &child(child(*value, "TypeCast"), "arg");
      result.named.insert(target.contains("name") ? text(target, "name") : own_name(*value));
    }
    const bool all = starred.erase("") > 0;
    for (const JsonValue& source : list(select_, "fromClause")) add_starred(source, all, starred, result);
    result.known = result.known && starred.empty() && !result.named.contains("") && select_.contains("targetList");
    return result;
  }

 private:
  [[nodiscard]] ResultColumns columns_of_nested(const JsonValue& query) const {
    return SelectScope(child(query, "SelectStmt"), this).columns();
  }

  [[nodiscard]] ResultColumns columns_of_relation(const JsonValue& range) const {
    const ObjectName name = relation(range);
    for (const SelectScope* scope = this; scope != nullptr && name.schema.empty(); scope = scope->outer_) {
      if (const auto query = scope->with_.find(name.name); query != scope->with_.end()) return query->second;
    }
    return {{}, {name}};
  }

  // Adds the columns of an item of FROM if a * selects them, and removes its name from `starred`.
  void add_starred(const JsonValue& source, bool all, std::set<std::string>& starred, ResultColumns& to) const {
    const JsonValue& node = source.front();
    const JsonValue& alias = child(node, "alias");
    const bool selected = starred.erase(alias.empty() ? text(node, "relname") : text(alias, "aliasname")) > 0 || all;
    if (selected && alias.contains("colnames")) {
      to.known = false;
    } else if (node.key() == "JoinExpr") {
      for (const char* side : {"larg", "rarg"}) add_starred(child(node, side), selected, starred, to);
    } else if (selected) {
      to.add(node.key() == "RangeVar" ? columns_of_relation(node) : columns_of_nested(child(node, "subquery")));
    }
  }

  const JsonValue& select_;
  const SelectScope* outer_;
  std::map<std::string, ResultColumns> with_;
};

}  // namespace

void read_view_columns(const JsonValue& query, const JsonValue& aliases, op::View& created) {
  created.columns = aliases.empty() ? listed_columns(query) : strings(aliases);
  created.selection.named = created.columns;
  if (!created.columns.empty()) return;
  const ResultColumns result = SelectScope(child(query, "SelectStmt"), nullptr).columns();
  if (!result.known) return;
  created.selection = {{result.named.begin(), result.named.end()}, {result.all_of.begin(), result.all_of.end()}};
}

}  // namespace syzygy::migration::postgres
