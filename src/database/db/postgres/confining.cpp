#include "db/postgres/confining.h"

#include <fmt/format.h>

#include "db/quote.h"

namespace syzygy::db {
namespace {

// $1: the names. $2: the schemas besides the search path.
constexpr const char* kObjectsByName = R"sql(
select o.kind, n.nspname, wanted, exists (select from pg_catalog.pg_depend
  where classid = o.tableoid and objid = o.oid and deptype = 'e' offset 0)
from pg_catalog.pg_namespace n, pg_catalog.unnest($1::name[]) wanted, lateral (
  select tableoid, oid, case when relkind in ('i', 'I', 'S') then 'implicit' else 'relation' end as kind
  from pg_catalog.pg_class where relname = wanted and relnamespace = n.oid
  union all select tableoid, oid, 'type' from pg_catalog.pg_type where typname = wanted and typnamespace = n.oid
  union all select tableoid, oid, 'function' from pg_catalog.pg_proc where proname = wanted and pronamespace = n.oid
  offset 0) o
where n.nspname = any ($2::name[] || pg_catalog.current_schemas(false)))sql";

constexpr const char* kAnySchemaIsOccupied = R"sql(
select exists (select from pg_catalog.pg_namespace n where nspname = any ($1::name[]) and exists (
  select from pg_catalog.pg_depend where refclassid = n.tableoid and refobjid = n.oid
    and classid = 'pg_catalog.pg_class'::pg_catalog.regclass offset 0)))sql";

// A condition on the object `o` in the schema `n`. $1: the own schema. Extensions manage their objects themselves, and
// a table may keep its partitions elsewhere.
constexpr std::string_view kIsOutsideSchema = R"sql(
n.nspname not in ($1, 'syzygy', 'syzygy_target', 'syzygy_dropped') and not pg_catalog.starts_with(n.nspname, 'pg_')
and not exists (select from pg_catalog.pg_depend where deptype = 'e'
  and classid in (o.tableoid, n.tableoid) and objid in (o.oid, n.oid) offset 0)
and not exists (select from pg_catalog.pg_inherits where inhrelid = o.oid and (select relnamespace from pg_catalog.pg_class
  where oid = inhparent) = (select oid from pg_catalog.pg_namespace where nspname = $1) offset 0))sql";

// The name and a fingerprint of each such object that is locked for a change. A lock alone proves nothing, because
// adding or dropping a foreign key also locks the referenced table. An index is judged by its table.
constexpr std::string_view kLockedDefinitions = R"sql(
with locked as (select array(select coalesce(relation, objid) from pg_catalog.pg_lock_status()
  where pid = pg_catalog.pg_backend_pid() and mode not in ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock')) as ids)
select pg_catalog.jsonb_object_agg(o.id, array[pg_catalog.format('%I.%I', n.nspname, o.name), o.state,
  array(select ctid from pg_catalog.pg_attribute where attrelid = o.oid order by 1)::text,
  array(select ctid from pg_catalog.pg_constraint where conrelid = o.oid order by 1)::text,
  array(select ctid from pg_catalog.pg_trigger where tgrelid = o.oid and not tgisinternal order by 1)::text,
  array(select ctid from pg_catalog.pg_rewrite where ev_class = o.oid order by 1)::text,
  array(select ctid from pg_catalog.pg_policy where polrelid = o.oid order by 1)::text,
  array(select ctid from pg_catalog.pg_enum where enumtypid = o.oid order by 1)::text])
from locked, lateral (
  select oid, tableoid, coalesce((select indrelid from pg_catalog.pg_index where indexrelid = c.oid), oid), relnamespace, relname,
    (relfilenode, relowner, relrowsecurity)::text from pg_catalog.pg_class c where oid = any (ids)
  union all select oid, tableoid, oid, typnamespace, typname, '' from pg_catalog.pg_type
    where oid = any (ids) and typrelid = 0 and typelem = 0
  union all select oid, tableoid, oid, pronamespace, proname, ctid::text from pg_catalog.pg_proc where oid = any (ids)
  offset 0) o (id, tableoid, oid, schema, name, state),
  lateral (select tableoid, oid, nspname from pg_catalog.pg_namespace where oid = o.schema offset 0) n
where {outside})sql";

// $2: public, and the schemas of the lead and the tenants. $3: the tables that are known to be shared. $4: the hint.
constexpr std::string_view kConfinementCheck = R"sql(
declare
  own oid := (select oid from pg_catalog.pg_namespace where nspname = $1);
  peers name[] := $2;
  shared text[] := $3;
  touched oid[] := array(select distinct relation from pg_catalog.pg_lock_status()
    where pid = pg_catalog.pg_backend_pid() and locktype = 'relation' and mode <> 'AccessShareLock');
  written oid[] := array(select id from pg_catalog.unnest(touched) id where pg_catalog.pg_stat_get_xact_tuples_inserted(id)
    + pg_catalog.pg_stat_get_xact_tuples_updated(id) + pg_catalog.pg_stat_get_xact_tuples_deleted(id) > 0);
  watched refcursor := 'syzygy_outside';
  earlier jsonb;
  later jsonb := ({definitions});
  crossing text;
begin
  fetch watched into earlier;
  close watched;
  select 'changes ' || (coalesce(was.value, became.value) ->> 0) into crossing
  from pg_catalog.jsonb_each(earlier) was full join pg_catalog.jsonb_each(later) became using (key)
  where was.value is distinct from became.value;

  if crossing is null then
    select pg_catalog.format('writes to %I.%I', n.nspname, o.relname) into crossing
    from pg_catalog.pg_class o,
      lateral (select tableoid, oid, nspname from pg_catalog.pg_namespace where oid = o.relnamespace offset 0) n
    where o.oid = any (written) and {outside} and (
      (n.nspname = any (peers) and n.nspname || '.' || o.relname <> all (shared)
        and exists (select from pg_catalog.pg_class where relname = o.relname and relnamespace = own offset 0))
      or not exists (select from pg_catalog.pg_event_trigger where evtenabled <> 'D' and evtname !~ '^syzygy'
          and pg_catalog.pg_stat_get_xact_tuples_updated(o.oid) + pg_catalog.pg_stat_get_xact_tuples_deleted(o.oid) = 0
        union all select from pg_catalog.pg_trigger where tgrelid = any (touched) and not tgisinternal
          and tgname !~ '^[!~]?syzygy_' and (select relnamespace from pg_catalog.pg_class where oid = tgrelid) = own));
  end if;

  if crossing is null then
    select pg_catalog.format('makes %s depend on %I.%I',
      pg_catalog.pg_describe_object(d.classid, d.objid, d.objsubid), n.nspname, twin.name) into crossing
    from pg_catalog.pg_class c,
      lateral (select c.tableoid, c.oid union select classid, objid from pg_catalog.pg_depend
        where refclassid = c.tableoid and refobjid = c.oid and deptype in ('a', 'i')) part (class, id),
      lateral (select * from pg_catalog.pg_depend
        where classid = part.class and objid = part.id and pg_catalog.age(xmin) <= 0 offset 0) d,
      lateral (
        select relnamespace, relname from pg_catalog.pg_class o where (tableoid, oid) = (d.refclassid, d.refobjid)
          and relkind not in ('i', 'I')
          and exists (select from pg_catalog.pg_class where (relname, relnamespace) = (o.relname, own) offset 0)
        union all select typnamespace, typname from pg_catalog.pg_type o where (tableoid, oid) = (d.refclassid, d.refobjid)
          and exists (select from pg_catalog.pg_type where (typname, typnamespace) = (o.typname, own) offset 0)
        union all select pronamespace, proname from pg_catalog.pg_proc o where (tableoid, oid) = (d.refclassid, d.refobjid)
          and exists (select from pg_catalog.pg_proc
            where (proname, proargtypes, pronamespace) = (o.proname, o.proargtypes, own) offset 0)
        offset 0) twin (schema, name),
      lateral (select nspname from pg_catalog.pg_namespace where oid = twin.schema offset 0) n
    where c.oid = any (touched) and c.relnamespace = own and twin.schema <> own and n.nspname = any (peers)
      and n.nspname || '.' || twin.name <> all (shared);
  end if;

  if crossing is not null then
    raise using message = pg_catalog.format('the migration of schema %I %s, which is outside that schema', $1, crossing), hint = $4;
  end if;
end)sql";

std::string array_of_names(const std::set<std::string>& names) {
  std::string text = "{";
  for (const std::string& name : names) {
    text += text.size() > 1 ? ",\"" : "\"";
    for (const char c : name) text.append(c == '"' || c == '\\' ? 1 : 0, '\\') += c;
    text += '"';
  }
  return text + "}";
}

std::string array_of_peers(const migration::TenantLayout& layout) {
  std::set<std::string> schemas = layout.tenants;
  schemas.insert(layout.lead);
  schemas.emplace("public");
  return array_of_names(schemas);
}

std::string locked_definitions() {
  return fmt::format(fmt::runtime(kLockedDefinitions), fmt::arg("outside", kIsOutsideSchema));
}

}  // namespace

Sql<migration::NamedObjects> PostgresConfining::find(const std::set<std::string>& names,
                                                     const migration::TenantLayout& layout) {
  using migration::ObjectKind;
  using enum migration::NamedObjects::Origin;
  const bool is_lead = layout.own == layout.lead;
  std::vector<Query> queries{
      {"set local jit = off"},
      {"select pg_catalog.unnest(pg_catalog.current_schemas(false))"},
      {kObjectsByName,
       {array_of_names(names), is_lead ? array_of_peers(layout) : array_of_names({layout.lead, "public"})}}};
  if (is_lead) queries.push_back({kAnySchemaIsOccupied, {array_of_names(layout.tenants)}});
  queries.push_back({"rollback"});
  SYZYGY_TRY(db_.begin_read());
  const auto answers = SYZYGY_TRY(db_.query_all(queries));
  migration::NamedObjects found;
  for (const Row& row : answers[1]) found.path.push_back(row[0]);
  for (const Row& row : answers[2]) {
    const ObjectKind kind = row[0] == "type"       ? ObjectKind::kType
                            : row[0] == "function" ? ObjectKind::kFunction
                                                   : ObjectKind::kTable;
    found.objects[{kind, row[1], row[2]}] = row[3] == "t"          ? kExtension
                                            : row[0] == "implicit" ? kMaybeImplicit
                                                                   : kStatement;
  }
  found.shows_tenants = is_lead && answers[3][0][0] == "t";
  return found;
}

// Unlike a SCHEMA clause, this also suits an extension that prescribes its schema.
std::string PostgresConfining::in_shared_schema(std::string_view creation) const {
  return as_do_block(
      "declare path text := pg_catalog.current_setting('search_path'); begin perform "
      "pg_catalog.set_config('search_path', "
      "pg_catalog.quote_ident(coalesce((pg_catalog.current_schemas(false))[2], 'public')), true); execute " +
      quoted_literal(creation) + "; perform pg_catalog.set_config('search_path', path, true); end");
}

// The cursor sees the catalog as it is now, but reads the locks only when it is fetched.
Sql<void> PostgresConfining::watch(const migration::TenantLayout& layout) {
  return db_.write({"declare syzygy_outside no scroll cursor for " + locked_definitions(), {layout.own}});
}

Sql<void> PostgresConfining::check(const migration::TenantLayout& layout, const StepId& migration) {
  const std::string hint =
      "A migration runs once for each tenant, so it must stay within the tenant's schema. If this is intended, add "
      "this as "
      "the first line of syzygy.toml: allow_shared = [\"" +
      migration.value + "\"]";
  const std::string definitions = locked_definitions();
  const Query block{fmt::format(fmt::runtime(kConfinementCheck), fmt::arg("outside", kIsOutsideSchema),
                                fmt::arg("definitions", definitions)),
                    {layout.own, array_of_peers(layout), array_of_names(layout.listed_from), hint}};
  SYZYGY_TRY(db_.write({"set local jit = off"}));
  return db_.defer(as_do_block(with_literals(block)), {Origin::Part::kCommit});
}

Sql<void> PostgresConfining::require_schema(const std::string& schema) {
  return db_.defer("select " + quoted_literal(quoted_identifier(schema)) + "::pg_catalog.regnamespace",
                   {Origin::Part::kCommit});
}

}  // namespace syzygy::db
