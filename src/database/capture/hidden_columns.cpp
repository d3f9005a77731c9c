#include "capture/hidden_columns.h"

#include <algorithm>
#include <set>

#include "db/quote.h"
#include "migration/schema/replay.h"

namespace syzygy::capture {
namespace {

// Like the initializer, it also looks for a listed name on the search path. That is where a tenant has its tables.
std::string live_columns_sql(const ListedColumns& listed) {
  std::string names = "null";
  for (const auto& [table, columns] : listed) names += ", " + db::quoted_literal(table);
  return "with listed (name) as (select pg_catalog.unnest(array[" + names + R"sql(]))
select case when qualified in (table listed) then qualified else relname end,
       case when qualified in (table listed) then nspname else '' end, relname, attname
  from pg_catalog.pg_class c
  join pg_catalog.pg_namespace n on n.oid = relnamespace
  cross join pg_catalog.concat(nspname, '.', relname) qualified
  join pg_catalog.pg_attribute on attrelid = c.oid and attnum > 0 and not attisdropped
  where relkind in ('r', 'p', 'v', 'm', 'f')
    and (qualified in (table listed) or relname::text in (table listed) and pg_catalog.pg_table_is_visible(c.oid))
  order by 1, 4)sql";
}

migration::Schema schema_of_applied(const std::vector<migration::Migration>& directory,
                                    const migration::MigrationPlan& remaining) {
  std::set<StepId> pending;
  for (const Step& step : remaining.plan.steps) pending.insert(step.id);
  migration::Schema schema;
  for (const migration::Migration& file : directory) {
    if (pending.contains(file.id)) continue;
    migration::replay(migration::Dialect::kPostgres, statements_of(migration::Dialect::kPostgres, file.up), schema);
  }
  return schema;
}

// The schema lacks a column that dynamic SQL has added, and those of a view that selects a star.
bool is_removed_by(const migration::PlannedStep& step, const HiddenColumn& column) {
  namespace op = migration::op;
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    for (const migration::Action& action : step.analyses[i].actions) {
      if (action.object.name != column.relation.name || !is_relation(action.object.kind)) continue;
      if (action.is<op::Drop, op::RenameObject>()) return true;
      if (action.is<op::DropColumn, op::RenameColumn>() && action.part == column.name) return true;
    }
  }
  return false;
}

}  // namespace

Result<std::vector<HiddenColumn>> read_hidden_columns(db::Driver& db, const ListedColumns& listed) {
  SYZYGY_TRY(db.connect());
  const db::Sql<void> begun = db.begin_read();
  const db::Sql<db::Rows> rows = begun ? db.query(live_columns_sql(listed)) : std::unexpected(begun.error());
  db.rollback();
  if (!rows) return std::unexpected(db::to_error(rows.error(), db, "read the columns of the application's tables"));
  std::vector<HiddenColumn> hidden;
  for (const db::Row& row : *rows) {
    const auto own = listed.find(row[0]);
    if (own == listed.end() || own->second.contains(row[3])) continue;
    hidden.push_back({row[0], {migration::ObjectKind::kTable, row[1], row[2]}, row[3]});
  }
  return hidden;
}

std::vector<HiddenColumn> unexplained_among(std::vector<HiddenColumn> hidden,
                                            const std::vector<migration::Migration>& directory,
                                            const migration::MigrationPlan& remaining) {
  std::erase_if(hidden, [&](const HiddenColumn& column) {
    return std::ranges::any_of(remaining.steps,
                               [&](const migration::PlannedStep& step) { return is_removed_by(step, column); });
  });
  if (hidden.empty() || remaining.steps.empty()) return hidden;
  // A pending step may also remove a column through a parent table, a cascade or a table's new name.
  const migration::Schema schema = schema_of_applied(directory, remaining);
  std::erase_if(hidden,
                [&](const HiddenColumn& column) { return schema.column(column.relation, column.name) != nullptr; });
  return hidden;
}

}  // namespace syzygy::capture
