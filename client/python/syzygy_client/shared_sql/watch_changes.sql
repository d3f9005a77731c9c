-- Finds the tables whose rows a step changes: by a forecast, and then by the server's counters. See change_log.sql.

--- forecast changes
-- Runs with the step's search path, and jit off. $1 is {"writes", "code", "schema"}:
--   writes   Each has a "table" as SQL spells it, and an "event": insert, update or delete. An update may list its "columns".
--   code     SQL that is searched for writes and calls, as the bodies of triggers and functions are.
--   schema   That of Syzygy's own tables.
-- Returns {"tables", "runs_code"}: the tables to arm, and whether more may change: through a trigger, a rule, a function, or a name in "writes"
-- that the step has yet to create. A miss costs a second attempt or a named gap, and a false match two brief locks.
with /* syzygy */ recursive listed (id, event, columns) as (
  select {spelled table}, event collate "C", columns
  from pg_catalog.jsonb_to_recordset($1::jsonb -> 'writes') w ("table" text, event text, columns name[]), lateral (select "table") given (spelled)),
reached as (
  table listed
  union select named.* from pg_catalog.jsonb_array_elements_text($1::jsonb -> 'code') code, lateral ({named in code}) named
  union select more.* from reached r, lateral ({reached by write}) more where r.id is not null)
select pg_catalog.jsonb_build_object('runs_code', exists (select from reached where event in ('call', 'rule'))
    or exists (select from listed where id is null and event <> 'insert'), 'tables', array(
  select {table reference} from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = c.relnamespace, (select $1::jsonb) given (request)
  where c.oid = any (array(select coalesce(pg_catalog.pg_partition_root(id)::oid, id) from reached where event in ('update', 'delete')))
    and c.relkind in ('r', 'p') and {is application table} order by c.oid))::text

--- spelled table
-- The OID for the name `spelled`. to_regclass() would fail on a schema that this role cannot use.
(select c.oid from pg_catalog.parse_ident(spelled) parts, pg_catalog.cardinality(parts) last, pg_catalog.pg_class c
 where c.relname = parts[last]::name and case last when 1 then pg_catalog.pg_table_is_visible(c.oid)
   else c.relnamespace = (select oid from pg_catalog.pg_namespace where nspname = parts[last - 1]::name) end)

--- named in code
-- The tables that the text `code` seems to write, and the routines that it seems to call.
select {spelled table}, case when word[1] ~* '^(delete|merge)' then 'delete' when word[1] ~* '^update' or code ~* 'do[[:space:]]+update' then 'update'
  else 'insert' end collate "C", null::name[]
from pg_catalog.regexp_matches(code, '[[:<:]](update|delete[[:space:]]+from|(?:insert|merge)[[:space:]]+into)[[:space:]]+(?:only[[:space:]]+)?'
  '((?:"[^"]+"|[[:alpha:]_][[:alnum:]_]*)(?:[.](?:"[^"]+"|[[:alpha:]_][[:alnum:]_]*))?)', 'gi') word, lateral (select word[2]) given (spelled)
union all
select p.oid, 'call', null from pg_catalog.pg_proc p
where p.proname = any (array(select coalesce(word[1], pg_catalog.lower(word[2]))::name
    from pg_catalog.regexp_matches(code, '(?:"([^"]+)"|([[:alpha:]_][[:alnum:]_]*))[[:space:]]*[(]', 'g') word))
  and p.oid >= 16384 and p.provolatile = 'v' and p.probin is null

--- reached by write
-- What the row `r` leads to: child tables, the actions of foreign keys, triggers, rules, the tables of a view, and what a routine names.
select inhrelid, r.event, r.columns from pg_catalog.pg_inherits where inhparent = r.id
union all
select k.conrelid, case when r.event = 'delete' and k.confdeltype = 'c' then 'delete' else 'update' end,
  array(select attname from pg_catalog.pg_attribute where attrelid = k.conrelid and attnum = any (k.conkey))
from pg_catalog.pg_trigger join pg_catalog.pg_constraint k on k.oid = tgconstraint
where tgrelid = r.id and k.confrelid = r.id and case r.event when 'delete' then k.confdeltype in ('c', 'n', 'd')
  when 'update' then k.confupdtype in ('c', 'n', 'd')
    and exists (select from pg_catalog.pg_attribute where attrelid = r.id and attnum = any (k.confkey) and attname = any (r.columns)) end
union all
select tgfoid, 'call', null from pg_catalog.pg_trigger
where tgrelid = r.id and not tgisinternal and tgenabled <> 'D' and tgname !~ '^~syzygy_keep_'
  and tgtype & case r.event when 'insert' then 4 when 'delete' then 8 when 'update' then 16 end <> 0
union all
select oid, 'rule', null from pg_catalog.pg_rewrite where ev_class = r.id and ev_type <> '1'
union all
select refobjid, r.event, null from pg_catalog.pg_rewrite w join pg_catalog.pg_depend on classid = w.tableoid and objid = w.oid
where ev_class = r.id and refclassid = 'pg_catalog.pg_class'::regclass
union all
select named.* from pg_catalog.pg_proc routine, lateral (select routine.prosrc collate "default") body (code), lateral ({named in code}) named
where routine.oid = r.id and r.event = 'call'

--- table reference
-- Of the table `c` in the schema `n`.
pg_catalog.jsonb_build_object('relation', c.oid, 'schema', n.nspname, 'name', c.relname)

--- is application table
-- A condition on the table `c` in the schema `n`, given `request`.
(c.oid >= 16384 and c.relpersistence <> 't' and n.nspname not in ('syzygy_dropped', coalesce(request ->> 'schema', 'syzygy'))
 and c.relname <> 'django_migrations' and not pg_catalog.starts_with(c.relname, 'syzygy_'))

--- change counter
-- Of the table `c`. It includes rolled-back savepoints and earlier transactions of this backend, so it only tells whether rows have changed.
(pg_stat_get_xact_tuples_updated(c.oid) + pg_stat_get_xact_tuples_deleted(c.oid))

--- watch changes
-- A block for the step's transaction. If there is a log, call its function LOG_watch() instead, which has this body. It checks that each table
-- whose counter has moved had its trigger, unchanged. The request has:
--   phase      "begin" precedes the statements. "end" must precede the COMMIT, after SET CONSTRAINTS ALL IMMEDIATE; its result is {"gaps"}.
--              "checkpoint" follows "arm table" or a rollback to a savepoint, and surrounds a statement that enables or disables triggers.
--              "pause" and "resume" surround statements whose changes are neither kept nor gaps.
--   log        Its name, or null.
--   schema     That of Syzygy's own tables.
--   excused    The tables that could not be armed, by OID, with the cause: lock, privilege, refused or discarded.
--   may_rerun  Raise SY004 if arming more tables would help. The detail lists them as "forecast changes" does.
--   require    Accept no gap but a discarded table. A gap for a lock or the size limit is never accepted. Either raises SY005, with
--              {"gaps", "bytes"} as its detail.
--   sample     {"scale", "limit"}: the transaction has changed one row in "scale", and will be rolled back. If all rows would clearly exceed the
--              limit, the log counts as full, and "bytes" is the estimate.
--   is_batch   With "may_rerun", do not read every table's counter first. At worst, a table is then armed needlessly.
declare
  {enter block}
  {requested log}
  state jsonb := nullif(current_setting('syzygy.watched', true), '');  -- RESET ALL removes it
  is_brief boolean := request @> '{"is_batch": true, "may_rerun": true}';
  -- Without the counters, every table that the step has locked for writing counts as changed.
  is_counted boolean := current_setting('track_counts') = 'on'
    and (has_function_privilege(to_regprocedure('pg_stat_get_xact_tuples_updated(oid)'), 'execute')
      and has_function_privilege(to_regprocedure('pg_stat_get_xact_tuples_deleted(oid)'), 'execute')) is true;
  triggers jsonb;
  counters jsonb;
  counter bigint := 0;
  changed jsonb;  -- for each table, by the OID of its root: whether the trigger has seen every change
  touched record;
  unarmed jsonb := '[]';
  gaps jsonb := '[]';
  unkept_deletes jsonb := '{}';  -- its keys are the OIDs of the tables whose gap may include deleted rows
  tables jsonb := '[]';
  refused jsonb;  -- those of the gaps that stop the step
  estimate numeric;
  shared regclass := log_table;
  sources jsonb := '{}';
  answer boolean;
  prepared text;
begin
  triggers := {trigger versions};
  if request ->> 'phase' = 'begin' then
    {read first counters}
  else
    {compare counters}
  end if;
  if request ->> 'phase' = 'end' then
    {settle changes}
  elsif state is not null then
    {continue watching}
  end if;
  {leave block}
end

--- trigger versions
(select coalesce(jsonb_object_agg(tgrelid, versions), '{}') from (
   select tgrelid, string_agg(version, ' ' order by oid) filter (where tgenabled = 'A') from {log triggers} own
   where log_table is not null group by tgrelid) armed (tgrelid, versions))

--- read first counters
if not is_counted then
  select jsonb_object_agg(oid, 0) into counters from pg_class where oid >= 16384 and relkind = 'r' and not is_brief;
elsif is_brief then
  select jsonb_object_agg(c.oid, {change counter}) into counters
  from (select jsonb_object_keys(coalesce(request -> 'excused', '{}'))::oid) c (oid);
else
  select jsonb_object_agg(c.oid, {change counter}) into counters from pg_class c where c.oid >= 16384 and c.relkind = 'r';
end if;
state := jsonb_build_object('counters', coalesce(counters, '{}'), 'changed', '{}'::jsonb, 'has_all_tables', not is_brief);
perform set_config('syzygy.entries', '', true), set_config('syzygy.log_is_full', 'off', true);

--- compare counters
-- The locks tell which tables to look at. One that did not exist at the beginning is the step's own.
counters := coalesce(state -> 'counters', '{}');
changed := coalesce(state -> 'changed', '{}');
for touched in
  select c.oid::text as id, coalesce(pg_partition_root(c.oid)::oid, c.oid)::text as root
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.oid = any (array(select relation from pg_lock_status() where pid = pg_backend_pid() and mode = 'RowExclusiveLock'))
    and c.relkind = 'r' and {is application table}
loop
  continue when state -> 'has_all_tables' = 'true' and not counters ? touched.id;
  if is_counted then select {change counter} into counter from (select touched.id::oid) c (oid); end if;
  continue when is_counted and counter = coalesce((counters -> touched.id)::bigint, 0);
  if request ->> 'phase' <> 'end' then counters := counters || jsonb_build_object(touched.id, counter); end if;
  continue when request ->> 'phase' = 'resume';
  answer := current_setting('syzygy.keep', true) = log and triggers ->> touched.id = state -> 'triggers' ->> touched.id;
  changed := changed || jsonb_build_object(touched.root, answer is true and changed -> touched.root is distinct from 'false');
end loop;
state := state || jsonb_build_object('counters', counters, 'changed', changed);

--- continue watching
if request ->> 'phase' = 'checkpoint' then
  -- The statement that has disabled a trigger holds the lock for this.
  for touched in select tgrelid::regclass, tgname from {log triggers} own where tgenabled <> 'A' loop
    begin
      execute format('alter table only %s enable always trigger %I', touched.tgrelid, touched.tgname);
    exception when insufficient_privilege or object_in_use then
      null;  -- a later change is a gap
    end;
  end loop;
  triggers := {trigger versions};
end if;
if log_table is not null then
  execute format('lock table %s in row exclusive mode', log_table);  -- keeps it from being closed or purged
end if;
perform set_config('syzygy.watched', (state || jsonb_build_object('triggers', triggers))::text, true),
  set_config('syzygy.keep', case when log_table is null or request ->> 'phase' = 'pause' then '' else log end, true);

--- gap reason
-- Of the table `touched`, or NULL.
case when touched.is_seen then case
    when estimate is not null then 'a sample shows that the copy would exceed its size limit'
    when current_setting('syzygy.log_is_full') = 'on' then 'the copy reached its size limit'
    when exists (select from unnest(touched.id::oid || {attached tables}) logged where current_setting('syzygy.oversized_' || logged, true) = 'on')
      then 'a row exceeded the fixed limit of 3 MB for one row' end
  when state is null then 'the migration reset the settings of its session'
  when triggers ? touched.id then 'rows changed while the keeping trigger was disabled or missing'
  else (select {unarmed reason} from (select request -> 'excused' ->> touched.id) given (excuse)) end

--- gap cause
-- Of the table `touched`, if the operator can close or has chosen its gap: limit, lock or discarded. Otherwise NULL.
case when touched.is_seen then case when current_setting('syzygy.log_is_full') = 'on' then 'limit' end
  when request -> 'excused' ->> touched.id in ('lock', 'discarded') then request -> 'excused' ->> touched.id end

--- unarmed reason
-- Given `excuse`, one of the causes in "excused", or NULL.
case excuse
  when 'lock' then 'the table stayed locked, so the keeping trigger could not be added'
  when 'privilege' then 'this role does not own the table'
  when 'discarded' then 'their copy was discarded on request'
  when 'refused' then 'the server refused the keeping trigger'
  else 'the change was not foreseen, so the table had no keeping trigger' end

--- attached tables
-- Those that the step has made partitions of `touched` after they were armed. Their entries have their own OID.
array(select tgrelid from {log triggers} own where tgparentid = 0 and pg_partition_root(tgrelid) = touched.id::oid)

--- judge sample
-- A few rows say too little, and the margin allows for the error of a sample.
execute format('select sum(bytes - coalesce(earlier_bytes, 0)) * $1 from '
  '(select max(kept) as kept, max(bytes) as bytes from %1$s) total, '
  '(select max(kept) as earlier_rows, max(bytes) as earlier_bytes from %1$s where xact <> txid_current()) earlier '
  'where kept - coalesce(earlier_rows, 0) >= 20 and (bytes - coalesce(earlier_bytes, 0)) * $1 > 1.25 * $2', log_table) into estimate
  using (request -> 'sample' ->> 'scale')::numeric, (request -> 'sample' ->> 'limit')::numeric;
if estimate is not null then perform set_config('syzygy.log_is_full', 'on', true); end if;

--- settle changes
if log_table is not null then
  execute format('select syzygy_dropped.%I()', log || '_store');
  about := {log description};
  if request ? 'sample' then
    {judge sample}
  end if;
end if;
for touched in
  select key as id, value::boolean as is_seen, concat_ws('.', nullif(n.nspname, 'public'), c.relname) as name, {table reference} as reference
  from jsonb_each(changed) join pg_class c on c.oid = key::oid join pg_namespace n on n.oid = c.relnamespace order by 3
loop
  if not touched.is_seen and not (triggers || coalesce(request -> 'excused', '{}')) ? touched.id then unarmed := unarmed || touched.reference; end if;
  gaps := gaps || jsonb_path_query_array(
    jsonb_strip_nulls(jsonb_build_object('table', touched.name, 'reason', {gap reason}, 'cause', {gap cause})), '$ ? (exists (@.reason))');
  sources := sources || jsonb_build_object(touched.id, touched.reference -> 'schema');
  if gaps -> -1 ->> 'table' = touched.name then
    answer := true;
    if is_counted then
      answer := exists (select from unnest(touched.id::oid || array(select relid::oid from pg_partition_tree(touched.id::oid))) part
        where pg_stat_get_xact_tuples_deleted(part) > 0);
    end if;
    if answer then unkept_deletes := unkept_deletes || jsonb_build_object(touched.id, true); end if;
  end if;
  continue when log_table is null or about -> 'tables' ? touched.name;
  execute format('select exists (select from %1$s where entries ~ $1 and n between (select coalesce(max(n), 0) from %1$s '
    'where kept is not null and xact <> txid_current()) and (select max(n) from %1$s))', log_table) into answer
    using format('%s[[]"[UD]",(%s),', chr(10), array_to_string(touched.id::oid || {attached tables}, '|'));
  if answer then tables := tables || to_jsonb(touched.name); end if;
end loop;
if unarmed <> '[]' and request -> 'may_rerun' = 'true' then
  -- A PREPARE survives the rollback, and would fail the next attempt.
  for prepared in select name from pg_prepared_statements where from_sql and prepare_time >= now() loop
    execute format('deallocate %I', prepared);
  end loop;
  raise sqlstate 'SY004' using message = 'the migration changes rows of which there is no copy', detail = unarmed;
end if;
refused := jsonb_path_query_array(gaps, case when request -> 'require' = 'true' then '$[*] ? (!exists (@.cause) || @.cause != "discarded")'
  else '$[*] ? (@.cause == "lock" || @.cause == "limit")' end::jsonpath);
if refused <> '[]' then
  raise sqlstate 'SY005' using message = 'the migration changes rows that could not be kept',
    detail = jsonb_build_object('gaps', refused, 'bytes', coalesce(estimate, 0)::bigint);
end if;
if log_table is not null then
  {describe changes}
end if;
perform set_config('syzygy.keep', '', true), set_config('syzygy.result', jsonb_build_object('gaps', gaps)::text, true);

--- describe changes
-- Row security without a policy also hides the log from pg_read_all_data. A backfill rewrites the comment only for news, or every ten seconds.
if request -> 'is_batch' is distinct from 'true' or tables <> '[]' or not about -> 'gaps' @> gaps
  or not coalesce(about -> 'unkept_deletes', '{}') @> unkept_deletes
  or extract(epoch from now()) + (about -> 'seconds')::numeric > (about -> 'expires_at')::numeric + 10
then
  if (select bool_or(relrowsecurity) and not bool_or(relrowsecurity and oid = log_table) from pg_class
      where oid = any (log_table::oid || array(select jsonb_object_keys(triggers)::oid))) then
    execute format('alter table %s enable row level security', log_table);
  end if;
  {lock log description}
  {narrow readers};
  {add gaps}
  about := about - 'restored' || jsonb_build_object('tables', (about -> 'tables') || tables, 'sources', coalesce(about -> 'sources', '{}') || sources,
    'unkept_deletes', coalesce(about -> 'unkept_deletes', '{}') || unkept_deletes,
    'expires_at', floor(extract(epoch from clock_timestamp())) + (about -> 'seconds')::numeric);
  {write log description}
end if;
