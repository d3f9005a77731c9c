-- Statements on the tables of ledger.sql that only the Django client runs. The format is that of ledger.sql.

--- touch
-- Under REPEATABLE READ, a transaction whose snapshot is older than this update cannot lock the row, and so cannot miss what was applied.
update {schema}fence set token = token where application = $1

--- has history
select 1 from {schema}history where application = $1 and seq = $2 and step = $3

--- flush
-- Its commit waits for every earlier one to be flushed and replicated.
update {schema}history set step = step where application = $1 and seq = $2 and step = $3 returning seq
