ALTER TABLE users ADD COLUMN visit_count bigint;
UPDATE users SET visit_count = visits;
ALTER TABLE users DROP COLUMN visits;
