#include "dropped/destination.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "db/postgres/keeping.h"
#include "db/postgres/message.h"
#include "db/quote.h"
#include "db/shared_sql.h"

namespace syzygy::dropped {
namespace {

constexpr std::string_view kTableQuery =
    R"sql(select /* syzygy */ c.oid, c.oid::regclass, c.relkind = 'p', c.relowner::regrole,
  (select sum(pg_table_size(id)) from unnest(tree) id),
  exists (select from pg_publication_tables p join pg_class t on t.relname = p.tablename join pg_namespace n on n.oid = t.relnamespace
    where n.nspname = p.schemaname and t.oid = any (tree || array(select relid::oid from pg_partition_ancestors(c.oid)))),
  (select concat_ws('.', nullif(nspname, 'public'), c.relname) from pg_namespace where oid = c.relnamespace),
  case when c.relispartition then pg_partition_root(c.oid) end
from pg_class c cross join lateral (select c.oid || array(select relid::oid from pg_partition_tree(c.oid) where level > 0)) below (tree)
where c.oid = {} and c.relkind in ('r', 'p'))sql";

// A column that has lost its default, as Django leaves it, still records the value that its rows were given.
constexpr std::string_view kColumnsQuery = R"sql(select /* syzygy */ attname, attnum, format_type(atttypid, atttypmod),
  (with recursive chain (id, depth) as (
     select atttypid, 0 union all select typbasetype, depth + 1 from chain join pg_type on oid = id where typtype = 'd')
   select format_type(id, -1) from chain order by depth desc limit 1),
  case when attgenerated <> '' then null
    when expression is null then quote_literal(case when atthasmissing then array_to_string(attmissingval, '') end)
    when expression::text !~ '[{{](SQLVALUEFUNCTION|NEXTVALUEEXPR) ' and not exists (
      select from regexp_matches(expression::text, 'funcid (\d+)', 'g') called join pg_proc on pg_proc.oid = called[1]::oid
      where provolatile <> 'i') then pg_get_expr(expression, attrelid) end,
  pg_get_serial_sequence(attrelid::regclass::text, attname), attnotnull or typnotnull, attgenerated <> '',
  quote_literal(case when atthasmissing then array_to_string(attmissingval, '') end)
from pg_attribute join pg_type t on t.oid = atttypid left join pg_attrdef on adrelid = attrelid and adnum = attnum
  cross join lateral (select coalesce(adbin, typdefaultbin)) given (expression)
where attrelid = {} and attnum > 0 and not attisdropped order by attnum)sql";

// The equality of each column's operator class, which the fixed search path may not find.
constexpr std::string_view kOperatorsQuery = R"sql(with /* syzygy */ chosen as (
  select * from pg_index where indrelid = {0} and indisunique and indisvalid and not indisexclusion and indpred is null
    and indkey[0:indnkeyatts - 1]::int[] @> '{{{1}}}' and indkey[0:indnkeyatts - 1]::int[] <@ '{{{1}}}' limit 1)
select indkey[place], format('operator(%s.%s)', oprnamespace::regnamespace, oprname)
from chosen cross join generate_series(0, indnkeyatts - 1) place join pg_opclass k on k.oid = indclass[place]
  join pg_amop on amopfamily = opcfamily and amoplefttype = opcintype and amoprighttype = opcintype and amopstrategy = 3
  join pg_operator o on o.oid = amopopr)sql";

// An explicit cast cuts and rounds without an error, so the result is compared with what was kept.
constexpr std::string_view kFitBlock = R"sql(declare
  one record;
  converted text;
  is_number boolean := (select typcategory = 'N' from pg_type where oid = {type_name}::regtype);
  misfits bigint := 0;
  first tid;
begin
  for one in select /* syzygy */ kept.ctid as place, format('%s', kept.{column}) as was, kept.{column}::text as given
    from {copy} kept where kept.{column} is not null
  loop
    begin
      converted := format('%s', one.given::{type});
      continue when converted = one.was;
      if is_number then continue when converted::numeric = one.was::numeric; end if;
    exception when others then
      null;
    end;
    misfits := misfits + 1;
    first := coalesce(first, one.place);
  end loop;
  perform set_config('syzygy.result', case when misfits > 0 then misfits || ' ' || first else '' end, true);
end)sql";

// session_replication_role also turns off foreign keys and deferred checks, and leaves ALWAYS and REPLICA triggers on.
constexpr std::string_view kTriggersQuery = R"sql(with /* syzygy */ tree (id) as (
  select {table}::oid union select relid from pg_partition_tree({table})),
written as (select attrelid, attnum from pg_attribute join tree on attrelid = id where {inserts} or attname = any (array[{columns}]::name[])),
fired (name, enabled) as (
  select tgname, tgenabled from pg_trigger join tree on tgrelid = id where not tgisinternal and tgtype & {event} <> 0
    and tgname !~ '^~syzygy_keep_' and (tgattr = '' or {inserts} or exists (select from written where attrelid = tgrelid and attnum = any (tgattr)))
  union select rulename, ev_enabled from pg_rewrite where ev_class = {table} and ev_type = '{rule_event}')
select string_agg(distinct name, ', ') filter (where enabled in ('O', 'A')), bool_or(enabled in ('A', 'R')) or exists (
    select from pg_constraint join written on conrelid = attrelid and attnum = any (conkey) where contype = 'f' or condeferrable
    union all select from pg_constraint join written on confrelid = attrelid and attnum = any (confkey) where not {inserts}),
  quote_ident(current_user)
from fired)sql";

LiveColumn live_column_of(const db::Row& row) {
  return {.name = row[0],
          .number = std::atoi(row[1].c_str()),
          .type = row[2],
          .bare_type = row[3],
          .constant = row[4],
          .sequence = row[5],
          .not_null = row[6] == "t",
          .is_generated = row[7] == "t",
          .first_value = row[4].empty() ? row[8] : ""};
}

bool needs_cast(const KeptColumn& column, const std::string& type) { return column.is_text || column.type != type; }

}  // namespace

const LiveColumn* LiveTable::column(std::string_view column_name) const {
  const auto found = std::ranges::find(columns, column_name, &LiveColumn::name);
  return found == columns.end() ? nullptr : &*found;
}

const LiveColumn* LiveTable::successor_of(const Copy& copy, const KeptColumn& kept) const {
  const auto same = std::ranges::find(columns, kept.number, &LiveColumn::number);
  return is_original(copy) && same != columns.end() ? &*same : column(kept.name);
}

std::string table_named(const std::string& sql_name) { return "to_regclass(" + db::quoted_literal(sql_name) + ")"; }

Result<std::optional<LiveTable>> read_table(CopySession& session, const std::string& table) {
  constexpr std::string_view kDoing = "read the table's definition";
  const auto found = SYZYGY_TRY(session.read(kDoing, fmt::format(kTableQuery, table)));
  if (found.empty()) return std::nullopt;
  const db::Row& row = found.front();
  LiveTable live{.oid = row[0],
                 .name = row[6],
                 .sql = row[1],
                 .rows_sql = (row[2] == "t" ? "" : "only ") + row[1],
                 .owner = row[3],
                 .bytes = std::strtoull(row[4].c_str(), nullptr, 10),
                 .is_published = row[5] == "t",
                 .root = row[7],
                 .columns = {},
                 .described = {}};
  const auto described = SYZYGY_TRY(session.read(kDoing, db::expanded_sql("describe table"), {live.oid}));
  if (!described.empty()) live.described = read_description(described.front().front(), "").value_or(Copy{});
  const auto columns = SYZYGY_TRY(session.read(kDoing, fmt::format(kColumnsQuery, live.oid)));
  for (const db::Row& column : columns) live.columns.push_back(live_column_of(column));
  return live;
}

Result<LiveTable> require_table(CopySession& session, const std::string& table) {
  auto found = SYZYGY_TRY(read_table(session, table));
  if (!found) return refusal("COPY_BUSY", "another command has removed the table meanwhile; rerun this one");
  return std::move(*found);
}

Result<std::string> key_condition(CopySession& session, const Copy& copy, const LiveTable& table,
                                  const std::vector<const LiveColumn*>& key) {
  if (key.empty() || std::ranges::count(key, nullptr) > 0) return "";
  const std::string numbers = join_text(key, ",", [](const LiveColumn* one) { return std::to_string(one->number); });
  const auto operators =
      SYZYGY_TRY(session.read("read the table's key", fmt::format(kOperatorsQuery, table.oid, numbers)));
  const std::vector<const KeptColumn*> kept = copy.key_columns();
  std::string condition;
  for (std::size_t i = 0; i < key.size(); ++i) {
    const LiveColumn& live = *key[i];
    const auto equals =
        std::ranges::find_if(operators, [&](const db::Row& row) { return row[0] == std::to_string(live.number); });
    if (equals == operators.end()) return "";
    const std::string& type = needs_cast(*kept[i], live.type) ? live.bare_type : live.type;
    SYZYGY_TRY(require_fit(session, copy, *kept[i], type));
    append_item(condition, " and ",
                fmt::format("live.{}::{} {} {}", db::quoted_identifier(live.name), live.bare_type, (*equals)[1],
                            kept_value(*kept[i], type)));
  }
  return condition;
}

std::string kept_value(const KeptColumn& column, const std::string& type) {
  return "kept." + db::quoted_identifier(column.name) + (needs_cast(column, type) ? "::pg_catalog.text::" + type : "");
}

Result<void> require_types(CopySession& session, const std::vector<const KeptColumn*>& columns) {
  std::set<std::string> missing;
  std::set<std::string> statements;
  for (const KeptColumn* column : columns) {
    if (!column->is_text) continue;
    const auto found =
        SYZYGY_TRY(session.read("find a type", "select to_regtype(" + db::quoted_literal(column->type) + ")"));
    if (!found.front().front().empty()) continue;
    missing.insert(escape_controls(column->type));
    if (!column->create_type.empty()) statements.insert("\n  " + escape_controls(column->create_type) + ";");
  }
  if (missing.empty()) return {};
  return refusal("RESTORE_TYPE_MISSING", "the copy needs a type that no longer exists: " + join_text(missing, ", ") +
                                             ". Create it again, then rerun this command" +
                                             (statements.empty() ? "" : ":" + join_text(statements, "")));
}

Result<void> require_fit(CopySession& session, const Copy& copy, const KeptColumn& column, const std::string& type,
                         const Statements& remedy) {
  if (!needs_cast(column, type)) return {};
  const std::string name = db::quoted_identifier(column.name);
  std::string misfits;
  const auto count_misfits = [&]() -> db::Sql<void> {
    SYZYGY_TRY(session.execute(
        db::as_do_block(fmt::format(kFitBlock, fmt::arg("copy", copy.sql()), fmt::arg("column", name),
                                    fmt::arg("type", type), fmt::arg("type_name", db::quoted_literal(type))))));
    const auto rows = SYZYGY_TRY(session.db().query(db::kBlockResultQuery));
    misfits = rows.front().front();
    return {};
  };
  SYZYGY_TRY(session.write("check the values", count_misfits));
  if (misfits.empty()) return {};
  const std::size_t count = std::strtoull(misfits.c_str(), nullptr, 10);
  return refusal(
      "RESTORE_DOES_NOT_FIT",
      escape_controls(fmt::format(
          "{} of {} would not fit the type {}, so nothing was restored. Widen that type, or add a column of type text "
          "and pass --as COLUMN --into-existing. To see the first: SELECT * FROM {} WHERE ctid = '{}';",
          quantity(count, "value"), copy.name_of(column.name), type, copy.sql(),
          misfits.substr(misfits.find(' ') + 1))) +
          (remedy.empty()
               ? ""
               : "\nTo give the column its type back, run this, then rerun this command:" + script_of(remedy)));
}

Result<FiredTriggers> read_fired_triggers(CopySession& session, const LiveTable& table,
                                          const std::vector<std::string>& columns) {
  constexpr int kOnInsert = 4;  // in pg_trigger.tgtype
  constexpr int kOnUpdate = 16;
  const std::string names = join_text(columns, ", ", [](const std::string& name) { return db::quoted_literal(name); });
  const auto rows = SYZYGY_TRY(session.read(
      "read the table's triggers",
      fmt::format(kTriggersQuery, fmt::arg("table", table.oid), fmt::arg("columns", names),
                  fmt::arg("inserts", columns.empty()), fmt::arg("event", columns.empty() ? kOnInsert : kOnUpdate),
                  fmt::arg("rule_event", columns.empty() ? '3' : '2'))));
  const db::Row& found = rows.front();
  return FiredTriggers{found[0], found[1] != "t", found[2]};
}

Result<bool> may_skip_triggers(CopySession& session, const FiredTriggers& fired) {
  if (!fired.can_be_skipped) return false;
  return session.accepts("set local session_replication_role = replica");
}

std::string grant_to_skip(const FiredTriggers& fired) {
  if (!fired.can_be_skipped) return "";
  return ". To restore without them, have a superuser run: GRANT SET ON PARAMETER session_replication_role TO " +
         fired.role + ";";
}

Result<bool> must_skip_triggers(CopySession& session, const LiveTable& table, const std::vector<std::string>& columns,
                                const RestoreOptions& options) {
  if (options.allows_triggers) return false;
  const FiredTriggers fired = SYZYGY_TRY(read_fired_triggers(session, table, columns));
  if (fired.names.empty()) return false;
  const bool may_skip = SYZYGY_TRY(may_skip_triggers(session, fired));
  if (may_skip) return true;
  return refusal("RESTORE_FIRES_TRIGGERS",
                 escape_controls("restoring would fire these triggers or rules of " + table.sql + " for every row: " +
                                 fired.names + ". To accept that, pass --allow-triggers" + grant_to_skip(fired)));
}

db::Sql<bool> has_sequence(CopySession& session, const KeptColumn& column) {
  if (!column.sequence) return false;
  const auto found = SYZYGY_TRY(session.db().query("select " + table_named(column.sequence->name)));
  return !found.front().front().empty();
}

db::Sql<void> apply_groups(CopySession& session, const StatementGroups& groups) {
  for (const Statements& group : groups) {
    if (!group.empty()) SYZYGY_TRY(session.attempt(group));
  }
  return {};
}

}  // namespace syzygy::dropped
