-- Who holds a lock that conflicts with those a statement needs. PostgreSQL only; the format is that of ledger.sql.
-- The C++ applier embeds this file. Each applier builds its own query for the holders from it.

--- partner keys
-- A join condition: the foreign keys `c` whose other table is locked together with the table `w.oid`.
-- pg_depend has an index by the referenced table, and pg_constraint has none. A condition on `c` alone could make the planner scan it.
c.oid = any (array(
  select objid from pg_catalog.pg_depend where w.partners <> 'none' and refobjid = w.oid
    and refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass and classid = 'pg_catalog.pg_constraint'::pg_catalog.regclass))
and case (case c.contype when 'f' then w.partners end)
  when 'all' then w.oid in (c.conrelid, c.confrelid)
  when 'referencing' then w.oid = c.confrelid
  when 'constraint' then w.oid = c.conrelid and c.conname = w.part
  when 'column' then exists (
    select from pg_catalog.pg_attribute a where a.attrelid = w.oid and a.attname = w.part
    and ((w.oid = c.conrelid and a.attnum = any (c.conkey)) or (w.oid = c.confrelid and a.attnum = any (c.confkey))))
  else false end

--- conflicting locks
-- The rest of a query that has defined `tables (oid, conflicts)`, and `locks` as a copy of pg_locks. Oldest transaction first.
from tables t
join locks l on l.relation = t.oid and l.mode = any (t.conflicts) and l.locktype = 'relation' and l.granted
  and l.pid is distinct from pg_catalog.pg_backend_pid()
  and l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database())
left join pg_catalog.pg_stat_activity a on a.pid = l.pid
left join lateral (
  select x.* from locks own join pg_catalog.pg_prepared_xacts x on x.transaction = own.transactionid
  where l.pid is null and own.pid is null and own.locktype = 'transactionid' and own.virtualtransaction = l.virtualtransaction) p on true
order by coalesce(a.xact_start, p.prepared), l.virtualtransaction

--- is autovacuum
-- A condition on the lock `l` and its session `a`. An ordinary role cannot see a worker's backend_type or query, but it sees that it has no role.
(a.pid is not null and a.usesysid is null and l.mode = 'ShareUpdateExclusiveLock')

--- blocks others
select exists (select from pg_catalog.pg_locks where not granted and pg_catalog.pg_backend_pid() = any (pg_catalog.pg_blocking_pids(pid)))

--- may look
select pg_catalog.has_table_privilege('pg_catalog.pg_locks', 'select') and pg_catalog.has_table_privilege('pg_catalog.pg_stat_activity', 'select')
  and pg_catalog.has_table_privilege('pg_catalog.pg_prepared_xacts', 'select')

--- autovacuum yields within
(pg_catalog.current_setting('deadlock_timeout')::interval + interval '1 second')

--- vacuum locks
-- A subquery: the relations of this database on which autovacuum is working, and the workers.
(select l.relation, l.pid from pg_catalog.pg_locks l join pg_catalog.pg_stat_activity a using (pid)
 where l.granted and {is autovacuum} and a.datname = pg_catalog.current_database())

--- awaited autovacuum
-- For a second session: the OID of the relation for which session $1 is waiting behind autovacuum, the worker, and whether it should have yielded
-- by now. This finds the locks that no statement's text shows, such as those of dynamic SQL, or on a TOAST table.
select awaited.relation, vacuum.pid,
  (pg_catalog.to_jsonb(awaited) ->> 'waitstart')::timestamptz < pg_catalog.clock_timestamp() - {autovacuum yields within} as prevents_wraparound
from pg_catalog.pg_locks awaited join {vacuum locks} vacuum using (relation) where awaited.pid = $1::int and not awaited.granted

--- interrupt autovacuum
-- A block (see copies.sql). The request is {"relations"}: the OIDs of the relations that the caller is about to lock. Autovacuum yields only to a
-- session that has waited for deadlock_timeout, and no query waits behind a request for SHARE UPDATE EXCLUSIVE. A vacuum that is still there
-- afterwards prevents wraparound. The locks stay until the transaction ends.
--
-- The answer is 0, unless this role may not lock a relation that is being vacuumed. Then it is the number of milliseconds for which the caller's own
-- statement has to wait.
declare
  {enter block}
  outer_timeout text := current_setting('lock_timeout');
  allowed bigint := extract(epoch from {autovacuum yields within}) * 1000;
  left_to_caller bigint := 0;
  workers int[] := '{}';
  wanted record;
begin
  if not ({may look}) then
    perform set_config('syzygy.result', '0', true);
    {leave block}
    return;
  end if;
  perform pg_stat_clear_snapshot();
  -- The idle tables come first, so that an interrupted worker does not turn to the next partition.
  for wanted in
    select c.oid::regclass as relation, c.relkind, vacuum.pid as worker
    from jsonb_array_elements_text(current_setting('syzygy.request')::jsonb -> 'relations') requested
    join pg_class c on c.oid = requested::oid left join {vacuum locks} vacuum on vacuum.relation = c.oid
    where c.relkind = 'r' or (c.relkind in ('m', 't') and vacuum.pid is not null) order by vacuum.pid nulls first
  loop
    begin
      perform set_config('lock_timeout', case when wanted.worker is null then 1 else allowed end::text, true);
      workers := workers || wanted.worker;
      if wanted.relkind = 'r' then
        execute format('lock table only %s in share update exclusive mode', wanted.relation);
      else
        -- LOCK accepts neither a materialized view nor a TOAST table. This statement takes the same lock on both, and is then undone.
        execute format('alter table %s reset (autovacuum_enabled)',
          coalesce((select oid::regclass from pg_class where reltoastrelid = wanted.relation), wanted.relation));
        raise sqlstate 'SY011';
      end if;
    exception
      when lock_not_available or deadlock_detected or sqlstate 'SY011' then null;
      when others then left_to_caller := case when wanted.worker is null then left_to_caller else allowed end;
    end;
  end loop;
  -- An interrupted worker has passed these tables once it has exited, or has begun another one.
  for attempt in 1..40 loop
    perform pg_stat_clear_snapshot();
    exit when not exists (select from pg_stat_activity where pid = any (workers) and pid not in (select pid from {vacuum locks} vacuum));
    perform pg_sleep(0.005);
  end loop;
  perform set_config('lock_timeout', outer_timeout, true), set_config('syzygy.result', left_to_caller::text, true);
  {leave block}
end
