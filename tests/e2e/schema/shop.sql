-- A schema with every kind of object that a description has, and the expressions that a dump and restore changes.
CREATE SCHEMA audit;
CREATE EXTENSION citext;
CREATE TYPE mood AS ENUM ('sad', 'fine');
CREATE TYPE pair AS (a int, b text);
CREATE TYPE span AS RANGE (subtype = float8);
CREATE DOMAIN positive AS int DEFAULT 1 CONSTRAINT above_zero CHECK (VALUE > 0);
CREATE SEQUENCE tickets START 100;

CREATE TABLE users (
  id serial PRIMARY KEY,
  email citext NOT NULL UNIQUE,
  name varchar(40) DEFAULT NULL,
  state varchar(10) NOT NULL DEFAULT 'new' CONSTRAINT known_state CHECK (state IN ('new', 'active')),
  age int CONSTRAINT sane_age CHECK (age BETWEEN 0 AND 150 AND id > 0),
  note text,
  joined timestamptz DEFAULT '2020-01-01 00:00'
);
CREATE TABLE orders (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  user_id int NOT NULL CONSTRAINT orders_user REFERENCES users,
  total numeric(10, 2),
  doubled numeric GENERATED ALWAYS AS (total * 2) STORED,
  kind varchar(8),
  note text,
  during span CONSTRAINT not_empty CHECK (NOT isempty(during)),
  CONSTRAINT grouped CHECK (total - (id - 1) > 0 AND id > 0 AND (kind = 'a' OR kind = 'b' OR note = '')),
  CONSTRAINT computed_list CHECK (kind NOT IN ('x' || 'y', 'z') AND id <> ALL (ARRAY[user_id + 1, 2]::int[]::bigint[]))
);
CREATE TABLE "Odd ""Name""" ("Mixed Case" int, "select" text, note text);
CREATE TABLE audit.log (id int NOT NULL, at date NOT NULL, user_id int REFERENCES users, note text) PARTITION BY RANGE (at);
CREATE TABLE audit.log_2024 PARTITION OF audit.log FOR VALUES FROM ('2024-01-01') TO ('2025-01-01');
CREATE TABLE animals (name text CHECK (name <> ''), legs int DEFAULT 4);
CREATE TABLE birds (wings int) INHERITS (animals);
CREATE FOREIGN DATA WRAPPER nowhere;
CREATE SERVER elsewhere FOREIGN DATA WRAPPER nowhere;
CREATE FOREIGN TABLE remote (id int OPTIONS (column_name 'key')) SERVER elsewhere OPTIONS (table_name 'far');

CREATE INDEX users_name ON users (lower(name)) WHERE state IN ('new', 'active');
CREATE UNIQUE INDEX orders_key ON orders (user_id, id);
CREATE INDEX log_id ON audit.log (id);
CREATE STATISTICS users_pairs ON name, age FROM users;

CREATE VIEW active AS SELECT id, email FROM users WHERE state IN ('active', 'new') AND EXISTS (SELECT 'x' FROM orders);
CREATE VIEW labels AS SELECT * FROM (SELECT 'a' AS label, 1::bigint AS n UNION ALL SELECT 'b', NULL) both_of_them;
CREATE MATERIALIZED VIEW totals AS SELECT user_id, sum(total) FROM orders GROUP BY 1;

CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  RETURN NEW;
END $$;
CREATE FUNCTION twice(n int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT n * 2';
CREATE FUNCTION is_open(state varchar) RETURNS bool LANGUAGE sql RETURN state IN ('new', 'act' || 'ive');
CREATE PROCEDURE tidy(ids int[]) LANGUAGE sql AS 'SELECT 1';
CREATE AGGREGATE product (int) (sfunc = int4mul, stype = int, initcond = '1');
CREATE TRIGGER users_touch BEFORE UPDATE ON users FOR EACH ROW WHEN (NEW.state IN ('new', 'active')) EXECUTE FUNCTION touch();
CREATE TRIGGER log_touch AFTER INSERT ON audit.log FOR EACH ROW EXECUTE FUNCTION touch();

ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON orders FOR SELECT TO app USING (kind IN ('a', 'b'));
ALTER TABLE animals REPLICA IDENTITY FULL;
GRANT SELECT, INSERT ON users, orders TO app;
GRANT UPDATE (name) ON users TO app;
GRANT USAGE ON SEQUENCE users_id_seq TO app;
GRANT USAGE ON SCHEMA audit TO reader;
REVOKE EXECUTE ON PROCEDURE tidy FROM PUBLIC;
ALTER DEFAULT PRIVILEGES IN SCHEMA audit GRANT SELECT ON TABLES TO reader;
