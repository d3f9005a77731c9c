// Every classification beside its near miss, and how a migration comes by its stage.
#include "migration/stage/stage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ostream>
#include <string>
#include <vector>

#include "migration/schema/replay.h"
#include "migration/source/files.h"
#include "migration/stage/transaction.h"
#include "migration/stage/unmatched.h"

namespace syzygy::migration {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

struct Read {
  Script script;
  std::vector<Statement> statements;
  std::vector<Analysis> analyses;
};

Read read(Dialect dialect, std::string text) {
  Read read;
  read.script.text = std::move(text);
  read.script.path = "m/0004_x.sql";
  auto statements = split_statements(dialect, read.script.text, read.script.path);
  EXPECT_TRUE(statements) << (statements ? "" : statements.error().message);
  if (statements) read.statements = *statements;
  read.analyses = analyses_of(dialect, read.statements, {});
  return read;
}

StageDecision decide(const Read& it, const StageRules& rules, std::string id = "0004", std::string name = "x") {
  Migration migration;
  migration.id = StepId{std::move(id)};
  migration.name = std::move(name);
  migration.repeatable = migration.id.value.starts_with("R__");
  migration.up = it.script;
  Schema schema;
  const auto judged = classify(it.analyses, it.script.no_transaction, rules.new_constraint, schema);
  return decide_stage(migration, it.script, it.statements, it.analyses, judged, rules);
}

StageDecision decide(Dialect dialect, std::string text, const StageRules& rules = {}) {
  return decide(read(dialect, std::move(text)), rules);
}

std::string verdict(Dialect dialect, std::string text, const StageRules& rules = {}) {
  const StageDecision decision = decide(dialect, std::move(text), rules);
  EXPECT_EQ(decision.question.has_value(), decision.stage == Stage::kUnknown);
  if (decision.question)
    return decision.question->reason == "STAGE_AMBIGUOUS" ? "ambiguous" : decision.question->reason;
  return decision.stage == Stage::kPreDeploy ? "pre" : "post";
}

struct Case {
  const char* sql;
  const char* stage;

  friend std::ostream& operator<<(std::ostream& out, const Case& one) { return out << one.sql; }
};

class PostgresStage : public testing::TestWithParam<Case> {};
TEST_P(PostgresStage, IsJudged) {
  EXPECT_EQ(verdict(Dialect::kPostgres, GetParam().sql), GetParam().stage) << GetParam().sql;
}

INSTANTIATE_TEST_SUITE_P(
    Tables, PostgresStage,
    testing::Values(
        Case{"CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE NOT NULL REFERENCES x)", "pre"},
        Case{"CREATE TABLE t AS SELECT 1", "pre"}, Case{"SELECT 1 AS a INTO t", "pre"},
        Case{"CREATE TABLE p PARTITION OF t FOR VALUES IN (1)", "pre"}, Case{"DROP TABLE t", "post"},
        Case{"DROP TABLE IF EXISTS a, b CASCADE", "post"}, Case{"ALTER TABLE t RENAME TO u", "post"},
        Case{"ALTER TABLE t SET SCHEMA s", "post"}, Case{"ALTER TABLE t SET TABLESPACE x", "pre"},
        Case{"ALTER TABLE t OWNER TO x", "pre"}, Case{"ALTER TABLE t ATTACH PARTITION p FOR VALUES IN (1)", "pre"},
        Case{"ALTER TABLE t DETACH PARTITION p", "post"}, Case{"ALTER TABLE t ENABLE ROW LEVEL SECURITY", "post"},
        Case{"ALTER TABLE t DISABLE ROW LEVEL SECURITY", "pre"}, Case{"ALTER TABLE t DISABLE TRIGGER ALL", "ambiguous"},
        Case{"ALTER TABLE t REPLICA IDENTITY FULL", "pre"}));

INSTANTIATE_TEST_SUITE_P(
    Columns, PostgresStage,
    testing::Values(
        Case{"ALTER TABLE t ADD COLUMN c int", "pre"}, Case{"ALTER TABLE t ADD c int NOT NULL DEFAULT 0", "pre"},
        Case{"ALTER TABLE t ADD c int NOT NULL", "ambiguous"},
        Case{"ALTER TABLE t ADD c int NOT NULL DEFAULT NULL", "ambiguous"}, Case{"ALTER TABLE t ADD c serial", "pre"},
        Case{"ALTER TABLE t ADD c bigserial NOT NULL", "pre"},
        Case{"ALTER TABLE t ADD c int NOT NULL GENERATED ALWAYS AS IDENTITY", "pre"},
        Case{"ALTER TABLE t ADD c int NOT NULL GENERATED ALWAYS AS (a + 1) STORED", "pre"},
        Case{"ALTER TABLE t ADD c int UNIQUE", "pre"}, Case{"ALTER TABLE t ADD c int REFERENCES x", "pre"},
        Case{"ALTER TABLE t ADD c int PRIMARY KEY", "ambiguous"},
        Case{"ALTER TABLE t ADD c int UNIQUE DEFAULT 0", "ambiguous"},
        Case{"ALTER TABLE t ADD c uuid UNIQUE DEFAULT gen_random_uuid()", "pre"},
        Case{"ALTER TABLE t DROP COLUMN c", "post"}, Case{"ALTER TABLE t RENAME COLUMN a TO b", "post"},
        Case{"ALTER TABLE t RENAME CONSTRAINT a TO b", "post"}, Case{"ALTER TABLE t ALTER c SET NOT NULL", "post"},
        Case{"ALTER TABLE t ALTER c DROP NOT NULL", "pre"}, Case{"ALTER TABLE t ALTER c SET DEFAULT 1", "pre"},
        Case{"ALTER TABLE t ALTER c SET DEFAULT NULL", "post"}, Case{"ALTER TABLE t ALTER c DROP DEFAULT", "post"},
        Case{"ALTER TABLE t ALTER c ADD GENERATED ALWAYS AS IDENTITY", "pre"},
        Case{"ALTER TABLE t ALTER c DROP IDENTITY", "post"}, Case{"ALTER TABLE t ALTER c DROP EXPRESSION", "post"},
        Case{"ALTER TABLE t ALTER c TYPE text", "pre"}, Case{"ALTER TABLE t ALTER c TYPE varchar", "pre"},
        Case{"ALTER TABLE t ALTER c TYPE bigint", "pre"}, Case{"ALTER TABLE t ALTER c TYPE smallint", "post"},
        Case{"ALTER TABLE t ALTER c TYPE varchar(20)", "ambiguous"},
        Case{"ALTER TABLE t ALTER c TYPE numeric(4,1)", "ambiguous"},
        Case{"ALTER TABLE t ALTER c TYPE text USING lower(c)", "ambiguous"},
        Case{"ALTER TABLE t ALTER c SET STATISTICS 100", "pre"},
        Case{"ALTER TABLE t ADD COLUMN a int, DROP COLUMN b", "ambiguous"},
        Case{"ALTER TABLE t DROP COLUMN a, ALTER b SET NOT NULL", "post"}));

INSTANTIATE_TEST_SUITE_P(
    Constraints, PostgresStage,
    testing::Values(
        Case{"ALTER TABLE t ADD CHECK (a > 0)", "post"}, Case{"ALTER TABLE t ADD CHECK (a > 0) NOT VALID", "post"},
        Case{"ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES b", "post"}, Case{"ALTER TABLE t ADD UNIQUE (a)", "post"},
        Case{"ALTER TABLE t ADD EXCLUDE USING gist (a WITH &&)", "post"},
        Case{"ALTER TABLE t ADD PRIMARY KEY USING INDEX i", "post"},
        Case{"ALTER TABLE t VALIDATE CONSTRAINT c", "post"}, Case{"ALTER TABLE t DROP CONSTRAINT c", "post"},
        Case{"CREATE TABLE t (a int); ALTER TABLE t ADD CHECK (a > 0)", "pre"},
        Case{"CREATE TABLE t (a int); ALTER TABLE public.t ADD CHECK (a > 0)", "pre"},
        Case{"CREATE TABLE s.t (a int); ALTER TABLE r.t ADD CHECK (a > 0)", "ambiguous"},
        Case{"CREATE TABLE t (a int); ALTER TABLE t RENAME TO u; ALTER TABLE u ALTER a SET NOT NULL", "pre"},
        Case{"CREATE TABLE t (a int); ALTER TABLE u ALTER a SET NOT NULL", "ambiguous"},
        Case{"ALTER DOMAIN d ADD CHECK (VALUE > 0)", "post"}, Case{"ALTER DOMAIN d DROP CONSTRAINT c", "post"},
        Case{"ALTER DOMAIN d SET DEFAULT 1", "pre"}, Case{"ALTER DOMAIN d DROP DEFAULT", "post"},
        Case{"ALTER DOMAIN d SET NOT NULL", "post"}, Case{"ALTER DOMAIN d DROP NOT NULL", "pre"},
        Case{"CREATE INDEX i ON t (a)", "pre"}, Case{"CREATE UNIQUE INDEX i ON t (a)", "post"},
        Case{"CREATE TABLE t (a int); CREATE UNIQUE INDEX i ON t (a)", "pre"}, Case{"DROP INDEX i", "post"},
        Case{"REINDEX TABLE t", "pre"}, Case{"CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION f()", "pre"},
        Case{"CREATE CONSTRAINT TRIGGER g AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()", "post"}));

// What old code writes is NULL in a column that it does not know.
INSTANTIATE_TEST_SUITE_P(
    ConstraintsOfNewColumns, PostgresStage,
    testing::Values(
        Case{"ALTER TABLE t ADD c int, ADD CONSTRAINT f FOREIGN KEY (c) REFERENCES x", "pre"},
        Case{"ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (c) REFERENCES x, ADD c int", "pre"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE public.t ADD FOREIGN KEY (c, a) REFERENCES x", "pre"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE t ADD FOREIGN KEY (c, a) REFERENCES x MATCH FULL", "ambiguous"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE u ADD FOREIGN KEY (c) REFERENCES x", "ambiguous"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES x", "ambiguous"},
        Case{"ALTER TABLE t ADD c int DEFAULT 1, ADD FOREIGN KEY (c) REFERENCES x", "ambiguous"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE t ALTER c SET DEFAULT 1; ALTER TABLE t ADD FOREIGN KEY (c) "
             "REFERENCES x",
             "ambiguous"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE t RENAME c TO d; ALTER TABLE t ADD FOREIGN KEY (c) REFERENCES x",
             "ambiguous"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (c) REFERENCES x NOT VALID; ALTER "
             "TABLE t VALIDATE CONSTRAINT f",
             "pre"},
        Case{"ALTER TABLE t ADD c int; ALTER TABLE t VALIDATE CONSTRAINT f", "ambiguous"},
        Case{"ALTER TABLE t ADD c int, ADD CHECK (c > 0 AND c < 9)", "pre"},
        Case{"ALTER TABLE t ADD c int, ADD CHECK (c > a)", "ambiguous"},
        Case{"ALTER TABLE t ADD c int, ADD CHECK (c IS NOT NULL)", "ambiguous"},
        Case{"ALTER TABLE t ADD c int, ADD CHECK (c IS DISTINCT FROM 3)", "ambiguous"},
        Case{"ALTER TABLE t ADD c int, ADD CHECK (checked(c))", "ambiguous"},
        Case{"ALTER TABLE t ADD c int, ADD UNIQUE (a, c)", "pre"},
        Case{"ALTER TABLE t ADD c int, ADD UNIQUE NULLS NOT DISTINCT (c)", "ambiguous"},
        Case{"ALTER TABLE t ADD c int, ADD PRIMARY KEY (c)", "ambiguous"},
        Case{"ALTER TABLE t ADD c int; CREATE UNIQUE INDEX i ON t (c)", "pre"},
        Case{"ALTER TABLE t ADD c int; CREATE UNIQUE INDEX i ON t (c) NULLS NOT DISTINCT", "ambiguous"},
        Case{"ALTER TABLE t ADD c int; CREATE UNIQUE INDEX i ON t (coalesce(c, 0))", "ambiguous"}));

INSTANTIATE_TEST_SUITE_P(
    Others, PostgresStage,
    testing::Values(
        Case{"CREATE VIEW v AS SELECT 1", "pre"}, Case{"CREATE OR REPLACE VIEW v AS SELECT 1", "pre"},
        Case{"DROP VIEW v", "post"}, Case{"CREATE MATERIALIZED VIEW v AS SELECT 1", "pre"},
        Case{"REFRESH MATERIALIZED VIEW v", "pre"}, Case{"CREATE SCHEMA s CREATE TABLE t (a int)", "pre"},
        Case{"DROP SCHEMA s", "post"}, Case{"ALTER SCHEMA s RENAME TO r", "post"},
        Case{"CREATE TYPE e AS ENUM ('a')", "pre"}, Case{"ALTER TYPE e ADD VALUE 'b'", "pre"},
        Case{"ALTER TYPE e RENAME VALUE 'a' TO 'b'", "post"}, Case{"DROP TYPE e", "post"},
        Case{"ALTER TYPE c ADD ATTRIBUTE x int", "pre"}, Case{"ALTER TYPE c DROP ATTRIBUTE x", "post"},
        Case{"CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'select 1'", "pre"}, Case{"DROP FUNCTION f(int)", "post"},
        Case{"CREATE EXTENSION citext", "pre"}, Case{"DROP EXTENSION citext", "post"},
        Case{"GRANT SELECT ON t TO x", "pre"}, Case{"REVOKE SELECT ON t FROM x", "post"},
        Case{"CREATE TABLE t (a int); REVOKE ALL ON t FROM PUBLIC", "pre"},
        Case{"CREATE TABLE t (a int); REVOKE ALL ON t, u FROM PUBLIC", "ambiguous"},
        Case{"CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON FUNCTION f() FROM PUBLIC",
             "pre"},
        Case{"CREATE TABLE t (a int); REVOKE ALL ON ALL TABLES IN SCHEMA s FROM x", "ambiguous"},
        Case{"CREATE POLICY p ON t USING (true)", "pre"},
        Case{"CREATE POLICY p ON t AS RESTRICTIVE USING (true)", "post"}, Case{"DROP POLICY p ON t", "post"},
        Case{"CREATE RULE r AS ON INSERT TO t DO INSTEAD NOTHING", "ambiguous"},
        Case{"COMMENT ON TABLE t IS 'x'", "pre"}, Case{"SET search_path TO a", "pre"}, Case{"SELECT 1", "pre"},
        Case{"SELECT setval('s', 1)", "pre"}, Case{"SELECT do_it()", "ambiguous"},
        Case{"INSERT INTO t VALUES (1)", "ambiguous"}, Case{"CREATE TABLE t (a int); INSERT INTO t VALUES (1)", "pre"},
        Case{"UPDATE t SET a = 1", "ambiguous"}, Case{"DELETE FROM t", "ambiguous"}, Case{"TRUNCATE t", "ambiguous"},
        Case{"WITH d AS (DELETE FROM t RETURNING *) SELECT * FROM d", "ambiguous"},
        Case{"CREATE TABLE t (a int); TRUNCATE t", "pre"}, Case{"CREATE TABLE t (a int); TRUNCATE t, u", "ambiguous"},
        Case{"DO $$ BEGIN END $$", "pre"}, Case{"DO $$ BEGIN PERFORM f(); END $$", "ambiguous"},
        Case{"DO $$ BEGIN IF NOT EXISTS (SELECT 1 FROM x) THEN ALTER TABLE t ADD b int; END IF; END $$", "pre"},
        Case{"DO $$ BEGIN ALTER TABLE t DROP COLUMN b; EXCEPTION WHEN undefined_column THEN NULL; END $$", "post"},
        Case{"DO $$ BEGIN ALTER TABLE t ADD b int; ALTER TABLE t DROP c; END $$", "ambiguous"},
        Case{"DO $$ BEGIN EXECUTE 'ALTER TABLE t DROP COLUMN b'; END $$", "post"},
        Case{"DO $$ BEGIN EXECUTE format('ALTER TABLE %I DROP COLUMN b', 't'); END $$", "ambiguous"},
        Case{"DO $$ BEGIN UPDATE t SET a = 1; END $$", "ambiguous"},
        Case{"DO $$ DECLARE n int; BEGIN n := now_or_never(); END $$", "ambiguous"},
        Case{"DO $$ BEGIN EXECUTE ('ALTER TABLE t'::text || ' DROP ' || 'COLUMN b'); END $$", "post"},
        Case{"DO $$ BEGIN EXECUTE 'ALTER TABLE t DROP COLUMN ' || quote_ident('b'); END $$", "ambiguous"},
        Case{"DO $$ BEGIN EXECUTE 'ALTER TABLE t ADD b int' || 5; END $$", "ambiguous"},
        Case{"DO $$ DECLARE r record; BEGIN FOR r IN EXECUTE q LOOP ALTER TABLE t ADD b int; END LOOP; END $$",
             "ambiguous"},
        Case{"DO $$ DECLARE r record; BEGIN FOR r IN SELECT a FROM x LOOP ALTER TABLE t DROP b; END LOOP; END $$",
             "post"},
        Case{"DO $$ BEGIN CASE 1 WHEN 2 THEN NULL; ELSE ALTER TABLE t DROP b; END CASE; END $$", "post"},
        Case{"DO $$ BEGIN WHILE true LOOP ALTER TABLE t DROP b; END LOOP; END $$", "post"},
        Case{"DO $$ DECLARE x text; BEGIN FOREACH x IN ARRAY a LOOP ALTER TABLE t DROP b; END LOOP; END $$", "post"},
        Case{"DO $$ BEGIN PERFORM pg_notify('a', 'b'); ALTER TABLE t ADD b int; END $$", "pre"},
        Case{"DO $x$ BEGIN nonsense here; END $x$", "ambiguous"}, Case{"DO LANGUAGE plperl 'x'", "ambiguous"},
        Case{"CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS $$ BEGIN ALTER TABLE t DROP b; END $$; SELECT f()",
             "ambiguous"},
        Case{"CREATE FUNCTION f() RETURNS void LANGUAGE sql AS 'ALTER TABLE t ADD b int'; SELECT f()", "pre"},
        Case{"CREATE FUNCTION f() RETURNS void LANGUAGE sql AS 'ALTER TABLE t DROP b'; SELECT f(); DROP FUNCTION f()",
             "post"},
        Case{"CREATE FUNCTION f() RETURNS SETOF int LANGUAGE plpgsql AS $$ BEGIN RETURN QUERY EXECUTE q; END $$; "
             "SELECT f()",
             "ambiguous"},
        Case{"CREATE OR REPLACE FUNCTION f() RETURNS void LANGUAGE sql AS 'ALTER TABLE t ADD b int'; SELECT f(); "
             "DROP FUNCTION f()",
             "pre"},
        Case{"CREATE OR REPLACE FUNCTION f(int) RETURNS int LANGUAGE sql AS 'SELECT 1'; DROP FUNCTION f(text)",
             "ambiguous"},
        Case{"DROP FUNCTION f(); CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'; "
             "DROP FUNCTION f()",
             "ambiguous"},
        Case{"CREATE OR REPLACE VIEW v AS SELECT 1; DROP VIEW v", "ambiguous"},
        Case{"DROP TRIGGER IF EXISTS g ON t; CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION f()", "pre"},
        Case{"DROP TRIGGER IF EXISTS g ON public.t; CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION f()", "pre"},
        Case{"DROP TRIGGER IF EXISTS g ON s.t; CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION f()", "ambiguous"},
        Case{"DROP TRIGGER g ON t; CREATE TRIGGER g AFTER INSERT ON u EXECUTE FUNCTION f()", "ambiguous"},
        Case{"DROP TRIGGER g ON t; CREATE TRIGGER h AFTER INSERT ON t EXECUTE FUNCTION f()", "ambiguous"},
        Case{"CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION f(); DROP TRIGGER h ON t; DROP TRIGGER g ON t",
             "ambiguous"},
        Case{"DROP TRIGGER g ON t; CREATE CONSTRAINT TRIGGER g AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()",
             "post"},
        Case{"DO $$ BEGIN CREATE TABLE a (x int); ALTER TABLE a ENABLE ROW LEVEL SECURITY; "
             "CREATE UNIQUE INDEX a_x ON a (x); END $$",
             "pre"},
        Case{"DO $$ BEGIN CREATE TABLE a (x int); ALTER TABLE t ENABLE ROW LEVEL SECURITY; END $$", "ambiguous"},
        Case{"DO $$ BEGIN ALTER TABLE a ENABLE ROW LEVEL SECURITY; CREATE TABLE a (x int); END $$", "ambiguous"},
        Case{"CREATE SCHEMA n CREATE TABLE a (x int) CREATE UNIQUE INDEX a_x ON a (x)", "pre"},
        Case{"SELECT array_agg(relname), concat_ws(',', 'a'), to_regclass('t') FROM pg_class", "pre"},
        Case{"SELECT s.array_agg(1)", "ambiguous"}, Case{"DROP OWNED BY clerk", "post"},
        Case{"CREATE PROCEDURE p() LANGUAGE plpgsql AS $$ BEGIN ALTER TABLE t DROP b; END $$; CALL p(); "
             "DROP PROCEDURE p",
             "post"},
        Case{"CREATE PROCEDURE p() LANGUAGE plpgsql AS $$ BEGIN ALTER TABLE t DROP b; END $$; CALL q()", "ambiguous"},
        Case{"CREATE FUNCTION f(int, OUT x int) LANGUAGE sql AS 'SELECT 1'; ALTER TABLE t DROP b; DROP FUNCTION f(int)",
             "post"},
        Case{"CREATE FUNCTION f(int, int) RETURNS int LANGUAGE sql AS 'SELECT 1'; DROP FUNCTION f(int)", "ambiguous"},
        Case{"CREATE FUNCTION f(int) RETURNS int LANGUAGE sql AS 'SELECT 1'; DROP FUNCTION f(integer)", "pre"},
        Case{"CREATE TABLE a AS SELECT 1; ALTER TABLE t DROP b; DROP TABLE a", "post"},
        Case{"CREATE TABLE a AS SELECT 1; ALTER TABLE a RENAME TO c; CREATE TABLE a (); DROP TABLE a; DROP TABLE d",
             "ambiguous"},
        Case{"DROP TABLE a; CREATE TABLE a (); DROP TABLE a", "ambiguous"},
        Case{"CREATE TABLE IF NOT EXISTS a (); ALTER TABLE t DROP b; DROP TABLE a", "ambiguous"},
        // Dropped and created anew: whether old code survives it, this file does not say.
        Case{"DROP VIEW v; CREATE VIEW v AS SELECT 1", "ambiguous"},
        Case{"DROP VIEW v; CREATE VIEW w AS SELECT 1; ALTER TABLE t DROP b", "ambiguous"},
        Case{"DROP VIEW v; DROP VIEW w", "post"},
        Case{"DROP TABLE IF EXISTS a; CREATE TABLE a (); INSERT INTO a VALUES (1)", "ambiguous"},
        Case{"CREATE TABLE a (); DROP TABLE a; CREATE TABLE a ()", "pre"},
        Case{"CREATE INDEX i ON t (a); DROP INDEX i; CREATE UNIQUE INDEX i ON t (a)", "ambiguous"},
        Case{"DROP FUNCTION f(int); CREATE FUNCTION f(int) RETURNS int LANGUAGE sql AS 'SELECT 1'", "ambiguous"},
        Case{"DROP TRIGGER g ON t; DROP FUNCTION f(); CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
             "RETURN NEW; END $$; CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION f()",
             "pre"},
        Case{"DROP FUNCTION f(); CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'", "ambiguous"},
        Case{"DROP FUNCTION g(); CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$",
             "ambiguous"},
        Case{"ALTER TYPE e RENAME TO old; CREATE TYPE e AS ENUM ('a'); DROP TYPE old", "ambiguous"},
        Case{"ALTER TYPE e RENAME TO old; DROP TYPE old", "post"},
        Case{"CREATE TABLE a (); DROP TABLE t; ALTER TABLE a RENAME TO t", "ambiguous"}, Case{"CALL p()", "ambiguous"},
        Case{"ALTER TABLE t FROBNICATE", "ambiguous"}, Case{"CREATE TEMP TABLE t (a int)", "pre"},
        Case{"CREATE TEMP TABLE t (a int); INSERT INTO t VALUES (1); DROP TABLE t; DROP TABLE u", "post"},
        Case{"CREATE TEMP TABLE t (a int); DROP TABLE u", "post"}));

class SqliteStage : public testing::TestWithParam<Case> {};
TEST_P(SqliteStage, IsJudged) {
  EXPECT_EQ(verdict(Dialect::kSqlite, GetParam().sql), GetParam().stage) << GetParam().sql;
}

INSTANTIATE_TEST_SUITE_P(
    All, SqliteStage,
    testing::Values(
        Case{"CREATE TABLE t (id INTEGER PRIMARY KEY)", "pre"}, Case{"CREATE TABLE IF NOT EXISTS main.t (a)", "pre"},
        Case{"CREATE VIRTUAL TABLE t USING fts5(a)", "pre"}, Case{"DROP TABLE IF EXISTS t", "post"},
        Case{"ALTER TABLE t ADD COLUMN c", "pre"}, Case{"ALTER TABLE t ADD c INTEGER NOT NULL DEFAULT 0", "pre"},
        Case{"ALTER TABLE t ADD c INTEGER NOT NULL", "ambiguous"},
        Case{"ALTER TABLE t ADD c INTEGER NOT NULL DEFAULT NULL", "ambiguous"},
        Case{"ALTER TABLE t ADD c INT NOT NULL GENERATED ALWAYS AS (a + 1) VIRTUAL", "pre"},
        Case{"ALTER TABLE t ADD c TEXT DEFAULT 'NOT NULL'", "pre"}, Case{"ALTER TABLE t DROP COLUMN c", "post"},
        Case{"ALTER TABLE t DROP c", "post"}, Case{"ALTER TABLE t RENAME TO u", "post"},
        Case{"ALTER TABLE t RENAME COLUMN a TO b", "post"}, Case{"ALTER TABLE t RENAME a TO b", "post"},
        Case{"CREATE INDEX i ON t (a)", "pre"}, Case{"CREATE UNIQUE INDEX i ON t (a)", "post"},
        Case{"CREATE TABLE T (a); CREATE UNIQUE INDEX i ON \"t\" (a)", "pre"}, Case{"DROP INDEX i", "post"},
        Case{"CREATE VIEW v AS SELECT 1", "pre"}, Case{"DROP VIEW v", "post"},
        Case{"CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM t; SELECT 1; END", "pre"},
        Case{"DROP TRIGGER g", "post"}, Case{"INSERT INTO t VALUES (1)", "ambiguous"},
        Case{"INSERT OR IGNORE INTO t VALUES (1)", "ambiguous"}, Case{"REPLACE INTO t VALUES (1)", "ambiguous"},
        Case{"CREATE TABLE t (a); INSERT INTO t VALUES (1)", "pre"}, Case{"UPDATE OR FAIL t SET a = 1", "ambiguous"},
        Case{"DELETE FROM t", "ambiguous"}, Case{"WITH x AS (SELECT 1) DELETE FROM t", "ambiguous"},
        Case{"WITH x AS (SELECT 1) SELECT * FROM x", "pre"}, Case{"SELECT 1", "pre"},
        Case{"PRAGMA user_version = 3", "pre"}, Case{"PRAGMA writable_schema = 1", "ambiguous"},
        Case{"FROBNICATE t", "ambiguous"},
        Case{"CREATE TABLE n (a); INSERT INTO n SELECT a FROM t; DROP TABLE t; ALTER TABLE n RENAME TO t",
             "ambiguous"}));

// --- precedence -----------------------------------------------------------------------------------------------------

constexpr const char* kMixed = "CREATE TABLE a (x int);\nALTER TABLE users DROP COLUMN email;";

TEST(MigrationStage, MarkerWinsOverEverything) {
  Read it = read(Dialect::kPostgres, "DROP TABLE t");
  it.script.stage = Stage::kPreDeploy;
  it.script.stage_line = 7;
  StageRules rules;
  rules.overrides["0004"] = Stage::kPostDeploy;
  const StageDecision decision = decide(it, rules);
  EXPECT_EQ(decision.stage, Stage::kPreDeploy);
  EXPECT_EQ(decision.source, StageSource::kMarker);
  EXPECT_EQ(decision.why, "given in m/0004_x.sql:7");
}

TEST(MigrationStage, OverrideWinsOverStatementsExactBeforeDirectory) {
  StageRules rules;
  rules.override_all = Stage::kPreDeploy;
  EXPECT_EQ(verdict(Dialect::kPostgres, "DROP TABLE t", rules), "pre");
  rules.overrides["4"] = Stage::kPostDeploy;
  EXPECT_EQ(verdict(Dialect::kPostgres, "CREATE TABLE t ()", rules), "post");
  rules.overrides = {{"0005", Stage::kPostDeploy}};
  EXPECT_EQ(verdict(Dialect::kPostgres, "DROP TABLE t", rules), "pre");
}

TEST(MigrationStage, FallbackOnlyWhereStatementsDisagreeOrCannotTell) {
  StageRules rules;
  rules.fallback_all = Stage::kPreDeploy;
  EXPECT_EQ(verdict(Dialect::kPostgres, "DROP TABLE t", rules), "post");
  EXPECT_EQ(verdict(Dialect::kPostgres, kMixed, rules), "pre");
  EXPECT_EQ(verdict(Dialect::kPostgres, "DO 'x'", rules), "pre");
  rules.fallbacks["0004"] = Stage::kPostDeploy;
  EXPECT_EQ(verdict(Dialect::kPostgres, kMixed, rules), "post");
}

StageGroup group(std::string name, std::vector<std::string> files, std::optional<Stage> fallback) {
  return {std::move(name), std::move(files), std::nullopt, fallback};
}

TEST(MigrationStage, AGroupOfFilesHasItsOwnFallback) {
  StageRules rules;
  rules.fallback_all = Stage::kPreDeploy;
  rules.groups = {group("river", {"*_y.sql", "*_x.sql"}, Stage::kPostDeploy)};
  EXPECT_EQ(verdict(Dialect::kPostgres, kMixed, rules), "post");
  EXPECT_EQ(verdict(Dialect::kPostgres, "UPDATE users SET x = 1", rules), "post");
  EXPECT_EQ(verdict(Dialect::kPostgres, "CREATE TABLE t ()", rules), "pre");
  EXPECT_THAT(decide(Dialect::kPostgres, kMixed, rules).why,
              AllOf(HasSubstr("fallback of group river"), HasSubstr("the statements belong to both stages")));
  EXPECT_THAT(decide(Dialect::kPostgres, "UPDATE users SET x = 1", rules).why, HasSubstr("cannot be inferred"));
  rules.groups.front().files = {"vendor/*"};
  EXPECT_EQ(verdict(Dialect::kPostgres, kMixed, rules), "pre");
  rules.groups.front().files = {"m/*"};
  rules.fallbacks["4"] = Stage::kPreDeploy;
  EXPECT_EQ(verdict(Dialect::kPostgres, kMixed, rules), "pre");
}

TEST(MigrationStage, AGroupOfFilesCanHaveAStage) {
  StageRules rules;
  rules.override_all = Stage::kPreDeploy;
  rules.groups = {{"river", {"0004_*"}, Stage::kPostDeploy, std::nullopt}};
  const StageDecision decision = decide(Dialect::kPostgres, "CREATE TABLE t ()", rules);
  EXPECT_EQ(decision.stage, Stage::kPostDeploy);
  EXPECT_EQ(decision.why, "given in the configuration, group river");
  rules.overrides["0004"] = Stage::kPreDeploy;
  EXPECT_EQ(verdict(Dialect::kPostgres, "CREATE TABLE t ()", rules), "pre");
}

TEST(MigrationStage, TwoGroupsThatDisagreeAreAnError) {
  StageRules rules;
  rules.groups = {group("a", {"*"}, Stage::kPostDeploy), group("b", {"0004*"}, Stage::kPostDeploy)};
  EXPECT_EQ(verdict(Dialect::kPostgres, kMixed, rules), "post");
  rules.groups.back().fallback_all = Stage::kPreDeploy;
  const StageDecision decision = decide(Dialect::kPostgres, kMixed, rules);
  ASSERT_TRUE(decision.question);
  EXPECT_EQ(decision.question->reason, "STAGE_GROUPS_DISAGREE");
  EXPECT_THAT(decision.question->message,
              AllOf(HasSubstr("m/0004_x.sql"), HasSubstr("[stages.group.a]"), HasSubstr("[stages.group.b]")));
  EXPECT_EQ(verdict(Dialect::kPostgres, "DROP TABLE t", rules), "post");  // nobody needs it
}

TEST(MigrationStage, WhatIsSaidOfARepeatableHoldsForEachTextOfIt) {
  StageRules rules;
  rules.overrides["R__views"] = Stage::kPostDeploy;
  const Read it = read(Dialect::kPostgres, "CREATE OR REPLACE VIEW v AS SELECT 1");
  const auto stage = [&](const char* id) { return decide(it, rules, id, "").stage; };
  EXPECT_EQ(stage("R__views@5d41402abc4b"), Stage::kPostDeploy);
  EXPECT_EQ(stage("R__views_of_orders@5d41402abc4b"), Stage::kPreDeploy);
}

TEST(MigrationStage, TheConfigurationNamesAMigrationAsPlanPrintsIt) {
  for (const char* name : {"0004", "4", "0004_x", "4_x", "0004_x.sql", "0004_x.up.sql"}) {
    StageRules rules;
    rules.overrides[name] = Stage::kPostDeploy;
    EXPECT_EQ(verdict(Dialect::kPostgres, "CREATE TABLE t ()", rules), "post") << name;
    rules.overrides.clear();
    rules.fallbacks[name] = Stage::kPostDeploy;
    EXPECT_EQ(verdict(Dialect::kPostgres, kMixed, rules), "post") << name;
  }
  for (const char* name : {"0004_", "0004_y", "0004_x.txt", "x", "_x", "40", ""}) {
    StageRules rules;
    rules.overrides[name] = Stage::kPostDeploy;
    EXPECT_EQ(verdict(Dialect::kPostgres, "CREATE TABLE t ()", rules), "pre") << name;
  }
}

TEST(MigrationStage, AKeyThatNamesNoMigrationIsToldWithTheNearest) {
  std::vector<Migration> all(2);
  all[0].id = StepId{"0001"};
  all[0].name = "users";
  all[1].id = StepId{"0002"};
  all[1].name = "index";
  StageRules rules;
  rules.overrides = {{"0002_index", Stage::kPostDeploy}, {"2", Stage::kPostDeploy}, {"0002_indx", Stage::kPostDeploy}};
  rules.fallbacks = {{"0007", Stage::kPreDeploy}};
  EXPECT_THAT(unmatched(rules, all), testing::ElementsAre(AllOf(HasSubstr("[stages.override] \"0002_indx\""),
                                                                HasSubstr("closest is \"0002_index\"")),
                                                          HasSubstr("[stages.fallback] \"0007\"")));
}

TEST(MigrationStage, WhatIsOlderThanTheUseOfStagesHasNone) {
  StageRules rules;
  rules.after = "4";
  EXPECT_EQ(decide(Dialect::kPostgres, kMixed, rules).source, StageSource::kBeforeStages);
  EXPECT_EQ(decide(Dialect::kPostgres, "DROP TABLE t", rules).source, StageSource::kBeforeStages);
  const Read later = read(Dialect::kPostgres, kMixed);
  EXPECT_EQ(decide(later, rules, "0005").source, StageSource::kUnknown);
  EXPECT_EQ(decide(later, rules, "R__views@5d41402abc4b").source, StageSource::kUnknown);
  rules.overrides["0004"] = Stage::kPostDeploy;  // somebody has looked at this one
  EXPECT_EQ(decide(Dialect::kPostgres, kMixed, rules).source, StageSource::kOverride);
}

TEST(MigrationFiles, APatternMeansAPathOrWhatItEndsWith) {
  EXPECT_TRUE(names_file("vendor/*", "migrations/vendor/V7__x.sql"));
  EXPECT_TRUE(names_file("migrations/vendor/*", "migrations/vendor/V7__x.sql"));
  EXPECT_TRUE(names_file("*_river_*.sql", "migrations/vendor/0007_river_jobs.sql"));
  EXPECT_TRUE(names_file("V7__x.sql", "V7__x.sql"));
  EXPECT_FALSE(names_file("vendor/*", "migrations/our_vendor/V7__x.sql"));
  EXPECT_FALSE(names_file("V7", "migrations/V7__x.sql"));
}

TEST(MigrationStage, NewConstraintsFollowTheConfiguredHabit) {
  StageRules rules;
  rules.new_constraint = Stage::kPreDeploy;
  EXPECT_EQ(verdict(Dialect::kPostgres, "ALTER TABLE t ADD CHECK (a > 0)", rules), "pre");
  EXPECT_EQ(verdict(Dialect::kPostgres, "ALTER TABLE t VALIDATE CONSTRAINT c", rules), "pre");
  EXPECT_EQ(verdict(Dialect::kPostgres, "CREATE UNIQUE INDEX i ON t (a)", rules), "pre");
  EXPECT_EQ(verdict(Dialect::kPostgres, "ALTER TABLE t ALTER a SET NOT NULL", rules), "post");
}

TEST(MigrationStage, DisagreementNamesBothStatementsAndTheWaysOut) {
  const StageDecision decision = decide(Dialect::kPostgres, kMixed);
  ASSERT_TRUE(decision.question);
  EXPECT_EQ(decision.question->reason, "STAGE_AMBIGUOUS");
  EXPECT_THAT(decision.question->message,
              AllOf(HasSubstr("m/0004_x.sql:1:1 creates table a (pre_deploy)"),
                    HasSubstr("m/0004_x.sql:2:1 drops column email of table users (post_deploy)"),
                    HasSubstr("two migrations"), HasSubstr("-- syzygy:stage"), HasSubstr("[stages.override]")));
}

TEST(MigrationStage, WhatCannotBeToldNamesTheStatement) {
  const StageDecision decision = decide(Dialect::kPostgres, "CREATE TABLE a ();\n\n  UPDATE users SET x = 1");
  ASSERT_TRUE(decision.question);
  EXPECT_THAT(decision.question->message,
              AllOf(HasSubstr("cannot be inferred"), HasSubstr("m/0004_x.sql:3:3 updates rows of table users")));
}

TEST(MigrationStage, WhatIsNotUnderstoodNamesTheVeryPlace) {
  const StageDecision decision = decide(Dialect::kPostgres, "CREATE TABLE a ();\nALTER TABLE é\n  FROBNICATE x");
  ASSERT_TRUE(decision.question);
  EXPECT_THAT(decision.question->message, AllOf(HasSubstr("m/0004_x.sql:3:3 is not understood by PostgreSQL "),
                                                HasSubstr("at or near \"FROBNICATE\""), HasSubstr("-- syzygy:stage")));
}

// One reason, and no word of two halves that nobody can make.
TEST(MigrationStage, WhatIsDroppedAndCreatedAnewIsToldAsOne) {
  const auto told = [](std::string sql) {
    const StageDecision decision = decide(Dialect::kPostgres, std::move(sql));
    return !decision.question ? std::string(to_string(decision.stage)) : decision.question->message;
  };
  const std::string view = told("DROP VIEW v;\nCREATE VIEW v AS SELECT 1 AS a;\nGRANT SELECT ON v TO clerk;");
  EXPECT_THAT(view,
              HasSubstr("the stage of migration 0004 cannot be inferred: m/0004_x.sql:1:1 drops view v and recreates "
                        "it, and it is not known whether the new one has every column that old code reads"));
  EXPECT_THAT(view, Not(HasSubstr("split")));
  EXPECT_THAT(view, Not(HasSubstr(":2:1")));
  EXPECT_THAT(told("DROP TABLE IF EXISTS a; CREATE TABLE a (b int); CREATE INDEX a_b ON a (b);"),
              AllOf(HasSubstr("drops table a, if it exists, and recreates it"), Not(HasSubstr("(pre_deploy)"))));
  EXPECT_THAT(told("DROP INDEX i; CREATE UNIQUE INDEX i ON t (a)"), HasSubstr("give the new one another name"));
  EXPECT_THAT(told("DROP POLICY p ON t; CREATE POLICY p ON t USING (a)"),
              HasSubstr("cannot be inferred: m/0004_x.sql:1:1"));
  EXPECT_THAT(told("ALTER TYPE e RENAME TO old; CREATE TYPE e AS ENUM ('a'); DROP TYPE old"),
              AllOf(HasSubstr("cannot be inferred: m/0004_x.sql:1:1 renames type e away and recreates it"),
                    Not(HasSubstr("drops type old"))));
  // Near misses: another thing, of which both halves can be made.
  EXPECT_THAT(told("DROP POLICY p ON t; CREATE POLICY p ON u USING (a)"), HasSubstr("belongs to both stages"));
  EXPECT_THAT(told("DROP VIEW r.v; CREATE VIEW s.v AS SELECT 1"), HasSubstr("belongs to both stages"));
  EXPECT_THAT(told("DROP FUNCTION f(int); CREATE FUNCTION f(text) RETURNS int LANGUAGE sql AS 'SELECT 1'"),
              HasSubstr("belongs to both stages"));
  EXPECT_THAT(told("CREATE VIEW v AS SELECT 1; DROP VIEW v; CREATE TEMP TABLE v (a int)"), "pre_deploy");
}

TEST(MigrationStage, WithoutStatementsThereIsNone) {
  const StageDecision decision = decide(Dialect::kPostgres, "-- nothing\n;;");
  EXPECT_EQ(decision.source, StageSource::kNoStatements);
}

// --- transactions ----------------------------------------------------------------------------------------------------

std::string mode(Dialect dialect, std::string text, bool marker = false) {
  Read it = read(dialect, std::move(text));
  it.script.no_transaction = marker;
  const auto mode = transaction_mode(dialect, it.script, it.statements, it.analyses);
  if (!mode) {
    EXPECT_THAT(mode.error().message, AllOf(HasSubstr("m/0004_x.sql:"), HasSubstr("-- syzygy:no-transaction")));
    return mode.error().reason;
  }
  return mode->unwrap ? "unwrap" : mode->atomic ? "atomic" : "outside";
}

class PostgresTransaction : public testing::TestWithParam<Case> {};
TEST_P(PostgresTransaction, Mode) {
  EXPECT_EQ(mode(Dialect::kPostgres, GetParam().sql), GetParam().stage) << GetParam().sql;
}
INSTANTIATE_TEST_SUITE_P(
    All, PostgresTransaction,
    testing::Values(
        Case{"CREATE TABLE t ()", "atomic"}, Case{"BEGIN; CREATE TABLE t (); COMMIT", "unwrap"},
        Case{"START TRANSACTION; CREATE TABLE t (); END", "unwrap"}, Case{"BEGIN; COMMIT", "unwrap"},
        Case{"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 1; COMMIT", "outside"},
        Case{"SET lock_timeout = '5s'; BEGIN; SELECT 1; COMMIT", "unwrap"},
        Case{"SET LOCAL lock_timeout = '5s'; BEGIN; SELECT 1; COMMIT", "outside"},
        Case{"BEGIN; CREATE INDEX CONCURRENTLY i ON t (a); COMMIT; SELECT 1", "TRANSACTION_CONTROL"},
        Case{"BEGIN; SELECT 1; COMMIT; BEGIN; SELECT 1", "outside"},
        Case{"BEGIN; SELECT 1; COMMIT AND CHAIN", "TRANSACTION_CONTROL"},
        Case{"BEGIN; SELECT 1; COMMIT; SELECT 2", "outside"},
        Case{"BEGIN; SELECT 1; COMMIT; BEGIN; SELECT 1; COMMIT", "outside"},
        Case{"BEGIN; SELECT 1; ROLLBACK", "TRANSACTION_CONTROL"}, Case{"COMMIT; BEGIN", "outside"},
        Case{"BEGIN", "outside"}, Case{"COMMIT", "outside"},
        Case{"COMMIT; CREATE INDEX CONCURRENTLY i ON t (a)", "outside"},
        Case{"CREATE INDEX CONCURRENTLY i ON t (a); COMMIT", "NOT_IN_TRANSACTION"},
        Case{"COMMIT WITH NEWER SYNTAX", "TRANSACTION_CONTROL"}, Case{"PREPARE TRANSACTION 'x'", "TRANSACTION_CONTROL"},
        Case{"SAVEPOINT a; SELECT 1; ROLLBACK TO a; RELEASE a", "atomic"},
        Case{"CREATE FUNCTION f() RETURNS int LANGUAGE sql BEGIN ATOMIC SELECT 1; END", "atomic"},
        Case{"DO $$ BEGIN UPDATE t SET a = 1; COMMIT; END $$", "NOT_IN_TRANSACTION"},
        Case{"DO $$ BEGIN UPDATE t SET a = 1; END $$", "atomic"},
        Case{"CREATE PROCEDURE p() LANGUAGE plpgsql AS $$ BEGIN COMMIT; END $$", "atomic"},
        Case{"CREATE INDEX i ON t (a)", "atomic"}, Case{"CREATE INDEX CONCURRENTLY i ON t (a)", "NOT_IN_TRANSACTION"},
        Case{"BEGIN; CREATE INDEX CONCURRENTLY i ON t (a); COMMIT", "NOT_IN_TRANSACTION"},
        Case{"DROP INDEX i", "atomic"}, Case{"DROP INDEX CONCURRENTLY i", "NOT_IN_TRANSACTION"},
        Case{"REINDEX TABLE t", "atomic"}, Case{"REINDEX TABLE CONCURRENTLY t", "NOT_IN_TRANSACTION"},
        Case{"REINDEX (CONCURRENTLY false) TABLE t", "atomic"}, Case{"REINDEX SCHEMA s", "NOT_IN_TRANSACTION"},
        Case{"VACUUM t", "NOT_IN_TRANSACTION"}, Case{"ANALYZE t", "atomic"}, Case{"DISCARD ALL", "NOT_IN_TRANSACTION"},
        Case{"DISCARD PLANS", "atomic"}, Case{"CLUSTER t USING i", "atomic"}, Case{"CLUSTER", "NOT_IN_TRANSACTION"},
        Case{"CREATE DATABASE d", "NOT_IN_TRANSACTION"}, Case{"DROP DATABASE d", "NOT_IN_TRANSACTION"},
        Case{"ALTER DATABASE d SET work_mem = '1MB'", "atomic"},
        Case{"ALTER DATABASE d SET TABLESPACE x", "NOT_IN_TRANSACTION"},
        Case{"CREATE TABLESPACE x LOCATION '/x'", "NOT_IN_TRANSACTION"},
        Case{"DROP TABLESPACE x", "NOT_IN_TRANSACTION"},
        Case{"ALTER SYSTEM SET work_mem = '1MB'", "NOT_IN_TRANSACTION"},
        Case{"CREATE SUBSCRIPTION s CONNECTION 'c' PUBLICATION p", "NOT_IN_TRANSACTION"},
        Case{"CREATE SUBSCRIPTION s CONNECTION 'c' PUBLICATION p WITH (connect = false)", "atomic"},
        Case{"ALTER TABLE t DETACH PARTITION p", "atomic"},
        Case{"ALTER TABLE t DETACH PARTITION p CONCURRENTLY", "NOT_IN_TRANSACTION"},
        Case{"ALTER TYPE e ADD VALUE 'x'", "atomic"},
        Case{"ALTER TYPE e ADD VALUE 'x'; UPDATE t SET a = 'x'", "atomic"},
        Case{"ALTER TYPE e ADD VALUE 'x'; UPDATE t SET a = 'y'", "atomic"},
        Case{"ALTER TYPE e ADD VALUE 'x'; ALTER TYPE e ADD VALUE 'y' AFTER 'x'", "atomic"},
        Case{"CREATE TYPE e AS ENUM (); ALTER TYPE e ADD VALUE 'x'; SELECT 'x'::e", "atomic"},
        Case{"CREATE TYPE e AS ENUM ('x'); SELECT 'x'::e", "atomic"}));

class SqliteTransaction : public testing::TestWithParam<Case> {};
TEST_P(SqliteTransaction, Mode) {
  EXPECT_EQ(mode(Dialect::kSqlite, GetParam().sql), GetParam().stage) << GetParam().sql;
}
INSTANTIATE_TEST_SUITE_P(All, SqliteTransaction,
                         testing::Values(Case{"CREATE TABLE t (a)", "atomic"},
                                         Case{"BEGIN IMMEDIATE; CREATE TABLE t (a); COMMIT", "unwrap"},
                                         Case{"BEGIN; CREATE TABLE t (a); END TRANSACTION", "unwrap"},
                                         Case{"BEGIN; CREATE TABLE t (a); ROLLBACK", "TRANSACTION_CONTROL"},
                                         Case{"COMMIT; PRAGMA foreign_keys = OFF; BEGIN; DROP TABLE t", "outside"},
                                         Case{"COMMIT; COMMIT", "TRANSACTION_CONTROL"},
                                         Case{"SAVEPOINT a; ROLLBACK TRANSACTION TO a; RELEASE a", "atomic"},
                                         Case{"CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END", "atomic"},
                                         Case{"VACUUM", "NOT_IN_TRANSACTION"}, Case{"DETACH x", "NOT_IN_TRANSACTION"},
                                         Case{"PRAGMA foreign_keys", "atomic"},
                                         Case{"PRAGMA foreign_keys = OFF", "NOT_IN_TRANSACTION"},
                                         Case{"PRAGMA foreign_keys(0)", "NOT_IN_TRANSACTION"},
                                         Case{"PRAGMA main.journal_mode = WAL", "NOT_IN_TRANSACTION"},
                                         Case{"PRAGMA defer_foreign_keys = ON", "atomic"}));

TEST(TransactionMode, TheMarkerTakesItAll) {
  EXPECT_EQ(mode(Dialect::kPostgres, "CREATE INDEX CONCURRENTLY i ON t (a)", true), "outside");
  EXPECT_EQ(mode(Dialect::kPostgres, "BEGIN; SELECT 1; COMMIT", true), "outside");
  EXPECT_EQ(mode(Dialect::kPostgres, "SELECT 1", true), "outside");
  EXPECT_EQ(mode(Dialect::kPostgres, "SELECT pg_advisory_unlock(1)", true), "outside");
}

TEST(TransactionMode, NothingMayReleaseTheLockThatGuardsAStep) {
  for (const char* sql :
       {"DISCARD ALL", "SELECT pg_advisory_unlock_all()", "SELECT pg_catalog.pg_advisory_unlock_all()"}) {
    Read it = read(Dialect::kPostgres, sql);
    it.script.no_transaction = true;
    const auto mode = transaction_mode(Dialect::kPostgres, it.script, it.statements, it.analyses);
    ASSERT_FALSE(mode) << sql;
    EXPECT_EQ(mode.error().reason, "FREES_LOCKS");
    EXPECT_THAT(mode.error().message, HasSubstr("m/0004_x.sql:1:1"));
  }
}

}  // namespace
}  // namespace syzygy::migration
