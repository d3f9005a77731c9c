#include "db/postgres/split_support.h"

#include <cstdlib>

#include "db/postgres/message.h"
#include "migration/rewrite/sql/bridge.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::db {

Sql<TableLayout> PostgresSplitSupport::read_layout(const std::string& table) {
  auto rows = SYZYGY_TRY(db_.query(
      "select coalesce(pg_catalog.max(pg_catalog.pg_relation_size(part)), 0) / "
      "pg_catalog.current_setting('block_size')::bigint, (select oid from pg_catalog.pg_database where datname = "
      "pg_catalog.current_database()) || pg_catalog.string_agg(' ' || part::pg_catalog.oid || ':' || "
      "coalesce(pg_catalog.pg_relation_filenode(part), 0), '' order by part::pg_catalog.oid), "
      "pg_catalog.current_setting('server_version_num')::int >= 140000, "
      "pg_catalog.current_setting('block_size')::int / 28 "
      "from (select $1::pg_catalog.regclass as part "
      "union select relid from pg_catalog.pg_partition_tree($1::pg_catalog.regclass)) parts",
      {table}));
  const Row& row = rows.front();
  return TableLayout{std::strtoull(row[0].c_str(), nullptr, 10), row[1], row[2] == "t", row[3]};
}

Sql<migration::FillStatement> PostgresSplitSupport::choose_fill(const migration::Backfill& backfill) {
  if (migration::only_touches(backfill)) {
    const Rows functions =
        SYZYGY_TRY(db_.query("select prosrc from pg_catalog.pg_trigger join pg_catalog.pg_proc p on p.oid = tgfoid "
                             "where tgrelid = $1::pg_catalog.regclass and tgname ~ '^!syzygy_' and tgenabled = 'A'",
                             {backfill.table}));
    for (const Row& function : functions) {
      if (const auto insert = migration::child_insert(backfill, function[0])) return *insert;
    }
  }
  return migration::FillStatement{"UPDATE " + backfill.table + " SET " + backfill.set};
}

Sql<SideEffects> PostgresSplitSupport::read_side_effects(const migration::Backfill& backfill, bool skips_triggers) {
  const auto assignment = migration::match_sql(backfill.set, "{column} = {value}");
  const std::string column = assignment ? assignment->at("column") : backfill.set;
  auto rows = SYZYGY_TRY(db_.query(
      R"(select pg_catalog.string_agg(distinct pg_catalog.quote_ident(tgname), ', ')
    filter (where tgname !~ '^[!~]?syzygy_' and tgtype & 16 <> 0 and tgattr::text = '' and tgenabled::text in ($3, 'A')),
  pg_catalog.row_security_active($1::pg_catalog.regclass),
  pg_catalog.min(tgfoid::pg_catalog.regprocedure::text)
    filter (where tgname ~ '^~?syzygy_' and pg_catalog.strpos(prosrc, 'NEW.' || $2 || ' :=') > 0)
from pg_catalog.pg_trigger join pg_catalog.pg_proc p on p.oid = tgfoid
where not tgisinternal and tgrelid in
  (select $1::pg_catalog.regclass union select relid from pg_catalog.pg_partition_tree($1::pg_catalog.regclass)))",
      {backfill.table, column, skips_triggers ? "R" : "O"}));
  const Row& row = rows.front();
  SideEffects effects{row[0], row[1] == "t", {}};
  if (!row[2].empty()) effects.bridge_removal = migration::abandon_advice(backfill.table, column, row[2]);
  return effects;
}

// The statement is tried, because hosted services grant it in ways that the catalog does not show.
Sql<std::string> PostgresSplitSupport::grant_to_skip_triggers() {
  const auto all = SYZYGY_TRY(db_.query_all(
      {{as_do_block("begin set local session_replication_role from current; exception when insufficient_privilege then "
                    "perform pg_catalog.set_config('syzygy.refused_role', pg_catalog.quote_ident(current_user), true); "
                    "end")},
       {"select pg_catalog.current_setting('syzygy.refused_role', true)"}}));
  const std::string& role = all.back().front()[0];
  return role.empty() ? "" : "GRANT SET ON PARAMETER session_replication_role TO " + role;
}

Sql<void> PostgresSplitSupport::skip_triggers(bool skip) {
  return db_.write({std::string("set local session_replication_role to ") + (skip ? "replica" : "default")});
}

std::string PostgresSplitSupport::in_pages(const TableLayout& layout, std::uint64_t from, std::uint64_t end) const {
  const std::string first = std::to_string(from);
  if (layout.scans_ranges) {
    return "ctid >= '(" + first + ",0)'::pg_catalog.tid AND ctid < '(" + std::to_string(end) + ",0)'::pg_catalog.tid";
  }
  return "ctid = ANY (ARRAY(SELECT pg_catalog.format('(%s,%s)', page, item)::pg_catalog.tid FROM "
         "pg_catalog.generate_series(" +
         first + ", " + std::to_string(end - 1) + ") AS page, pg_catalog.generate_series(1, " + layout.rows_per_page +
         ") AS item))";
}

Sql<bool> PostgresSplitSupport::holds_data(const migration::ObjectName& table, const std::string& column) {
  const std::string name = migration::sql_name(table);
  const Rows columns = SYZYGY_TRY(db_.query(
      "select 1 from pg_catalog.pg_attribute where attrelid = to_regclass($1) and $2::text in ('', attname::text)",
      {name, column}));
  if (columns.empty()) return false;
  const std::string condition = column.empty() ? "" : " where num_nonnulls(" + migration::sql_name(column) + ") > 0";
  const Rows found = SYZYGY_TRY(db_.query(
      "select 1 where row_security_active($1::text) or exists (select from " + name + condition + ")", {name}));
  return !found.empty();
}

// The index of a constraint is unique, or that of an exclusion constraint.
Sql<std::optional<SplitSupport::IndexState>> PostgresSplitSupport::index_state(const migration::ObjectName& index) {
  const Rows found = SYZYGY_TRY(db_.query(
      "select not (indisunique or indisexclusion), indisvalid "
      "from pg_catalog.to_regclass($1) id left join pg_catalog.pg_index on indexrelid = id where id is not null",
      {migration::sql_name(index)}));
  if (found.empty()) return std::nullopt;
  return IndexState{.is_plain = found.front()[0] == "t", .is_valid = found.front()[1] == "t"};
}

}  // namespace syzygy::db
