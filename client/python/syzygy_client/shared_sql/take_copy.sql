-- Takes one copy, and checks that the step destroys nothing else. The format is that of copies.sql.

--- take copy
-- A block. The request is one of the copies of "plan copies", with "application", "migration", "direction", "seconds" and "limit" (in bytes) added.
-- The result is {"name", "rows", "expires_at"}, or {} if there is no value to keep. Raises SY003 if the copy would exceed the limit.
-- With the "loss" overwrite, the copy starts empty, for a restore to add the values that it replaces.
declare
  request jsonb := current_setting('syzygy.request');
  source pg_class;
  lost int[] := array(select jsonb_array_elements_text(request -> 'lost')::int);
  key int[] := array(select unnest(indkey[0:indnkeyatts - 1]) from pg_index where indexrelid = (request ->> 'key')::oid);
  omitted int[] := array(select jsonb_array_elements_text(request -> 'omitted')::int);
  bytes_max bigint := request ->> 'limit';
  starts_empty boolean := request ->> 'loss' = 'overwrite';
  tree oid[];
  copied int[];
  rows_of text;
  selected text;
  sizes text;
  has_value text;
  answer boolean;
  is_published boolean;
  copy_name name;
  copy regclass;
  row_count bigint;
  expires_at timestamptz := now() + make_interval(secs => (request ->> 'seconds')::float8);
  statement text;
  shared regclass;
  readers oid[];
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
  if not (answer or starts_empty) or copied is null then
    perform set_config('syzygy.result', '{}', true);
    return;
  end if;
  if not starts_empty and (select sum(pg_table_size(id)) from unnest(tree) id) > bytes_max then
    execute format('select /* syzygy */ exists (select from (select sum(28 + %s) over (rows unbounded preceding) from %s) so_far (bytes) '
      'where bytes > %s)', sizes, rows_of, bytes_max) into answer;
    if answer then raise sqlstate 'SY003' using message = 'the copy would exceed its limit'; end if;
  end if;

  {create schema of copies}
  copy_name := left(regexp_replace(lower(concat_ws('_', source.relname, (select attname from pg_attribute
    where attrelid = source.oid and array[attnum::int] = lost))) collate "C", '[^a-z0-9]+', '_', 'g'), 32) || '_' || txid_current();
  execute format('create /* syzygy */ %s table syzygy_dropped.%I using heap as select %s from %s %s',
    case when is_published then 'unlogged' end, copy_name, selected, rows_of, case when starts_empty then 'limit 0' end);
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
  shared := copy;
  readers := array(select role_id from {possible readers}
    where has_schema_privilege(role_id, source.relnamespace, 'usage') and (bypasses or not answer)
      and (select bool_and(has_column_privilege(role_id, source.oid, number::int2, 'select')) from unnest(copied) number));
  {set readers};

  execute format('comment on table %s is %L', copy, 'syzygy:copy 1 ' || jsonb_strip_nulls(({description}))::text);
  perform set_config('syzygy.result', jsonb_build_object('name', copy::text, 'rows', row_count,
    'expires_at', to_char(expires_at, 'YYYY-MM-DD HH24:MI "UTC"'))::text, true);
end

--- create schema of copies
-- Part of a block. Sets `is_published` if logical replication would send a logged table there.
if to_regnamespace('syzygy_dropped') is null then create schema syzygy_dropped; end if;
if not has_schema_privilege('public', 'syzygy_dropped', 'usage') and has_schema_privilege('syzygy_dropped', 'usage with grant option') then
  grant usage on schema syzygy_dropped to public;
end if;
is_published := exists (select from pg_publication where puballtables);
if not is_published and to_regclass('pg_publication_namespace') is not null then
  is_published := exists (select from pg_publication_namespace where pnnspid = 'syzygy_dropped'::regnamespace);
end if;

--- is built in
-- A condition on a row of pg_attribute. A reg* value or an aclitem refers to an OID, and would also stop pg_upgrade.
exists (select from pg_type t left join pg_type element on element.oid = t.typelem and t.typcategory = 'A'
  where t.oid = atttypid and t.oid < 16384 and t.typnamespace = 'pg_catalog'::regnamespace
    and coalesce(element.typtype, t.typtype) in ('b', 'r', 'm') and t.typname !~ '^_?(reg|aclitem)')

--- copies are whole
-- A condition for the step's transaction. $1 is a JSON array of the names that "take copy" has returned. A crash empties an unlogged copy.
not exists (select from pg_catalog.jsonb_array_elements_text($1::jsonb) name
  where coalesce(pg_catalog.pg_relation_size(pg_catalog.to_regclass(name)), 0) = 0)

--- may lose data
-- A condition on the row `c` of pg_class. The Django package drops its own tables within a migration, once it has emptied them.
(c.relkind in ('r', 'p') and c.relpersistence <> 't' and c.relname not in ('syzygy_steps', 'syzygy_begun_removals', 'syzygy_kept_defaults'))

--- watch losses
-- Precedes the step's statements, in its transaction. The cursor sees the catalog as it is now, but reads the locks only when it is fetched.
declare /* syzygy */ syzygy_before no scroll cursor for
select pg_catalog.jsonb_agg(pg_catalog.jsonb_build_object('relation', c.oid, 'node', c.relfilenode, 'types', (
  select pg_catalog.jsonb_object_agg(attnum, pg_catalog.concat(atttypid, ' ', atttypmod)) from pg_catalog.pg_attribute
  where attrelid = c.oid and attnum > 0 and not attisdropped)))
from pg_catalog.pg_class c
where {may lose data} and c.oid = any (array(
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
