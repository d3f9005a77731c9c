-- Lists and removes the copies of the data that steps have destroyed (docs/dropped.md). PostgreSQL only; the format is that of ledger.sql.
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

--- copy comments
-- A subquery. pg_depend has an index by schema, and pg_class has none. OFFSET keeps a cast away from other comments.
(select c.oid, c.relname, c.relowner, substr(d.description, length('syzygy:copy 1 ') + 1) as comment
 from pg_class c, lateral (select description from pg_description where objoid = c.oid and classoid = c.tableoid and objsubid = 0 offset 0) d
 where c.oid = any (array(select objid from pg_depend
     where refclassid = 'pg_namespace'::regclass and refobjid = to_regnamespace('syzygy_dropped') and classid = 'pg_class'::regclass))
   and c.relkind = 'r' and starts_with(d.description, 'syzygy:copy 1 ') offset 0)

--- copies
-- A subquery: the copies of this format, with the descriptions that "take copy" has written.
(select oid, relname, relowner, comment::jsonb as description from {copy comments} comments offset 0)

--- likely own copies
-- The same, without parsing the descriptions of a thousand other tenants than the application in syzygy.request.
(select oid, relname, relowner, comment::jsonb as description from {copy comments} comments
 where strpos(comment, (select (current_setting('syzygy.request')::jsonb -> 'application')::text)) > 0 offset 0)

--- original is intact
-- A condition on a row `kept` of {copies}: no step has touched what it was copied from. A dump changes the OIDs, and so makes it false.
((kept.description ->> 'oid')::oid = kept.oid
 and not exists (select from jsonb_each_text(kept.description -> 'storage') was (relation, node)
   where (select relfilenode from pg_class where oid = was.relation::oid) is distinct from was.node::oid)
 and not exists (select from jsonb_to_recordset(kept.description -> 'columns') was (number int, type text)
   where (select format_type(atttypid, atttypmod) from pg_attribute
          where attrelid = (kept.description ->> 'relation')::oid and attnum = was.number and not attisdropped) is distinct from was.type))

--- remove unused copies
-- A block. The request is {"application"}. Run it only where no step of that application can be running: behind its fence, or in its only applier.
-- It also follows each step that has taken a copy, and so ends with {review readers}.
declare
  unused regclass;
begin
  for unused in select oid from {likely own copies} kept
    where description ->> 'application' = current_setting('syzygy.request')::jsonb ->> 'application' and pg_has_role(relowner, 'usage')
      and not description ? 'restore' and {original is intact}
  loop
    execute format('drop table %s', unused);
  end loop;
  {review readers};
end

--- await restore
-- A block for a copy that a release has taken back. The request is {"copy", "waived"}: its OID, and the names that may be deployed without
-- their values. The expiry moves into "awaited", where it applies again after a restore. The year 9999 also stops earlier versions.
declare
  request jsonb := current_setting('syzygy.request');
  copy regclass := (request ->> 'copy')::oid;
  before jsonb;
begin
  if request -> 'waived' = '[]' and not exists (select from pg_class where oid = copy and pg_has_role(relowner, 'usage')) then
    return;  -- this role cannot remove the copy either
  end if;
  execute format('lock table %s in share update exclusive mode', copy);
  select description into strict before from {copies} kept where oid = copy;
  execute format('comment on table %s is %L', copy, 'syzygy:copy 1 ' || (before || jsonb_build_object(
    'expires_at', extract(epoch from timestamptz '9999-12-31 00:00 UTC')::bigint,
    'awaited', jsonb_build_object('expires_at', coalesce(before -> 'awaited' -> 'expires_at', before -> 'expires_at'),
      'waived', coalesce(before -> 'awaited' -> 'waived', '[]') || (request -> 'waived'))))::text);
end

--- copy has expired
-- A condition on a `description`.
to_timestamp(coalesce(case when description ? 'restored' then description -> 'awaited' ->> 'expires_at' end, description ->> 'expires_at')::float8) <= now()

--- expired copies
-- A subquery for the application in syzygy.request. It is empty while one of its copies is being restored.
(select oid from {likely own copies} kept
 where description ->> 'application' = current_setting('syzygy.request')::jsonb ->> 'application' and pg_has_role(relowner, 'usage')
   and {copy has expired}
   and not exists (select from {likely own copies} other where other.description -> 'application' = kept.description -> 'application'
     and other.description ? 'restore'))

--- standby count
-- Of the physical standbys that stream from this server.
(select pg_catalog.count(*) from pg_catalog.pg_stat_get_wal_senders() sender, pg_catalog.pg_stat_get_activity(sender.pid) where datid is null)

--- copies in use
-- For a standby: the OIDs of the tables of syzygy_dropped that its queries hold. Replaying a DROP would stall behind those, and then end them.
select /* syzygy */ distinct c.oid::pg_catalog.text
from pg_catalog.pg_lock_status() l join pg_catalog.pg_database d on d.oid = l.database join pg_catalog.pg_class c on c.oid = l.relation
where d.datname = pg_catalog.current_database() and c.relnamespace = pg_catalog.to_regnamespace('syzygy_dropped') and pg_catalog.pg_is_in_recovery()

--- remove expired copies
-- A block. The request is {"application", "in_use"}, with the "copies in use" of the standbys. The result lists the names of the removed copies.
-- A copy that is in use, there or here, is left for the next run.
declare
  in_use oid[] := array(select jsonb_array_elements_text(current_setting('syzygy.request')::jsonb -> 'in_use')::oid);
  expired regclass;
  removed jsonb := '[]';
  name text;
begin
  perform set_config('lock_timeout', '1', true);
  for expired in select oid from {expired copies} due where oid <> all (in_use) loop
    begin
      name := expired;
      execute format('lock table %s nowait', expired);
      -- Since the list was made, a restore may have begun, or have ended and restarted the retention.
      continue when not exists (
        select from (select substr(obj_description(expired, 'pg_class'), length('syzygy:copy 1 ') + 1)::jsonb) latest (description)
        where not description ? 'restore' and {copy has expired});
      execute format('drop table %s', expired);
      removed := removed || to_jsonb(name);
    exception when lock_not_available or dependent_objects_still_exist or undefined_table then
      null;
    end;
  end loop;
  -- The journal in which `dropped restore` notes the restored entries of a change log. It has no values, and 0.5.0 leaves it behind.
  for expired in select oid from pg_class where relnamespace = to_regnamespace('syzygy_dropped') and relname ~ '^syzygy_changes_[0-9]+$'
    and pg_has_role(relowner, 'usage') and obj_description(oid, 'pg_class') is null and oid <> all (in_use)
    and to_regclass('syzygy_dropped.' || quote_ident(substr(relname, length('syzygy_') + 1))) is null
  loop
    begin
      execute format('drop table %s', expired);
    exception when lock_not_available or dependent_objects_still_exist or undefined_table then
      null;
    end;
  end loop;
  perform set_config('syzygy.result', removed::text, true);
end
