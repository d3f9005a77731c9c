#include "schema/postgres_queries.h"

#include <array>

namespace syzygy::schema {

const std::string_view kCatalogSettings = R"sql(
select pg_catalog.set_config(name, value, true) from (values
  ('search_path', 'pg_catalog, pg_temp'), ('quote_all_identifiers', 'off'), ('standard_conforming_strings', 'on'),
  ('DateStyle', 'ISO'), ('IntervalStyle', 'postgres'), ('TimeZone', 'UTC'), ('extra_float_digits', '3'),
  ('bytea_output', 'hex'), ('lc_monetary', 'C'), ('jit', 'off'), ('work_mem', '32MB')) settings (name, value))sql";

// The catalogs of a new database have no statistics, so no query may depend on them to take linear time. Each lookup is
// a NOT IN, which is hashed, or has conditions on only one index.
//
// `dependents` are the members of extensions, and the functions that the server creates for a range type.
const std::string_view kCatalogScope = R"sql(
with dependents as (select classid, objid from pg_depend
  where deptype = 'e' or (deptype = 'i' and classid in ('pg_proc'::regclass, 'pg_cast'::regclass))),
schemas as (select * from pg_namespace
  where nspname !~ '^pg_' and nspname not in ('information_schema', 'syzygy', 'syzygy_target', 'syzygy_dropped', 'syzygy_rehearsal')
    and current_setting('syzygy.only_schema') in ('', nspname::text)),
relations as not materialized (select * from pg_class where relnamespace = any (array(select oid from schemas))
  and oid not in (select objid from dependents where classid = 'pg_class'::regclass)),
routines as not materialized (select * from pg_proc where pronamespace = any (array(select oid from schemas))
  and oid not in (select objid from dependents where classid = 'pg_proc'::regclass)),
types as not materialized (select * from pg_type t where typnamespace = any (array(select oid from schemas))
  and oid not in (select objid from dependents where classid = 'pg_type'::regclass)
  and case typtype when 'c' then (select relkind = 'c' from pg_class where oid = typrelid) when 'm' then false
    when 'b' then (select typarray from pg_type where oid = t.typelem) is distinct from oid else true end),
sequences as not materialized (
  select c.*, d.refobjid as table_oid, concat_ws(' ', case when relpersistence = 'u' then 'UNLOGGED' end,
    'AS ' || format_type(seqtypid, null),
    'START ' || nullif(seqstart, 1), 'INCREMENT ' || nullif(seqincrement, 1), 'MINVALUE ' || nullif(seqmin, 1),
    'MAXVALUE ' || nullif(seqmax, case seqtypid when 'int2'::regtype then 32767 when 'int4'::regtype then 2147483647
                                  else 9223372036854775807 end),
    'CACHE ' || nullif(seqcache, 1), case when seqcycle then 'CYCLE' end,
    'OWNED BY ' || (select quote_ident(attname) from pg_attribute where attrelid = d.refobjid and attnum = d.refobjsubid)
    ) as definition
  from relations c join pg_sequence on seqrelid = c.oid
  left join lateral (select * from pg_depend where classid = 'pg_class'::regclass and objid = c.oid
    and deptype in ('a', 'i') limit 1) d on true)
)sql";

const std::string_view kViewQueries = R"sql(
select 'r' || oid, rtrim(substr(pg_get_viewdef(oid, true), 2), ';') from pg_class where oid = any )sql";

const std::string_view kInvalidIndexes = R"sql(
select c.oid::regclass::text collate "C" from pg_index join relations c on c.oid = indexrelid
where not indisvalid and relkind = 'i' order by 1)sql";

namespace {

// The version of an extension depends on when it was installed, and a restore does not keep it.
constexpr std::string_view kSchemasAndExtensions = R"sql(
select * from (
select 'n' || oid, 'schema', quote_ident(nspname), '', nspowner::regrole::text from schemas
where oid not in (select objid from dependents where classid = 'pg_namespace'::regclass)
union all
select 'x' || oid, 'extension', quote_ident(extname), 'SCHEMA ' || extnamespace::regnamespace, ''
from pg_extension where extname <> 'plpgsql'
union all
select 'n0', 'default privileges', '', '', '' where exists (select from pg_default_acl where defaclnamespace = 0)
union all
select 'e' || oid, 'event trigger', quote_ident(evtname), concat_ws(' ', 'ON ' || evtevent,
  'WHEN TAG IN (' || (select string_agg(tag, ', ' order by tag collate "C") from unnest(evttags) tag) || ')',
  'EXECUTE FUNCTION ' || evtfoid::regprocedure,
  case evtenabled when 'D' then 'DISABLED' when 'R' then 'ENABLED REPLICA' when 'A' then 'ENABLED ALWAYS' end), ''
from pg_event_trigger
where evtname !~ '^syzygy_' and oid not in (select objid from dependents where classid = 'pg_event_trigger'::regclass)
) outside_schemas (id, kind, name, definition, owner) where current_setting('syzygy.only_schema') = '')sql";

// A sequence that belongs to a column is a part of its table.
constexpr std::string_view kRelations = R"sql(
select 'r' || c.oid,
  case relkind when 'v' then 'view' when 'm' then 'materialized view' when 'f' then 'foreign table' else 'table' end,
  c.oid::regclass::text,
  concat_ws(' ', case when relpersistence = 'u' then 'UNLOGGED' end, 'OF ' || format_type(nullif(reloftype, 0), null),
    case when relispartition then 'PARTITION OF ' || parents || ' ' || pg_get_expr(relpartbound, c.oid, true)
         else 'INHERITS (' || parents || ')' end,
    case when relkind = 'p' then 'PARTITION BY ' || pg_get_partkeydef(c.oid) end,
    (select 'USING ' || quote_ident(amname) from pg_am where oid = relam and amname <> 'heap'),
    case when relkind = 'f' then (
      select concat_ws(' ', 'SERVER ' || quote_ident(srvname), 'OPTIONS (' ||
        (select string_agg(o, ', ' order by o collate "C") from unnest(ftoptions) o) || ')')
      from pg_foreign_table join pg_foreign_server s on s.oid = ftserver where ftrelid = c.oid) end),
  relowner::regrole::text
from relations c, lateral (select string_agg(inhparent::regclass::text, ', ' order by inhseqno) as parents
                           from pg_inherits where inhrelid = c.oid) inheritance
where relkind in ('r', 'p', 'f', 'v', 'm')
union all
select 'r' || oid, 'sequence', oid::regclass::text, definition, relowner::regrole::text
from sequences where table_oid is null)sql";

// The scratch server replaces a function in an untrusted language with one that raises SZ001 (scratch/isolation.h).
// Another tool may have sent a body with the line ends of Windows, which Syzygy converts. The trigger function of a
// split stores the search path of the session that migrated, which another role cannot know.
constexpr std::string_view kRoutines = R"sql(
select 'p' || p.oid, case prokind when 'p' then 'procedure' when 'a' then 'aggregate' else 'function' end,
  p.oid::regprocedure::text,
  case when prokind = 'a' then (
      select concat_ws(' ', 'SFUNC ' || aggtransfn::regprocedure, 'STYPE ' || format_type(aggtranstype, null),
        'FINALFUNC ' || nullif(aggfinalfn, 0)::regprocedure, 'COMBINEFUNC ' || nullif(aggcombinefn, 0)::regprocedure,
        'SERIALFUNC ' || nullif(aggserialfn, 0)::regprocedure, 'DESERIALFUNC ' || nullif(aggdeserialfn, 0)::regprocedure,
        'MSFUNC ' || nullif(aggmtransfn, 0)::regprocedure, 'MINVFUNC ' || nullif(aggminvtransfn, 0)::regprocedure,
        'MFINALFUNC ' || nullif(aggmfinalfn, 0)::regprocedure, 'MINITCOND ' || quote_literal(aggminitval),
        'INITCOND ' || quote_literal(agginitval), 'SORTOP ' || nullif(aggsortop, 0)::regoperator,
        case proparallel when 's' then 'PARALLEL SAFE' when 'r' then 'PARALLEL RESTRICTED' end)
      from pg_aggregate where aggfnoid = p.oid)
    when (lanispl and not lanpltrusted) or prosrc like 'begin raise exception % errcode = ''SZ001''; end'
      then concat_ws(' ', 'RETURNS ' || pg_get_function_result(p.oid), '(in an untrusted language)')
    when proname ~ '^syzygy_.*_sync$' and prorettype = 'trigger'::regtype
      then concat('RETURNS trigger', case when prosecdef then ' SECURITY DEFINER' end, ' AS ', replace(prosrc, chr(13), ''))
    else rtrim(replace(substr(pg_get_functiondef(p.oid), length('CREATE OR REPLACE FUNCTION ') +
      case prokind when 'p' then 2 else 1 end), chr(13) || chr(10), chr(10)), chr(10)) end,
  proowner::regrole::text
from routines p join pg_language l on l.oid = prolang)sql";

constexpr std::string_view kTypes = R"sql(
select 't' || t.oid, case typtype when 'd' then 'domain' else 'type' end, format_type(t.oid, null),
  case typtype
    when 'e' then concat('ENUM (', (select string_agg(quote_literal(enumlabel), ', ' order by enumsortorder)
                                    from pg_enum where enumtypid = t.oid), ')')
    when 'c' then concat('(', (
      select string_agg(concat_ws(' ', quote_ident(attname), format_type(atttypid, atttypmod), 'COLLATE ' ||
        nullif(attcollation, (select typcollation from pg_type where oid = atttypid))::regcollation), ', ' order by attnum)
      from pg_attribute where attrelid = typrelid and not attisdropped), ')')
    when 'd' then concat_ws(' ', format_type(typbasetype, typtypmod),
      'COLLATE ' || nullif(typcollation, (select typcollation from pg_type where oid = t.typbasetype))::regcollation,
      case when typnotnull then 'NOT NULL' end, 'DEFAULT ' || pg_get_expr(typdefaultbin, 0, true))
    when 'r' then (
      select concat_ws(' ', 'RANGE OF ' || format_type(rngsubtype, null),
        (select 'SUBTYPE_OPCLASS ' || quote_ident(opcname) from pg_opclass where oid = rngsubopc and not opcdefault),
        'COLLATE ' || nullif(rngcollation, 0)::regcollation, 'CANONICAL ' || nullif(rngcanonical, 0)::regprocedure,
        'SUBTYPE_DIFF ' || nullif(rngsubdiff, 0)::regprocedure)
      from pg_range where rngtypid = t.oid)
    else 'INPUT ' || typinput::regprocedure end,
  typowner::regrole::text
from types t)sql";

// Of these rare kinds, a description has only the names.
constexpr std::string_view kRareObjects = R"sql(
select 'o' || classid || '.' || objid, type, identity, '', '' from (
  select tableoid, oid, 0 from pg_cast union all
  select tableoid, oid, collnamespace from pg_collation union all
  select tableoid, oid, connamespace from pg_conversion union all
  select tableoid, oid, 0 from pg_foreign_data_wrapper union all
  select tableoid, oid, 0 from pg_foreign_server union all
  select tableoid, oid, opcnamespace from pg_opclass union all
  select tableoid, oid, oprnamespace from pg_operator union all
  select tableoid, oid, cfgnamespace from pg_ts_config union all
  select tableoid, oid, dictnamespace from pg_ts_dict) rare (classid, objid, namespace),
  pg_identify_object(classid, objid, 0)
where objid >= 16384 and ((namespace = 0 and current_setting('syzygy.only_schema') = '') or namespace in (select oid from schemas))
  and (classid, objid) not in (select classid, objid from dependents))sql";

// A view's columns follow from its query, except for their defaults. DEFAULT NULL may not survive a restore, and means
// something only where it overrides a domain's default.
constexpr std::string_view kColumns = R"sql(
select 'r' || attrelid, 'column', quote_ident(attname), concat_ws(' ', format_type(atttypid, atttypmod),
  'COLLATE ' || nullif(attcollation, typcollation)::regcollation, case when attnotnull then 'NOT NULL' end,
  case attidentity when 'a' then 'GENERATED ALWAYS AS IDENTITY' when 'd' then 'GENERATED BY DEFAULT AS IDENTITY' end,
  case when attgenerated = 's' then 'GENERATED ALWAYS AS (' || expression || ') STORED'
       when attgenerated <> '' then 'GENERATED ALWAYS AS (' || expression || ') VIRTUAL'
       when typtype = 'd' or expression !~ '^NULL::[a-z ]+$' then 'DEFAULT ' || expression end)
from (select a.*, typtype, typcollation, case when atthasdef then
        (select pg_get_expr(adbin, adrelid, true) from pg_attrdef where adrelid = attrelid and adnum = attnum)
      end as expression
      from relations c join pg_attribute a on attrelid = c.oid join pg_type t on t.oid = atttypid
      where attnum > 0 and (relkind in ('r', 'p', 'f') or atthasdef) offset 0) columns
union all
select 'r' || table_oid, 'sequence', quote_ident(relname), definition from sequences where table_oid is not null)sql";

// What a child merely inherits is left out, as in a dump. PostgreSQL 18 stores NOT NULL here too, under names that
// depend on whether the database was upgraded.
constexpr std::string_view kConstraints = R"sql(
select 'r' || conrelid, 'constraint', quote_ident(conname), concat_ws(' ', pg_get_constraintdef(k.oid, true),
  case when contype in ('p', 'u') then
    (select 'WITH (' || array_to_string(reloptions, ', ') || ')' from pg_class where oid = conindid) end)
from pg_constraint k join relations c on c.oid = conrelid
where case contype when 'c' then conislocal when 'f' then conparentid = 0 when 'n' then not convalidated
      else contype <> 't' end
union all
select 't' || contypid, 'constraint', quote_ident(conname), pg_get_constraintdef(k.oid, true)
from pg_constraint k join types t on t.oid = contypid where contype = 'c')sql";

constexpr std::string_view kIndexes = R"sql(
select 'r' || indrelid, 'index', quote_ident(relname), concat_ws(' ', case when indisunique then 'UNIQUE' end,
  substr(definition, strpos(definition, before_method) + length(before_method) - length('USING ')),
  case when indexprs is not null then (
    select string_agg(format('COLUMN %s STATISTICS %s', attnum, attstattarget), ' ' order by attnum)
    from pg_attribute where attrelid = indexrelid and attstattarget >= 0) end,
  case when not indisvalid then 'INVALID' end)
from (select x.*, i.relname, pg_get_indexdef(indexrelid, 0, true) as definition,
        ' ' || indrelid::regclass || ' USING ' as before_method
      from pg_index x join relations i on i.oid = indexrelid
      where (indisvalid or relkind = 'I')
        and indrelid not in (select objid from dependents where classid = 'pg_class'::regclass)
        and indexrelid not in (select conindid from pg_constraint where contype in ('p', 'u', 'x')) offset 0) indexes
union all
select 'r' || stxrelid, 'statistics', quote_ident(stxname), concat_ws(' ',
  regexp_replace(pg_get_statisticsobjdef(s.oid), '^CREATE STATISTICS ([^ "]|"[^"]*")+ ', ''),
  'STATISTICS ' || nullif(stxstattarget, -1))
from pg_statistic_ext s join relations c on c.oid = stxrelid)sql";

constexpr std::string_view kTriggersAndPolicies = R"sql(
select 'r' || tgrelid, 'trigger', quote_ident(tgname), concat_ws(' ',
  regexp_replace(pg_get_triggerdef(t.oid, true), '^CREATE (CONSTRAINT )?TRIGGER ([^ "]|"[^"]*")+ ', '\1'),
  case tgenabled when 'D' then 'DISABLED' when 'R' then 'ENABLED REPLICA' when 'A' then 'ENABLED ALWAYS' end)
from pg_trigger t join relations c on c.oid = tgrelid
where tgname !~ '^~syzygy_keep_' and case when tgparentid = 0 then not tgisinternal
      else (select not parent.tgisinternal and parent.tgenabled <> t.tgenabled from pg_trigger parent
            where parent.oid = t.tgparentid) end
union all
select 'r' || ev_class, 'rule', quote_ident(rulename), concat_ws(' ',
  regexp_replace(pg_get_ruledef(r.oid, true), '^CREATE RULE ([^ "]|"[^"]*")+ AS\s+', ''),
  case ev_enabled when 'D' then 'DISABLED' when 'R' then 'ENABLED REPLICA' when 'A' then 'ENABLED ALWAYS' end)
from pg_rewrite r join relations c on c.oid = ev_class where rulename <> '_RETURN'
union all
select 'r' || polrelid, 'policy', quote_ident(polname), concat_ws(' ', case when not polpermissive then 'RESTRICTIVE' end,
  'FOR ' || case polcmd when 'r' then 'SELECT' when 'a' then 'INSERT' when 'w' then 'UPDATE' when 'd' then 'DELETE'
            else 'ALL' end,
  'TO ' || (select string_agg(name, ', ' order by name collate "C") from (
    select distinct case role when 0 then 'PUBLIC' else role::regrole::text end from unnest(polroles) role) roles (name)),
  'USING (' || pg_get_expr(polqual, polrelid, true) || ')',
  'WITH CHECK (' || pg_get_expr(polwithcheck, polrelid, true) || ')')
from pg_policy join relations c on c.oid = polrelid)sql";

constexpr std::string_view kTableSettings = R"sql(
select 'r' || oid, 'row security', '',
  concat_ws(' ', case when relrowsecurity then 'ENABLED' end, case when relforcerowsecurity then 'FORCED' end)
from relations where relrowsecurity or relforcerowsecurity
union all
select 'r' || c.oid, 'replica identity', '', case relreplident when 'f' then 'FULL' else coalesce(
  (select 'USING INDEX ' || indexrelid::regclass from pg_index where indrelid = c.oid and indisreplident), 'NOTHING') end
from relations c where relkind in ('r', 'p', 'm') and relreplident <> 'd'
union all
select 'r' || indrelid, 'option', 'cluster_on', quote_ident(relname)
from pg_index join relations i on i.oid = indexrelid where indisclustered
union all
select 'r' || c.oid, 'option', option_name, option_value from relations c, pg_options_to_table(reloptions)
where reloptions is not null and relkind not in ('i', 'I')
union all
select 'r' || c.oid, 'option', 'toast.' || option_name, option_value
from pg_class toast join relations c on c.reltoastrelid = toast.oid, pg_options_to_table(toast.reloptions)
where toast.reloptions is not null
union all
select 'r' || attrelid, 'option', quote_ident(attname) || '.' || option_name, option_value
from relations c join pg_attribute on attrelid = c.oid join pg_type t on t.oid = atttypid,
  pg_options_to_table(array_remove(attoptions || attfdwoptions ||
    array[case when attstattarget >= 0 then 'statistics=' || attstattarget end,
    'storage=' || case nullif(attstorage, typstorage) when 'p' then 'plain' when 'e' then 'external' when 'm' then 'main'
                  when 'x' then 'extended' end], null))
where attnum > 0 and relkind in ('r', 'p', 'f', 'm')
  and option_name <> 'pg_attver' /* the server's own version of the column, which pg_dump omits too */
  and (attoptions is not null or attfdwoptions is not null or attstattarget >= 0 or attstorage <> typstorage))sql";

// One part for each role. Routines and types are open to PUBLIC by default, so for them the exception is a part.
constexpr std::string_view kPrivileges = R"sql(,
acls (id, acl, owner, is_public, suffix) as (
  select 'r' || oid, relacl, relowner, false, '' from relations where relacl is not null and relkind <> 'S' union all
  select 'r' || coalesce(table_oid, oid), relacl, relowner, false,
    case when table_oid is null then '' else ' ON ' || quote_ident(relname) end
  from sequences where relacl is not null union all
  select 'r' || attrelid, attacl, relowner, false, ' (' || quote_ident(attname) || ')'
  from pg_attribute join relations c on c.oid = attrelid where attacl is not null and not attisdropped union all
  select 'p' || oid, proacl, proowner, true, '' from routines where proacl is not null union all
  select 't' || oid, typacl, typowner, true, '' from types where typacl is not null union all
  select 'n' || oid, nspacl, nspowner, false, '' from schemas where nspacl is not null union all
  select 'n' || defaclnamespace, defaclacl, case when defaclnamespace = 0 then defaclrole end,
    defaclnamespace = 0 and defaclobjtype in ('f', 'T'),
    ' ON FUTURE ' || case defaclobjtype when 'r' then 'TABLES' when 'S' then 'SEQUENCES' when 'f' then 'FUNCTIONS'
                     when 'T' then 'TYPES' when 'n' then 'SCHEMAS' else 'LARGE OBJECTS' end
  from pg_default_acl)
select id, kind, case grantee when 0 then 'PUBLIC' else grantee::regrole::text end,
  string_agg(distinct privilege collate "C", ', ' order by privilege collate "C")
from (select id, 'grant', grantee, privilege_type || suffix || case when is_grantable then ' WITH GRANT OPTION' else '' end
      from acls, aclexplode(nullif(acl, '{}')) where grantee is distinct from owner and not (is_public and grantee = 0)
      union all
      select id, 'revoke', 0, 'ALL' || suffix
      from acls where is_public and not exists (select from aclexplode(nullif(acl, '{}')) where grantee = 0)
     ) privileges (id, kind, grantee, privilege)
group by id, kind, grantee)sql";

}  // namespace

std::span<const std::string_view> object_queries() {
  static constexpr std::array kQueries{kSchemasAndExtensions, kRelations, kRoutines, kTypes, kRareObjects};
  return kQueries;
}

std::span<const std::string_view> part_queries() {
  static constexpr std::array kQueries{kColumns,       kConstraints, kIndexes, kTriggersAndPolicies,
                                       kTableSettings, kPrivileges};
  return kQueries;
}

}  // namespace syzygy::schema
