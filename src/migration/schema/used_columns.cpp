#include "migration/schema/used_columns.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "migration/schema/schema.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::migration {
namespace {

// An item of FROM.
struct RowSource {
  std::string alias;
  const KnownTable* table = nullptr;  // null: its columns are not known
};

struct NameScope {
  const NameScope* outer = nullptr;
  std::vector<RowSource> sources = {};
  std::set<std::string> with_queries = {};
  bool sees_results = false;  // a bare name may be that of a result column, as in ORDER BY

  [[nodiscard]] bool has_with_query(const std::string& name) const {
    return with_queries.contains(name) || (outer != nullptr && outer->has_with_query(name));
  }
};

// The word before the column's name or *; empty if there is none.
std::string qualifier_of(const JsonValue& fields) {
  return fields.size() < 2 ? "" : postgres::qualified(fields, ObjectKind::kTable, 1).name;
}

// Its recursion is bounded by kParseDepthMax.
class ColumnResolver {
 public:
  ColumnResolver(const Analysis& analysis, const Schema& schema) : analysis_(analysis), schema_(schema) {}

  std::vector<UsedColumn> found;

  void read(const JsonValue& node, const NameScope& scope) {
    node.walk([&](std::string_view key, const JsonValue& inner) {
      if (key == "ColumnRef") read_reference(postgres::list(inner, "fields"), scope);
      if (key == "SelectStmt") {
        read_select(inner, scope);
      } else if (key.ends_with("Stmt") && key != "ReturnStmt") {  // it writes to a table, which hides outer names
        read(inner, {&scope, {RowSource{}}});
      } else {
        return true;
      }
      return false;
    });
  }

 private:
  void read_select(const JsonValue& select, const NameScope& outer) {
    NameScope scope{&outer};
    const JsonValue& queries = postgres::list(postgres::child(select, "withClause"), "ctes");
    for (const JsonValue& query : queries) scope.with_queries.insert(postgres::text(query.front(), "ctename"));
    read(queries, scope);
    if (select.contains("larg")) {
      for (const char* side : {"larg", "rarg"}) read_select(postgres::child(select, side), scope);
      return;
    }
    for (const JsonValue& item : postgres::list(select, "fromClause")) add_source(item, scope);
    for (const JsonValue& target : postgres::list(select, "targetList")) expand_star(target.front(), scope);
    for (const JsonValue& clause : select) {
      const std::string_view key = clause.key();
      scope.sees_results = key == "sortClause" || key == "groupClause" || key == "distinctClause";
      if (key != "withClause" && key != "fromClause") read(clause, scope);
    }
  }

  void add_source(const JsonValue& item, NameScope& scope) {
    const JsonValue& node = item.front();
    const JsonValue& alias = postgres::child(node, "alias");
    RowSource source{postgres::text(alias, "aliasname")};
    if (node.key() == "JoinExpr") {
      add_join(node, scope);
      if (alias.empty()) return;
    } else if (node.key() == "RangeVar") {
      const ObjectName name = postgres::relation(node);
      if (alias.empty()) source.alias = name.name;
      const bool is_query = name.schema.empty() && scope.has_with_query(name.name);
      if (!is_query && !alias.contains("colnames")) source.table = schema_.table(resolved_in(analysis_, name));
    } else {
      read(node, scope);
    }
    scope.sources.push_back(std::move(source));
  }

  void add_join(const JsonValue& join, NameScope& scope) {
    const std::size_t first = scope.sources.size();
    for (const char* side : {"larg", "rarg"}) add_source(postgres::child(join, side), scope);
    const auto joined = std::span(scope.sources).subspan(first);
    for (const std::string& name : postgres::strings(postgres::list(join, "usingClause"))) {
      for (const RowSource& source : joined) note(source, name);
    }
    read(postgres::child(join, "quals"), {scope.outer, {joined.begin(), joined.end()}, scope.with_queries});
  }

  // Elsewhere than in the select list, a * is the whole row, which depends on no column.
  void expand_star(const JsonValue& target, const NameScope& scope) {
    const JsonValue& fields = postgres::list(postgres::child(postgres::child(target, "val"), "ColumnRef"), "fields");
    if (fields.empty() || !fields.back().contains("A_Star")) return;
    for (const RowSource& source : scope.sources) {
      if (source.table == nullptr || (fields.size() > 1 && source.alias != qualifier_of(fields))) continue;
      for (const auto& [name, column] : source.table->columns) note(source, name);
    }
  }

  void read_reference(const JsonValue& fields, const NameScope& innermost) {
    if (fields.empty() || (fields.size() == 1 && innermost.sees_results)) return;
    const std::string name = postgres::string_of(fields.back());
    const std::string qualifier = qualifier_of(fields);
    const auto may_have_it = [&](const RowSource& source) {
      if (!qualifier.empty()) return source.alias == qualifier;
      return source.table == nullptr || source.table->column(name) != nullptr;
    };
    for (const NameScope* scope = &innermost; scope != nullptr; scope = scope->outer) {
      if (std::ranges::none_of(scope->sources, may_have_it)) continue;
      // If an unknown source had the name too, the server would have rejected it as ambiguous.
      for (const RowSource& source : scope->sources) {
        if (may_have_it(source)) note(source, name);
      }
      return;
    }
  }

  void note(const RowSource& source, const std::string& name) {
    if (source.table != nullptr && source.table->column(name) != nullptr) found.push_back({source.table->name, name});
  }

  const Analysis& analysis_;
  const Schema& schema_;
};

}  // namespace

ObjectName resolved_in(const Analysis& analysis, const ObjectName& written) {
  const auto found = std::ranges::find_if(
      analysis.names, [&](const ObjectName& name) { return name.name == written.name && name.kind == written.kind; });
  return written.schema.empty() && found != analysis.names.end() && std::ranges::count(analysis.names, written) == 0
             ? *found
             : written;
}

std::vector<UsedColumn> used_columns(const JsonValue& node, const ObjectName& row, const Analysis& analysis,
                                     const Schema& schema) {
  NameScope scope;
  if (!row.name.empty()) {
    const KnownTable* table = schema.table(row);
    scope.sources = {{row.name, table}, {"new", table}, {"old", table}};
  }
  ColumnResolver resolver(analysis, schema);
  resolver.read(node, scope);
  return std::move(resolver.found);
}

}  // namespace syzygy::migration
