#include "db/postgres/backfilling.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "db/postgres/message.h"
#include "db/quote.h"
#include "db/shared_sql.h"
#include "migration/sql/postgres/json.h"

namespace syzygy::db {
namespace {

constexpr std::uint64_t kCountedRowsMax = 100'000;  // a larger table is estimated
constexpr Duration kUserQueryMax{5'000};
constexpr std::size_t kPlanDepthMax = 100;

// "$user" is resolved now, because a worker may connect as another role. Compiling a plan takes longer than a batch.
constexpr const char* kSettingsQuery = R"(
select 'select ' || pg_catalog.string_agg(pg_catalog.format('pg_catalog.set_config(%L, %L, true)', name, value), ', ')
from (values ('search_path', (select coalesce(pg_catalog.string_agg(pg_catalog.quote_ident(s), ', '), '')
                              from pg_catalog.unnest(pg_catalog.current_schemas(false)) s)),
  ('TimeZone', pg_catalog.current_setting('TimeZone')), ('DateStyle', pg_catalog.current_setting('DateStyle')),
  ('IntervalStyle', pg_catalog.current_setting('IntervalStyle')), ('row_security', 'off'), ('jit', 'off')
) as settings (name, value))";

// The relations that share rows with the table $1: itself, its partitions and its ancestors.
constexpr const char* kWithFamily = R"(
with recursive ancestors (id) as (select $1::pg_catalog.regclass::pg_catalog.oid
    union select inhparent from pg_catalog.pg_inherits join ancestors on inhrelid = id),
  family (id) as (select id from ancestors union select relid from pg_catalog.pg_partition_tree($1::pg_catalog.regclass))
)";

constexpr const char* kTableQuery = R"(
select relkind in ('r', 'p'), relkind = 'r' and exists (select from pg_catalog.pg_inherits where inhparent = c.oid),
  exists (select from pg_catalog.pg_rewrite where ev_class = c.oid and ev_type::text = $2)
from pg_catalog.pg_class c where c.oid = $1::pg_catalog.regclass)";

// An operator class outside the search path would make `<` disagree with ORDER BY.
constexpr const char* kKeysQuery = R"(
select i.indexrelid, a.attname, a.attnotnull and a.attgenerated = '' and i.indoption[n] = 0
  and i.indcollation[n] = a.attcollation and o.opcdefault and pg_catalog.pg_opclass_is_visible(o.oid)
  and (t.typcategory in ('B', 'D', 'I', 'N', 'S', 'T', 'U', 'V') or t.typtype = 'e')
  and t.typoutput::text not in ('float4out', 'float8out', 'cash_out', 'jsonb_out'),
  case when t.typoutput::text in ('int2out', 'int4out', 'int8out') then 'pg_catalog.int8'
    when t.typoutput::text = 'uuid_out' then 'pg_catalog.uuid' else '' end
from pg_catalog.pg_index i cross join pg_catalog.generate_series(0, i.indnkeyatts - 1) n
  join pg_catalog.pg_attribute a on a.attrelid = i.indrelid and a.attnum = i.indkey[n]
  join pg_catalog.pg_type t on t.oid = a.atttypid join pg_catalog.pg_opclass o on o.oid = i.indclass[n]
where i.indrelid = $1::pg_catalog.regclass and i.indisunique and i.indisvalid and i.indpred is null and i.indexprs is null
order by i.indisprimary desc, i.indnkeyatts, i.indexrelid, n)";

// The same triggers as in migration::triggers_in_effect(). In tgtype, 1 is FOR EACH ROW and 2 is BEFORE.
constexpr const char* kTriggersQuery = R"(
select distinct tgname, prosrc, tgname !~ '^[!~]?syzygy_' and tgattr::text = '', tgtype & 3 = 3
from pg_catalog.pg_trigger join pg_catalog.pg_proc p on p.oid = tgfoid
where not tgisinternal and tgname !~ '^~syzygy_keep_' and tgtype & $2::int <> 0 and tgenabled in ('O', 'A') and tgrelid in
  (select $1::pg_catalog.regclass union select relid from pg_catalog.pg_partition_tree($1::pg_catalog.regclass))
  and (tgtype & 1 = 1 or tgrelid = $1::pg_catalog.regclass)
order by 1)";

constexpr const char* kRefersToItselfQuery = R"(,
  deleted (id) as (select id from family
    union select conrelid from pg_catalog.pg_constraint join deleted on confrelid = id where confdeltype = 'c')
select 1 from pg_catalog.pg_constraint
where confrelid in (select id from deleted) and conrelid in (select id from family) limit 1)";

// Each referenced column, with the tables that CASCADE, SET NULL and SET DEFAULT can reach from it. $2: on DELETE.
constexpr const char* kCascadesQuery = R"(,
  reached (origin, id, deletes, assigned) as (
    select attname, conrelid, $2 and confdeltype = 'c', conkey from pg_catalog.pg_constraint
      join pg_catalog.pg_attribute on attrelid = confrelid and attnum = any (confkey)
      where confrelid in (select id from family) and case when $2 then confdeltype else confupdtype end in ('c', 'n', 'd')
    union select origin, conrelid, deletes and confdeltype = 'c', conkey from pg_catalog.pg_constraint join reached on confrelid = id
      where case when deletes then confdeltype when confkey operator(pg_catalog.&&) assigned then confupdtype end in ('c', 'n', 'd'))
select origin, relname from reached join pg_catalog.pg_class c on c.oid = id)";

constexpr const char* kCheckedLateQuery = R"(
select attname from pg_catalog.pg_constraint join pg_catalog.pg_attribute on case
  when contype = 'f' then attrelid = confrelid and attnum = any (confkey) and confrelid in (select id from family)
  else attrelid = conrelid and attnum = any (conkey) and condeferrable end
where conrelid in (select id from family) and attrelid in (select id from family))";

constexpr const char* kRelationQuery = R"(
select c.oid in (select id from family), case when relkind = 'v' then pg_catalog.pg_get_viewdef(c.oid) end
from pg_catalog.pg_class c where c.oid = pg_catalog.to_regclass($2))";

constexpr const char* kFunctionQuery = R"(
select provolatile = 'v', case when lanname in ('sql', 'plpgsql') and pronamespace <> 'pg_catalog'::pg_catalog.regnamespace
  then coalesce(nullif(prosrc, ''), pg_catalog.pg_get_functiondef(p.oid)) end
from pg_catalog.pg_proc p join pg_catalog.pg_language l on l.oid = prolang where proname = $1)";

// A role without pg_read_all_stats sees a row of NULLs for each standby. A standby that has caught up shows its last
// lag for a while, and one that is still catching up shows none. replay_lag changes only when a standby replies, so one
// that has not acknowledged what it was sent lags at least by its silence.
constexpr const char* kLagQuery = R"(
select pg_catalog.count(*) filter (where state is null), pg_catalog.count(replay_lsn),
  pg_catalog.count(*) filter (where state = 'catchup' and replay_lag is null),
  (extract(epoch from pg_catalog.max(greatest(replay_lag,
     case when write_lsn < sent_lsn then pg_catalog.now() - reply_time end))
   filter (where replay_lsn < pg_catalog.pg_current_wal_flush_lsn())) * 1000)::bigint,
  pg_catalog.quote_ident(current_user)
from pg_catalog.pg_stat_replication)";

constexpr const char* kCopyPrivileges = R"(declare granted record; begin
  for granted in select privilege_type, case when grantee = 0 then 'public' else grantee::pg_catalog.regrole::text end as who
    from pg_catalog.pg_class, pg_catalog.aclexplode(coalesce(relacl, pg_catalog.acldefault('r', relowner)))
    where oid = {0}::pg_catalog.regclass
  loop execute pg_catalog.format('grant %s on %s to %s', granted.privilege_type, {1}, granted.who); end loop;
end)";

// The parts are those of copy_readers.sql.
constexpr const char* kLimitReaders = R"(declare
  source pg_catalog.regclass := {source};
  {enter}
  shared regclass := {table};
  readers oid[] := array(select role_id from {roles}, pg_class t where t.oid = source
    and has_table_privilege(role_id, shared, 'select') and (has_table_privilege(role_id, shared, 'update') or {reads}));
  limited text := (select string_agg(distinct {grantee}, ', ') from pg_class, aclexplode(relacl)
    where oid = shared and pg_has_role(relowner, 'usage') and privilege_type = 'SELECT' and grantee <> relowner
      and grantee <> all (readers) and grantee not in (select oid from pg_roles where rolsuper));
begin
  if limited is not null then
    {set_readers};
    execute format('grant select (%s) on %s to %s', {columns}, shared, limited);
  end if;
  {leave}
end)";

std::vector<std::vector<std::string>> usable_keys(const Rows& columns) {
  std::vector<std::vector<std::string>> keys;
  for (auto row = columns.begin(); row != columns.end();) {
    std::vector<std::string> key;
    bool usable = true;
    for (const std::string& index = (*row)[0]; row != columns.end() && (*row)[0] == index; ++row) {
      key.push_back((*row)[1]);
      usable = usable && (*row)[2] == "t";
    }
    if (usable) keys.push_back(std::move(key));
  }
  return keys;
}

}  // namespace

Sql<std::string> PostgresBackfilling::current_settings(const std::vector<std::string>& sets) {
  // Behind a pooler, the address's own settings apply only inside Syzygy's transactions.
  auto begun = db_.begin_read();
  for (const std::string& set : sets) {
    if (begun) begun = db_.write({set});
  }
  auto rows = begun ? db_.query(kSettingsQuery) : std::unexpected(begun.error());
  db_.rollback();
  if (!rows) return std::unexpected(rows.error());
  return rows->front()[0];
}

std::string PostgresBackfilling::under_policies(std::string settings) const {
  constexpr std::string_view kOff = "'row_security', 'off'";
  if (const std::size_t at = settings.find(kOff); at != std::string::npos)
    settings.replace(at, kOff.size(), "'row_security', 'on'");
  return settings;
}

// One message is one transaction, to which the settings are local.
Sql<std::vector<Rows>> PostgresBackfilling::read_all(const std::string& settings, std::vector<Query> queries) {
  queries.insert(queries.begin(), Query{settings + fmt::format(", pg_catalog.set_config('lock_timeout', '{}', true)",
                                                               lock_timeout_.count())});
  auto all = db_.query_all(queries);
  if (all) all->erase(all->begin());
  return all;
}

// Without statistics, the planner would sort the rest of the table to find the end of each batch.
Sql<Rows> PostgresBackfilling::read(const std::string& settings, const Query& query) {
  auto all = SYZYGY_TRY(read_all(settings + ", pg_catalog.set_config('enable_sort', 'off', true)", {query}));
  return std::move(all.front());
}

// What one batch reads of a joined table is cached for the next. With the cost of a disk seek, the planner would rather
// hash the whole table for each batch than look up a few hundred rows.
Sql<void> PostgresBackfilling::apply_settings(const std::string& settings, bool by_index) {
  return db_.write({fmt::format(
      "{}, pg_catalog.set_config({}, true)", settings,
      by_index ? "'enable_seqscan', 'off'" : "'random_page_cost', pg_catalog.current_setting('seq_page_cost')")});
}

// A shorter timeout that the URL sets remains.
Sql<void> PostgresBackfilling::limit_statement_time(Duration max) {
  return db_.write(
      {fmt::format("select pg_catalog.set_config('statement_timeout', least({}, nullif(1000 * extract(epoch from "
                   "pg_catalog.current_setting('statement_timeout')::interval), 0))::bigint::text, true)",
                   std::min<Duration::rep>(max.count(), INT32_MAX))});
}

Sql<TableFacts> PostgresBackfilling::describe_table(const std::string& settings,
                                                    const migration::BatchedStatement& statement) {
  const std::string table = quoted_name(statement.table);
  const auto all = SYZYGY_TRY(
      read_all(settings, {{kTableQuery, {table, statement.deletes ? "4" : "2"}},
                          {kKeysQuery, {table}},
                          {kTriggersQuery, {table, statement.deletes ? "8" : "16"}},
                          {std::string(kWithFamily) + kRefersToItselfQuery, {table}},
                          {std::string(kWithFamily) + kCheckedLateQuery, {table}},
                          {std::string(kWithFamily) + kCascadesQuery, {table, statement.deletes ? "true" : "false"}}}));
  using Obstacle = TableFacts::Obstacle;
  const Row& about = all[0].front();
  TableFacts facts;
  facts.obstacle = about[0] != "t"                      ? Obstacle::kNotATable
                   : about[1] == "t" && !statement.only ? Obstacle::kChildTables
                   : about[2] == "t"                    ? Obstacle::kRules
                                                        : Obstacle::kNone;
  facts.keys = usable_keys(all[1]);
  for (const Row& row : all[1]) {
    if (!row[3].empty()) facts.bounding_types.emplace(row[1], row[3]);
  }
  for (const Row& row : all[2]) {
    facts.triggers.push_back({row[0], row[1], row[2] == "t", row[3] == "t" && !statement.deletes});
  }
  facts.refers_to_itself = !all[3].empty();
  for (const Row& row : all[4]) facts.checked_late.insert(row[0]);
  for (const Row& row : all[5]) {
    if (statement.deletes || statement.assigned.contains(row[0])) facts.cascades_to.insert(row[1]);
  }
  return facts;
}

Sql<std::vector<Definition>> PostgresBackfilling::look_up(const std::string& settings,
                                                          const migration::BatchedStatement& statement,
                                                          const std::vector<migration::ObjectName>& relations,
                                                          const std::vector<std::string>& functions) {
  std::vector<Query> queries;
  std::vector<std::string> names;
  for (const migration::ObjectName& relation : relations) {
    queries.push_back(
        {std::string(kWithFamily) + kRelationQuery, {quoted_name(statement.table), quoted_name(relation)}});
    names.push_back(relation.name);
  }
  for (const std::string& function : functions) {
    queries.push_back({kFunctionQuery, {function}});
    names.push_back(function);
  }
  const auto all = SYZYGY_TRY(read_all(settings, std::move(queries)));
  std::vector<Definition> definitions;
  for (std::size_t i = 0; i < names.size(); ++i) {
    using Kind = Definition::Kind;
    for (const Row& row : all[i]) {
      const Kind kind = i < relations.size() ? (row[0] == "t" ? Kind::kTarget : Kind::kRelation)
                                             : (row[0] == "t" ? Kind::kVolatileFunction : Kind::kFunction);
      definitions.push_back({names[i], kind, row[1]});
    }
  }
  return definitions;
}

Sql<std::uint64_t> PostgresBackfilling::estimate_rows(const std::string& settings, const std::string& from) {
  const auto all = SYZYGY_TRY(read_all(
      settings, {{fmt::format("select pg_catalog.count(*) from (select from {} limit {}) t", from, kCountedRowsMax)},
                 {"explain (format json) select from " + from}}));
  const std::uint64_t counted = std::strtoull(all[0].front()[0].c_str(), nullptr, 10);
  const auto plan = migration::JsonTree::read(all[1].front()[0], kPlanDepthMax);
  if (counted < kCountedRowsMax || !plan || plan->root().empty()) return counted;
  const migration::JsonValue* top = plan->root().front().find("Plan");
  const migration::JsonValue* rows = top != nullptr ? top->find("Plan Rows") : nullptr;
  return std::max(counted, static_cast<std::uint64_t>(rows != nullptr ? rows->number().value_or(0) : 0));
}

// JSON writes dates and times in ISO 8601, with a numeric offset, whatever DateStyle is.
std::string PostgresBackfilling::literal_of(const std::string& column) const {
  return "pg_catalog.quote_literal(pg_catalog.to_jsonb(" + column + ") #>> '{}')";
}

std::string PostgresBackfilling::confined(const std::string& update, const std::string& range) const {
  return fmt::format(
      "WITH syzygy_batch AS ({} RETURNING {} AS kept) SELECT (CASE WHEN pg_catalog.bool_and(kept IS TRUE) IS NOT FALSE "
      "THEN '1' ELSE 'a trigger changed the key of a row, which a backfill does not allow' END)::int FROM syzygy_batch",
      update, range);
}

// FOR UPDATE would also block the insert of a child row, and can deadlock with it. The keys stay on the server, so that
// no reply is awaited while the rows are locked.
std::optional<RowLocking> PostgresBackfilling::row_locking(const std::string& rows, const std::string& key) const {
  return RowLocking{
      .statement = fmt::format("SELECT pg_catalog.set_config('syzygy.locked', coalesce(pg_catalog.json_object_agg(key, "
                               "1)::text, '{{}}'), true) "
                               "IS NULL FROM (SELECT ROW({})::text AS key FROM {} FOR NO KEY UPDATE) AS locked",
                               key, rows),
      .is_locked = fmt::format(
          "pg_catalog.jsonb_exists((SELECT pg_catalog.current_setting('syzygy.locked')::jsonb), ROW({})::text)", key)};
}

Sql<ReplicaLag> PostgresBackfilling::replica_lag() {
  const auto rows = SYZYGY_TRY(db_.query(kLagQuery));
  const Row& row = rows.front();
  ReplicaLag lag{Duration{std::strtoll(row[3].c_str(), nullptr, 10)}};
  if (row[0] != "0") {
    lag.unreadable = "this role may not see it. An administrator can run: GRANT pg_read_all_stats TO " + row[4];
  } else if (row[2] != "0") {
    lag.unreadable = "a standby is catching up, and has not reported its lag yet";
  } else if (row[1] == "0") {
    lag.unreadable = "no standby is connected to this server";
  }
  return lag;
}

Sql<Rows> PostgresBackfilling::ask(const std::string& query) {
  auto all = SYZYGY_TRY(db_.query_all({{"set local transaction_read_only = on"},
                                       {fmt::format("set local statement_timeout = {}", kUserQueryMax.count())},
                                       {query}}));
  return std::move(all.back());
}

Sql<void> PostgresBackfilling::limit_readers(const std::string& table, const std::string& columns,
                                             const std::string& source) {
  return db_.write({as_do_block(fmt::format(
      fmt::runtime(kLimitReaders), fmt::arg("table", quoted_literal(table)),
      fmt::arg("columns", quoted_literal(columns)), fmt::arg("source", quoted_literal(source)),
      fmt::arg("enter", expanded_sql("enter block")), fmt::arg("leave", expanded_sql("leave block")),
      fmt::arg("roles", expanded_sql("possible readers")), fmt::arg("reads", expanded_sql("role reads table")),
      fmt::arg("grantee", expanded_sql("grantee")), fmt::arg("set_readers", expanded_sql("set readers"))))});
}

Sql<void> PostgresBackfilling::copy_privileges(const std::string& from, const std::string& to) {
  return db_.write({as_do_block(fmt::format(fmt::runtime(kCopyPrivileges), quoted_literal(from), quoted_literal(to)))});
}

}  // namespace syzygy::db
