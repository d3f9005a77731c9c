-- Decides which copies a step needs. The format is that of copies.sql.

--- plan copies
-- Decides what to copy, from the catalog alone. $1 is {"losses", "found", "discard", "is_readable"}:
--   losses    What the step's text says, under the names that the objects had before the step. Each has a "kind" and a "name", and may have a
--             "schema", or else the "path" on which the step looks for it; a "class" other than relation: type, schema or extension; "only";
--             "cascade"; and a "part", which is a column. The kinds are:
--               drop, truncate
--               convert    "types" lists the types that the column is cast to; without them, its new values are computed
--               rewrite    the table gets new storage with the same values
--               rekey      the "part" is a column that is updated, or a constraint that is dropped
--               move       an earlier step has verified the column "into" against this one. Its "move" is {"into", "value", "reverse", "is_cast"};
--                          with "is_cast", the value is this column, cast to the "types", if there are any
--   found     What "check losses" has reported.
--   discard   The names of objects of which no copy is wanted.
--   is_readable  True if the step runs no code that its text does not show.
-- Returns {"copies", "covered", "undeclared"}: the requests for "take copy", the one for "check losses", and the names of the tables and columns
-- that were found to be dropped. A copy's "objects" are names for messages, "bytes" is an estimate, and "obstacle" says why it would fail.
-- If it "has_large_values", the estimate lacks them; see "measure copy".
{plan relations}
select jsonb_build_object('copies', ({copy requests}), 'covered', ({covered losses}),
  'undeclared', (select coalesce(jsonb_agg(object order by object), '[]') from losses where is_found and kind = 'drop' and not is_discarded))::text

--- plan relations
-- The WITH clause of "plan copies". Each relation is a statement below, and reads only the request and those before it.
with /* syzygy */ recursive named as ({named objects}),
  reached as ({reached tables}),
  numbered as ({numbered parts}),
  removed (class_id, id, number, cascades) as ({removed objects}),
  changes as materialized ({changed tables}),
  rekeyed as (select relation from jsonb_to_recordset($1::jsonb -> 'found') f (relation oid, kind text) where kind = 'rekey'),
  moves as materialized ({moved columns}),
  conversions (relation, number, survivor, source, target) as ({type conversions}),
  families as ({type families}),
  surviving as materialized ({surviving columns}),
  losses as materialized (select *, ((relation, number) in (select * from surviving)) is true as survives from changes where kind <> 'rewrite'),
  whole as materialized (select relation from losses where number = 0 and (kind = 'drop' or not is_discarded)),
  wanted as ({wanted losses}),
  sources as materialized ({copied tables}),
  copies as ({grouped copies})

--- named objects
-- The objects that the losses name, by OID.
select g.kind, o.class_id, o.id, g.part::name, g.types, g.move, g."only" is true as is_only, g.cascade is true as cascades
from jsonb_to_recordset($1::jsonb -> 'losses')
    g (kind text, class text, schema name, name name, path name[], part text, types text[], move jsonb, "only" boolean, cascade boolean)
cross join lateral (
  (select member.* from unnest(case when g.schema is null then coalesce(g.path, current_setting('syzygy.schemas')::name[])
                                    else array[g.schema] end) with ordinality p (name, place)
   join pg_namespace n on n.nspname = case p.name when '$user' then current_user else p.name end
   cross join lateral (
     select tableoid, oid from pg_class where relnamespace = n.oid and relname = g.name and g.class is null
     union all select tableoid, oid from pg_type where typnamespace = n.oid and typname = g.name and g.class = 'type') member
   where g.schema is not null or has_schema_privilege(n.oid, 'usage') order by p.place limit 1)
  union all select tableoid, oid from pg_namespace where nspname = g.name and g.class = 'schema'
  union all select tableoid, oid from pg_extension where extname = g.name and g.class = 'extension') o (class_id, id)

--- reached tables
-- Adds child tables, and those that TRUNCATE reaches through foreign keys.
select * from named
union select r.kind, r.class_id, more.id, r.part, r.types, r.move, false, r.cascades from reached r cross join lateral (
  select inhrelid from pg_inherits where inhparent = r.id and not r.is_only and (r.kind <> 'drop' or r.part is not null)
  union all select k.conrelid from pg_trigger join pg_constraint k on k.oid = tgconstraint
    where tgrelid = r.id and k.confrelid = r.id and r.kind = 'truncate' and r.cascades) more (id)
where r.class_id = 'pg_class'::regclass

--- numbered parts
-- Adds the number of the column, or 0 for a whole table.
select r.*, case when r.part is null then 0 else (select attnum from pg_attribute where attrelid = r.id and attname = r.part) end as number
from reached r

--- removed objects
-- What goes with the dropped objects, including the owner of an internal part.
select class_id, id, number, cascades from numbered where kind = 'drop' and number is not null
union select more.*, r.cascades from removed r cross join lateral (
  select classid, objid, objsubid from pg_depend
    where refclassid = r.class_id and refobjid = r.id and r.number in (0, refobjsubid) and (r.cascades or deptype <> 'n')
  union all select refclassid, refobjid, refobjsubid from pg_depend
    where classid = r.class_id and objid = r.id and objsubid = r.number and deptype = 'i' and r.cascades) more

--- changed tables
-- The tables and columns that the step changes. A number of 0 stands for the whole table.
select e.relation, e.number, e.kind, e.types, e.is_found, a.attname, c.relispartition, names.*,
  coalesce($1::jsonb -> 'discard' ?| array[names.object, names.qualified, names.unqualified], false) as is_discarded
from (select id, number, 'drop', null::text[], false from removed where class_id = 'pg_class'::regclass
      union select id, number, kind, types, false from numbered where kind in ('truncate', 'convert', 'rewrite') and number is not null
      union select relation, number, kind, null, true from jsonb_to_recordset($1::jsonb -> 'found') f (relation oid, number int, kind text)
        where kind <> 'rekey'
     ) e (relation, number, kind, types, is_found)
join lateral (select * from pg_class where oid = e.relation offset 0) c on {may lose data}
join pg_namespace n on n.oid = c.relnamespace and n.nspname <> 'syzygy_dropped'
left join pg_attribute a on a.attrelid = e.relation and a.attnum = e.number
cross join lateral ({object names}) names

--- object names
-- Of the table `c` in the schema `n`, or its column `a`: the name in messages, and two others by which it can be discarded.
select concat_ws('.', nullif(n.nspname, 'public'), c.relname, a.attname) as object, concat_ws('.', n.nspname, c.relname, a.attname) as qualified,
  case when n.nspname = any (current_setting('syzygy.schemas')::name[]) then concat_ws('.', c.relname, a.attname) end as unqualified

--- moved columns
-- The dropped columns whose values are in another column, the survivor, which this step leaves alone.
select m.id as relation, m.number, e.attname, a.attnum as survivor, a.attname as survivor_name, m.move, m.move -> 'is_cast' = 'true' as is_cast,
  m.types || format_type(a.atttypid, a.atttypmod) as types, t.typtype = 'e' as is_enum
from numbered m join changes e on (e.relation, e.number, e.kind) = (m.id, m.number, 'drop')
  join pg_attribute a on a.attrelid = m.id and a.attname = m.move ->> 'into' join pg_type t on t.oid = a.atttypid
where m.kind = 'move' and not exists (select from changes where relation = m.id and number = a.attnum
  union all select from numbered where kind = 'rekey' and id = m.id and number = a.attnum)

--- type conversions
-- The pairs of types between which values pass: by ALTER COLUMN, or into a survivor. Between two enums, they keep their labels.
select relation, number, survivor, source, unnest(case when source = 'enum' and is_enum then array['enum'] else types end)
from (select relation, number, null::int2, coalesce(types, array['computed']), false from changes where kind = 'convert'
      union all select relation, number, survivor, types, is_enum from moves where is_cast) e (relation, number, survivor, types, is_enum)
cross join lateral (select case typtype when 'e' then 'enum' else format_type(atttypid, atttypmod) end
  from pg_attribute join pg_type t on t.oid = atttypid where attrelid = relation and attnum = number) original (source)

--- type families
-- Within a family, a cast to an equal or greater width keeps a value, or fails.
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
  when base in ('numeric', 'enum', 'uuid') then base end) known (family)

--- surviving columns
-- The columns all of whose values remain, in the column itself or in a survivor.
select relation, number from conversions join families o on o.spelled = source join families n on n.spelled = target
group by relation, number, survivor
-- The step may give the name of a domain to another one.
having bool_and((source = target and (survivor is not null or source !~ '\.')) or (o.dimension = n.dimension and (
  (o.family = n.family and o.width <= n.width) or (o.family = 'integer' and n.family = 'numeric' and n.width >= 0)
  or (o.family in ('integer', 'enum', 'uuid') and n.family = 'text' and n.width = 'infinity'))) is true)
  and (survivor is not null or ((relation, number) in (select relation, number from changes where kind = 'drop')) is false)

--- wanted losses
-- The losses that need a copy. That of a table has its columns, and the rows of its partitions.
select distinct on (l.relation, l.number) l.* from losses l
where not l.survives and not l.is_discarded and coalesce(l.attname !~ '_syzygy_(new|state)$', true)
  and not exists (select from pg_attribute where attrelid = l.relation and attnum = l.number and attgenerated = 'v')
  and (l.number = 0 or (l.relation in (select * from whole)) is false)
  and not (l.relispartition and exists (select from pg_partition_ancestors(l.relation) above (id) where above.id <> l.relation
    and (above.id in (select * from whole) or (above.id, l.attname) in (select relation, attname from losses))))
order by l.relation, l.number, l.kind <> 'drop'

--- copied tables
-- The tables of those losses, with their key, their discarded columns and their size.
select s.relation, omitted.numbers as omitted, size.*, ({lasting key}) as key
from (select relation, bool_or(number = 0) from wanted group by relation) s (relation, is_whole)
cross join lateral (select array(
  select a.attnum from pg_attribute a join pg_class c on c.oid = a.attrelid join pg_namespace n on n.oid = c.relnamespace
  cross join lateral ({object names}) names
  where a.attrelid = s.relation and $1::jsonb -> 'discard' ?| array[names.object, names.qualified, names.unqualified])) omitted (numbers)
cross join lateral (select sum(pg_relation_size(oid)), sum(pg_table_size(oid)), sum(greatest(reltuples, 0)) filter (where relkind = 'r')
  from pg_class where oid = any (s.relation || array(select relid::oid from pg_partition_tree(s.relation)))) size (heap, bytes, tuples)

--- lasting key
-- The best unique index of the table `s` that still identifies its rows after the step.
select i.indexrelid from pg_index i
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
order by not i.indisprimary, i.indnkeyatts, i.indexrelid limit 1

--- grouped copies
-- One row for each copy. Without a key, the lost columns of a table share one copy of its rows.
select s.relation, s.key, s.omitted, s.bytes, s.tuples, min(w.kind) as loss, min(w.number) as first,
  array_agg(w.number order by w.number) filter (where w.number > 0) as lost, array_agg(w.object order by w.number) as objects
from wanted w join sources s using (relation) where s.heap > 0
group by s.relation, s.key, s.omitted, s.bytes, s.tuples, case when s.key is not null then w.number end

--- estimated bytes
-- Of a row of `copies`, from the statistics of its table `c` in the schema `n`.
case when lost is null or key is null then bytes else least(bytes, tuples * (
  select 32 + sum(coalesce((select max(avg_width * (1 - null_frac)) from pg_stats where schemaname = n.nspname and tablename = c.relname
                            and attname = a.attname), greatest(a.attlen, 0)))
  from pg_attribute a join pg_index i on i.indexrelid = key
  where a.attrelid = relation and a.attnum = any (lost || i.indkey[0:i.indnkeyatts - 1]::int[]))) end::bigint

--- copy requests
-- For "take copy". "moves" and "casts" say what has become of a column, and go into its description. The helper column of a type change takes
-- the original's name, so it counts as a cast.
select coalesce(jsonb_agg(jsonb_build_object(
    'relation', relation, 'loss', loss, 'lost', coalesce(lost, '{}'), 'key', key, 'omitted', omitted, 'objects', objects, 'bytes', {estimated bytes},
    'has_large_values', key is not null and exists (select from pg_attribute where attrelid = relation and attnum = first and attstorage <> 'p')
      and exists (select from pg_class where oid = any (relation || array(select relid::oid from pg_partition_tree(relation)))
        and pg_relation_size(nullif(reltoastrelid, 0)) > 0),
    'moves', (select jsonb_agg(m.move - 'is_cast' || jsonb_build_object('from', m.attname, 'is_only_source',
        not exists (select from moves other where (other.relation, other.survivor) = (m.relation, m.survivor) and other.number <> m.number)))
      from moves m where m.relation = copies.relation and m.number = any (lost) and m.survivor_name !~ '_syzygy_new$'),
    'casts', (select types from changes e where e.relation = copies.relation and e.number = first and e.kind = 'convert' union all
      select types from moves m where m.relation = copies.relation and m.number = first and is_cast and m.survivor_name ~ '_syzygy_new$' limit 1),
    'obstacle', case when not has_schema_privilege(n.oid, 'usage') or not has_any_column_privilege(relation, 'select') then 'privilege'
      when row_security_active(relation) then 'row security'
      when not coalesce(has_schema_privilege(to_regnamespace('syzygy_dropped'), 'create'), has_database_privilege(current_database(), 'create'))
        then 'schema' end,
    'table', relation::regclass::text, 'role', quote_ident(current_user), 'has_schema', to_regnamespace('syzygy_dropped') is not null)
  order by n.nspname, c.relname, first), '[]')
from copies join pg_class c on c.oid = relation join pg_namespace n on n.oid = c.relnamespace

--- covered losses
-- For "check losses".
select coalesce(jsonb_object_agg(object, extent order by extent = 'values'), '{}') from (
  select concat_ws('.', relation, nullif(number, 0)), case when kind = 'convert' and survives then 'form' else 'values' end from losses
  union all select relation::text, 'form' from changes where kind in ('convert', 'rewrite') and $1::jsonb -> 'is_readable' = 'true'
  union all select relation || ' key', 'values' from rekeyed
  union all select 'key', 'values' where $1::jsonb -> 'is_readable' = 'true') covered (object, extent)

--- measure copy
-- A block. The request is a copy that "has_large_values", and the result its size. The statistics count only the pointer to a value that is
-- stored out of line, so this reads a sample of about 2,000 pages.
declare
  request jsonb := current_setting('syzygy.request');
  source regclass := (request ->> 'relation')::oid;
  pages float8 := (select sum(pg_relation_size(id)) / current_setting('block_size')::float8
    from unnest(source || array(select relid from pg_partition_tree(source) where level > 0)) id);
  share float8 := least(1, 2000 / greatest(pages, 1));
  bytes bigint;
begin
  execute format('select /* syzygy */ sum(32 + coalesce(pg_column_size(%I), 0)::bigint) from %s tablesample system (%s)',
    (select attname from pg_attribute where attrelid = source and attnum = (request -> 'lost' ->> 0)::int), source, 100 * share) into bytes;
  perform set_config('syzygy.result', greatest(bytes / share, (request ->> 'bytes')::bigint)::bigint::text, true);
exception when insufficient_privilege then
  perform set_config('syzygy.result', request ->> 'bytes', true);
end
