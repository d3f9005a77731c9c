#include "db/postgres/definitions.h"

namespace syzygy::db {
namespace {

// The functions that print definitions lock the tables concerned. An expression is therefore rendered from pg_depend,
// as a list of the names that it uses. Objects with an OID below 16384 belong to the system.
constexpr const char* kDefinitionsQuery = R"sql(
with uses as (
  select d.classid, d.objid, d.objsubid, pg_catalog.string_agg(pg_catalog.concat_ws(', ',
    pg_catalog.quote_ident(coalesce(a.attname, element.typname, t.typname)), pg_catalog.quote_ident(p.proname) || '()',
    '(SELECT FROM ' || pg_catalog.quote_ident(c.relname) || ')'), ', ') as names
  from pg_catalog.pg_depend d
  left join pg_catalog.pg_class c on d.refclassid = c.tableoid and d.refobjid = c.oid
  left join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum = d.refobjsubid
  left join pg_catalog.pg_type t on d.refclassid = t.tableoid and d.refobjid = t.oid
  left join pg_catalog.pg_type element on element.oid = t.typelem and element.typarray = t.oid
  left join pg_catalog.pg_proc p on d.refclassid = p.tableoid and d.refobjid = p.oid
  where d.objid >= 16384 and d.refobjid >= 16384 and coalesce(c.oid, t.oid, p.oid) is not null
  group by d.classid, d.objid, d.objsubid),
relations as (select tableoid as classid, oid, relkind, relispartition, pg_catalog.quote_ident(relname) as name
  from pg_catalog.pg_class where oid >= 16384 and relpersistence <> 't'),
actions (code, action) as (values ('c', 'CASCADE'), ('n', 'SET NULL'), ('d', 'SET DEFAULT'), ('a', ''), ('r', ''))

select case when r.rulename <> '_RETURN' then pg_catalog.format('CREATE RULE %I AS ON UPDATE TO %s', r.rulename, c.name)
  else pg_catalog.format('CREATE VIEW %s AS SELECT %s%s', c.name, u.names,
    case when r.ev_action::text like '%:varattno 0 %' then ', *' end) end
from pg_catalog.pg_rewrite r join relations c on c.oid = r.ev_class
left join uses u on u.classid = r.tableoid and u.objid = r.oid

union all
select pg_catalog.format('CREATE FUNCTION %I() LANGUAGE %I AS ''%s'' RETURN %s', p.proname,
  case when p.prosrc = '' and p.provolatile = 'v' then 'unknown' else l.lanname end,
  pg_catalog.replace(p.prosrc, '''', ''''''), u.names)
from pg_catalog.pg_proc p join pg_catalog.pg_language l on l.oid = p.prolang
left join uses u on u.classid = p.tableoid and u.objid = p.oid
where p.oid >= 16384 and (p.prorettype = 'pg_catalog.trigger'::pg_catalog.regtype or not exists
  (select from pg_catalog.pg_depend d where d.classid = p.tableoid and d.objid = p.oid and d.deptype in ('e', 'i')))

union all
select pg_catalog.format('CREATE TRIGGER %I AFTER %s ON %s WHEN (%s) EXECUTE FUNCTION %I(''%s'')', t.tgname,
  pg_catalog.concat_ws(' OR ', case when t.tgtype & 4 > 0 then 'INSERT' end,
    case when t.tgtype & 16 > 0 then 'UPDATE' end, case when t.tgtype & 40 > 0 then 'DELETE' end),
  c.name, u.names, p.proname,
  pg_catalog.replace(pg_catalog.replace(pg_catalog.encode(t.tgargs, 'escape'), E'\\000', ' '), '''', ''''''))
from pg_catalog.pg_trigger t join relations c on c.oid = t.tgrelid join pg_catalog.pg_proc p on p.oid = t.tgfoid
left join uses u on u.classid = t.tableoid and u.objid = t.oid
where not t.tgisinternal

union all
select pg_catalog.format(case when c.relkind = 'c' then 'CREATE TYPE %s AS (%I %s)'
    when a.attgenerated <> '' then 'ALTER TABLE %s ADD %I GENERATED ALWAYS AS (%s)'
    else 'ALTER TABLE %s ADD %I (%s)' end,
  c.name, a.attname, pg_catalog.concat_ws(', ', own.names, u.names))
from pg_catalog.pg_attribute a join relations c on c.oid = a.attrelid and not c.relispartition
left join uses own on own.classid = c.classid and own.objid = c.oid and own.objsubid = a.attnum
left join pg_catalog.pg_attrdef def on def.adrelid = c.oid and def.adnum = a.attnum
left join uses u on u.classid = def.tableoid and u.objid = def.oid
where coalesce(own.names, u.names) is not null

union all
select pg_catalog.format('CREATE DOMAIN %I AS (%s)', t.typname, u.names)
from pg_catalog.pg_type t join uses u on u.classid = t.tableoid and u.objid = t.oid where t.typtype in ('d', 'r')

union all
select case when c.oid is null then pg_catalog.format('ALTER DOMAIN %I ADD CHECK (%s)', t.typname, u.names)
  else pg_catalog.format('ALTER TABLE %s ADD CHECK (%s)', c.name, u.names) end
from pg_catalog.pg_constraint k join uses u on u.classid = k.tableoid and u.objid = k.oid
left join relations c on c.oid = k.conrelid left join pg_catalog.pg_type t on t.oid = k.contypid
where k.contype = 'c' and coalesce(c.oid, t.oid) is not null

union all
select pg_catalog.format('ALTER TABLE %s ADD FOREIGN KEY (%s) REFERENCES %s (%s) ON DELETE %s ON UPDATE %s', c.name,
  (select pg_catalog.string_agg(pg_catalog.quote_ident(attname), ', ') from pg_catalog.pg_attribute
   where attrelid = c.oid and attnum = any (k.conkey)), parent.name,
  (select pg_catalog.string_agg(pg_catalog.quote_ident(attname), ', ') from pg_catalog.pg_attribute
   where attrelid = parent.oid and attnum = any (k.confkey)),
  (select action from actions where code = k.confdeltype::text),
  (select action from actions where code = k.confupdtype::text))
from pg_catalog.pg_constraint k join relations c on c.oid = k.conrelid join relations parent on parent.oid = k.confrelid

union all
select pg_catalog.format('CREATE UNIQUE INDEX %s ON %s', i.name, c.name)
from pg_catalog.pg_index x join relations i on i.oid = x.indexrelid join relations c on c.oid = x.indrelid
where x.indisunique

union all
select pg_catalog.format('ALTER TABLE %s INHERIT %s', c.name, parent.name)
from pg_catalog.pg_inherits h join relations c on c.oid = h.inhrelid join relations parent on parent.oid = h.inhparent
where c.relkind in ('r', 'p', 'f'))sql";

}  // namespace

Query definitions_query() { return {kDefinitionsQuery}; }

}  // namespace syzygy::db
