-- The statements about table locks that only the Django client runs. The format is that of ledger.sql, and shared_sql/locks.sql has the others.

--- wanted tables
-- The start of a query, which defines `tables`. $1 is a JSON array of {"n", "table", "mode", "conflicts", "partners", "part", "has_partitions",
-- "nowait"}. `table` is spelled as in SQL; an index stands for its table, and a name that does not exist is ignored. `conflicts` lists modes as
-- pg_locks names them. `partners` adds the tables at the other end of foreign keys: "all", or those of the "constraint" or "column" called `part`.
-- Partitions and child tables are included. `depth` orders a parent before them.
with recursive wanted as (
  select coalesce(i.indrelid, r.oid) as oid, w.*
  from pg_catalog.json_to_recordset($1::json)
    w (n int, "table" text, mode text, conflicts text[], partners text, part text, has_partitions boolean, nowait boolean)
  cross join lateral (select pg_catalog.to_regclass(w."table")::pg_catalog.oid as oid) r
  left join pg_catalog.pg_index i on i.indexrelid = r.oid
  where r.oid is not null),
named (oid, conflicts, n, depth) as (
  select oid, conflicts, n, 0 from wanted
  union all
  select case when c.conrelid = w.oid then c.confrelid else c.conrelid end, w.conflicts, w.n, 1
  from wanted w join pg_catalog.pg_constraint c on {partner keys}),
tables (oid, conflicts, n, depth, is_child) as (
  select *, false from named
  union
  select h.inhrelid, t.conflicts, t.n, t.depth + 1, true from tables t join pg_catalog.pg_inherits h on h.inhparent = t.oid)

--- wanted relations
{wanted tables}
select distinct oid::bigint from tables

--- holders
{wanted tables},
locks as (select * from pg_catalog.pg_locks),
-- The sessions that wait for this one, directly or through others.
behind (pid) as (
  select pg_catalog.pg_backend_pid()
  union
  select l.pid from locks l join behind b on not l.granted and b.pid = any (pg_catalog.pg_blocking_pids(l.pid)))
select l.virtualtransaction, t.oid::pg_catalog.regclass::text, coalesce(l.pid, 0), coalesce(a.application_name, ''), coalesce(a.state, ''),
  extract(epoch from pg_catalog.clock_timestamp() - coalesce(a.xact_start, p.prepared))::bigint, coalesce(p.gid, ''),
  {is autovacuum} as autovacuum,
  coalesce(l.pid in (select pid from behind), false) as waits_for_us, t.n
{conflicting locks}

--- vacuumed tables
-- The relations that autovacuum is working on, and the names by which a statement can reach each: those of its table, and of the table's parents
-- and indexes.
select l.virtualtransaction, l.relation::bigint, t.oid::pg_catalog.regclass::text, l.pid, array(
  select relname::text from pg_catalog.pg_class where oid = any (array(
    select t.oid union select relid::pg_catalog.oid from pg_catalog.pg_partition_ancestors(t.oid)
    union select indexrelid from pg_catalog.pg_index where indrelid = t.oid)))
from pg_catalog.pg_locks l join pg_catalog.pg_stat_activity a using (pid)
cross join lateral (select coalesce((select oid from pg_catalog.pg_class where reltoastrelid = l.relation), l.relation) as oid) t
where l.granted and l.relation is not null and {is autovacuum} and a.datname = pg_catalog.current_database()

--- acquire locks
-- A block that takes the wanted locks in their order. The server times each wait separately, so it lets them share the current lock_timeout. After a
-- refusal, the error's detail is the `n` of that lock. A table that this role may not LOCK is left to the statement.
declare
  outer_timeout text := pg_catalog.current_setting('lock_timeout');
  outer_jit text := pg_catalog.current_setting('jit');
  allowed interval := coalesce(nullif(outer_timeout::interval, '0'), '1 day');
  deadline timestamptz;
  one record;
begin
  perform pg_catalog.set_config('jit', 'off', true);
  for one in
    {wanted tables}
    select t.oid::pg_catalog.regclass as relation, w.mode, w.nowait, w.n
    from tables t join wanted w using (n) cross join lateral (select * from pg_catalog.pg_class where oid = t.oid offset 0) c
    where c.relkind in ('r', 'p') and (not t.is_child or (w.has_partitions and c.relispartition))
      and pg_catalog.has_table_privilege(c.oid, 'update, delete, truncate') and pg_catalog.has_schema_privilege(c.relnamespace, 'usage')
    order by w.n, t.depth, t.oid
  loop
    deadline := coalesce(deadline, pg_catalog.clock_timestamp() + allowed);
    perform pg_catalog.set_config('lock_timeout', greatest(1, extract(epoch from deadline - pg_catalog.clock_timestamp()) * 1000)::int::text, true);
    begin
      execute pg_catalog.format('lock table only %s in %s mode %s', one.relation, one.mode, case when one.nowait then 'nowait' end);
    exception when lock_not_available or deadlock_detected then
      raise lock_not_available using message = sqlerrm, detail = one.n;
    end;
  end loop;
  perform pg_catalog.set_config('lock_timeout', outer_timeout, true), pg_catalog.set_config('jit', outer_jit, true);
end
