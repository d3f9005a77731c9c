// What split accepts and refuses, and in which order it writes the pieces. tests/e2e/split_oracle runs the results.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "migration/rewrite/split.h"
#include "migration/rewrite/sql/conversion.h"
#include "migration/schema/replay.h"

namespace syzygy::migration {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

Schema schema_after(const std::string& sql) {
  Schema schema;
  replay(Dialect::kPostgres, split_statements(Dialect::kPostgres, sql, ""), schema);
  return schema;
}

// Each file, after its stage; or the error.
std::vector<std::string> files_of(const std::string& before, const std::string& change, SplitOptions options = {}) {
  Migration migration;
  migration.up.text = change;
  options.bridge_renames = true;
  options.fills.try_emplace("", FillMode::kFollow);
  const auto split = split_migration(migration, schema_after(before), options);
  if (!split) return {split.error().reason + " " + split.error().message};
  std::vector<std::string> files;
  files.reserve(split->parts.size());
  for (const SplitPart& part : split->parts) files.push_back(std::string(to_string(part.stage)) + " " + part.up);
  return files;
}

SplitOptions answering(Stage stage) {
  SplitOptions options;
  options.unclear = stage;
  return options;
}

auto pre_deploy(const std::string& text) { return AllOf(StartsWith("pre_deploy "), HasSubstr(text)); }
auto post_deploy(const std::string& text) { return AllOf(StartsWith("post_deploy "), HasSubstr(text)); }
auto refusal(const std::string& text) { return ElementsAre(AllOf(StartsWith("SPLIT_"), HasSubstr(text))); }

TEST(Cleanups, RunInBatchesIfTheValueComesFromTheRow) {
  const std::string table = "CREATE TABLE t (id int PRIMARY KEY, n int)";
  const std::string required = " WHERE n IS NULL; ALTER TABLE t ALTER n SET NOT NULL";
  EXPECT_THAT(files_of(table, "UPDATE t SET n = id * 2" + required).front(), pre_deploy("COMMIT;"));
  EXPECT_THAT(files_of(table, "UPDATE t SET n = (SELECT max(n) + 1 FROM t)" + required).front(),
              Not(HasSubstr("COMMIT;")));
}

constexpr const char* kCleanedTable =
    "CREATE TYPE e AS ENUM ('a'); CREATE TABLE p (id int PRIMARY KEY);"
    "CREATE TABLE t (id int PRIMARY KEY, n int CONSTRAINT small CHECK (n < 9), m int, k e,"
    "  up int CONSTRAINT parent REFERENCES p ON DELETE SET NULL)";

SplitOptions answering_line(Stage stage) {
  SplitOptions options;
  options.answers[1].stage = stage;
  return options;
}

TEST(Cleanups, ThatOnlyReplaceNullsRunInBothStages) {
  for (const char* change : {
           "UPDATE t SET n = 0 WHERE n IS NULL; ALTER TABLE t ALTER n SET NOT NULL",
           "UPDATE t AS x SET n = x.id WHERE x.n IS NULL AND id > 3; ALTER TABLE t ADD CHECK (n IS NOT NULL OR id < 4)",
           "UPDATE t SET n = (SELECT max(id) FROM p) WHERE n IS NULL; ALTER TABLE t ALTER n SET NOT NULL",
           "UPDATE t SET n = coalesce(n, 0), m = coalesce(m, 1) WHERE n IS NULL OR m IS NULL;"
           "ALTER TABLE t ALTER n SET NOT NULL, ALTER m SET NOT NULL",
           "UPDATE t SET m = 0 WHERE m IS NULL; ALTER TABLE t ALTER m SET NOT NULL;"
           "UPDATE t SET n = 0 WHERE n IS NULL; ALTER TABLE t ALTER n SET NOT NULL",
           "ALTER TABLE t DROP CONSTRAINT parent; UPDATE t SET n = 1 WHERE n IS NULL;"
           "ALTER TABLE t ALTER n SET NOT NULL; ALTER TABLE t ADD CONSTRAINT parent FOREIGN KEY (up) REFERENCES p",
       }) {
    EXPECT_THAT(files_of(kCleanedTable, change),
                AllOf(Contains(pre_deploy("SET n =")), Contains(post_deploy("SET n ="))))
        << change;
    EXPECT_THAT(files_of(kCleanedTable, change, answering_line(Stage::kPostDeploy)),
                AllOf(Not(Contains(pre_deploy("SET n ="))), Contains(post_deploy("SET n ="))))
        << change;
  }
}

TEST(Cleanups, ThatCannotRunEarlyAreAQuestion) {
  for (const auto& [change, reason] : std::vector<std::pair<std::string, std::string>>{
           {"UPDATE t SET n = m WHERE n IS NULL; ALTER TABLE t ALTER n SET NOT NULL, DROP m", "writes to column m"},
           {"UPDATE t SET n = (SELECT max(id) FROM p) WHERE n IS NULL; ALTER TABLE t ALTER n SET NOT NULL;"
            "DROP TABLE p CASCADE",
            "writes to table p"},
           {"ALTER TYPE e ADD VALUE 'b'; UPDATE t SET k = 'b' WHERE k IS NULL; ALTER TABLE t ALTER k SET NOT NULL",
            "new enum value 'b'"},
           {"DELETE FROM t WHERE m = 0; UPDATE t SET n = (SELECT count(*) FROM t) WHERE n IS NULL;"
            "ALTER TABLE t ADD UNIQUE (m), ALTER n SET NOT NULL",
            "other statements"},
           {"DO 'BEGIN UPDATE t SET n = 0 WHERE n IS NULL; END'; ALTER TABLE t ALTER n SET NOT NULL",
            "larger statement"},
       }) {
    EXPECT_THAT(files_of(kCleanedTable, change), refusal(reason)) << change;
    EXPECT_THAT(files_of(kCleanedTable, change, answering_line(Stage::kPostDeploy)),
                AllOf(Not(Contains(pre_deploy("UPDATE"))), Contains(post_deploy("UPDATE"))))
        << change;
  }
}

TEST(Cleanups, AreAQuestionOnlyIfNewCodeMayNeedThem) {
  for (const char* change : {"DELETE FROM t WHERE n IS NULL; ALTER TABLE t ALTER n SET NOT NULL",
                             "UPDATE t SET n = 0 WHERE n < 0; ALTER TABLE t ADD CHECK (n >= 0)",
                             "UPDATE t SET n = abs(n) WHERE n < 0; CREATE UNIQUE INDEX ON t (n)"}) {
    const std::string cleanup = std::string(change).substr(0, std::string(change).find(';'));
    EXPECT_THAT(files_of(kCleanedTable, change), refusal("rows cleaned, and old code tolerates")) << change;
    EXPECT_THAT(files_of(kCleanedTable, change, answering_line(Stage::kPreDeploy)),
                AllOf(Contains(pre_deploy(cleanup)), Contains(post_deploy(cleanup))));
  }
  EXPECT_THAT(files_of(kCleanedTable, "UPDATE t SET n = n + 5 WHERE n < 0; ALTER TABLE t ADD CHECK (n >= 0)",
                       answering_line(Stage::kPreDeploy)),
              AllOf(Contains(pre_deploy("n + 5")), Not(Contains(post_deploy("n + 5")))));
  for (const char* change : {"DELETE FROM t USING t AS o WHERE t.n = o.n AND t.id > o.id; CREATE UNIQUE INDEX ON t (n)",
                             "DELETE FROM t WHERE n NOT IN (TABLE p); ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES p",
                             "UPDATE t SET n = NULL WHERE n = 0; ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES p"}) {
    EXPECT_THAT(files_of(kCleanedTable, change), testing::Each(post_deploy(""))) << change;
  }
}

constexpr const char* kFilledTable =
    "CREATE TABLE t (id int PRIMARY KEY, a int, s text); CREATE TABLE u (id int, v int)";

auto computes(const std::string& assignment) {
  return Contains(pre_deploy("_syzygy_state = 'c', " + assignment + "\n"));
}

TEST(Fills, EachAssignmentIsItsOwn) {
  const std::string add = "ALTER TABLE t ADD x int, ADD y int;";
  EXPECT_THAT(files_of(kFilledTable, add + "UPDATE t AS o SET x = o.a, y = greatest(a, id)"),
              AllOf(computes("x = a"), computes("y = greatest(a, id)")));
  EXPECT_THAT(files_of(kFilledTable, add + "UPDATE t SET x = a, y = 1; ALTER TABLE t ALTER y SET NOT NULL"),
              AllOf(computes("x = a"), Contains(pre_deploy("y SET DEFAULT 1"))));
  EXPECT_THAT(files_of(kFilledTable, "ALTER TABLE t ADD x int, ADD y int DEFAULT 1; UPDATE t SET x = a, y = 1"),
              AllOf(computes("x = a"), Not(Contains(HasSubstr("y = 1")))));
  // The answer concerns only what no trigger can keep current.
  for (const std::string rest : {"y = (SELECT max(v) FROM u)", "s = ''"}) {
    const std::string change = add + "UPDATE t SET x = a, " + rest;
    EXPECT_THAT(files_of(kFilledTable, change), refusal("--stage pre_deploy"));
    EXPECT_THAT(files_of(kFilledTable, change, answering_line(Stage::kPostDeploy)),
                AllOf(computes("x = a"), Contains(post_deploy("UPDATE t SET " + rest))));
  }
  for (const char* update : {"x = a, y = x", "x = a, y = a WHERE x IS NULL", "x = a WHERE a > 0 OR x IS NULL",
                             "x = a, a = NULL", "(x, y) = (a, a)", "x = a, y = v FROM u"}) {
    EXPECT_THAT(files_of(kFilledTable, add + "UPDATE t SET " + update), refusal("--stage pre_deploy")) << update;
  }
}

TEST(Fills, AConditionOnTheRowIsPartOfTheExpression) {
  const std::string add = "ALTER TABLE t ADD x varchar(3);";
  EXPECT_THAT(files_of(kFilledTable, add + "UPDATE t SET x = s WHERE a BETWEEN 1 AND 2 AND (t.x IS NULL)"),
              Contains(pre_deploy("x = CASE WHEN a BETWEEN 1 AND 2 THEN (s)::")));
  const std::string number = "ALTER TABLE t ADD x int";
  EXPECT_THAT(files_of(kFilledTable, number + " NOT NULL DEFAULT 0; UPDATE t SET x = 1 WHERE a IS DISTINCT FROM id"),
              computes("x = CASE WHEN a IS DISTINCT FROM id THEN (1)::int4 ELSE (0)::int4 END"));
  EXPECT_THAT(files_of(kFilledTable, number + "; UPDATE t SET x = 0; UPDATE t SET x = 1 WHERE a > 0"),
              computes("x = CASE WHEN a > 0 THEN (1)::int4 ELSE (0)::int4 END"));
  EXPECT_THAT(files_of(kFilledTable, number + "; UPDATE t SET x = 1 WHERE a > 0; UPDATE t SET x = id WHERE x IS NULL"),
              computes("x = coalesce(CASE WHEN a > 0 THEN (1)::int4 END, (id)::int4)"));
  for (const char* change :
       {"; UPDATE t SET x = 1 WHERE a IN (SELECT v FROM u)", "; UPDATE t SET x = 1 WHERE a > random()",
        " DEFAULT 1; ALTER TABLE t ALTER x SET DEFAULT 2; UPDATE t SET x = 3 WHERE a > 0"}) {
    EXPECT_THAT(files_of(kFilledTable, number + change), refusal("--stage pre_deploy")) << change;
  }
}

TEST(Fills, NeverReplaceWhatAnEarlierUpdateWrote) {
  EXPECT_THAT(
      files_of(kFilledTable,
               "ALTER TABLE t ADD x int; UPDATE t SET x = v FROM u WHERE u.id = a; UPDATE t SET x = a WHERE x IS NULL",
               answering(Stage::kPreDeploy)),
      AllOf(Contains(pre_deploy("SET x = a WHERE x IS NULL")), Not(Contains(HasSubstr("TRIGGER")))));
}

TEST(Fills, ReachARowInWhichOnlyOneRequiredColumnIsNull) {
  const std::string change =
      "ALTER TABLE t ADD x int, ADD y int; UPDATE t SET x = u.id, y = v FROM u WHERE u.id = a;"
      "ALTER TABLE t ALTER y SET NOT NULL";
  for (const Stage stage : {Stage::kPreDeploy, Stage::kPostDeploy}) {
    EXPECT_THAT(files_of(kFilledTable, change, answering(stage)),
                Contains(AllOf(post_deploy("UPDATE t SET y = v FROM u WHERE t.y IS NULL AND (u.id = a)"),
                               Not(HasSubstr("SET x = u.id FROM")))));
  }
}

TEST(Fills, FollowAColumnThatIsAddedIfItDoesNotExist) {
  const std::string table = "CREATE TABLE IF NOT EXISTS t (a int)";
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD COLUMN IF NOT EXISTS x int; UPDATE t SET x = a WHERE x IS NULL"),
              AllOf(Contains(pre_deploy("ADD COLUMN x int;")), computes("x = a")));
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD COLUMN IF NOT EXISTS a int; UPDATE t SET a = 1"),
              refusal("a backfill"));
}

constexpr const char* kSecuredTable =
    "CREATE TABLE u (a int); CREATE TABLE t (a int); CREATE INDEX i ON t (a);"
    "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY own ON t AS RESTRICTIVE USING (a "
    "= 1)";

TEST(OpenedRows, StayClosedUntilTheTransactionThatDropsTheirTable) {
  for (const std::string opening :
       {"ALTER TABLE t DISABLE ROW LEVEL SECURITY", "ALTER TABLE t NO FORCE ROW LEVEL SECURITY",
        "CREATE POLICY every ON t USING (true)", "ALTER POLICY own ON t USING (true)", "DROP POLICY own ON t",
        "GRANT DELETE ON t TO PUBLIC", "ALTER TABLE t OWNER TO app",
        "DO 'BEGIN ALTER TABLE t DISABLE ROW LEVEL SECURITY; END'"}) {
    for (const char* between : {"", "ALTER TABLE u ADD b int; ALTER TABLE u ALTER a SET NOT NULL;", "DROP INDEX i;"}) {
      const auto files = files_of(kSecuredTable, opening + "; CREATE TABLE n (a int);" + between + "DROP TABLE t");
      EXPECT_THAT(files.back(), AllOf(post_deploy(opening), HasSubstr("DROP TABLE t"))) << between;
    }
  }
  EXPECT_THAT(files_of(kSecuredTable, "ALTER TABLE t DISABLE ROW LEVEL SECURITY; DROP TABLE u").front(),
              pre_deploy("DISABLE"));
}

// In the order of `supabase db diff`.
TEST(OpenedRows, StayClosedWhileUnknownIndexesAreDropped) {
  const auto files = files_of(std::string(kSecuredTable) + "; ALTER TABLE t ADD CONSTRAINT k UNIQUE (a)",
                              "DROP POLICY own ON t; ALTER TABLE t DROP CONSTRAINT k; DROP FUNCTION f();"
                              "DROP INDEX other; DROP TABLE t",
                              answering(Stage::kPostDeploy));
  EXPECT_THAT(files.back(), AllOf(post_deploy("DROP POLICY own"), HasSubstr("DROP TABLE t")));
}

TEST(OpenedRows, StayClosedWhileConstraintsAreDropped) {
  for (const std::string drops : {"ALTER TABLE t DROP CONSTRAINT t_pkey; DROP INDEX IF EXISTS t_pkey",
                                  "ALTER TABLE t DROP CONSTRAINT unknown; DROP INDEX k"}) {
    const auto files =
        files_of(std::string(kSecuredTable) + "; ALTER TABLE t ADD PRIMARY KEY (a); CREATE UNIQUE INDEX k ON t (a)",
                 "DROP POLICY own ON t;" + drops + "; DROP TABLE t", answering(Stage::kPostDeploy));
    EXPECT_THAT(files, Not(Contains(HasSubstr("no migration has created")))) << drops;
    EXPECT_THAT(files.back(), AllOf(post_deploy("DROP POLICY own"), HasSubstr("DROP TABLE t"))) << drops;
  }
}

TEST(OpenedRows, AreRefusedIfTheStatementCannotWait) {
  EXPECT_THAT(files_of(kSecuredTable, "GRANT DELETE ON t, u TO app; DROP TABLE t"), refusal("could open the rows"));
  EXPECT_THAT(files_of(kSecuredTable, "ALTER TABLE t NO FORCE ROW LEVEL SECURITY; INSERT INTO u TABLE t; DROP TABLE t",
                       answering(Stage::kPreDeploy)),
              refusal("would not see every row"));
}

TEST(IndexesOfDroppedKeys, AreNotTakenForAbsent) {
  SplitOptions options;
  options.answers[2].stage = Stage::kPostDeploy;
  const auto files = files_of("CREATE TABLE t (id int PRIMARY KEY, a int CONSTRAINT k UNIQUE)",
                              "DROP TABLE IF EXISTS n; CREATE TABLE n (id int);\n"
                              "ALTER TABLE t DROP CONSTRAINT k; DROP INDEX IF EXISTS k;"
                              "ALTER TABLE t DROP CONSTRAINT t_pkey; DROP INDEX IF EXISTS t_pkey",
                              options);
  EXPECT_THAT(files, Contains(HasSubstr("COMMENT ON TABLE n")));
  EXPECT_THAT(files, Not(Contains(HasSubstr("COMMENT ON INDEX"))));
}

TEST(IndexesOfDroppedKeys, AreDroppedOnlyIfTheNameIsInUseAgain) {
  const std::string table = "CREATE TABLE t (id int PRIMARY KEY, a int CONSTRAINT k UNIQUE, b int)";
  const auto drops_index = Contains(HasSubstr("DROP INDEX CONCURRENTLY IF EXISTS k;"));
  const auto replaced = files_of(
      table, "ALTER TABLE t DROP CONSTRAINT k; DROP INDEX IF EXISTS k; ALTER TABLE t ADD CONSTRAINT k UNIQUE (a, b)",
      answering(Stage::kPostDeploy));
  EXPECT_THAT(replaced, AllOf(Not(drops_index), Contains(AllOf(HasSubstr("DROP CONSTRAINT k"), HasSubstr("USING")))));
  EXPECT_THAT(files_of(table + "; CREATE INDEX i ON t (b)",
                       "ALTER TABLE t DROP CONSTRAINT k; ALTER INDEX i RENAME TO k; DROP INDEX IF EXISTS k",
                       answering(Stage::kPostDeploy)),
              drops_index);
  EXPECT_THAT(files_of("CREATE TABLE t (a int CONSTRAINT k CHECK (a > 0)); CREATE INDEX k ON t (a)",
                       "ALTER TABLE t DROP CONSTRAINT k; DROP INDEX IF EXISTS k", answering(Stage::kPostDeploy)),
              drops_index);
}

TEST(IndexesOfDroppedKeys, AreNotTakenForAbsentAfterTheirColumnIsDropped) {
  SplitOptions options;
  options.answers[2].stage = Stage::kPostDeploy;
  const auto files = files_of("CREATE TABLE t (id int PRIMARY KEY, a int CONSTRAINT k UNIQUE)",
                              "DROP TABLE IF EXISTS n; CREATE TABLE n (x int);\n"
                              "ALTER TABLE t DROP COLUMN a; DROP INDEX IF EXISTS k",
                              options);
  EXPECT_THAT(files, Contains(HasSubstr("COMMENT ON TABLE n")));
  EXPECT_THAT(files, AllOf(Contains(HasSubstr("DROP COLUMN a")), Not(Contains(HasSubstr("COMMENT ON INDEX")))));
}

TEST(IndexesOfDroppedKeys, AreAbsentIfACheckHasTakenTheName) {
  EXPECT_THAT(files_of("CREATE TABLE t (a int CONSTRAINT k UNIQUE); ALTER TABLE t DROP CONSTRAINT k; "
                       "ALTER TABLE t ADD CONSTRAINT k CHECK (a > 0)",
                       "DROP INDEX IF EXISTS k; CREATE INDEX k ON t (a)"),
              Contains(HasSubstr("COMMENT ON INDEX k")));
}

TEST(IndexesOfDroppedKeys, AreNotThoseOfAnotherSchema) {
  EXPECT_THAT(files_of("CREATE TABLE u (c int); CREATE SCHEMA a; CREATE TABLE a.t (x int CONSTRAINT k UNIQUE); "
                       "DO $$ BEGIN EXECUTE format('CREATE INDEX %I ON u (c)', 'k'); END $$",
                       "ALTER TABLE a.t DROP CONSTRAINT k; DROP INDEX IF EXISTS k; CREATE INDEX z ON u (c)",
                       answering(Stage::kPostDeploy)),
              Contains(HasSubstr("DROP INDEX CONCURRENTLY IF EXISTS k;")));
}

TEST(IndexesOfDroppedKeys, AreFoundOnTheSearchPath) {
  EXPECT_THAT(
      files_of("CREATE SCHEMA a; CREATE TABLE a.t (x int CONSTRAINT k UNIQUE, y int); CREATE INDEX i ON a.t (y)",
               "SET search_path = a, public; ALTER TABLE t DROP CONSTRAINT k; DROP INDEX IF EXISTS k, i",
               answering(Stage::kPostDeploy)),
      AllOf(Contains(testing::ContainsRegex("IF EXISTS (a\\.)?i;")),
            Not(Contains(testing::ContainsRegex("IF EXISTS (a\\.)?k")))));
}

TEST(IndexesOfDroppedKeys, AreReportedIfAnotherSchemaMayHaveTheName) {
  const auto decisions_with = [](const std::string& path, const std::string& indexes) {
    Migration migration;
    migration.up.text =
        "SET search_path = " + path + "; ALTER TABLE t DROP CONSTRAINT k; DROP INDEX IF EXISTS " + indexes;
    const Schema before =
        schema_after("CREATE SCHEMA a; CREATE TABLE a.t (x int CONSTRAINT k UNIQUE, y int); CREATE INDEX i ON a.t (y)");
    return split_migration(migration, before, answering(Stage::kPostDeploy)).value().decisions;
  };
  EXPECT_THAT(decisions_with("a, public", "k, i, k"), ElementsAre(StartsWith("index k is dropped with its key")));
  EXPECT_THAT(decisions_with("a, public", "a.k, i"), ElementsAre());
  EXPECT_THAT(decisions_with("a", "k, i"), ElementsAre());
}

TEST(IndexesOfDroppedKeys, AreLeftOutOfAList) {
  EXPECT_THAT(files_of("CREATE TABLE t (a int CONSTRAINT k UNIQUE, b int); CREATE INDEX i ON t (b)",
                       "ALTER TABLE t DROP CONSTRAINT k;\n-- Both are unused.\nDROP INDEX IF EXISTS k, i",
                       answering(Stage::kPostDeploy)),
              AllOf(Contains(AllOf(HasSubstr("-- Both are unused."), HasSubstr("IF EXISTS i;"))),
                    Not(Contains(HasSubstr("IF EXISTS k")))));
}

TEST(IndexesOfDroppedKeys, AreDroppedAfterCodeThatMayHaveReusedTheName) {
  const auto files_with = [](const std::string& code) {
    return files_of("CREATE TABLE t (a int CONSTRAINT k UNIQUE, b int)",
                    "ALTER TABLE t DROP CONSTRAINT k; DO $$ BEGIN " + code +
                        "; END $$; DROP INDEX IF EXISTS k; "
                        "DROP INDEX IF EXISTS other",
                    answering(Stage::kPostDeploy));
  };
  const auto drops_index = Contains(HasSubstr("IF EXISTS k;"));
  EXPECT_THAT(files_with("EXECUTE format('CREATE INDEX %I ON t (b)', 'k')"), drops_index);
  EXPECT_THAT(files_with("CREATE TYPE mood AS ENUM ('a')"), AllOf(Not(drops_index), Contains(HasSubstr("mood"))));
}

TEST(IndexesOfDroppedKeys, AreDroppedIfABlockMayHaveKeptTheKey) {
  EXPECT_THAT(
      files_of("CREATE TABLE t (a int CONSTRAINT k UNIQUE)",
               "DO $$ BEGIN IF false THEN ALTER TABLE t DROP CONSTRAINT k; END IF; END $$; DROP INDEX IF EXISTS k",
               answering(Stage::kPostDeploy)),
      Contains(HasSubstr("IF EXISTS k;")));
}

TEST(RoutinesWithANewName, FollowTheFilledCopy) {
  const std::string before =
      "CREATE TABLE t (a int); CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT a FROM t'";
  const std::string rename = "ALTER TABLE t RENAME a TO b;";
  const std::string function = "FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT b FROM t';";
  for (const std::string& change : {rename + "CREATE OR REPLACE " + function, "CREATE OR REPLACE " + function + rename,
                                    "DROP FUNCTION f();" + rename + "CREATE " + function}) {
    EXPECT_THAT(files_of(before, change),
                ElementsAre(AllOf(pre_deploy("ADD COLUMN b"), Not(HasSubstr("FUNCTION f"))), pre_deploy("WHILE"),
                            pre_deploy(function), post_deploy("VALIDATE"), post_deploy("RENAME a TO b")));
  }
  EXPECT_THAT(files_of(before, rename + "CREATE OR REPLACE " + function + "ALTER TABLE t ALTER b SET DEFAULT 1"),
              AllOf(Contains(pre_deploy(function)), Contains(pre_deploy("a SET DEFAULT 1"))));
  EXPECT_THAT(files_of(before, "ALTER TABLE t RENAME TO u; CREATE FUNCTION g() RETURNS int LANGUAGE sql AS 'TABLE u'",
                       answering(Stage::kPostDeploy)),
              ElementsAre(AllOf(pre_deploy("CREATE VIEW u"), HasSubstr("FUNCTION g")), post_deploy("RENAME TO u")));
}

TEST(RoutinesWithANewName, WaitForTheRenameIfACopyWouldNotDo) {
  const std::string before =
      "CREATE TABLE t (a int UNIQUE); CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'";
  for (const std::string body :
       {"RETURN (SELECT b FROM t)",
        "LANGUAGE sql AS 'INSERT INTO t (b) VALUES (1) ON CONFLICT (b) DO NOTHING RETURNING 1'"}) {
    const std::string rename = "ALTER TABLE t RENAME a TO b;";
    EXPECT_THAT(files_of(before, rename + "CREATE OR REPLACE FUNCTION f() RETURNS int " + body,
                         answering_line(Stage::kPostDeploy))
                    .back(),
                AllOf(post_deploy("RENAME a TO b"), HasSubstr(body)));
    EXPECT_THAT(
        files_of(before, rename + "CREATE FUNCTION g() RETURNS int " + body, answering_line(Stage::kPostDeploy)),
        refusal("would have to move after"));
  }
}

TEST(NewEnumValues, AreCommittedBeforeTheirFirstUse) {
  const std::string add = "ALTER TYPE e ADD VALUE 'b'; ALTER TYPE e ADD VALUE 'c';";
  EXPECT_THAT(files_of(kCleanedTable, add + "ALTER TABLE t ALTER k SET DEFAULT 'b'"),
              ElementsAre(AllOf(pre_deploy("'c'"), Not(HasSubstr("DEFAULT"))), pre_deploy("SET DEFAULT 'b'")));
  EXPECT_THAT(files_of(kCleanedTable, add + "ALTER TABLE t ALTER k SET DEFAULT 'a'"), testing::IsEmpty());
}

TEST(ForeignKeys, AreNeverDroppedAStageBeforeTheirReplacement) {
  const std::string key = "CONSTRAINT parent FOREIGN KEY (up) REFERENCES p ON DELETE CASCADE";
  const std::vector<std::string> files =
      files_of("CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE t (id int, up int, " + key + ")",
               "ALTER TABLE t DROP CONSTRAINT parent, ADD n int, ADD " + key +
                   "; UPDATE t SET n = 9; ALTER TABLE t ALTER n SET NOT NULL");
  for (const std::string& file : files) {
    if (file.starts_with("SPLIT_")) continue;
    EXPECT_EQ(file.contains("DROP CONSTRAINT parent"), file.contains("ADD CONSTRAINT parent")) << file;
  }
}

TEST(ForeignKeys, GetANewActionWhenTheUnsplitMigrationWould) {
  const std::string tables =
      "CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE t (up int CONSTRAINT k REFERENCES p ON UPDATE CASCADE)";
  const std::string change =
      "ALTER TABLE t DROP CONSTRAINT k;"
      "ALTER TABLE t ADD CONSTRAINT k FOREIGN KEY (up) REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE";
  EXPECT_THAT(
      files_of(tables, change),
      ElementsAre(AllOf(pre_deploy("DROP CONSTRAINT k"), HasSubstr("ON DELETE CASCADE")), post_deploy("VALIDATE")));
  EXPECT_THAT(files_of(tables, change, answering(Stage::kPostDeploy)).front(), post_deploy("ON DELETE CASCADE"));
}

constexpr const char* kGuardedTable = R"(
CREATE TABLE t (id int PRIMARY KEY, n int, name text);
CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$;
CREATE TRIGGER audit AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
CREATE POLICY own ON t USING (id = 1);
)";

std::string trigger_function(const std::string& body) {
  return "CREATE OR REPLACE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN " + body +
         "; RETURN NEW; END $$;";
}

TEST(RecreatedObjects, AreNeverMissingAtACommit) {
  const std::string widen = "ALTER TABLE t ALTER n TYPE bigint;";
  const std::string trigger =
      "CREATE TRIGGER audit AFTER INSERT ON t FOR EACH ROW WHEN (NEW.n > 0) EXECUTE FUNCTION f()";
  for (const std::string& change : {"DROP POLICY own ON t;" + widen + "CREATE POLICY own ON t USING (n = 1)",
                                    "DROP TRIGGER audit ON t;" + widen + trigger}) {
    EXPECT_THAT(files_of(kGuardedTable, change, answering(Stage::kPreDeploy)), refusal("would be missing in between"));
  }
}

TEST(BridgedTables, KeepTheirTriggersAndPolicies) {
  const std::string rename = "ALTER TABLE t RENAME name TO title;";
  const std::string widen = "ALTER TABLE t ALTER n TYPE bigint;";
  for (const std::string& change : {
           rename + "CREATE TRIGGER other BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()",
           rename + "DROP POLICY own ON t; CREATE POLICY own ON t USING (title = '')",
           "CREATE POLICY other ON t USING (true);" + widen,
           trigger_function("NEW.n := 5000000000") + widen,
       }) {
    EXPECT_THAT(files_of(kGuardedTable, change, answering(Stage::kPreDeploy)), refusal("")) << change;
  }
  EXPECT_THAT(files_of(kGuardedTable, trigger_function("NEW.id := 1") + widen).front(), pre_deploy("NEW.id := 1"));
}

TEST(BridgedTables, GetAFunctionThatUsesTheNewNameWhenTheRenameEnds) {
  const std::string rename = "ALTER TABLE t RENAME name TO title;";
  const std::string function = trigger_function("NEW.title := lower(NEW.title)");
  for (const std::string& change : {rename + function, function + rename}) {
    EXPECT_THAT(files_of(kGuardedTable, change).back(),
                AllOf(post_deploy("RENAME name TO title"), HasSubstr(function)));
  }
}

TEST(RestatedColumns, CauseNoRefusal) {
  const std::string table = "CREATE TABLE t (id int PRIMARY KEY, a varchar(9), b varchar(9) NOT NULL)";
  const auto knex = [](const std::string& column, const std::string& type) {
    const std::string alter = "ALTER TABLE t ALTER " + column;
    return alter + " DROP DEFAULT;" + alter + " DROP NOT NULL;" + alter + " TYPE " + type + " USING (" + column +
           "::" + type + ");" + alter + " SET NOT NULL;";
  };
  const std::vector<std::string> required =
      files_of(table, "UPDATE t SET a = '' WHERE a IS NULL;" + knex("a", "varchar(9)"));
  EXPECT_THAT(required.front(), pre_deploy("column a of t differs"));
  EXPECT_THAT(required, testing::Each(Not(HasSubstr("ALTER a TYPE"))));
  EXPECT_THAT(required.back(), HasSubstr("SET NOT NULL"));
  EXPECT_THAT(
      files_of(table, knex("b", "varchar(20)")),
      ElementsAre(AllOf(pre_deploy("varchar(20)"), Not(HasSubstr("ALTER b SET")), Not(HasSubstr("ALTER b DROP")))));
}

TEST(RestatedColumns, BecomeRequiredAfterTheirNewDefaultAndType) {
  const std::string table = "CREATE TABLE t (id int PRIMARY KEY, a varchar(9))";
  const std::string required = "ALTER TABLE t ALTER a SET NOT NULL;";
  EXPECT_THAT(files_of(table, required + "ALTER TABLE t ALTER a SET DEFAULT 'x'; ALTER TABLE t ALTER a TYPE text"),
              ElementsAre(AllOf(pre_deploy("SET DEFAULT 'x'"), HasSubstr("TYPE text")), post_deploy("NOT VALID"),
                          post_deploy("SET NOT NULL")));
}

TEST(RerunnableIndexes, GetAStageUnlessTheyReplaceAKnownOne) {
  const std::string table = "CREATE TABLE IF NOT EXISTS t (a int);";
  Migration migration;
  migration.up.no_transaction = true;
  migration.up.text = "DROP INDEX CONCURRENTLY IF EXISTS i; CREATE INDEX CONCURRENTLY i ON t (a);";
  const std::vector<SplitPart> parts = split_migration(migration, schema_after(table), {}).value().parts;
  ASSERT_EQ(parts.size(), 1U);
  EXPECT_EQ(parts.front().stage, Stage::kPreDeploy);
  EXPECT_FALSE(split_migration(migration, schema_after(table + "CREATE UNIQUE INDEX i ON t (a)"), {}));
}

TEST(UniqueConstraints, AreDeferredAsCheckInfersUnlessTheAuthorSaysOtherwise) {
  const std::string table = "CREATE TABLE t (a int)";
  const std::string change = "ALTER TABLE t ADD UNIQUE (a)";
  EXPECT_THAT(files_of(table, change), ElementsAre(post_deploy("CONCURRENTLY"), post_deploy("USING INDEX")));
  EXPECT_THAT(files_of(table, change, answering(Stage::kPreDeploy)),
              ElementsAre(pre_deploy("CONCURRENTLY"), pre_deploy("USING INDEX")));
}

TEST(Conversions, MayDependOnlyOnTheRow) {
  const Schema schema = schema_after(
      "CREATE DOMAIN moment AS timestamptz; CREATE FUNCTION steady(int) RETURNS int IMMUTABLE RETURN 1;"
      "CREATE TABLE t (i int, s text, j jsonb, d date, l timestamp, z moment, f float8, m money, zs timestamptz[])");
  struct Case {
    const char *expression, *type, *problem;
  };
  for (const auto& [expression, type, problem] : std::vector<Case>{
           {"i", "int8", ""},
           {"coalesce(s::int, 0) + length(s)", "int4", ""},
           {"s::text::mood", "mood", ""},
           {"l AT TIME ZONE 'UTC'", "timestamptz", ""},
           {"(z AT TIME ZONE 'UTC')::date", "date", ""},
           {"to_timestamp(i / 1000)", "timestamptz", ""},
           {"to_date(s, 'YYYY-MM-DD')", "date", ""},
           {"extract(epoch FROM z)", "int8", ""},
           {"coalesce(z, '2020-01-01 00:00+00')", "timestamptz", ""},
           {"CASE WHEN i > 0 THEN d ELSE '2020-01-01' END", "timestamp", ""},
           {"steady(i)", "int4", ""},
           {"l", "moment", "TimeZone"},
           {"zs", "text[]", "TimeZone"},
           {"z + interval '1 day'", "timestamptz", "TimeZone"},
           {"coalesce(z, '2020-01-01')", "timestamptz", "TimeZone"},
           {"to_jsonb(z)", "jsonb", "TimeZone"},
           {"d AT TIME ZONE 'UTC'", "timestamp", "timezone()"},
           {"extract(day FROM z)", "int4", "extract()"},
           {"s::date", "date", "DateStyle"},
           {"(j ->> 'a')::timestamp", "timestamp", "DateStyle"},
           {"'x' || d", "text", "DateStyle"},
           {"f", "text", "output format"},
           {"m::numeric", "numeric", "settings"},
           {"i + random()", "float8", "volatile"},
           {"coalesce(d, current_date)", "date", "clock"},
           {"unknown(i)", "int4", "IMMUTABLE"},
           {"to_jsonb(t)", "jsonb", "whole row"},
           {"(SELECT 1)", "int4", "subquery"},
       }) {
    const std::string found = analyze_conversion(schema, {ObjectKind::kTable, "", "t"}, expression, type).problem;
    EXPECT_TRUE(*problem == '\0' ? found.empty() : found.contains(problem)) << expression << ": " << found;
  }
}

TEST(Conversions, OnlyACopyIntoAWiderTypeCannotFail) {
  const Schema schema = schema_after(
      "CREATE DOMAIN amount AS bigint;"
      "CREATE TABLE t (i int, k serial, n numeric(5,2), s text, j json, d date, a int[], c cidr)");
  const auto only_copies = [&](const char* expression, const char* type) {
    return analyze_conversion(schema, {ObjectKind::kTable, "", "t"}, expression, type).only_copies;
  };
  using Cases = std::vector<std::pair<const char*, const char*>>;
  const Cases safe{{"i", "int8"}, {"t.i::bigint", "int8"}, {"k", "int8"},   {"i", "numeric"},
                   {"i", "text"}, {"n", "numeric(9,4)"},   {"a", "int8[]"}, {"j", "json"}};
  const Cases fallible{{"i", "int2"},   {"i::int2", "int8"},   {"i + 1", "int8"},   {"i", "numeric(3)"},
                       {"i", "amount"}, {"n", "numeric(5,3)"}, {"s::int", "int4"},  {"s", "varchar(9)"},
                       {"j", "jsonb"},  {"d", "timestamp"},    {"c", "varchar(3)"}, {"unknown", "int8"}};
  for (const auto& [expression, type] : safe) EXPECT_TRUE(only_copies(expression, type)) << expression << " " << type;
  for (const auto& [expression, type] : fallible)
    EXPECT_FALSE(only_copies(expression, type)) << expression << " " << type;
}

constexpr const char* kWiden = "ALTER TABLE t ALTER v TYPE bigint";
constexpr const char* kRename = "ALTER TABLE t RENAME v TO w";
constexpr const char* kVolatileDefault = "ALTER TABLE t ADD u uuid DEFAULT gen_random_uuid()";
constexpr const char* kDerived = "ALTER TABLE t ADD u int; UPDATE t SET u = v; ALTER TABLE t ALTER u SET NOT NULL";

TEST(Recipes, ATypeChangeIsVerifiedBeforeTheSwap) {
  EXPECT_THAT(files_of("CREATE TABLE t (v text NOT NULL)", "ALTER TABLE t ALTER v TYPE varchar(8) COLLATE \"C\"",
                       answering(Stage::kPostDeploy)),
              ElementsAre(AllOf(pre_deploy("v_syzygy_new varchar(8) COLLATE \"C\""), HasSubstr("ENABLE ALWAYS")),
                          pre_deploy("SET v_syzygy_new = v\n"),
                          AllOf(post_deploy("AND v_syzygy_new IS NOT NULL) NOT VALID"), HasSubstr("rtrim((v)::text)")),
                          AllOf(post_deploy("AND convalidated"), HasSubstr("DROP COLUMN v;"))));
}

TEST(Recipes, AreRefusedWithTheFeatureThatRulesThemOut) {
  const std::string table = "CREATE TABLE t (id int, v int);";
  for (const char* change : {kWiden, kRename, kVolatileDefault, kDerived}) {
    EXPECT_THAT(files_of(table + "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY", change),
                refusal("row-level security"));
    const std::string child = table + "CREATE TABLE kid () INHERITS (t);";
    EXPECT_THAT(files_of(child, change), refusal("table kid inherits"));
    EXPECT_GT(files_of(child + "DROP TABLE kid", change).size(), 1U) << change;
  }
  for (const auto& [before, feature] : std::vector<std::pair<std::string, std::string>>{
           {table + "ALTER TABLE t ADD EXCLUDE (v WITH =)", "constraint t_v_excl"},
           {"CREATE TABLE t (v int UNIQUE DEFERRABLE)", "constraint t_v_key"},
           {"CREATE TABLE t (id int, v serial) PARTITION BY LIST (id)", "sequence"},
           {"CREATE TABLE t (id int, v int GENERATED ALWAYS AS (id) STORED)", "generated"},
           {"CREATE TABLE t (v int) PARTITION BY LIST (v)", "partition key"},
           {"CREATE TABLE t (id int, v int) PARTITION BY LIST (id); CREATE TABLE p PARTITION OF t DEFAULT;"
            "CREATE INDEX of_p ON p (v)",
            "index of_p"},
           {table + "CREATE TRIGGER audit AFTER UPDATE OF v ON t EXECUTE FUNCTION f()", "trigger audit"},
       }) {
    EXPECT_THAT(files_of(before, kWiden), refusal(feature));
  }
  EXPECT_THAT(files_of(table + "CREATE INDEX by_v ON t (v)", std::string("DROP INDEX by_v;") + kWiden),
              refusal("the index would be missing in between"));
}

TEST(Recipes, FireUpdateTriggersOnlyWithPermission) {
  const std::string table =
      "CREATE TABLE t (id int, v int); CREATE TRIGGER stamp BEFORE UPDATE ON t EXECUTE FUNCTION f();"
      "CREATE TRIGGER on_insert AFTER INSERT ON t EXECUTE FUNCTION f();"
      "CREATE TRIGGER on_id AFTER UPDATE OF id ON t EXECUTE FUNCTION f(); ALTER TRIGGER stamp ON t RENAME TO touch;";
  SplitOptions allowed;
  allowed.allow_triggers = true;
  for (const char* change : {kVolatileDefault, kDerived})
    EXPECT_THAT(files_of(table, change), AllOf(refusal("fires trigger touch,"), refusal("--allow-triggers")));
  for (const char* change : {kWiden, kRename})
    EXPECT_THAT(files_of(table, change), testing::Contains(pre_deploy("session_replication_role = replica")));
  for (const char* change : {kWiden, kRename, kVolatileDefault, kDerived}) {
    EXPECT_THAT(files_of(table, change, allowed).front(),
                AllOf(pre_deploy("ADD COLUMN"), testing::Not(HasSubstr("has not accepted"))));
    EXPECT_THAT(files_of(table + "DROP TRIGGER touch ON t", change).front(), pre_deploy("<> ALL (ARRAY[]::text[])"));
  }
}

TEST(Recipes, ATriggerNeverCallsTheFunctionThatReplacesItsOwn) {
  const std::string function = "FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';";
  EXPECT_THAT(files_of("CREATE TABLE a (id int); CREATE " + function +
                           "CREATE TRIGGER t BEFORE UPDATE ON a FOR EACH ROW EXECUTE FUNCTION f()",
                       "DROP TRIGGER t ON a; CREATE OR REPLACE " + function),
              refusal("could call the new definition"));
}

TEST(Recipes, RenamingAColumnOfAKeyIsAQuestion) {
  for (const char* table :
       {"CREATE TABLE t (v int UNIQUE)", "CREATE TABLE t (u int, v int); CREATE UNIQUE INDEX ON t (u, v)"}) {
    EXPECT_THAT(files_of(table, kRename), refusal("ON CONFLICT")) << table;
    EXPECT_THAT(files_of(table, kRename, answering(Stage::kPostDeploy)),
                testing::Contains(pre_deploy("CREATE INDEX CONCURRENTLY")))
        << table;
  }
}

TEST(Recipes, UsingIsCopiedAsWritten) {
  EXPECT_THAT(files_of("CREATE TABLE t (v timestamptz, w int, x int)",
                       "ALTER TABLE t ALTER w TYPE int[] USING ARRAY[w, 1], "
                       "ALTER v TYPE date USING (v AT TIME ZONE 'UTC')::date, DROP x",
                       answering(Stage::kPostDeploy)),
              AllOf(testing::Contains(pre_deploy("SET w_syzygy_new = ARRAY[w, 1]\n")),
                    testing::Contains(pre_deploy("SET v_syzygy_new = (v AT TIME ZONE 'UTC')::date\n"))));
}

TEST(Recipes, TheDefaultChangesTogetherWithTheType) {
  const auto files =
      files_of("CREATE TABLE t (v text DEFAULT '1')",
               "ALTER TABLE t ALTER v SET DEFAULT 2, ALTER v TYPE int USING v::int, ALTER v DROP DEFAULT",
               answering(Stage::kPostDeploy));
  ASSERT_EQ(files.size(), 4U) << files.front();
  EXPECT_THAT(files.back(), AllOf(StartsWith("post_deploy ALTER TABLE t ALTER COLUMN v DROP DEFAULT;\nDO"),
                                  testing::EndsWith("SET DEFAULT 2;\n")));
}

TEST(Recipes, AReplacedConstraintIsDroppedInTheTransactionThatReplacesIt) {
  const std::string table =
      "CREATE TABLE t (a int CONSTRAINT c CHECK (a > 0), b int CONSTRAINT k UNIQUE, "
      "d int CONSTRAINT f REFERENCES u ON DELETE CASCADE)";
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD CONSTRAINT c CHECK (a > 5), DROP CONSTRAINT c"),
              ElementsAre(post_deploy("VALIDATE CONSTRAINT syzygy_t_c_pending"),
                          post_deploy("DROP CONSTRAINT c;\nALTER TABLE t RENAME CONSTRAINT syzygy_t_c_pending TO c;")));
  EXPECT_THAT(files_of(table, "ALTER TABLE t DROP CONSTRAINT k, ADD CONSTRAINT k UNIQUE (a, b)"),
              ElementsAre(post_deploy("CONCURRENTLY syzygy_t_k_pending"),
                          post_deploy("DROP CONSTRAINT k;\nALTER TABLE t ADD CONSTRAINT k UNIQUE USING INDEX")));
  EXPECT_THAT(files_of(table, "ALTER TABLE t DROP CONSTRAINT f, ADD CONSTRAINT f FOREIGN KEY (d) REFERENCES u"),
              ElementsAre(post_deploy("DROP CONSTRAINT f;\nALTER TABLE t ADD CONSTRAINT f"), post_deploy("VALIDATE")));
}

TEST(Recipes, RowsOfOldCodeGetAConstantFillFromATemporaryDefault) {
  const std::string table = "CREATE TABLE t (a int)";
  const std::string fill = "ALTER TABLE t ADD b int;UPDATE t SET b = 1;DROP TABLE u;ALTER TABLE t ALTER b ";
  EXPECT_THAT(files_of(table, fill + "SET NOT NULL"),
              AllOf(testing::Contains(pre_deploy("SET DEFAULT 1")), testing::Contains(post_deploy("DROP DEFAULT"))));
  EXPECT_THAT(files_of(table, fill + "SET DEFAULT 1"), Not(testing::Contains(HasSubstr("DROP DEFAULT"))));
  EXPECT_THAT(files_of(table, fill + "SET DEFAULT 2"),
              ElementsAre(pre_deploy("SET DEFAULT 2"), pre_deploy("WHILE"), post_deploy("DROP TABLE")));
  EXPECT_THAT(files_of(table, fill + "SET DEFAULT 2, ALTER b SET NOT NULL"), refusal("either release may insert"));
  const std::string with_default = "ALTER TABLE t ADD b int;ALTER TABLE t ALTER b SET DEFAULT 2;";
  for (const char* update : {"UPDATE t SET b = 1", "UPDATE t SET b = 2"}) {
    EXPECT_THAT(files_of(table, with_default + update + ";DROP TABLE u"),
                ElementsAre(pre_deploy("SET DEFAULT 2"), pre_deploy(update), post_deploy("DROP TABLE")));
  }
  EXPECT_THAT(
      files_of(table, "ALTER TABLE t ADD b int DEFAULT 1; UPDATE t SET b = 2; ALTER TABLE t ALTER b DROP DEFAULT"),
      testing::IsEmpty());
}

TEST(Recipes, ADefaultThatHidesThatOfItsDomainIsAQuestion) {
  const std::string change = "ALTER TABLE t ADD b d NOT NULL DEFAULT 2;ALTER TABLE t ALTER b DROP DEFAULT";
  EXPECT_THAT(files_of("CREATE TABLE t (a int);CREATE DOMAIN d AS int DEFAULT 1", change),
              refusal("one default for existing rows and another for new ones"));
  EXPECT_THAT(files_of("CREATE TABLE t (a int);CREATE DOMAIN d AS int", change),
              ElementsAre(pre_deploy("DEFAULT 2"), post_deploy("DROP DEFAULT")));
}

TEST(Recipes, ACopiedColumnIsDroppedOnlyAfterVerification) {
  EXPECT_THAT(files_of("CREATE TABLE t (a int)", "ALTER TABLE t ADD b text; UPDATE t SET b = a; ALTER TABLE t DROP a"),
              ElementsAre(pre_deploy("UPDATE OF b"), pre_deploy("b = a\n"), post_deploy("VALIDATE"),
                          AllOf(post_deploy("AND convalidated"),
                                testing::EndsWith("DROP DEFAULT;\n ALTER TABLE t DROP a;\n"))));
}

TEST(Recipes, AReplacementFollowsItsDelayedDrop) {
  EXPECT_THAT(
      files_of("CREATE TABLE t (v int, d int CONSTRAINT f REFERENCES u ON DELETE CASCADE)",
               "ALTER TABLE t ALTER v TYPE bigint, DROP CONSTRAINT f, ADD CONSTRAINT f FOREIGN KEY (d) REFERENCES u"),
      testing::Contains(AllOf(post_deploy("DROP CONSTRAINT f;"), HasSubstr("ADD CONSTRAINT f FOREIGN"))));
}

TEST(Recipes, ABackfillAvoidsTheNamesOfColumnsThatAreDroppedLater) {
  EXPECT_THAT(files_of("CREATE TABLE t (page int)", std::string("ALTER TABLE t DROP page;") + kVolatileDefault),
              testing::Contains(pre_deploy("syzygy_page bigint")));
}

TEST(Recipes, AnUpdateThatCannotBeKeptCurrentNeedsAStage) {
  const std::string table = "CREATE TABLE t (id int)";
  const std::string update = "UPDATE t AS x SET org = u.org FROM u WHERE u.id = x.id OR u.id = 0";
  const std::string change = "ALTER TABLE t ADD org int;\n" + update + ";\nALTER TABLE t ALTER org SET NOT NULL;\n";
  const std::string remaining = "FROM u WHERE x.org IS NULL AND (u.id = x.id OR u.id = 0);";
  EXPECT_THAT(files_of(table, change), refusal("column org of table t"));
  SplitOptions options;
  options.unclear = Stage::kPreDeploy;
  EXPECT_THAT(files_of(table, change, options),
              ElementsAre(AllOf(pre_deploy("ADD org"), Not(HasSubstr("UPDATE"))), pre_deploy(update),
                          post_deploy(remaining), post_deploy("VALIDATE"), post_deploy("SET NOT NULL")));
  options.unclear = Stage::kPostDeploy;
  EXPECT_THAT(files_of(table, change, options), ElementsAre(pre_deploy("ADD org"), post_deploy(remaining),
                                                            post_deploy("VALIDATE"), post_deploy("SET NOT NULL")));
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD n int DEFAULT 0; UPDATE t SET n = u.id FROM u; DROP TABLE u", options),
              refusal("would overwrite"));
}

TEST(Recipes, AStatementThatReadsRowsDoesNotSilentlyMissLaterWrites) {
  const std::string table = "CREATE TABLE t (a int, s text)";
  EXPECT_THAT(
      files_of(table, "ALTER TABLE t ADD z int; DO 'BEGIN UPDATE t SET z = a; UPDATE t SET z = 1; END'; DROP TABLE u"),
      refusal("column z"));
  // The backfill must not meet the values that the UPDATE removes.
  SplitOptions options;
  options.unclear = Stage::kPostDeploy;
  EXPECT_THAT(
      files_of(table, "UPDATE t SET s = '0' WHERE s = ''; ALTER TABLE t ALTER s TYPE int USING s::int", options),
      ElementsAre(AllOf(post_deploy("UPDATE t SET s = '0'"), HasSubstr("ADD COLUMN")), post_deploy("WHILE"),
                  post_deploy("VALIDATE"), post_deploy("RENAME")));
}

TEST(Recipes, AnnotationsFollowWhatTheyDescribe) {
  SplitOptions options;
  options.unclear = Stage::kPostDeploy;
  for (const auto& [change, annotation] : std::vector<std::pair<std::string, std::string>>{
           {"ADD CONSTRAINT c CHECK (a > 0)", "COMMENT ON CONSTRAINT c ON t IS 'x';"},
           {"ADD CONSTRAINT c FOREIGN KEY (a) REFERENCES u", "ALTER TABLE t ALTER CONSTRAINT c DEFERRABLE;"},
           {"ADD CONSTRAINT c UNIQUE (a)", "COMMENT ON INDEX c IS 'x';"},
           {"ALTER a TYPE bigint", "ALTER TABLE t ALTER a SET STORAGE PLAIN;"},
       }) {
    const std::string text = "ALTER TABLE t " + change + ";\nALTER TABLE t ADD z int;\n" + annotation + "\n";
    EXPECT_THAT(files_of("CREATE TABLE t (a int)", text, options).back(),
                AllOf(StartsWith("post_deploy"), testing::EndsWith(annotation + "\n")));
  }
}

TEST(Recipes, AnUpdateIsRepeatedOnlyIfWhatItUsesRemains) {
  SplitOptions options;
  options.unclear = Stage::kPreDeploy;
  const std::string table = "CREATE TABLE t (a text, n bigint)";
  const std::string numbered = "CREATE SEQUENCE s; UPDATE t SET n = nextval('s') WHERE n IS NULL;";
  const std::string required = "ALTER TABLE t ALTER n SET NOT NULL";
  EXPECT_THAT(files_of(table, numbered + required, options), testing::Contains(post_deploy("nextval")));
  for (const std::string& change :
       {numbered + "DROP SEQUENCE s;" + required,
        std::string(
            "ALTER TABLE t ADD x text; UPDATE t SET x = a; ALTER TABLE t DROP a; ALTER TABLE t RENAME x TO b")}) {
    EXPECT_THAT(files_of(table, change, options),
                AllOf(testing::Contains(pre_deploy("UPDATE t")), Not(testing::Contains(post_deploy("UPDATE t")))));
  }
  EXPECT_THAT(
      files_of(table,
               "CREATE TEMP TABLE m AS SELECT 1 AS v; ALTER TABLE t ADD x int; UPDATE t SET x = v FROM m; DROP TABLE u",
               options),
      refusal("temporary"));
}

TEST(Recipes, WhatAFillUsesIsDroppedAfterItsLastUse) {
  const std::string table = "CREATE TABLE t (a int)";
  const std::string end = "ALTER TABLE t ALTER n SET NOT NULL";
  EXPECT_THAT(
      files_of(table,
               "ALTER TABLE t ADD n int; CREATE SEQUENCE s; UPDATE t SET n = nextval('s'); DROP SEQUENCE s;" + end),
      refusal("--stage"));
  EXPECT_THAT(files_of(table,
                       "CREATE FUNCTION f(int) RETURNS int IMMUTABLE RETURN 1; ALTER TABLE t ADD n int;"
                       "UPDATE t SET n = f(a); DROP FUNCTION f(int);" +
                           end)
                  .back(),
              AllOf(post_deploy("DROP TRIGGER"), HasSubstr("DROP FUNCTION f(int)")));
}

TEST(Recipes, AFillFromExistingDataIsAlwaysProtected) {
  const std::string table = "CREATE TABLE t (a int)";
  const std::string fill = "ALTER TABLE t ADD c int; UPDATE t SET c = a;";
  EXPECT_THAT(files_of(table, fill).back(), post_deploy("DROP TRIGGER"));
  EXPECT_THAT(files_of(table, fill + "CREATE INDEX ON t (c)").back(), post_deploy("DROP TRIGGER"));
  EXPECT_THAT(
      files_of(table, "ALTER TABLE t ADD c bool DEFAULT true; ALTER TABLE t ALTER c SET DEFAULT false; DROP TABLE u"),
      refusal("--stage post_deploy"));
}

TEST(Recipes, TheViewOfARenamedTableMustNotBeInTheWay) {
  const std::string rename = "ALTER TABLE t RENAME TO u;";
  EXPECT_THAT(files_of("CREATE TABLE t (a int)", rename + "CREATE TABLE t (b int)"), refusal("reusing that name"));
  EXPECT_THAT(files_of("CREATE TABLE t (a int)", rename + "ALTER TABLE u ALTER a TYPE bigint"),
              refusal("column's type"));
}

TEST(Recipes, IndependentSubcommandsMayChangePlaces) {
  const std::string table =
      "CREATE TABLE t (a int CONSTRAINT f REFERENCES r ON DELETE CASCADE, k int PRIMARY KEY, n int NOT NULL)";
  EXPECT_THAT(files_of(table, "ALTER TABLE t DROP CONSTRAINT f, ALTER n DROP NOT NULL"),
              ElementsAre(pre_deploy("DROP NOT NULL"), post_deploy("DROP CONSTRAINT f")));
  EXPECT_THAT(files_of(table, "ALTER TABLE t DROP CONSTRAINT t_pkey, ALTER k DROP NOT NULL"), refusal("subcommand"));
  EXPECT_THAT(
      files_of(table,
               "ALTER TABLE t ADD CHECK ((a IS NULL) <> (b IS NULL)), ADD b int, ADD FOREIGN KEY (b) REFERENCES r")
          .front(),
      pre_deploy("ADD COLUMN b int;\nALTER TABLE t ADD CONSTRAINT t_b_fkey"));
}

TEST(Recipes, IndexesKeepTheOrderThatDecidesWhichOneIsUsed) {
  EXPECT_THAT(files_of("CREATE TABLE t (a int) PARTITION BY LIST (a); CREATE TABLE p PARTITION OF t DEFAULT",
                       "CREATE INDEX of_p ON p (a); CREATE INDEX of_t ON t (a)"),
              ElementsAre(pre_deploy("of_p"), pre_deploy("of_t")));
  SplitOptions options;
  options.unclear = Stage::kPreDeploy;
  EXPECT_THAT(
      files_of("CREATE TABLE s (id int); CREATE UNIQUE INDEX old ON s (id)",
               "DROP INDEX old; ALTER TABLE s ADD UNIQUE (id); CREATE TABLE t (id int REFERENCES s (id))", options),
      refusal("depend on index old"));
}

TEST(Recipes, AForeignKeyFollowsTheDropOfTheIndexThatItMustNotUse) {
  EXPECT_THAT(
      files_of(
          "CREATE TABLE s (id int); CREATE UNIQUE INDEX old ON s (id); CREATE TABLE t (id int)",
          "DROP INDEX old; ALTER TABLE s ADD PRIMARY KEY (id); ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES s (id)"),
      ElementsAre(post_deploy("IS NOT NULL"), post_deploy("UNIQUE INDEX CONCURRENTLY"), post_deploy("SET NOT NULL"),
                  post_deploy("PRIMARY KEY"), post_deploy("DROP INDEX"), post_deploy("FOREIGN KEY")));
}

TEST(Recipes, LintIsToldThatAColumnAddedInAnEarlierFileIsNew) {
  const std::string table = "CREATE TABLE t (b int)";
  const std::string check = "ALTER TABLE t ADD CONSTRAINT k CHECK (a > 1) NOT VALID";
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD a int UNIQUE; " + check).back(), HasSubstr("ignore new-check"));
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD a int; " + check + "; ALTER TABLE t DROP b").front(),
              testing::Not(HasSubstr("ignore")));
}

TEST(Recipes, AnIsolationLevelThatCannotBeSetIsRefused) {
  SplitOptions options;
  options.unclear = Stage::kPreDeploy;
  EXPECT_THAT(files_of("", "BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; UPDATE t SET a = 1; COMMIT", options),
              refusal("no-transaction"));
}

TEST(Recipes, ABlockCommentWithABlankLineStaysWhole) {
  const std::string comment = "/*\n  Warnings\n\n  - x\n*/\n";
  EXPECT_THAT(
      files_of("CREATE TABLE t (a int)", comment + "ALTER TABLE t DROP a;\nALTER TABLE t ADD b int;\n"),
      ElementsAre("pre_deploy ALTER TABLE t ADD b int;\n", "post_deploy " + comment + "ALTER TABLE t DROP a;\n"));
}

TEST(Recipes, IfExistsIsHonoured) {
  EXPECT_THAT(files_of("", "ALTER TABLE t DROP COLUMN IF EXISTS a"),
              ElementsAre(pre_deploy("WHEN undefined_column"), post_deploy("DROP COLUMN IF EXISTS a")));
  EXPECT_THAT(files_of("", "ALTER TABLE IF EXISTS t ALTER a SET NOT NULL"), ElementsAre());
  EXPECT_THAT(files_of("CREATE TABLE t (a int)", "ALTER TABLE t ADD IF NOT EXISTS a float8 DEFAULT random()"),
              ElementsAre());
  // The column may exist after all, and must then not be backfilled.
  EXPECT_THAT(files_of("", "ALTER TABLE t ADD IF NOT EXISTS a float8 DEFAULT random()").front(),
              pre_deploy("ADD COLUMN a "));
}

constexpr const char* kViewedTable = R"sql(CREATE TABLE t (id int, a int DEFAULT 1, b int NOT NULL);
CREATE VIEW v AS SELECT * FROM t; CREATE VIEW w AS SELECT id FROM v;)sql";

std::vector<std::string> files_around_views(const std::string& change, const SplitOptions& options = {}) {
  return files_of(
      kViewedTable,
      "DROP VIEW w; DROP VIEW v; " + change + "; CREATE VIEW v AS SELECT * FROM t; CREATE VIEW w AS SELECT id FROM v",
      options);
}

auto with_both_views(const std::string& text) {
  return AllOf(HasSubstr("DROP VIEW w"), HasSubstr("DROP VIEW v"), HasSubstr(text), HasSubstr("CREATE VIEW v"),
               HasSubstr("CREATE VIEW w"));
}

TEST(RecreatedViews, ChangeInTheTransactionThatSwapsTheirColumn) {
  const auto wider =
      files_around_views("ALTER TABLE t ALTER a DROP DEFAULT, ALTER a TYPE bigint, ALTER a SET DEFAULT 2");
  EXPECT_THAT(wider.front(), pre_deploy("relname::text = ANY (ARRAY['v', 'w']"));
  EXPECT_THAT(wider.back(), AllOf(pre_deploy("DROP DEFAULT"), with_both_views("RENAME COLUMN a_syzygy_new")));
  EXPECT_THAT(files_around_views("ALTER TABLE t ALTER b TYPE text", answering(Stage::kPostDeploy)).back(),
              AllOf(StartsWith("post_deploy"), with_both_views("RENAME COLUMN b_syzygy_new")));
}

TEST(RecreatedViews, LoseAColumnAfterTheDeployment) {
  EXPECT_THAT(files_around_views("ALTER TABLE t DROP b"),
              ElementsAre(pre_deploy("DROP NOT NULL"), AllOf(StartsWith("post_deploy"), with_both_views("DROP b"))));
}

TEST(RecreatedViews, GainAColumnBeforeTheDeployment) {
  const std::string before = "CREATE TABLE t (id int, a int); CREATE VIEW v AS SELECT id FROM t WHERE a > 0";
  EXPECT_THAT(files_of(before, "DROP VIEW v; ALTER TABLE t DROP a; CREATE VIEW v AS SELECT id, 1 AS n FROM t"),
              ElementsAre(AllOf(pre_deploy("DROP VIEW"), HasSubstr("CREATE VIEW")), post_deploy("DROP a")));
  // This one would get the column that awaits its drop.
  EXPECT_THAT(files_of(before, "DROP VIEW v; ALTER TABLE t DROP a; CREATE VIEW v AS SELECT *, 1 AS n FROM t"),
              refusal("would have to move after"));
}

TEST(RecreatedViews, AreAQuestionIfEachReleaseHasAColumnOfItsOwn) {
  EXPECT_THAT(files_around_views("ALTER TABLE t DROP a, ADD c int"), refusal("drops view v and recreates it"));
}

TEST(Renames, FollowTheConstraintsOnTheirNewName) {
  const auto files = files_of("CREATE TABLE t (a int, n int)",
                              "ALTER TABLE t RENAME a TO b; ALTER TABLE t ALTER n SET DEFAULT 1, ALTER b SET NOT NULL");
  ASSERT_GT(files.size(), 2U) << files.front();
  EXPECT_THAT(files.front(), pre_deploy("'omitted'"));  // NULL is still a value
  EXPECT_THAT(files, testing::Contains(post_deploy("CHECK (a IS NOT NULL)")));
  EXPECT_THAT(files.back(), AllOf(post_deploy("RENAME a TO b"), HasSubstr("t_a_not_null TO t_b_not_null")));
}

TEST(Renames, PassTheSameRenameInAnotherTable) {
  EXPECT_THAT(files_of("CREATE TABLE t (a int); CREATE TABLE u (a int)",
                       "ALTER TABLE t RENAME a TO b; ALTER TABLE u RENAME a TO b; CREATE INDEX i ON t (b)"),
              testing::Contains(pre_deploy("CONCURRENTLY i ON t (a)")));
}

TEST(UniqueIndexes, ChangePlacesUnlessAForeignKeyCouldUseEither) {
  const std::string change =
      "ALTER TABLE t ADD n int; CREATE UNIQUE INDEX i ON t (a); CREATE UNIQUE INDEX j ON t (a, n)";
  EXPECT_THAT(files_of("CREATE TABLE t (a int)", change),
              ElementsAre(pre_deploy("ADD n"), pre_deploy(" j "), post_deploy(" i ")));
}

TEST(Followers, OfAVarcharMustNotTreatItAsText) {
  const auto files_with = [](const std::string& dependent, const std::string& type) {
    return files_of("CREATE TABLE t (id int, c varchar(9)); " + dependent,
                    "ALTER TABLE t ALTER c TYPE " + type + " USING length(c)", answering(Stage::kPostDeploy));
  };
  for (const char* dependent : {"ALTER TABLE t ADD CHECK (c <> '')", "CREATE INDEX ON t (c, lower(c))"}) {
    EXPECT_THAT(files_with(dependent, "int"), refusal("treats the column as text")) << dependent;
    EXPECT_THAT(files_with(dependent, "text").front(), StartsWith("pre_deploy")) << dependent;
  }
  for (const char* dependent : {"CREATE INDEX ON t (c) WHERE c IS NOT NULL", "CREATE INDEX i ON t (id) INCLUDE (c)"})
    EXPECT_THAT(files_with(dependent, "int").front(), StartsWith("pre_deploy")) << dependent;
}

constexpr const char* kEnumTable = "CREATE TYPE e AS ENUM ('a', 'b'); CREATE TABLE t (k e, n int NOT NULL, x int)";
constexpr const char* kEnumReplacement = R"sql(CREATE TYPE e_new AS ENUM ('a');
UPDATE t SET k = 'a' WHERE k = 'b';
ALTER TABLE t ALTER k TYPE e_new USING k::text::e_new; DROP TYPE e; ALTER TYPE e_new RENAME TO e;)sql";

TEST(ReplacedEnums, AreRecognisedAmongOtherChangesOfTheirTable) {
  const auto files =
      files_of(kEnumTable,
               std::string(kEnumReplacement) + "ALTER TABLE t DROP x, ALTER n DROP NOT NULL, ALTER k SET DEFAULT 'a'",
               answering(Stage::kPostDeploy));
  EXPECT_THAT(files.front(), pre_deploy("n DROP NOT NULL"));
  EXPECT_THAT(files.back(), AllOf(post_deploy("RENAME COLUMN k_syzygy_new"), HasSubstr("SET DEFAULT 'a'")));
}

TEST(ReplacedEnums, AreRefusedWithAdviceIfThereIsADownMigration) {
  Migration migration;
  migration.up.text = kEnumReplacement;
  migration.down.emplace().text = "ALTER TYPE e ADD VALUE 'b'";
  const auto split = split_migration(migration, schema_after(kEnumTable), answering(Stage::kPostDeploy));
  ASSERT_FALSE(split);
  EXPECT_THAT(split.error().message, HasSubstr("cannot divide the down migration; remove that"));
}

TEST(Recipes, UnnamedObjectsGetTheServersNames) {
  const std::string table = "CREATE TABLE t (a int CHECK (a > 0), b int); CREATE INDEX ON t (a)";
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD CHECK (a < 9)").back(), HasSubstr("TO t_a_check1;"));
  EXPECT_THAT(files_of(table, "ALTER TABLE t ADD FOREIGN KEY (a, b) REFERENCES u").back(), HasSubstr("t_a_b_fkey;"));
  EXPECT_THAT(files_of(table, "CREATE INDEX ON t (a)").back(), HasSubstr(" t_a_idx1 "));
}

}  // namespace
}  // namespace syzygy::migration
