-- The triggers that write a change log. See change_log.sql.
--
-- A trigger names no column, so it obstructs no DDL. Other sessions evaluate only its WHEN, so one that is left behind cannot fail their writes.

--- table layout
-- The columns of `relation` by number, and its key. "types" changes when a type is replaced under its name, as for removing a value of an enum.
select jsonb_build_object('schema', nspname, 'table', relname,
  'columns', (select coalesce(jsonb_object_agg(attnum, array[attname::text, format_type(atttypid, atttypmod)]), '{}')
              from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped and attgenerated = ''),
  'types', array(select atttypid from pg_attribute where attrelid = c.oid and attnum > 0 and attgenerated = '' and atttypid >= 16384 order by attnum),
  'key', (select indkey[0:indnkeyatts - 1] from pg_index
          where indrelid = c.oid and indisunique and indisvalid and indimmediate and not indisexclusion and indpred is null and indexprs is null
            and not exists (select from pg_attribute where attrelid = c.oid and attnum = any (indkey[0:indnkeyatts - 1])
                              and (not attnotnull or attgenerated <> ''))
          order by indisprimary desc, indexrelid limit 1))::text
from pg_class c join pg_namespace n on n.oid = relnamespace where c.oid = relation

--- value as json
-- A format for a value of the type `t`: its text under "copy settings". Applying those costs more than the rest of the trigger, so the common
-- types avoid it.
case when t.oid = any ('{int2, int4, int8}'::regtype[]) then 'coalesce(%1$s::text, ''null'')'
else 'coalesce(pg_catalog.to_json(' || case when t.oid = any ('{text, varchar, uuid, numeric, json, jsonb}'::regtype[]) then '%1$s::text'
  else format('case when pg_catalog.num_nulls(%%1$s) = 1 then null when %s then pg_catalog.concat(%%1$s) else syzygy_dropped.%s_text(%%1$s) end', case
    when t.oid = any ('{bool, bpchar, inet, _text, _varchar, _int4, _int8}'::regtype[]) or t.typtype = 'e' then 'true'
    when t.oid = any ('{float4, float8}'::regtype[]) then 'pg_catalog.current_setting(''extra_float_digits'')::int > 0'
    when t.oid = any ('{date, timestamp, timestamptz}'::regtype[])
      then 'pg_catalog.current_setting(''DateStyle'') ^@ ''ISO'' and pg_catalog.current_setting(''TimeZone'') in (''UTC'', ''Etc/UTC'', ''GMT'')'
    else 'false' end, log) end || ')::text, ''null'')' end

--- value is lost
-- A format for the old and the new value of the column `a` of the type `t`. For most types, equal values can still differ, as 1.5 and 1.50 do.
case when a.attnum > known then 'false' else case when a.attnum = any (fresh) then 'pg_catalog.num_nulls(%1$s) = 0 and ' else '' end || case
  when t.oid = any ('{int2, int4, int8, bool, uuid, date, timestamp, timestamptz, bytea}'::regtype[]) then '%1$s is distinct from %2$s'
  when t.oid = any ('{text, varchar}'::regtype[]) then '%1$s::text collate pg_catalog."C" is distinct from %2$s::text'
  else 'pg_catalog.record_image_ne(row(%1$s), row(%2$s))' end end

--- row limit
-- In bytes, of a row's old or new values. Building an entry needs up to 30 times their size in memory. "gap reason" quotes this limit.
3145728

--- value size
-- Two formats for a value of the column `a` of the type `t`, or NULL if it is always short: a cheap test whether it is long, and its size.
-- octet_length() reads only a header. For other types, only a row shows the size without compression.
select case when has_length then 'pg_catalog.octet_length(%1$s) > 262144' when may_be_long then 'pg_catalog.pg_column_size(%1$s) > 16384' end,
  case when has_length then 'pg_catalog.octet_length(%1$s)' when may_be_long then
    'case when pg_catalog.pg_column_size(%1$s) > {row limit} then pg_catalog.pg_column_size(%1$s) else pg_catalog.pg_column_size(row(%1$s)) end' end
from (select t.typstorage in ('x', 'e') and not (t.oid = any ('{varchar, bpchar}'::regtype[]) and a.atttypmod between 0 and 16384)) kind (may_be_long),
  lateral (select may_be_long and t.oid = any ('{text, varchar, bpchar, bytea}'::regtype[])) header (has_length)

--- cell expressions
-- The code for each column of `layout`, by the list that it belongs to. The lists of sizes are terms of a sum, and the others arguments of
-- concat(). A changed key adds a space to "changed", which is enough to have the entry written.
select a.attnum, list, code
from pg_attribute a join pg_type t on t.oid = a.atttypid
cross join concat('"', replace(attname, '"', '""'), '"') quoted  -- quote_ident() does not know the keywords of PL/pgSQL
cross join lateral (select 'OLD.' || quoted, 'NEW.' || quoted, {value as json}) field (was, becomes, as_json)
cross join lateral (select layout -> 'key' = 'null' or layout -> 'key' @> to_jsonb(attnum), format({value is lost}, was, becomes),
  format(''',%s,'', %s, '','', %s', attnum, format(as_json, was), format(as_json, becomes))) parts (in_key, is_lost, cell)
cross join lateral ({value size}) measure (is_long, size)
cross join lateral (values (case when in_key then 'key' else 'others' end, cell),
  ('changed', format('case when %s then %s end', is_lost, case when in_key then ''' ''' else 'pg_catalog.concat(' || cell || ')' end)),
  ('D size', 'case when ' || format(is_long || ' then ' || size, was) || ' else 0 end'),
  ('I size', 'case when ' || format(is_long || ' then ' || size, becomes) || ' else 0 end'),
  ('U size', 'case when (' || format(is_long, was) || ' or ' || format(is_long, becomes) || ') and ' || case when in_key then 'true' else is_lost end
     || ' then greatest(' || format(size, was) || ', ' || format(size, becomes) || ') else 0 end')) lists (list, code)
where a.attrelid = relation and layout -> 'columns' ? attnum::text and code is not null

--- entry expressions
-- Formats for a row's entry by operation: the usual one, and that of a row above the limit. They are given the start of the entry, the table,
-- the lists "key", "changed" and "others", whether the table has a key, and an expression that notes a gap. NULL adds nothing.
-- Without a key, a long value counts even in an update that changes nothing.
values ('U', $u$pg_catalog.concat(%1$s, %3$s) || nullif(pg_catalog.concat(%4$s, ']'), ']')$u$,
    $u$case when %6$L or pg_catalog.concat(%4$s) <> '' then %7$s end$u$),
  ('D', $d$pg_catalog.concat(%1$s, %3$s, case pg_catalog.set_config('syzygy.deleted_%2$s', 'on', true) when 'on' then pg_catalog.concat(%5$s) end, ']')$d$,
    '%7$s'),
  ('I', $i$pg_catalog.concat(%1$s, %3$s, case pg_catalog.current_setting('syzygy.deleted_%2$s', true) when 'on' then pg_catalog.concat(%5$s) end, ']')$i$,
    $i$pg_catalog.concat(case pg_catalog.current_setting('syzygy.deleted_%2$s', true) when 'on' then %7$s end,
      case when %6$L then pg_catalog.concat(%1$s, %3$s, ']') end)$i$)

--- collect entry
-- A format for the expression that adds an entry to syzygy.entries. It is true when a chunk is complete; three fit on a page.
pg_catalog.octet_length(pg_catalog.set_config('syzygy.entries', pg_catalog.current_setting('syzygy.entries') || coalesce(%s, ''), true)) > 2500

--- collecting expressions
-- "collect entry" for each operation, in the order D, I, U.
select array_agg(format($collect${collect entry}$collect$, case when size is null then usual
    else format('case when %s > {row limit} then %s else %s end', size, oversized, usual) end) order by op)
from ({entry expressions}) entries (op, usual_format, oversized_format), pg_class,
  lateral (select array[
    format('%L, %s pg_catalog.pg_trigger_depth()', format(',%s["%s",%s,%s', chr(10), op, relation, case relkind when 'r' then '0,' end),
      case relkind when 'p' then 'TG_RELID, '','',' end),
    relation::text, coalesce(lists ->> 'key', 'null'), coalesce(lists ->> 'changed', 'null'), coalesce(lists ->> 'others', 'null'),
    (layout -> 'key' <> 'null')::text, format($o$nullif(pg_catalog.set_config('syzygy.oversized_%s', 'on', true), 'on')$o$, relation)]) given (arguments),
  lateral (select format(usual_format, variadic arguments), format(oversized_format, variadic arguments), lists ->> (op || ' size'))
    written (usual, oversized, size)
where oid = relation

--- keep row
-- A format for the statements that log the row of a trigger, given the log and the "collecting expressions".
if TG_OP = 'UPDATE' then
  if not (%4$s) then return null; end if;
elsif not (case TG_OP when 'DELETE' then %2$s else %3$s end) then
  return null;
end if;
perform syzygy_dropped.%1$s_store();
return null;

--- trigger function
-- A format. After DDL on its table, the function replaces itself, and passes the current row to a function with the new code. EXECUTE would
-- copy the row's long values for each use of a column.
begin
  {admit applier}
  if pg_catalog.current_setting('syzygy.log_is_full', true) = 'on' then return null; end if;
  if syzygy_dropped.%2$s_layout('%3$s'::pg_catalog.regclass) = %4$L then
    %7$s
  end if;
  declare
    layout_entry text := syzygy_dropped.%2$s_generate(%2$L, '%3$s', %1$L, %5$s, %6$L, true);
    ignored text := pg_catalog.set_config('syzygy.entries', pg_catalog.current_setting('syzygy.entries') || layout_entry, true);
  begin
    ignored := syzygy_dropped.%2$s_%3$s_row(OLD, NEW, TG_OP, TG_RELID);
    return null;
  end;
end

--- generate trigger function
-- The body of the function that writes the trigger function of `relation`. Columns above `known` are the step's own. A NULL in a `fresh` column,
-- which this release has added, is not worth keeping.
declare
  {enter block}
  layout jsonb;
  lists jsonb;
  keep_row text;
begin
  execute format('select syzygy_dropped.%s_layout($1)', log) into layout using relation;
  layout_entry := ',' || chr(10) || json_build_array('L', relation, 0, 0, layout::text)::text;
  -- A function takes at most 100 arguments.
  select jsonb_object_agg(list, code) into lists from (
    select list, case when list like '% size' then string_agg('(0::int8 + ' || terms || ')', ' + ')
      when count(*) = 1 then min(arguments) else string_agg('pg_catalog.concat(' || arguments || ')', ', ' order by first) end as code
    from (select list, min(attnum) as first, string_agg(code, ', ' order by attnum) as arguments, string_agg(code, ' + ') as terms
          from ({cell expressions}) cells group by list, attnum / 20) groups
    group by list) joined;
  keep_row := format($keep${keep row}$keep$, variadic log || ({collecting expressions}));
  execute format('create or replace function syzygy_dropped.%s_%s() returns trigger language plpgsql security definer as %L', log, relation,
    format($trigger${trigger function}$trigger$, applier, log, relation, layout, known, fresh, keep_row));
  if is_renewal then
    execute format('create or replace function syzygy_dropped.%s_%s_row(old anyelement, new anyelement, tg_op text, tg_relid oid) '
      'returns text language plpgsql as %L', log, relation, 'begin ' || keep_row || ' end');
  end if;
  {leave block}
end

--- arm table
-- A block that takes SHARE ROW EXCLUSIVE. The request is {"log", "relation"}, and may have "fresh", the [{"table", "column"}] that this release
-- has added. Within the step's transaction, "added" names the columns that the step has already added.
begin
  {prepare trigger};
  {add trigger};
end

--- prepare trigger
-- A block: the part of "arm table" that needs no lock on the table. Raises SY006 if the request's "discard" names the table.
declare
  is_visible pg_catalog.bool := pg_catalog.pg_table_is_visible((pg_catalog.current_setting('syzygy.request')::jsonb ->> 'relation')::oid);
  fresh pg_catalog.int4[] := array(
    select attnum from pg_catalog.jsonb_to_recordset(pg_catalog.current_setting('syzygy.request')::jsonb -> 'fresh') f ("table" text, "column" name)
    join pg_catalog.pg_attribute on attrelid = (pg_catalog.current_setting('syzygy.request')::jsonb ->> 'relation')::oid and attname = "column"
    cross join lateral (select "table") given (spelled) where attrelid = {spelled table});
  {enter block}
  {requested log}
  relation regclass := (request ->> 'relation')::oid;
  routine text := format('syzygy_dropped.%I', log || '_' || relation::oid);
  known int;
  layout_entry text;
  shared regclass := log_table;
  sources jsonb := jsonb_build_object(relation::oid, '');
begin
  if exists (select from pg_class c join pg_namespace n on n.oid = relnamespace where c.oid = relation
    and request -> 'discard' ?| array[nspname || '.' || relname, case when is_visible or nspname = 'public' then relname::text end])
  then
    raise sqlstate 'SY006' using message = 'no copy of this table is wanted';
  end if;
  select coalesce((select min(attnum) - 1 from pg_attribute where attrelid = relation and request -> 'added' ? attname), relnatts) into known
  from pg_class where oid = relation;
  if found then
    if not (select pg_has_role(relowner, 'usage') from pg_class where oid = relation) then
      raise insufficient_privilege using message = format('must be owner of table %s', relation);
    end if;
    execute format('select syzygy_dropped.%I($1, $2, session_user, $3, $4, false)', log || '_generate')
      into layout_entry using log, relation, known, fresh;
    execute format('insert into syzygy_dropped.%I (entries) values ($1)', log) using layout_entry;
    execute format('grant execute on function %s to public', routine);  -- for the role that adds a partition
    -- Within the step's transaction, this would lock out the connection that arms the other tables. "describe changes" makes up for it.
    if not request ? 'added' then {narrow readers}; end if;
    -- At the end of the step, "describe changes" would have to wait for a dump that has begun meanwhile.
    if not request ? 'added' and (select bool_or(relrowsecurity) and not bool_or(relrowsecurity and oid = log_table) from pg_class
                                  where oid in (relation, log_table)) then
      begin
        execute format('lock table %1$s nowait; alter table %1$s enable row level security', log_table);
      exception when lock_not_available then
        null;
      end;
    end if;
  end if;
  {leave block}
end

--- add trigger
-- A block: the rest of "arm table". It reuses an idle trigger, unless a dump could then have that trigger without its function.
declare
  {enter block}
  {requested log}
  relation regclass := (request ->> 'relation')::oid;
  routine text := format('syzygy_dropped.%I', log || '_' || relation::oid);
  trigger_name name;
begin
  if exists (select from pg_class where oid = relation) then
    execute format('lock table %s %s in share row exclusive mode', (select 'only' from pg_class where oid = relation and relkind = 'r'), relation);
    trigger_name := coalesce(
      (select tgname from pg_trigger where tgrelid = relation and (tgfoid = routine::regproc or {is idle trigger} and not {dump is running})
       order by tgfoid desc limit 1),
      format('~syzygy_keep_%s_%s', log, relation::oid));
    execute format('create or replace trigger %I after insert or update or delete on %s for each row '
      'when (current_setting(''syzygy.keep'', true) = %L) execute function %s()', trigger_name, relation, log, routine);
    execute format('alter table %s enable always trigger %I', relation, trigger_name);
  end if;
  {leave block}
end

--- log triggers
-- A subquery, given `log`: its rows of pg_trigger, including those of partitions. Every change of a trigger changes its `version`.
(select g.*, pg_catalog.concat(g.xmin, g.ctid) as version from pg_catalog.pg_trigger g where g.oid = any (array(
   select objid from pg_catalog.pg_depend where refclassid = 'pg_catalog.pg_proc'::regclass and refobjid = any (array {log functions})
     and classid = 'pg_catalog.pg_trigger'::regclass)))

--- is idle trigger
-- A condition on a row of pg_trigger: "disarm table" could not drop it.
(tgfoid = 'pg_catalog.suppress_redundant_updates_trigger'::regproc and tgname ~ '^~syzygy_keep_' and tgparentid = 0)

--- keeping triggers
-- $1 is {"log", "replicas"}: a log, or null for the idle triggers, and the number of standbys whose queries the caller waits for. Returns
-- [{"relation", "schema", "name", "trigger", "may_drop"}]. Any other standby would replay the lock of DROP TRIGGER, and block its readers.
select /* syzygy */ coalesce(pg_catalog.jsonb_agg({table reference} || pg_catalog.jsonb_build_object('trigger', tgname, 'may_drop',
    {standby count} <= coalesce(($1::jsonb ->> 'replicas')::int, 0)) order by c.oid), '[]')::text
from (select $1::jsonb ->> 'log') given (log)
cross join lateral (select tgrelid, tgname from {log triggers} armed where tgparentid = 0
  union all select tgrelid, tgname from pg_catalog.pg_trigger where log is null and {is idle trigger}) triggers
join pg_catalog.pg_class c on c.oid = tgrelid join pg_catalog.pg_namespace n on n.oid = c.relnamespace
where log is not null or pg_catalog.pg_has_role(c.relowner, 'usage')

--- disarm table
-- A block. The request is one of the "keeping triggers", with "drop" added. Dropping takes ACCESS EXCLUSIVE. Otherwise SHARE ROW EXCLUSIVE is
-- enough, and an idle trigger remains for "arm table" to reuse. It names a built-in function, so that a dump needs nothing of syzygy_dropped.
declare
  {enter block}
  request jsonb := current_setting('syzygy.request');
  relation regclass := (request ->> 'relation')::oid;
  trigger_name name := request ->> 'trigger';
begin
  if not exists (select from pg_trigger where tgrelid = relation and tgname = trigger_name) then
    null;
  elsif request -> 'drop' = 'true' then
    execute format('drop trigger %I on %s', trigger_name, relation);
  else
    execute format('create or replace trigger %I after delete on %s for each row when (false) execute function suppress_redundant_updates_trigger()',
      trigger_name, relation);
    execute format('alter table %s disable trigger %I', relation, trigger_name);
  end if;
  {leave block}
end

--- drop idle triggers
-- A block for the end of a step, without a request. It takes no lock that the step does not hold.
declare
  {enter block}
  locked oid[] := array(select relation from pg_lock_status() where pid = pg_backend_pid() and mode = 'AccessExclusiveLock' and locktype = 'relation');
  idle record;
begin
  for idle in select tgname, tgrelid::regclass from pg_trigger join pg_class c on c.oid = tgrelid
    where tgrelid = any (locked) and {is idle trigger} and pg_has_role(relowner, 'usage') and has_schema_privilege(relnamespace, 'usage')
  loop
    continue when not array(select relid::oid from pg_partition_tree(idle.tgrelid)) <@ locked;
    execute format('drop trigger %I on %s', idle.tgname, idle.tgrelid);
  end loop;
  {leave block}
end
