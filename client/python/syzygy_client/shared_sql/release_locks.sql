-- How an instance that no daemon has accepted shows its release in the database (PROTOCOL.md, "Unreported instances"). PostgreSQL only; the
-- format is that of ledger.sql.
--
-- The label is the target, the region and the release, each followed by a line break. One session holds it as advisory locks, which need no
-- privilege and end with the session. The first key is 1937340928 ("syz") plus a position. At position 0, an exclusive lock has the start of the
-- label's SHA-256. It admits one holder, and shows whether the label is complete. Each later position is a shared lock with four of its bytes.

--- take release lock
-- Of the target $1, the region $2 and the release $3. Returns held, taken (by another session) or standby.
select case
  when pg_catalog.pg_is_in_recovery() then 'standby'
  when not pg_catalog.pg_try_advisory_lock(1937340928, ('x' || pg_catalog.encode(pg_catalog.sha256(label), 'hex'))::bit(32)::int) then 'taken'
  when (select pg_catalog.bool_and(pg_catalog.pg_try_advisory_lock_shared(
          1937340928 + n, ('x' || pg_catalog.encode(pg_catalog.substr(label, 4 * n - 3, 4), 'hex'))::bit(32)::int))
        from pg_catalog.generate_series(1, pg_catalog.length(label) / 4) as n) then 'held'
  else 'taken' end
from pg_catalog.convert_to($1::text || E'\n' || $2::text || E'\n' || $3::text || E'\n\n\n\n', 'UTF8') as padded,
  pg_catalog.substr(padded, 1, pg_catalog.length(padded) / 4 * 4) as label

--- keep release lock
-- $1 is the instance's host. The server notices within a minute that it has vanished.
select pg_catalog.set_config(name, value, false)
from (values ('application_name', pg_catalog.left('syzygy instance on ' || $1::text, 63)), ('idle_session_timeout', '0'),
  ('tcp_keepalives_idle', '30'), ('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3')) as wanted (name, value)
where pg_catalog.current_setting(name, true) is not null

--- release locks
-- Of the target $1: an ID that outlasts a change of the holder, the region, the release and the connection. A standby does not have the
-- primary's locks, and returns one row of empty texts.
with words as (
  select pid, classid::bigint - 1937340928 as n, pg_catalog.oidsend(objid) as word from pg_catalog.pg_locks
  where locktype = 'advisory' and objsubid = 2 and granted and classid::bigint between 1937340928 and 1937340928 + 255
    and database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database())
), labels as (
  select pid, pg_catalog.string_agg(word, '' order by n) filter (where n > 0) as label, pg_catalog.string_agg(word, '') filter (where n = 0) as digest
  from words group by pid
), shown as (
  select pid, label, pg_catalog.string_to_array(
    case when pg_catalog.substr(pg_catalog.sha256(label), 1, 4) = digest then pg_catalog.convert_from(label, 'UTF8') end, E'\n') as names
  from labels
)
select pg_catalog.left(pg_catalog.encode(pg_catalog.sha256(label), 'hex'), 32), names[2], names[3],
  'database connection ' || pid || coalesce(' (' || nullif(application_name, '') || ')', '')
from shown left join pg_catalog.pg_stat_activity using (pid)
where names[1] = $1::text
union all
select '', '', '', '' where pg_catalog.pg_is_in_recovery()
