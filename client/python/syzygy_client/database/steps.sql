-- Statements on the tables of ledger.sql that only the Django client runs. The format is that of ledger.sql.

--- touch
-- Under REPEATABLE READ, a transaction whose snapshot is older than this update cannot lock the row, and so cannot miss what was applied.
update {schema}fence set token = token where application = $1

--- has history
select 1 from {schema}history where application = $1 and seq = $2 and step = $3

--- flush
-- Its commit waits for every earlier one to be flushed and replicated.
update {schema}history set step = step where application = $1 and seq = $2 and step = $3 returning seq

--- entry
-- PostgreSQL only. $2 is the step's key, $3 and $4 name the history row before it, and $5 has the names that matter in Django's history.
select token, incarnation,
  exists (select from {schema}begun where application = $1 and key = $2),
  exists (select from {schema}history where application = $1 and key = $2 and direction = 'up' and reverted_by is null),
  exists (select from {schema}history where application = $1 and seq = $3 and step = $4),
  coalesce(apps, '{}'), coalesce(names, '{}'), {conditions}
from {schema}fence, (
  select pg_catalog.array_agg(app::text) as apps, pg_catalog.array_agg(name::text) as names
  from {recorded} where $5::text[] is null or name = any ($5::text[])) django
where application = $1
