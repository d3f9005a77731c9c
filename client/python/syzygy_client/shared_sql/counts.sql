-- What a step has done to each table, as the server shows it. PostgreSQL only; the format is that of ledger.sql, and {name} stands for
-- the statement of that name. Each query returns one value, which is never a row's.
--
-- A session counts the rows that it writes, whatever caused the write. It moves those counts to the shared statistics only while it is
-- idle outside a transaction. Two readings therefore differ by exactly the work between them, if both are in one transaction or in one
-- message: "COMMIT; <reading>" holds no lock, includes deferred triggers, and reaches the same session behind a pooler.

--- is a table of the application
-- A condition on the pg_class row `c`.
c.oid >= 16384 and c.relpersistence <> 't' and not pg_catalog.starts_with(c.relname, 'syzygy_')
and c.relnamespace::pg_catalog.regnamespace::text not in ('syzygy', 'syzygy_target', 'syzygy_dropped', 'syzygy_rehearsal')

--- counted table
-- The rows of a partition count as those of its root.
coalesce(pg_catalog.pg_partition_root(c.oid)::pg_catalog.oid, c.oid)

--- server clock
(pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()) * 1000000)::bigint

--- has many tables
pg_catalog.pg_relation_size('pg_catalog.pg_class') > 400000

--- row counters
-- "tables" has [OID, qualified name of the counted table, inserted, updated, deleted]; the counters of any other table are 0. They mean
-- nothing unless "tracked". "xid" is for "has aborted transactions". "large": reading every table costs more than "note written tables".
-- A condition on `c` may be appended.
select pg_catalog.json_build_object(
  'tracked', pg_catalog.current_setting('track_counts')::boolean,
  'xid', pg_catalog.pg_snapshot_xmax(pg_catalog.pg_current_snapshot())::text,
  'large', {has many tables},
  'tables', coalesce(pg_catalog.json_agg(pg_catalog.json_build_array(
    c.oid::bigint, (pg_catalog.pg_identify_object(c.tableoid, {counted table}, 0)).identity,
    pg_catalog.pg_stat_get_xact_tuples_inserted(c.oid), pg_catalog.pg_stat_get_xact_tuples_updated(c.oid),
    pg_catalog.pg_stat_get_xact_tuples_deleted(c.oid))) filter (where {is a table of the application}), '[]'))::text
from pg_catalog.pg_class c
where c.oid >= 16384 and c.relkind = 'r'
  and pg_catalog.pg_stat_get_xact_tuples_inserted(c.oid) + pg_catalog.pg_stat_get_xact_tuples_updated(c.oid)
  + pg_catalog.pg_stat_get_xact_tuples_deleted(c.oid) > 0

--- note written tables
-- Just before a COMMIT. A transaction has a lock on every table that it has written.
select pg_catalog.set_config('syzygy.written', array(
  select relation from pg_catalog.pg_lock_status()
  where pid = pg_catalog.pg_backend_pid() and locktype = 'relation' and mode <> 'AccessShareLock')::text, false)

--- take written tables
-- Just after it: their OIDs, for "row counters". NULL if any table may have been written, as by a deferred trigger.
select case when not exists (select from pg_catalog.pg_trigger where tgrelid = any (noted) and tgdeferrable and not tgisinternal)
  then noted end
from (select nullif(pg_catalog.current_setting('syzygy.written', true), '')::pg_catalog.oid[] as noted,
  pg_catalog.set_config('syzygy.written', '', false)) as note

--- flush counters
-- Resets the session's counters when it is next idle outside a transaction.
select pg_catalog.pg_stat_force_next_flush()

--- has aborted transactions
-- The counters include the work of savepoints and exception blocks that were rolled back. Such work leaves an aborted transaction ID
-- between the "xid" of two readings, $1 and $2. So do other sessions, which is why the ID counts only if the migration or a
-- routine is able to roll back.
select $2::bigint - $1::bigint > 100000 or exists (
    select from pg_catalog.generate_series($1::bigint, least($2::bigint - 1, $1::bigint + 100000)) as id
    where pg_catalog.pg_xact_status(id::text::pg_catalog.xid8) = 'aborted')

--- a routine can roll back
-- Planning this takes longer than a small migration, so it is asked only after the previous statement has returned true.
select exists (
  select from pg_catalog.pg_proc where oid >= 16384 and proname !~ '^[!~]?syzygy_'
    and pronamespace::pg_catalog.regnamespace::text <> 'syzygy_dropped'
    and prosrc ~* '(?<!raise )[[:<:]](exception|rollback|subtransaction)[[:>:]]')

-- The remaining statements serve a rehearsal.

--- is a rehearsal copy
select pg_catalog.to_regnamespace('syzygy_rehearsal') is not null

--- reaches other systems
select exists (select from pg_catalog.pg_foreign_server) or exists (select from pg_catalog.pg_extension where extname = 'dblink')

--- has subscriptions
-- This and the next statement stand alone, because some managed services refuse them. The caller ignores their errors.
select exists (select from pg_catalog.pg_subscription where subenabled
  and subdbid = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()))

--- wal position
select (pg_catalog.pg_current_wal_insert_lsn() - '0/0')::bigint

--- blocking locks
-- The locks in this database that block writes, of this session if $1 and otherwise of the others. "locks" has [OID, mode,
-- transaction]. The planner opens every index, so a lock on one of a table's "indexes" blocks the table. "at" is the time, and
-- "began" that of this transaction's start, in microseconds.
select pg_catalog.json_build_object(
  'at', {server clock}, 'began', (pg_catalog.date_part('epoch', pg_catalog.now()) * 1000000)::bigint,
  'locks', coalesce(pg_catalog.json_agg(pg_catalog.json_build_array(relation::bigint, mode, virtualtransaction)), '[]'))::text
from pg_catalog.pg_lock_status()
where locktype = 'relation' and granted and (pid = pg_catalog.pg_backend_pid()) = $1::boolean
  and mode in ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
  and database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database())

--- table states
-- Outside a transaction, before and after a step. A table whose "file" changes was rewritten or emptied. "rows" is an estimate, or
-- null. The three counters are the shared ones: they cover every session, up to its last flush or its end.
select pg_catalog.json_build_object(
  'tracked', pg_catalog.current_setting('track_counts')::boolean,
  'xid', pg_catalog.pg_snapshot_xmax(pg_catalog.pg_current_snapshot())::text,
  'tables', coalesce(pg_catalog.json_agg(state), '[]'))::text
from (
  select c.oid::bigint as oid, (pg_catalog.pg_identify_object(c.tableoid, c.oid, 0)).identity as name, {counted table}::bigint as root,
    c.relkind as kind, c.relfilenode::bigint as file, coalesce(pg_catalog.pg_relation_size(c.oid), 0) as bytes,
    array(select indexrelid::bigint from pg_catalog.pg_index where indrelid = c.oid) as indexes,
    nullif(greatest(c.reltuples::bigint, pg_catalog.pg_stat_get_live_tuples(c.oid)), 0) as rows,
    pg_catalog.pg_stat_get_tuples_inserted(c.oid) as inserted, pg_catalog.pg_stat_get_tuples_updated(c.oid) as updated,
    pg_catalog.pg_stat_get_tuples_deleted(c.oid) as deleted
  from pg_catalog.pg_class c where c.relkind in ('r', 'p', 'm', 'v') and {is a table of the application}) as state
