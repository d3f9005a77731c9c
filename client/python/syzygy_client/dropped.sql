-- Keeps a copy of the data that a step destroys (docs/dropped.md). PostgreSQL only; the format is that of ledger.sql.
-- Both appliers run these statements, so that `syzygy dropped` can restore the copies of either. {name} stands for the statement of that name.
--
-- A block is the body of a DO statement. It reads JSON from the setting syzygy.request, and leaves its answer in syzygy.result.
-- The comment /* syzygy */ keeps a statement from counting as the application's use of a table.

--- copy settings
-- Begins every transaction here, except the step's own. The text of a value then reads back as the same value in any session.
select /* syzygy */ pg_catalog.count(pg_catalog.set_config(name, value, true)) from pg_catalog.json_each_text(pg_catalog.json_build_object(
  'syzygy.search_path', pg_catalog.current_setting('search_path'), 'syzygy.schemas', pg_catalog.current_schemas(false)::text,
  'syzygy.reason', 'copies of dropped data', 'search_path', 'pg_catalog, pg_temp', 'row_security', 'off',
  'DateStyle', 'ISO, YMD', 'TimeZone', 'UTC', 'IntervalStyle', 'postgres', 'extra_float_digits', '3', 'lc_monetary', 'C', 'bytea_output', 'hex',
  'xmloption', 'content', 'array_nulls', 'on', 'quote_all_identifiers', 'off', 'client_min_messages', 'warning', 'jit', 'off',
  'max_parallel_workers_per_gather', '0')) settings (name, value)

--- copies
-- A subquery: the copies of this format, with the descriptions that "take copy" has written. OFFSET keeps the cast away from other comments.
(select c.oid, c.relname, c.relowner, substr(d.description, length('syzygy:copy 1 ') + 1)::jsonb as description
 from pg_class c join pg_description d on d.objoid = c.oid and d.classoid = c.tableoid and d.objsubid = 0
 where c.relnamespace = to_regnamespace('syzygy_dropped') and c.relkind = 'r' and starts_with(d.description, 'syzygy:copy 1 ') offset 0)

--- original is intact
-- A condition on a row `kept` of {copies}: no step has touched what it was copied from. A dump changes the OIDs, and so makes it false.
((kept.description ->> 'oid')::oid = kept.oid
 and not exists (select from jsonb_each_text(kept.description -> 'storage') was (relation, node)
   where (select relfilenode from pg_class where oid = was.relation::oid) is distinct from was.node::oid)
 and not exists (select from jsonb_to_recordset(kept.description -> 'columns') was (number int, type text)
   where (select format_type(atttypid, atttypmod) from pg_attribute
          where attrelid = (kept.description ->> 'relation')::oid and attnum = was.number and not attisdropped) is distinct from was.type))

--- plan copies
-- Decides what to copy, from the catalog alone. $1 is {"losses", "found", "discard", "is_readable"}:
--   losses    What the step's text says, under the names that the objects had before the step. Each has a "kind" and a "name", and may have a
--             "schema", or else the "path" on which the step looks for it; a "class" other than relation: type, schema or extension; "only";
--             "cascade"; and a "part", which is a column. The kinds are:
--               drop, truncate
--               convert    "types" lists the types that the column is cast to; without them, its new values are computed
--               rewrite    the table gets new storage with the same values
--               rekey      the "part" is a column that is updated, or a constraint that is dropped
--   found     What "check losses" has reported.
--   discard   The names of objects of which no copy is wanted.
--   is_readable  True if the step runs no code that its text does not show.
-- Returns {"copies", "covered", "undeclared"}: the requests for "take copy", the one for "check losses", and the names of the tables and columns
-- that were found to be dropped. A copy's "objects" are names for messages, "bytes" is an estimate, and "obstacle" says why it would fail.
with /* syzygy */ recursive named as (
  select g.kind, o.class_id, o.id, g.part::name, g.types, g."only" is true as is_only, g.cascade is true as cascades
  from jsonb_to_recordset($1::jsonb -> 'losses')
      g (kind text, class text, schema name, name name, path name[], part text, types text[], "only" boolean, cascade boolean)
  cross join lateral (
    (select member.* from unnest(case when g.schema is null then coalesce(g.path, current_setting('syzygy.schemas')::name[])
                                      else array[g.schema] end) with ordinality p (name, place)
     join pg_namespace n on n.nspname = case p.name when '$user' then current_user else p.name end
     cross join lateral (
       select tableoid, oid from pg_class where relnamespace = n.oid and relname = g.name and g.class is null
       union all select tableoid, oid from pg_type where typnamespace = n.oid and typname = g.name and g.class = 'type') member
     where g.schema is not null or has_schema_privilege(n.oid, 'usage') order by p.place limit 1)
    union all select tableoid, oid from pg_namespace where nspname = g.name and g.class = 'schema'
    union all select tableoid, oid from pg_extension where extname = g.name and g.class = 'extension') o (class_id, id)),
-- Adds child tables, and those that TRUNCATE reaches through foreign keys.
reached as (
  select * from named
  union select r.kind, r.class_id, more.id, r.part, r.types, false, r.cascades from reached r cross join lateral (
    select inhrelid from pg_inherits where inhparent = r.id and not r.is_only and (r.kind <> 'drop' or r.part is not null)
    union all select k.conrelid from pg_trigger join pg_constraint k on k.oid = tgconstraint
      where tgrelid = r.id and k.confrelid = r.id and r.kind = 'truncate' and r.cascades) more (id)
  where r.class_id = 'pg_class'::regclass),
numbered as (
  select r.*, case when r.part is null then 0 else (select attnum from pg_attribute where attrelid = r.id and attname = r.part) end as number
  from reached r),
-- What goes with the dropped objects, including the owner of an internal part.
removed (class_id, id, number, cascades) as (
  select class_id, id, number, cascades from numbered where kind = 'drop' and number is not null
  union select more.*, r.cascades from removed r cross join lateral (
    select classid, objid, objsubid from pg_depend
      where refclassid = r.class_id and refobjid = r.id and r.number in (0, refobjsubid) and (r.cascades or deptype <> 'n')
    union all select refclassid, refobjid, refobjsubid from pg_depend
      where classid = r.class_id and objid = r.id and objsubid = r.number and deptype = 'i' and r.cascades) more),
-- A number of 0 stands for the whole table.
changes as materialized (
  select e.relation, e.number, e.kind, e.types, e.is_found, a.attname, c.relispartition, names.*,
    coalesce($1::jsonb -> 'discard' ?| array[names.object, names.qualified, names.unqualified], false) as is_discarded
  from (select id, number, 'drop', null::text[], false from removed where class_id = 'pg_class'::regclass
        union select id, number, kind, types, false from numbered where kind in ('truncate', 'convert', 'rewrite') and number is not null
        union select relation, number, kind, null, true from jsonb_to_recordset($1::jsonb -> 'found') f (relation oid, number int, kind text)
          where kind <> 'rekey'
       ) e (relation, number, kind, types, is_found)
  join pg_class c on c.oid = e.relation and c.relkind in ('r', 'p') and c.relpersistence <> 't'
  join pg_namespace n on n.oid = c.relnamespace and n.nspname <> 'syzygy_dropped'
  left join pg_attribute a on a.attrelid = e.relation and a.attnum = e.number
  cross join lateral ({object names}) names),
rekeyed as (select relation from jsonb_to_recordset($1::jsonb -> 'found') f (relation oid, kind text) where kind = 'rekey'),
-- The pairs of types between which values move: by ALTER COLUMN, or between a dropped column and one that split has verified against it.
conversions (relation, number, is_verified, source, target) as (
  select e.relation, e.number, false, case t.typtype when 'e' then 'enum' else format_type(a.atttypid, a.atttypmod) end,
    unnest(coalesce(e.types, array['computed']))
  from changes e join pg_attribute a on a.attrelid = e.relation and a.attnum = e.number join pg_type t on t.oid = a.atttypid
  where e.kind = 'convert'
  union all
  select e.relation, e.number, true, mine.family, case when is_derived then mine.family else other.family end
  from changes e
  join pg_constraint v on v.conrelid = e.relation and e.number = any (v.conkey) and v.convalidated and v.conname ~ '^syzygy_.*_verify$'
  cross join lateral unnest(v.conkey) survivor (number)
  cross join lateral (select * from (select e.number) one cross join lateral ({verified column}) described) mine
  cross join lateral (select * from (select survivor.number) one cross join lateral ({verified column}) described) other
  cross join lateral (select translate(regexp_replace(replace(replace(pg_get_constraintdef(v.oid), '::' || other.type || ')', ')'),
    '::' || mine.type || ')', ')'), '::(text|' || regexp_replace(other.type, '(\W)', '\\\1', 'g') || ') COLLATE', ' COLLATE', 'g'), '()', '')
    || ' AND ') plain (condition)
  cross join lateral (select starts_with(condition, format('CHECK NOT %s IS DISTINCT FROM %s AND ', mine.operand, other.operand)),
    starts_with(condition, format('CHECK NOT %s IS DISTINCT FROM %s AND ', other.operand, mine.operand))) equal (is_derived, is_source)
  where e.kind = 'drop' and (is_derived or is_source) and ((e.relation, survivor.number) in (select relation, number from changes)) is false),
-- Within a family, a cast to an equal or greater width keeps a value, or fails.
families as (
  select spelled, dimension, family, case family when 'integer' then 0 when 'float' then case when base in ('real', 'float4') then 4 else 8 end
    when 'numeric' then coalesce(substring(spelled from ', ?(-?\d+)\)')::float8, size * 0, 'infinity')
    when 'timestamp' then coalesce(size, 6) when 'timestamptz' then coalesce(size, 6) else coalesce(size, 'infinity') end as width
  from (select source from conversions union select target from conversions) s (spelled)
  cross join lateral (select regexp_replace(spelled, '\([^)]*\)|\[\]', '', 'g'), substring(spelled from '\((\d+)')::float8, spelled like '%[]')
    parts (base, size, dimension)
  cross join lateral (select case when base in ('smallint', 'integer', 'bigint', 'int2', 'int4', 'int8') then 'integer'
    when base in ('text', 'varchar', 'character varying') then 'text' when base in ('real', 'double precision', 'float4', 'float8') then 'float'
    when base in ('timestamp', 'timestamp without time zone') then 'timestamp'
    when base in ('timestamptz', 'timestamp with time zone') then 'timestamptz'
    when base in ('numeric', 'enum', 'uuid') then base end) known (family)),
surviving as materialized (
  select relation, number from conversions join families o on o.spelled = source join families n on n.spelled = target
  group by relation, number, is_verified
  -- The step may give the name of a domain to another one.
  having bool_and((source = target and (is_verified or source !~ '\.')) or (o.dimension = n.dimension and (
    (o.family = n.family and o.width <= n.width) or (o.family = 'integer' and n.family = 'numeric' and n.width >= 0)
    or (o.family in ('integer', 'enum', 'uuid') and n.family = 'text' and n.width = 'infinity'))) is true)
    and (is_verified or ((relation, number) in (select relation, number from changes where kind = 'drop')) is false)),
losses as materialized (
  select *, ((relation, number) in (select * from surviving)) is true as survives from changes where kind <> 'rewrite'),
-- The copy of a table has its columns, and the rows of its partitions.
whole as materialized (select relation from losses where number = 0 and (kind = 'drop' or not is_discarded)),
wanted as (
  select distinct on (l.relation, l.number) l.* from losses l
  where not l.survives and not l.is_discarded and coalesce(l.attname !~ '_syzygy_(new|state)$', true)
    and not exists (select from pg_attribute where attrelid = l.relation and attnum = l.number and attgenerated = 'v')
    and (l.number = 0 or (l.relation in (select * from whole)) is false)
    and not (l.relispartition and exists (select from pg_partition_ancestors(l.relation) above (id) where above.id <> l.relation
      and (above.id in (select * from whole) or (above.id, l.attname) in (select relation, attname from losses))))
  order by l.relation, l.number, l.kind <> 'drop'),
sources as materialized (
  select s.relation, omitted.numbers as omitted, size.*,
    (select i.indexrelid from pg_index i
     where i.indrelid = s.relation and i.indisunique and i.indisvalid and not i.indisexclusion and i.indpred is null and i.indexprs is null
       and (s.is_whole or ((i.indexrelid in (select id from removed where class_id = 'pg_class'::regclass)) is false and not exists (
         select from pg_constraint k where k.conrelid = s.relation and k.conindid = i.indexrelid
           and ((s.relation, k.conname) in (select id, part from reached where kind = 'rekey')) is true)))
       and not exists (select from pg_attribute a where a.attrelid = s.relation and a.attnum = any (i.indkey[0:i.indnkeyatts - 1])
         and (not a.attnotnull or a.attnum = any (omitted.numbers) or (not s.is_whole and (s.relation, a.attnum) in (
           select relation, number from changes union all select id, number from numbered where kind = 'rekey'))))
       and (s.is_whole or not exists (
         select from rekeyed where relation = s.relation or s.relation in (select relid from pg_partition_ancestors(relation))
         union all select from numbered u join pg_constraint f on f.confrelid = u.id and u.number = any (f.confkey)
           where u.kind = 'rekey' and f.conrelid = s.relation and f.confupdtype = 'c' and f.conkey && i.indkey::int2[]))
     order by not i.indisprimary, i.indnkeyatts, i.indexrelid limit 1) as key
  from (select relation, bool_or(number = 0) from wanted group by relation) s (relation, is_whole)
  cross join lateral (select array(
    select a.attnum from pg_attribute a join pg_class c on c.oid = a.attrelid join pg_namespace n on n.oid = c.relnamespace
    cross join lateral ({object names}) names
    where a.attrelid = s.relation and $1::jsonb -> 'discard' ?| array[names.object, names.qualified, names.unqualified])) omitted (numbers)
  cross join lateral (select sum(pg_relation_size(oid)), sum(pg_table_size(oid)), sum(greatest(reltuples, 0)) filter (where relkind = 'r')
    from pg_class where oid = any (s.relation || array(select relid::oid from pg_partition_tree(s.relation)))) size (heap, bytes, tuples)),
-- Without a key, the lost columns of a table share one copy of its rows.
copies as (
  select s.relation, s.key, s.omitted, s.bytes, s.tuples, min(w.kind) as loss, min(w.number) as first,
    array_agg(w.number order by w.number) filter (where w.number > 0) as lost, array_agg(w.object order by w.number) as objects
  from wanted w join sources s using (relation) where s.heap > 0
  group by s.relation, s.key, s.omitted, s.bytes, s.tuples, case when s.key is not null then w.number end)
select jsonb_build_object(
  'copies', (select coalesce(jsonb_agg(jsonb_build_object(
      'relation', relation, 'loss', loss, 'lost', coalesce(lost, '{}'), 'key', key, 'omitted', omitted, 'objects', objects,
      'bytes', case when lost is null or key is null then bytes else least(bytes, tuples * (
        select 32 + sum(coalesce((select max(avg_width * (1 - null_frac)) from pg_stats where schemaname = n.nspname and tablename = c.relname
                                  and attname = a.attname), greatest(a.attlen, 0)))
        from pg_attribute a join pg_index i on i.indexrelid = key
        where a.attrelid = relation and a.attnum = any (lost || i.indkey[0:i.indnkeyatts - 1]::int[]))) end::bigint,
      'obstacle', case when not has_schema_privilege(n.oid, 'usage') or not has_any_column_privilege(relation, 'select') then 'privilege'
        when row_security_active(relation) then 'row security'
        when not coalesce(has_schema_privilege(to_regnamespace('syzygy_dropped'), 'create'), has_database_privilege(current_database(), 'create'))
          then 'schema' end,
      'table', relation::regclass::text, 'role', quote_ident(current_user), 'has_schema', to_regnamespace('syzygy_dropped') is not null)
      order by n.nspname, c.relname, first), '[]')
    from copies join pg_class c on c.oid = relation join pg_namespace n on n.oid = c.relnamespace),
  'covered', (select coalesce(jsonb_object_agg(object, extent order by extent = 'values'), '{}') from (
    select concat_ws('.', relation, nullif(number, 0)), case when kind = 'convert' and survives then 'form' else 'values' end from losses
    union all select relation::text, 'form' from changes where kind in ('convert', 'rewrite') and $1::jsonb -> 'is_readable' = 'true'
    union all select relation || ' key', 'values' from rekeyed
    union all select 'key', 'values' where $1::jsonb -> 'is_readable' = 'true') covered (object, extent)),
  'undeclared', (select coalesce(jsonb_agg(object order by object), '[]') from losses
    where is_found and kind = 'drop' and not is_discarded))::text

--- object names
-- Of the table `c` in the schema `n`, or its column `a`: the name in messages, and two others by which it can be discarded.
select concat_ws('.', nullif(n.nspname, 'public'), c.relname, a.attname) as object, concat_ws('.', n.nspname, c.relname, a.attname) as qualified,
  case when n.nspname = any (current_setting('syzygy.schemas')::name[]) then concat_ws('.', c.relname, a.attname) end as unqualified

--- verified column
-- The column one.number of e.relation, and how split's constraint spells it without casts and parentheses.
select format_type(atttypid, atttypmod) as type, case typtype when 'e' then 'enum' else format_type(atttypid, atttypmod) end as family,
  translate(quote_ident(attname), '()', '') || ' COLLATE "C"' as operand
from pg_attribute join pg_type t on t.oid = atttypid where attrelid = e.relation and attnum = one.number

--- take copy
-- A block. The request is one of the copies of "plan copies", with "application", "migration", "direction", "seconds" and "limit" (in bytes) added.
-- The result is {"name", "rows", "expires_at"}, or {} if there is no value to keep. Raises SY003 if the copy would exceed the limit.
declare
  request jsonb := current_setting('syzygy.request');
  source pg_class;
  lost int[] := array(select jsonb_array_elements_text(request -> 'lost')::int);
  key int[] := array(select unnest(indkey[0:indnkeyatts - 1]) from pg_index where indexrelid = (request ->> 'key')::oid);
  omitted int[] := array(select jsonb_array_elements_text(request -> 'omitted')::int);
  bytes_max bigint := request ->> 'limit';
  tree oid[];
  copied int[];
  rows_of text;
  selected text;
  sizes text;
  has_value text;
  answer boolean;
  is_published boolean := exists (select from pg_publication where puballtables);
  copy_name name;
  copy regclass;
  row_count bigint;
  expires_at timestamptz := now() + make_interval(secs => (request ->> 'seconds')::float8);
  statement text;
begin
  select * into strict source from pg_class where oid = (request ->> 'relation')::oid;
  tree := source.oid || array(select relid::oid from pg_partition_tree(source.oid) where level > 0);
  rows_of := case source.relkind when 'r' then 'only ' else '' end || source.oid::regclass;
  -- A value of another type than a built-in one is kept as text, so that the copy depends on nothing that a later step may drop.
  select array_agg(attnum order by attnum),
      string_agg(format(case when not is_built_in then 'case when num_nonnulls(%1$I) = 1 then format(''%%s'', %1$I) end collate "default" as %1$I'
        when attcollation <> 0 then '%1$I collate "default" as %1$I' else '%1$I' end, attname), ', ' order by attnum),
      string_agg(format('coalesce(pg_column_size(%I), 0)::bigint', attname), ' + '),
      coalesce(string_agg(format('num_nonnulls(%I) = 1', attname), ' or ') filter (where attnum = any (lost)), 'true')
    into copied, selected, sizes, has_value
    from pg_attribute cross join lateral (select {is built in}) stored (is_built_in)
    where attrelid = source.oid and attnum > 0 and not attisdropped and attnum <> all (omitted)
      and (lost = '{}' or key = '{}' or attnum = any (lost || key));
  execute format('select /* syzygy */ exists (select from %s where %s)', rows_of, has_value) into answer;
  if not answer or copied is null then
    perform set_config('syzygy.result', '{}', true);
    return;
  end if;
  if (select sum(pg_table_size(id)) from unnest(tree) id) > bytes_max then
    execute format('select /* syzygy */ exists (select from (select sum(28 + %s) over (rows unbounded preceding) from %s) so_far (bytes) '
      'where bytes > %s)', sizes, rows_of, bytes_max) into answer;
    if answer then raise sqlstate 'SY003' using message = 'the copy would exceed its limit'; end if;
  end if;

  if to_regnamespace('syzygy_dropped') is null then create schema syzygy_dropped; end if;
  if not has_schema_privilege('public', 'syzygy_dropped', 'usage') and has_schema_privilege('syzygy_dropped', 'usage with grant option') then
    grant usage on schema syzygy_dropped to public;
  end if;
  if not is_published and to_regclass('pg_publication_namespace') is not null then
    is_published := exists (select from pg_publication_namespace where pnnspid = 'syzygy_dropped'::regnamespace);
  end if;
  copy_name := left(regexp_replace(lower(concat_ws('_', source.relname, (select attname from pg_attribute
    where attrelid = source.oid and array[attnum::int] = lost))) collate "C", '[^a-z0-9]+', '_', 'g'), 32) || '_' || txid_current();
  execute format('create /* syzygy */ %s table syzygy_dropped.%I using heap as select %s from %s',
    case when is_published then 'unlogged' end, copy_name, selected, rows_of);
  get diagnostics row_count = row_count;
  copy := format('syzygy_dropped.%I', copy_name);
  if pg_table_size(copy) > greatest(bytes_max, 65536) then raise sqlstate 'SY003' using message = 'the copy would exceed its limit'; end if;

  -- Row security without a policy also hides the copy from pg_read_all_data.
  answer := exists (select from pg_class where oid = any (tree) and relrowsecurity);
  if answer then execute format('alter table %s enable row level security', copy); end if;
  for statement in
    select distinct format('revoke all on %s from %s', copy, {grantee}) from pg_class, aclexplode(relacl) where oid = copy and grantee <> relowner
  loop
    execute statement;
  end loop;
  for statement in
    select format('grant select on %s to %s', copy, {grantee})
    from (select grantee from aclexplode(coalesce(source.relacl, acldefault('r', source.relowner)))
          union select grantee from pg_attribute, aclexplode(attacl) where attrelid = source.oid) candidates
    left join pg_roles on pg_roles.oid = grantee
    where has_schema_privilege(coalesce(rolname, 'public'), source.relnamespace, 'usage') and (not answer or rolbypassrls)
      and (select bool_and(has_column_privilege(coalesce(rolname, 'public'), source.oid, number::int2, 'select')) from unnest(copied) number)
  loop
    execute statement;
  end loop;

  execute format('comment on table %s is %L', copy, 'syzygy:copy 1 ' || jsonb_strip_nulls(({description}))::text);
  perform set_config('syzygy.result', jsonb_build_object('name', copy::text, 'rows', row_count,
    'expires_at', to_char(expires_at, 'YYYY-MM-DD HH24:MI "UTC"'))::text, true);
end

--- is built in
-- A condition on a row of pg_attribute. A reg* value or an aclitem refers to an OID, and would also stop pg_upgrade.
exists (select from pg_type t left join pg_type element on element.oid = t.typelem and t.typcategory = 'A'
  where t.oid = atttypid and t.oid < 16384 and t.typnamespace = 'pg_catalog'::regnamespace
    and coalesce(element.typtype, t.typtype) in ('b', 'r', 'm') and t.typname !~ '^_?(reg|aclitem)')

--- grantee
case grantee when 0 then 'PUBLIC' else grantee::regrole::text end

--- grants
-- The privileges in `acl`, other than those of the table's owner.
(select jsonb_agg(jsonb_build_object('privilege', privilege_type, 'role', {grantee}, 'grantable', is_grantable))
 from aclexplode(acl) where grantee <> source.relowner)

--- description
-- Of the copy in "take copy". It is a stored format, which src/database/dropped/description.h reads. It has no value of any row.
select ({table description}) || jsonb_build_object(
  'oid', copy::oid, 'application', request -> 'application', 'migration', request -> 'migration', 'direction', request -> 'direction',
  'loss', request -> 'loss', 'rows', row_count, 'copied_at', extract(epoch from now())::bigint, 'expires_at', floor(extract(epoch from expires_at)),
  'storage', (select jsonb_object_agg(oid, relfilenode) from pg_class where oid = any (tree)),
  'key', (select jsonb_build_object('columns', key, 'index', indexrelid, 'constraint', k.oid, 'primary', case when indisprimary then k.conname end)
    from pg_index left join pg_constraint k on k.conrelid = indrelid and k.conindid = indexrelid and k.contype in ('p', 'u')
    where indexrelid = (request ->> 'key')::oid))

--- describe table
-- The table with the OID $1 as it is now, in the same format, for comparing it with a copy.
select /* syzygy */ jsonb_strip_nulls(({table description})) from pg_class source, lateral (select '{}'::int[], '{}'::int[], array(
  select attnum::int from pg_attribute where attrelid = source.oid and attnum > 0 and not attisdropped)) everything (lost, key, copied)
where source.oid = $1

--- policy
-- The description of a row of pg_policy.
jsonb_build_object('name', polname, 'tree', md5(row(polcmd, polpermissive, polroles, polqual, polwithcheck)::text), 'definition', concat_ws(' ',
  case when not polpermissive then 'AS RESTRICTIVE' end,
  'FOR ' || case polcmd when 'r' then 'SELECT' when 'a' then 'INSERT' when 'w' then 'UPDATE' when 'd' then 'DELETE' else 'ALL' end,
  (select 'TO ' || string_agg({grantee}, ', ') from unnest(polroles) grantee),
  'USING (' || pg_get_expr(polqual, polrelid) || ')', 'WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')'))

--- table description
-- Of the row `source` of pg_class, with the columns in `copied`. If `lost` and `key` list columns, it has only what depends on `lost`.
with dependents as (
  select classid, objid from pg_depend
  where refclassid = 'pg_class'::regclass and refobjid = source.oid and (lost = '{}' or key = '{}' or refobjsubid = any (lost)))
select jsonb_build_object(
  'relation', source.oid, 'schema', (select nspname from pg_namespace where oid = source.relnamespace), 'table', source.relname,
  'owner', source.relowner::regrole::text, 'row_security', source.relrowsecurity, 'forces_row_security', source.relforcerowsecurity,
  'grants', (select {grants} from (select source.relacl) privileges (acl)), 'comment', obj_description(source.oid, 'pg_class'),
  'partition_key', pg_get_partkeydef(source.oid), 'partition_bound', pg_get_expr(source.relpartbound, source.oid),
  'parent', (select min(inhparent::regclass::text) from pg_inherits where inhrelid = source.oid),
  'columns', (select jsonb_agg(jsonb_build_object(
      'name', attname, 'number', attnum, 'is_lost', attnum = any (lost), 'type', format_type(atttypid, atttypmod), 'is_text', not {is built in},
      'collation', (select format('%s.%I', collnamespace::regnamespace, collname) from pg_collation where oid = attcollation and oid <> y.typcollation),
      'not_null', attnotnull, case attgenerated when '' then 'default' else 'generated' end, pg_get_expr(adbin, adrelid),
      'identity', case attidentity when 'a' then 'ALWAYS' when 'd' then 'BY DEFAULT' end, 'comment', col_description(attrelid, attnum),
      'grants', (select {grants} from (select attacl) privileges (acl)),
      'create_type', (select case typtype
          when 'e' then format('CREATE TYPE %s AS ENUM (%s)', oid::regtype,
            (select string_agg(quote_literal(enumlabel), ', ' order by enumsortorder) from pg_enum where enumtypid = t.oid))
          when 'd' then format('CREATE DOMAIN %s AS %s', oid::regtype, format_type(typbasetype, typtypmod)) || coalesce(
            (select string_agg(' ' || pg_get_constraintdef(oid), '' order by oid) from pg_constraint where contypid = t.oid and convalidated), '')
          end from pg_type t where oid = case when y.typcategory = 'A' and y.typtype = 'b' then y.typelem else y.oid end),
      'sequence', (select jsonb_build_object('oid', s.oid, 'name', s.oid::regclass::text, 'storage', s.relfilenode,
          'type', format_type(seqtypid, null), 'ascends', seqincrement > 0,
          'options', format('INCREMENT %s MINVALUE %s MAXVALUE %s START %s CACHE %s%s', seqincrement, seqmin, seqmax, seqstart, seqcache,
            case when seqcycle then ' CYCLE' end),
          'last_value', case when has_sequence_privilege(s.oid, 'select, usage') then pg_sequence_last_value(s.oid)::text end,
          'grants', (select {grants} from (select s.relacl) privileges (acl)))
        from pg_depend join pg_sequence on classid = 'pg_class'::regclass and seqrelid = objid join pg_class s on s.oid = seqrelid
        where refclassid = 'pg_class'::regclass and refobjid = attrelid and refobjsubid = attnum order by s.oid limit 1)) order by attnum)
    from pg_attribute join pg_type y on y.oid = atttypid left join pg_attrdef on adrelid = attrelid and adnum = attnum
    where attrelid = source.oid and attnum = any (copied)),
  'policies', (select jsonb_agg({policy} order by polname) from pg_policy p
    where polrelid = source.oid and (p.tableoid, p.oid) in (select * from dependents)),
  'other_policies', (select coalesce(jsonb_agg({policy} order by polname), '[]') from pg_policy p
    where polrelid = source.oid and (p.tableoid, p.oid) not in (select * from dependents)),
  'constraints', (select jsonb_agg(jsonb_build_object('name', conname, 'definition', pg_get_constraintdef(k.oid),
      'table', nullif(conrelid, source.oid)::regclass::text) order by contype = 'f', conname)
    from pg_constraint k where contype in ('c', 'f', 'p', 'u', 'x') and (conparentid = 0 or conrelid = source.oid and contype <> 'f')
      and conname !~ '^syzygy_' and k.oid in (select objid from dependents where classid = 'pg_constraint'::regclass)),
  'indexes', (select jsonb_agg(jsonb_build_object('name', x.relname, 'is_unique', indisunique, 'definition',
      substr(definition, strpos(definition, ' ' || source.oid::regclass || ' USING ') + length(source.oid::regclass::text) + 2)) order by x.relname)
    from pg_index join pg_class x on x.oid = indexrelid cross join pg_get_indexdef(indexrelid) definition
    where indrelid = source.oid and indisvalid and (x.tableoid, x.oid) in (select * from dependents)),
  'triggers', (select jsonb_agg(pg_get_triggerdef(g.oid) order by tgname) from pg_trigger g
    where tgrelid = source.oid and not tgisinternal and tgname !~ '^[!~]syzygy_' and (g.tableoid, g.oid) in (select * from dependents)))

--- remove unused copies
-- A block. The request is {"application"}. Run it only where no step of that application can be running: behind its fence, or in its only applier.
declare
  unused regclass;
begin
  for unused in select oid from {copies} kept
    where description ->> 'application' = current_setting('syzygy.request')::jsonb ->> 'application' and pg_has_role(relowner, 'usage')
      and not description ? 'restore' and {original is intact}
  loop
    execute format('drop table %s', unused);
  end loop;
end

--- copies are whole
-- A condition for the step's transaction. $1 is a JSON array of the names that "take copy" has returned. A crash empties an unlogged copy.
not exists (select from pg_catalog.jsonb_array_elements_text($1::jsonb) name
  where coalesce(pg_catalog.pg_relation_size(pg_catalog.to_regclass(name)), 0) = 0)

--- watch losses
-- Precedes the step's statements, in its transaction. The cursor sees the catalog as it is now, but reads the locks only when it is fetched.
declare /* syzygy */ syzygy_before no scroll cursor for
select pg_catalog.jsonb_agg(pg_catalog.jsonb_build_object('relation', c.oid, 'node', c.relfilenode, 'types', (
  select pg_catalog.jsonb_object_agg(attnum, pg_catalog.concat(atttypid, ' ', atttypmod)) from pg_catalog.pg_attribute
  where attrelid = c.oid and attnum > 0 and not attisdropped)))
from pg_catalog.pg_class c
where c.relkind in ('r', 'p') and c.relpersistence <> 't' and c.oid = any (array(
  select relation from pg_catalog.pg_lock_status() where pid = pg_catalog.pg_backend_pid() and mode = 'AccessExclusiveLock'))

--- check losses
-- A block that follows the step's statements. The request is "covered" of "plan copies", or {}. It maps a table, or TABLE.COLUMN by number, to
-- "values" if those may go, and to "form" if only the storage or the type may change. Unless it has "key" or "TABLE key", an update of a table
-- that loses a column may have changed its key. Raises SY002 with a detail for "found" if more has gone.
declare
  covered jsonb := pg_catalog.current_setting('syzygy.request');
  before refcursor := 'syzygy_before';
  earlier jsonb;
  gone text;
begin
  fetch before into earlier;
  close before;
  select pg_catalog.jsonb_agg(pg_catalog.jsonb_build_object('relation', relation, 'number', number, 'kind', kind)) into gone
  from pg_catalog.jsonb_to_recordset(earlier) was (relation oid, node oid, types jsonb)
  cross join lateral (select (select relfilenode from pg_catalog.pg_class where oid = relation), covered ->> relation::text) later (node, extent)
  cross join lateral (
    select 0, case when later.node is null then 'drop'
      when later.node <> was.node and (extent is null or pg_catalog.pg_relation_size(relation) = 0) then 'replace' end
    union all select attnum, case when attisdropped and covered ->> object is distinct from 'values' then 'drop'
      when not attisdropped and later.node <> was.node and extent = 'form' and not covered ? object then 'convert' end
    from pg_catalog.pg_attribute cross join pg_catalog.concat(attrelid, '.', attnum) object
    where attrelid = relation and types ->> attnum::text <> pg_catalog.concat(atttypid, ' ', atttypmod)
    union all select 0, 'rekey' where not covered ?| array['key', relation || ' key'] and pg_catalog.pg_stat_get_xact_tuples_updated(relation) > 0
      and exists (select from pg_catalog.pg_attribute where attrelid = relation and types ? attnum::text
        and (attisdropped or covered ->> pg_catalog.concat(attrelid, '.', attnum) = 'values'))) change (number, kind)
  where kind is not null and extent is distinct from 'values';
  if gone is not null then
    raise sqlstate 'SY002' using message = 'the migration removes data of which there is no copy', detail = gone;
  end if;
end

--- expired copies
-- A subquery for the application in syzygy.request. It is empty while one of its copies is being restored.
(select oid from {copies} kept
 where description ->> 'application' = current_setting('syzygy.request')::jsonb ->> 'application' and pg_has_role(relowner, 'usage')
   and to_timestamp((description ->> 'expires_at')::float8) <= now()
   and not exists (select from {copies} other where other.description -> 'application' = kept.description -> 'application'
     and other.description ? 'restore'))

--- remove expired copies
-- A block. The request is {"application"}, and the result lists the names of the removed copies. A copy that is in use is left for the next run.
declare
  expired regclass;
  removed jsonb := '[]';
  name text;
begin
  perform set_config('lock_timeout', '1', true);
  for expired in select oid from {expired copies} due loop
    begin
      name := expired;
      execute format('lock table %s nowait', expired);
      continue when obj_description(expired, 'pg_class') is null
        or substr(obj_description(expired, 'pg_class'), length('syzygy:copy 1 ') + 1)::jsonb ? 'restore';
      execute format('drop table %s', expired);
      removed := removed || to_jsonb(name);
    exception when lock_not_available or dependent_objects_still_exist or undefined_table then
      null;
    end;
  end loop;
  perform set_config('syzygy.result', removed::text, true);
end
