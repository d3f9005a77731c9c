// CREATE TABLE and CREATE INDEX.
#include <algorithm>

#include <utility>

#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/rows.h"
#include "migration/sql/postgres/views.h"

namespace syzygy::migration::postgres {
namespace {

// Each column that the expression names.
void add_columns(const JsonValue& expression, std::vector<std::string>& to) {
  const auto note = [&](std::string name) {
    if (!name.empty() && std::ranges::find(to, name) == to.end()) to.push_back(std::move(name));
  };
  note(text(expression, "name"));  // of an index or a partition's key: the column itself
  expression.walk([&](std::string_view key, const JsonValue& found) {
    if (key != "ColumnRef") return true;
    const JsonValue& fields = list(found, "fields");
    if (!fields.empty()) note(string_of(fields.back()));
    return false;
  });
}

// A column's constraints follow it, as elements of their own.
std::vector<Action> elements_of(const ObjectName& table, const JsonValue& elements, const SourceText& source) {
  std::vector<Action> parts;
  parts.reserve(2 * elements.size());  // a column seldom has more than one constraint
  std::size_t position = 0;
  const auto append = [&](Action part) { parts.emplace_back(std::move(part)).position = position; };
  for (const auto& element : elements) {
    if (const auto& column = child(element, "ColumnDef"); !column.empty()) {
      Action added = added_column(table, column, Unenforced::kKeep, source);
      std::vector<Action> constraints = std::exchange(added.as<op::AddColumn>()->parts, {});
      append(std::move(added));
      for (Action& constraint : constraints) append(std::move(constraint));
    }
    if (const auto& constraint = child(element, "Constraint"); !constraint.empty()) {
      append(added_constraint(table, constraint, source));
    }
    ++position;
  }
  return parts;
}

void read_create_table(const JsonValue& node, Reading& analysis) {
  Action& action = add(analysis, op::CreateTable{}, relation(child(node, "relation")));
  action.temporary = is_temporary(child(node, "relation"));
  action.if_exists = flag(node, "if_not_exists");
  for (const auto& element : list(node, "tableElts")) {
    if (const auto& like = child(element, "TableLikeClause"); !like.empty()) {
      action.other = relation(child(like, "relation"));
      action.operation = op::CreateTableLike{};
    }
  }
  if (const JsonValue& parents = list(node, "inhRelations"); !parents.empty()) {
    action.other = relation(child(parents.front(), "RangeVar"));
    action.operation = op::CreateChildTable{};
    if (node.contains("partbound"))
      action.operation = op::CreatePartition{{}, flag(child(node, "partbound"), "is_default")};
  }
  op::CreateTable& table = *action.as<op::CreateTable>();
  table.parts = elements_of(action.object, list(node, "tableElts"), analysis.source);
  table.ends_at_commit = view(node, "oncommit") == "ONCOMMIT_DROP";
  table.partitioned = node.contains("partspec");
  for (const auto& key : list(child(node, "partspec"), "partParams")) {
    add_columns(child(key, "PartitionElem"), table.partition_key);
  }
}

void read_create_foreign_table(const JsonValue& node, Reading& analysis) {
  read_create_table(child(node, "base"), analysis);
}

void read_create_table_as(const JsonValue& node, Reading& analysis) {
  const auto& into = child(node, "into");
  const auto& select = child(child(node, "query"), "SelectStmt");
  op::AsQuery query;
  query.repeated_column = given_twice(select, list(into, "colNames"));
  query.no_data = flag(into, "skipData");
  if (!query.no_data) take_rows(select, RowUse::kStored, query);
  Action& action =
      add(analysis, op::CreateTableAs{{}, query}, relation(child(into, "rel"), kind_of(text(node, "objtype"))));
  action.temporary = is_temporary(child(into, "rel"));
  action.if_exists = flag(node, "if_not_exists");
  action.as<op::CreateTable>()->ends_at_commit = view(into, "onCommit") == "ONCOMMIT_DROP";
  if (action.object.kind == ObjectKind::kMaterializedView) {
    op::View stored;
    if (!query.no_data) read_view_columns(child(node, "query"), list(into, "colNames"), stored);
    action.operation = op::CreateMaterializedView{stored, query};
  }
  add_inner_changes(node, analysis);
}

void read_index(const JsonValue& node, Reading& analysis) {
  op::CreateIndex index;
  index.method = text(node, "accessMethod");
  index.body = index_body(analysis.source);
  if (!node.contains("idxname")) index.name_parts = index_name_parts(node);
  if (flag(node, "unique")) {
    index.kind = ConstraintKind::kUnique;
    index.null_passes = !flag(node, "nulls_not_distinct");
  }
  for (const auto& item : list(node, "indexParams")) {
    const auto& element = child(item, "IndexElem");
    index.columns.push_back(text(element, "name"));
    for (const auto& word : list(element, "opclass")) index.method += ' ' + string_of(word);
    if (!index.columns.back().empty()) continue;
    add_columns(element, index.computed_from);
    if (index.null_passes) index.spared_by.push_back(null_with(child(element, "expr")));
  }
  for (const auto& item : list(node, "indexIncludingParams")) {
    index.included.push_back(text(child(item, "IndexElem"), "name"));
  }
  if (const auto& where = child(node, "whereClause"); !where.empty()) {
    add_columns(where, index.computed_from);
    index.check = condition_text(where);
    index.spared_by.push_back(left_out_with(where));
  }
  std::erase(index.spared_by, "");
  const ObjectName table = relation(child(node, "relation"));
  Action& action = add(analysis, std::move(index), {ObjectKind::kIndex, table.schema, text(node, "idxname")});
  action.on = table;
  action.only = is_only(child(node, "relation"));
  action.concurrently = flag(node, "concurrent");
  action.if_exists = flag(node, "if_not_exists");
  if (action.concurrently) refused_in_transaction(analysis, "CREATE INDEX CONCURRENTLY");
}

}  // namespace

Family tables() {
  return {

      {"CreateStmt", read_create_table},
      {"CreateForeignTableStmt", read_create_foreign_table},
      {"CreateTableAsStmt", read_create_table_as},
      {"IndexStmt", read_index},
  };
}

}  // namespace syzygy::migration::postgres
