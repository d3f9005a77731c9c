-- The change log of a step: the rows that it has overwritten or deleted (docs/dropped.md). The format of this file is that of copies.sql.
--
-- An applier runs "forecast changes", "open change log" and "arm table"; then "watch changes" in each transaction of the step; and at last
-- "disarm table" and "close change log". None needs "copy settings", and each leaves the session's settings as they were. Run the
-- queries with jit off: the server would take seconds to compile them.
--
-- The log is a stored format. One INSERT for each row would triple the time of an UPDATE, so the triggers collect their entries in the setting
-- syzygy.entries, which a savepoint rolls back like a table, and a row of the log holds a chunk of them. An entry is a comma, a line break and
-- a JSON array: [operation, table, partition or 0, trigger depth, cells...]. Each cell is a column's number, its old text and its new text.
--   L  The only cell is the "table layout" of the entries that follow.
--   U  The key and the changed columns. In a table without a key, every column counts as part of it.
--   D  Every column.
--   I  The key, so that a row which the step adds and deletes does not return. After a D it may replace a row, and has every column.
-- A row above the "row limit" has no U or D, and is a gap.
-- Its comment is that of a copy, with the "loss" change. Its "sources" are the tables that have entries, as copy_readers.sql takes them.
-- While the log is open, it has functions whose names begin with its own. Nothing depends on the table, so it can be dropped at any time.

--- logged changes
-- A lateral subquery: the entries of the row `chunk` of a log. `n` gives their order.
select chunk.n * 1024 + place as n, chunk.xact, fields[2]::oid as relation, coalesce(nullif(fields[3], '0'), fields[2])::oid as part,
  fields[4]::int as depth, fields[1] as op, fields[5:] as cells
from (select place, array(select json_array_elements_text(entry)) as fields
      from json_array_elements(('[' || substr(chunk.entries, 2) || ']')::json) with ordinality entries (entry, place) offset 0) decoded

--- enter block
-- The first declarations of a block that ends with {leave block}. Its DDL passes the guard with a reason, because a background
-- worker has no current token.
outer_path pg_catalog.text := pg_catalog.current_setting('search_path');
own_path pg_catalog.text := pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
outer_reason text := coalesce(current_setting('syzygy.reason', true), '');
own_reason text := set_config('syzygy.reason', 'copies of dropped data', true);
outer_token text := coalesce(current_setting('syzygy.token', true), '');
own_token text := set_config('syzygy.token', '', true);
outer_jit text := current_setting('jit');
own_jit text := set_config('jit', 'off', true);

--- leave block
perform set_config('syzygy.reason', outer_reason, true), set_config('syzygy.token', outer_token, true), set_config('jit', outer_jit, true),
  set_config('search_path', outer_path, true);

--- requested log
-- Declarations for a request with "log". `log_table` is NULL if there is none, or if it has been purged.
request jsonb := current_setting('syzygy.request');
log text := request ->> 'log';
log_table regclass := to_regclass('syzygy_dropped.' || quote_ident(log));
about jsonb;

--- log description
(select substr(description, length('syzygy:copy 1 ') + 1)::jsonb from pg_description
 where objoid = log_table and classoid = 'pg_class'::regclass and objsubid = 0)

--- lock log description
-- Reads it into `about`, with the current number of rows, for {write log description}.
execute format('lock table %s in share update exclusive mode', log_table);
execute format('select jsonb_build_object(''rows'', kept) from %s where kept is not null order by n desc limit 1', log_table) into about;
about := {log description} || coalesce(about, '{}');
if about is null then raise serialization_failure using message = 'the change log is newer than the snapshot of this transaction'; end if;

--- write log description
execute format('comment on table %s is %L', log_table, 'syzygy:copy 1 ' || about::text);

--- add gaps
-- Adds `gaps` to `about`.
about := about || jsonb_build_object('gaps', array(select distinct jsonb_array_elements((about -> 'gaps') || gaps) order by 1));

--- admit applier
-- A format for the start of a function that runs as its owner, and that every role may call, because a step may change its role. The first
-- argument is the applier's session user. SET SESSION AUTHORIZATION changes that too, but not the role that has logged in.
if session_user operator(pg_catalog.<>) %1$L then
  if not exists (select from pg_catalog.pg_stat_get_activity(pg_catalog.pg_backend_pid())
                 where pg_catalog.pg_get_userbyid(usesysid) operator(pg_catalog.=) %1$L) then
    return null;
  end if;
end if;

--- store entries
-- A format for the function that empties syzygy.entries, given the log and its limit. `kept` and `bytes` are running totals: the size of the
-- table would include attempts that were rolled back. A chunk counts with its share of a page.
declare
  chunk text := current_setting('syzygy.entries');
  size bigint := coalesce(8192 / nullif(8160 / (octet_length(chunk) + 72), 0), octet_length(chunk) * 1.05);
  row_count int := (octet_length(chunk) - octet_length(replace(replace(chunk, chr(10) || '["U', ''), chr(10) || '["D', ''))) / 4;
  total record;
begin
  if chunk = '' then return; end if;
  select kept, bytes into total from syzygy_dropped.%1$I where kept is not null order by n desc limit 1;
  size := size + coalesce(total.bytes, 0);
  if size > %2$s or current_setting('syzygy.log_is_full') = 'on' then
    perform set_config('syzygy.log_is_full', 'on', true);
  else
    insert into syzygy_dropped.%1$I (kept, bytes, entries) values (coalesce(total.kept, 0) + row_count, size, chunk);
  end if;
  chunk := set_config('syzygy.entries', '', true);
end

--- open change log
-- A block. The request is {"application", "migration", "direction", "seconds", "limit", "resume", "relations"}, and the result {"log"}. With "resume",
-- it continues the step's last log, unless that is finished or a restore has read it. "relations" has the OIDs of the tables to be armed first.
declare
  {enter block}
  {requested log}
  step jsonb := jsonb_build_object('application', request -> 'application', 'migration', request -> 'migration', 'direction', request -> 'direction');
  number bigint := txid_current();
  is_published boolean;
  gaps jsonb := '[]';
  statement text;
  shared regclass;
  readers oid[];
begin
  select relname, oid into log, log_table
  from (select * from {copies} kept where description @> step and description ->> 'loss' = 'change'
        order by description -> 'copied_at' desc, oid desc limit 1) latest
  where request -> 'resume' = 'true' and not description ?| array['finished', 'restore', 'restored']
    and (description ->> 'oid')::oid = oid and pg_get_userbyid(relowner) = current_user;
  if found then
    {lock log description}
    if about -> 'tables' <> '[]' and pg_relation_size(log_table) = 0 then
      gaps := '[{"reason": "a crash or failover emptied the unlogged copy of the earlier batches"}]';
    end if;
  else
    {create log table}
  end if;
  {add gaps}
  about := about || jsonb_build_object('seconds', request -> 'seconds',
    'expires_at', floor(extract(epoch from now())) + (request ->> 'seconds')::numeric);
  {write log description}
  {create log functions}
  perform set_config('syzygy.result', jsonb_build_object('log', log)::text, true);
  {leave block}
end

--- create log table
-- Part of "open change log". Autovacuum would hold the lock that the comment needs.
{create schema of copies}
loop
  log := 'changes_' || number;
  exit when to_regclass('syzygy_dropped.' || log) is null;  -- a dump brings the names of another server
  number := number + 1;
end loop;
execute format('create %s table syzygy_dropped.%I (n bigserial primary key, xact bigint not null default txid_current(), '
  'kept bigint, bytes bigint, entries text not null) using heap with (autovacuum_enabled = off, toast_tuple_target = 8160)',
  case when is_published then 'unlogged' end, log);
log_table := 'syzygy_dropped.' || log;
-- nextval() would change what lastval() returns to the step. The writers of a log take turns.
execute format('alter table %s alter n set default setval(%2$L, coalesce(pg_sequence_last_value(%2$L), 0) + 1)',
  log_table, pg_get_serial_sequence(log_table::text, 'n'));
for statement in
  select distinct format('revoke all on %s from %s', oid::regclass, {grantee}) from pg_class, aclexplode(relacl)
  where oid in (log_table, pg_get_serial_sequence(log_table::text, 'n')::regclass) and grantee <> relowner
loop
  execute statement;
end loop;
-- Each table that is armed or changed later can only remove readers.
shared := log_table;
readers := array(select role_id from {possible readers} where not exists (select from pg_class t
  where t.oid = any (array(select jsonb_array_elements_text(request -> 'relations')::oid)) and not {role reads table}));
{set readers};
about := step || '{"loss": "change", "rows": 0, "tables": [], "gaps": []}'
  || '{"schema": "", "table": "", "columns": [], "moves": true, "storage": {"0": "0"}}'  -- so that 0.5.0 skips it until it expires
  || jsonb_build_object('oid', log_table::oid, 'copied_at', extract(epoch from now())::bigint);

--- create log functions
-- Part of "open change log". Each log has its own, so that no role or version runs those of another.
-- The layout is IMMUTABLE on purpose: a call with a regclass constant is evaluated when it is planned, and DDL on that table discards the plan.
-- So a trigger notices DDL without reading the catalog for each row.
for statement in
  select format('create or replace function syzygy_dropped.%s_%s set search_path = pg_catalog, pg_temp as %L', log, head, body) from (values
    ('layout(relation regclass) returns text immutable language sql set quote_all_identifiers = off', $layout${table layout}$layout$),
    ('text(value anyelement) returns text stable strict language plpgsql set DateStyle = ISO, YMD set TimeZone = ''UTC'' '
     'set IntervalStyle = postgres set extra_float_digits = 3 set lc_monetary = ''C'' set bytea_output = hex', 'begin return concat(value); end'),
    ('store() returns void language plpgsql set enable_seqscan = off', format($store${store entries}$store$, log, (request ->> 'limit')::numeric)),
    ('generate(log text, relation oid, applier name, known int, fresh int[], is_renewal boolean, out layout_entry text) language plpgsql',
     $generate${generate trigger function}$generate$),
    ('watch() returns boolean language plpgsql security definer set enable_seqscan = off set plan_cache_mode = force_generic_plan',
     format($admit$begin {admit applier} %2$s; return true; end$admit$, session_user, $watch${watch changes}$watch$))) functions (head, body)
loop
  execute statement;
end loop;
execute format('grant execute on function syzygy_dropped.%s_watch to public', log);
execute format('comment on function syzygy_dropped.%s_watch is %L', log, 'syzygy:log 1 ' || (step || jsonb_build_object('log', log))::text);

--- record gaps
-- A block. The request is {"log", "gaps"}. A gap has a "reason", which is a clause for messages, and a "table" unless it concerns the whole step.
-- It may also have a "gap cause".
declare
  {enter block}
  {requested log}
  gaps jsonb := request -> 'gaps';
begin
  if log_table is not null then
    {lock log description}
    {add gaps}
    {write log description}
  end if;
  {leave block}
end

--- dump is running
-- A condition. pg_dump lists the functions and triggers in its snapshot, but then reads their current definitions. If one has been dropped or
-- replaced meanwhile, it succeeds with a dump that does not load. No lock shows that.
exists (select from pg_stat_get_activity(null) join pg_database d on d.oid = datid where application_name = 'pg_dump' and datname = current_database())

--- close change log
-- A block. The request is {"log", "finished"}, and the result {"rows", "tables", "gaps", "expires_at"}, or {} if the log has nothing new to tell.
-- An empty log is removed. While a table is still armed or a dump is running, the log remains among the "open change logs".
declare
  {enter block}
  {requested log}
  is_dumped boolean := {dump is running};
  routine regprocedure;
begin
  perform set_config('syzygy.result', '{}', true);
  if log_table is not null then
    execute format('lock table %s in share row exclusive mode', log_table);  -- waits for a transaction that is being watched
    {lock log description}
    if about -> 'tables' = '[]' and about -> 'gaps' = '[]' then
      if not is_dumped then execute format('drop table %s', log_table); end if;
    elsif not about ? 'finished' then
      if request -> 'finished' = 'true' then about := about || '{"finished": true}'; end if;
      {write log description}
      perform set_config('syzygy.result', jsonb_build_object('rows', about -> 'rows', 'tables', about -> 'tables', 'gaps', about -> 'gaps',
        'expires_at', to_char(to_timestamp((about ->> 'expires_at')::float8) at time zone 'UTC', 'YYYY-MM-DD HH24:MI "UTC"'))::text, true);
    end if;
  end if;
  for routine in select oid from {log functions} own where not is_dumped and not exists {log triggers} loop
    execute format('drop function %s', routine);
  end loop;
  {leave block}
end

--- log functions
-- A subquery, given `log`. The range uses the index.
(select oid from pg_catalog.pg_proc
 where proname > (log || '_')::name and proname < (log || '_~')::name and pronamespace = pg_catalog.to_regnamespace('syzygy_dropped'))

--- open change logs
-- $1 is {"application"}. Returns [{"log", "migration", "direction", "is_in_use"}]: the logs of running steps, and those that a killed applier
-- has left. A log is in use during each transaction of its step.
select /* syzygy */ coalesce(pg_catalog.jsonb_agg(step || pg_catalog.jsonb_build_object('is_in_use', exists (
    select from pg_catalog.pg_lock_status()
    where relation = pg_catalog.to_regclass('syzygy_dropped.' || (step ->> 'log')) and mode = 'RowExclusiveLock')) order by oid), '[]')::text
from (select p.oid, pg_catalog.substr(description, pg_catalog.length('syzygy:log 1 ') + 1)::jsonb as step
      from pg_catalog.pg_proc p join pg_catalog.pg_description on objoid = p.oid and classoid = p.tableoid
      where proname like 'changes%watch' and pronamespace = pg_catalog.to_regnamespace('syzygy_dropped')
        and pg_catalog.pg_has_role(proowner, 'usage') and description like 'syzygy:log 1 %' offset 0) logs
where step -> 'application' = $1::jsonb -> 'application'
