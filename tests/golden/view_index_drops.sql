-- syzygy:stage pre_deploy
CREATE MATERIALIZED VIEW totals_next AS SELECT 1 AS id, 1 AS amount;
DROP INDEX totals_id;
DROP MATERIALIZED VIEW totals;
ALTER MATERIALIZED VIEW totals_next RENAME TO totals;
CREATE UNIQUE INDEX totals_id ON totals (id);
