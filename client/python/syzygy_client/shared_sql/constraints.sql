-- The constraints that a failed step has left. PostgreSQL only; the format is that of ledger.sql.

--- unvalidated constraint
-- The statements that drop the NOT VALID constraint $2 of the table $1, and that add it again. No row if there is no such constraint.
select pg_catalog.format('ALTER TABLE %s DROP CONSTRAINT %I;', conrelid::pg_catalog.regclass, conname),
  pg_catalog.format('ALTER TABLE %s ADD CONSTRAINT %I %s;', conrelid::pg_catalog.regclass, conname, pg_catalog.pg_get_constraintdef(oid))
from pg_catalog.pg_constraint where conrelid = pg_catalog.to_regclass($1::text) and conname = $2::text and not convalidated
