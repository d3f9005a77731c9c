// Migrations whose statements do not agree on a stage by themselves: what the context and the project's settings make
// of them in plans, in split and in lint.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "migration/plan/plan.h"
#include "migration/rewrite/split.h"
#include "migration/rules/linter/linter.h"
#include "migration/schema/replay.h"
#include "migration/schema/types.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;

constexpr Stage kPre = Stage::kPreDeploy;
constexpr Stage kPost = Stage::kPostDeploy;
constexpr Stage kUnknown = Stage::kUnknown;

constexpr std::string_view kTables = R"sql(
CREATE TYPE mood AS ENUM ('sad', 'ok');
CREATE TABLE teams (id int PRIMARY KEY, org int);
CREATE TABLE users (id int PRIMARY KEY, email text, cents int, feeling mood, bio text NOT NULL, team int,
  CONSTRAINT users_team FOREIGN KEY (team) REFERENCES teams ON DELETE CASCADE);
GRANT SELECT, INSERT ON users TO app;
CREATE TABLE posts (id int, title text);
CREATE VIEW feed AS SELECT p.*, 1 AS rank FROM posts p JOIN teams USING (id);
CREATE FUNCTION page(day date, size int) RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION add_partition(name text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN EXECUTE 'CREATE TABLE ' || name; END $$;
)sql";

std::vector<Migration> directory(const std::string& sql) {
  std::vector<Migration> migrations(2);
  migrations[0].id = StepId{"1"};
  migrations[0].up = read_markers(Dialect::kPostgres, kTables, "1_a.sql").value().up;
  migrations[1].id = StepId{"2"};
  migrations[1].up = read_markers(Dialect::kPostgres, sql, "2_b.sql").value().up;
  return migrations;
}

PlannedStep planned(const std::string& sql, const StageRules& rules = {}, PlanStage stage = PlanStage::kAll) {
  PlanRequest request;
  request.target = decltype(request.target){"t"};
  request.stage = stage;
  request.stages = rules;
  return make_plan(directory(sql), {{StepId{"1"}, "", kPre}}, request).value().steps.at(0);
}

Stage stage_of(const std::string& sql, const StageRules& rules = {}) { return planned(sql, rules).decision.stage; }

StageRules with_data(Stage stage) {
  StageRules rules;
  rules.data = stage;
  return rules;
}

// The parts as "STAGE: TEXT", or the reason for the refusal.
std::vector<std::string> parts_of(const std::string& sql, const StageRules& rules = {}) {
  const std::vector<Migration> migrations = directory(sql);
  Schema before;
  replay(Dialect::kPostgres, statements_of(Dialect::kPostgres, migrations[0].up), before);
  SplitOptions options;
  options.stages = rules;
  const auto split = split_migration(migrations[1], before, options);
  if (!split) return {split.error().reason};
  std::vector<std::string> parts;
  for (const SplitPart& part : split->parts) parts.push_back(std::string(to_string(part.stage)) + ": " + part.up);
  return parts;
}

std::set<std::string> findings_of(const std::string& sql) {
  std::set<std::string> ids;
  for (const Finding& finding : lint(directory(sql), {false, true}, {}).findings) {
    if (finding.severity >= Severity::kWarning) ids.emplace(finding.rule->id);
  }
  return ids;
}

constexpr const char* kCleanup = "DELETE FROM teams WHERE org IS NULL; ALTER TABLE teams ALTER org SET NOT NULL;";

TEST(Context, ARecreatedViewRunsWhereItsColumnsServeBothReleases) {
  const auto stage_with = [](const std::string& query, const std::string& between = "") {
    return stage_of("DROP VIEW feed; " + between + "CREATE VIEW feed AS " + query);
  };
  EXPECT_EQ(stage_with("SELECT *, 2 AS rank FROM posts"), kPre);
  EXPECT_EQ(stage_with("SELECT id::bigint, title, 2 AS rank FROM posts"), kPre);
  EXPECT_EQ(stage_with("SELECT *, 2 AS rank FROM posts", "ALTER TABLE posts ADD body text;"), kPre);
  EXPECT_EQ(stage_with("SELECT *, 2 AS rank FROM posts", "ALTER TABLE posts DROP title;"), kPost);
  EXPECT_EQ(stage_with("SELECT * FROM posts UNION SELECT 1, ''"), kPost);
  EXPECT_EQ(stage_with("WITH teams AS (SELECT *, 2 AS rank FROM posts) SELECT teams.* FROM users, teams"), kPre);
  EXPECT_EQ(stage_with("SELECT j.* FROM (posts CROSS JOIN (SELECT 2 AS rank) AS r) AS j"), kPre);
  for (const char* query :
       {"SELECT teams.* FROM teams, posts", "SELECT * FROM elsewhere", "SELECT * FROM posts AS p (n)",
        "SELECT * FROM posts, generate_series(1, 2) AS rank", "SELECT *, 1 + 1 FROM posts"}) {
    EXPECT_EQ(stage_with(query), kUnknown) << query;
  }
  EXPECT_EQ(stage_of("DROP VIEW feed CASCADE; CREATE VIEW feed AS SELECT *, 2 AS rank FROM posts"), kUnknown);
  // Its stage is unknown in the plan hash of 0.8.0.
  EXPECT_EQ(planned("DROP VIEW feed; CREATE VIEW feed AS SELECT *, 2 AS rank FROM posts").step.stage, kUnknown);
}

TEST(Cleanup, FollowsTheConstraintThatItPrepares) {
  for (const char* sql :
       {kCleanup, "UPDATE teams SET org = 0 WHERE org IS NULL; ALTER TABLE teams ALTER org SET NOT NULL",
        "UPDATE users SET cents = 0 WHERE cents < 0; ALTER TABLE users ADD CHECK (cents >= 0)",
        "DELETE FROM users a USING users b WHERE a.email = b.email AND a.id > b.id; CREATE UNIQUE INDEX ON users "
        "(lower(email))",
        "DELETE FROM teams WHERE org NOT IN (SELECT id FROM users); ALTER TABLE teams ADD FOREIGN KEY (org) REFERENCES "
        "users"}) {
    EXPECT_EQ(stage_of(sql), kPost) << sql;
    EXPECT_EQ(stage_of(sql, with_data(kPre)), kPost) << sql;
  }
  StageRules early;
  early.new_constraint = kPre;
  EXPECT_EQ(stage_of("DELETE FROM users WHERE cents < 0; ALTER TABLE users ADD CHECK (cents >= 0)", early), kPre);
}

TEST(Cleanup, IsNotAnyChangeBesideAConstraint) {
  for (const char* sql :
       {"UPDATE users SET cents = cents * 100; ALTER TABLE users ADD CHECK (cents >= 0)",
        "UPDATE users SET cents = cents * 100 WHERE cents IS NOT NULL; ALTER TABLE users ADD CHECK (cents >= 0)",
        "UPDATE users SET email = '' WHERE cents < 0; ALTER TABLE users ADD CHECK (cents >= 0)",
        "DELETE FROM users WHERE id < 10; ALTER TABLE users ADD CHECK (cents >= 0)",
        "DELETE FROM users WHERE cents < 0; ALTER TABLE teams ADD CHECK (org >= 0)",
        "ALTER TABLE users ADD CHECK (cents >= 0) NOT VALID; DELETE FROM users WHERE cents < 0"}) {
    EXPECT_EQ(stage_of(sql), kUnknown) << sql;
  }
}

TEST(Cleanup, IsSplitOffWithItsUniqueIndex) {
  const std::string index = "CREATE UNIQUE INDEX one ON users (email);\n";
  const std::string added = "ALTER TABLE users ADD note text;\n";
  EXPECT_THAT(parts_of(added + "UPDATE users SET email = NULL WHERE email = '';\n" + index),
              ElementsAre("pre_deploy: " + added, StartsWith("post_deploy: UPDATE users"),
                          StartsWith("post_deploy: CREATE UNIQUE INDEX CONCURRENTLY")));
  EXPECT_THAT(parts_of(added + index),
              ElementsAre("pre_deploy: " + added, StartsWith("post_deploy: CREATE UNIQUE INDEX CONCURRENTLY")));
}

TEST(Cleanup, ThatSelectsMoreThanTheNullsIsNotSplitWithoutAnAnswer) {
  const std::string sql =
      "UPDATE teams SET org = 0 WHERE org IS NULL OR org < 5; ALTER TABLE teams ALTER org SET NOT NULL";
  EXPECT_EQ(stage_of(sql), kPost);
  EXPECT_THAT(parts_of(sql), ElementsAre("SPLIT_STAGE_NEEDED"));
}

TEST(Context, KeepsTheStagesAndPlanHashesOfReleasedClients) {
  StageRules fallback;
  fallback.fallback_all = kPre;
  EXPECT_EQ(planned(kCleanup, fallback).step.stage, kPre);
  EXPECT_EQ(planned(kCleanup).step.stage, kUnknown);
  EXPECT_EQ(planned(kCleanup, {}, PlanStage::kPostDeploy).step.stage, kPost);
  // Where the fallback decides otherwise, split must record the stage that it assumed.
  const std::string unvalidated =
      "DELETE FROM teams WHERE org < 0; ALTER TABLE teams ADD FOREIGN KEY (org) REFERENCES users NOT VALID;";
  EXPECT_THAT(parts_of(unvalidated), IsEmpty());
  EXPECT_THAT(parts_of(unvalidated, fallback), ElementsAre(StartsWith("post_deploy: DELETE")));
}

TEST(Context, AForeignKeyWaitsForTheOneThatItReplaces) {
  EXPECT_EQ(stage_of("ALTER TABLE users DROP CONSTRAINT users_team, ADD CONSTRAINT users_team FOREIGN KEY (team) "
                     "REFERENCES teams"),
            kPost);
}

TEST(DataSetting, DecidesOnlyForChangesToRows) {
  const std::string update = "UPDATE users SET cents = 1 WHERE id = 1;";
  EXPECT_THAT(planned(update).decision.question.value().message, HasSubstr("set [stages] data"));
  for (const Stage stage : {kPre, kPost}) {
    EXPECT_EQ(planned(update, with_data(stage)).step.stage, stage);
    EXPECT_EQ(stage_of("CREATE FUNCTION pg_temp.one() RETURNS int LANGUAGE sql AS 'SELECT 1';"
                       "UPDATE users SET cents = pg_temp.one()",
                       with_data(stage)),
              stage);
    for (const char* sql : {"TRUNCATE users", "DELETE FROM users", "SELECT add_partition('p')",
                            "ALTER TABLE users ADD a int; UPDATE users SET a = 1, cents = 2",
                            "ALTER TABLE users ADD a int; DELETE FROM users WHERE a IS NULL"}) {
      EXPECT_EQ(stage_of(sql, with_data(stage)), kUnknown) << sql;
    }
  }
  EXPECT_EQ(stage_of(update + "DROP TABLE teams", with_data(kPre)), kUnknown);
  EXPECT_EQ(stage_of("CREATE TABLE copy (id int); INSERT INTO copy SELECT id FROM users", with_data(kPost)), kPre);
  StageRules both = with_data(kPost);
  both.fallback_all = kPre;
  EXPECT_EQ(stage_of(update, both), kPost);
}

TEST(DataSetting, KeepsAWorkTableWithTheChangeThatReadsIt) {
  const std::string made = "CREATE TABLE kept (id int);\n";
  const std::string copy = "INSERT INTO kept SELECT id FROM users WHERE cents = 0;\n";
  const std::string remove =
      "DO $$ BEGIN IF EXISTS (SELECT FROM kept WHERE id = 1) THEN RAISE 'in use'; END IF; END $$;\n"
      "DELETE FROM users USING kept WHERE users.id = kept.id;\n";
  EXPECT_THAT(parts_of(made + copy + remove, with_data(kPost)),
              ElementsAre("pre_deploy: " + made, "post_deploy: " + copy + remove));
}

TEST(DataSetting, DoesNotMoveAColumn) {
  for (const Stage stage : {kPre, kPost}) {
    EXPECT_THAT(
        parts_of("ALTER TABLE users ADD org int; UPDATE users SET org = teams.org FROM teams WHERE teams.id = team;"
                 "ALTER TABLE users DROP team;",
                 with_data(stage)),
        ElementsAre("SPLIT_STAGE_NEEDED"));
  }
}

TEST(FunctionSetting, DecidesForCallsOfThatFunction) {
  const std::string sql = "CREATE TABLE t (a int); SELECT add_partition('t');";
  EXPECT_THAT(planned(sql).decision.question.value().message, HasSubstr("[stages.function] \"add_partition\""));
  StageRules rules;
  rules.functions["add_partition"] = kPre;
  EXPECT_EQ(stage_of(sql, rules), kPre);
  EXPECT_EQ(stage_of("DO $$ BEGIN PERFORM public.add_partition('t'); END $$", rules), kPre);
  EXPECT_EQ(stage_of("SELECT other.add_partition('t')", rules), kUnknown);
  EXPECT_EQ(stage_of("SELECT add_partition('t'), unheard_of()", rules), kUnknown);
  // The call may create what the DROP names.
  EXPECT_THAT(parts_of("DROP TABLE teams; SELECT add_partition('teams');", rules), ElementsAre("SPLIT_ORDER"));
}

std::string replacing_page(const std::string& parameters, const std::string& result = "int") {
  return "DROP FUNCTION page(date, int);\nCREATE FUNCTION page(" + parameters + ") RETURNS " + result +
         " LANGUAGE plpgsql AS $$ BEGIN EXECUTE 'SELECT ' || day; END $$;\n";
}

TEST(Overloads, OneThatAcceptsTheSameCallsIsAReplacement) {
  EXPECT_EQ(stage_of(replacing_page("day date, size int")), kPre);
  EXPECT_EQ(stage_of(replacing_page("day date, size int, fill int DEFAULT 1")), kPre);
  EXPECT_EQ(stage_of(replacing_page("day date, size int", "text")), kUnknown);
  EXPECT_EQ(stage_of(replacing_page("day date, rows int")), kUnknown);
  EXPECT_EQ(stage_of(replacing_page("day date, size int, fill int")), kUnknown);
  EXPECT_EQ(stage_of("REVOKE ALL ON FUNCTION page FROM PUBLIC;" + replacing_page("day date, size int")), kUnknown);
  EXPECT_EQ(stage_of("-- syzygy:no-transaction\n" + replacing_page("day date, size int")), kUnknown);
  // Side by side, the two would make old code's calls ambiguous.
  const std::string replacement = replacing_page("day date, size int, fill int DEFAULT 1");
  EXPECT_THAT(parts_of(replacement + "DROP TABLE users;\n"),
              ElementsAre("pre_deploy: " + replacement, "post_deploy: DROP TABLE users;\n"));
}

TEST(Overloads, CoexistOnlyIfNoCallFitsBoth) {
  for (const char* parameters : {"day date, size int, fill int", "day date"}) {
    EXPECT_THAT(parts_of(replacing_page(parameters)),
                ElementsAre(StartsWith("pre_deploy: CREATE FUNCTION"), StartsWith("post_deploy: DROP FUNCTION")));
  }
  // An untyped argument would fit both, so split asks in which stage to replace the function.
  EXPECT_THAT(parts_of(replacing_page("day date, size bigint")), ElementsAre("SPLIT_STAGE_NEEDED"));
  for (const char* parameters : {"day date, size text DEFAULT ''", "day date, VARIADIC sizes int[]"}) {
    EXPECT_THAT(parts_of(replacing_page(parameters)), ElementsAre("SPLIT_ORDER")) << parameters;
  }
}

constexpr const char* kEnumBlock = R"sql(BEGIN;
CREATE TYPE mood_new AS ENUM ('ok', 'sad');
ALTER TABLE users ALTER feeling TYPE mood_new USING (feeling::text::mood_new);
ALTER TYPE mood RENAME TO mood_old;
ALTER TYPE mood_new RENAME TO mood;
ALTER TABLE users ADD note text;
DROP TYPE mood_old;
COMMIT;
)sql";

TEST(OwnTransactions, AreKeptWholeAndCutBetween) {
  const std::string block = kEnumBlock;
  EXPECT_THAT(parts_of(block + "ALTER TABLE users DROP bio;\n"),
              ElementsAre("pre_deploy: " + block, HasSubstr("bio DROP NOT NULL"),
                          "post_deploy: ALTER TABLE users DROP bio;\n"));
  EXPECT_THAT(parts_of(block + "ALTER TABLE users ADD a int;"), IsEmpty());
  EXPECT_THAT(parts_of("ALTER TABLE users DROP email;\n" + block), ElementsAre("SPLIT_ORDER"));
  EXPECT_THAT(parts_of("BEGIN; COMMENT ON TABLE users IS 'x'; COMMIT; BEGIN; ALTER TABLE users DROP email; COMMIT;"),
              IsEmpty());
  EXPECT_THAT(parts_of("BEGIN; ALTER TABLE users ADD a int; UPDATE users SET a = 1; COMMIT; ALTER TABLE users ALTER a "
                       "SET NOT NULL;"),
              ElementsAre("TRANSACTION_CONTROL"));
  EXPECT_THAT(parts_of("BEGIN; ALTER TABLE users ADD a int, DROP email; COMMIT; ANALYZE users;"),
              ElementsAre("TRANSACTION_CONTROL"));
}

// Otherwise `migrate` would send the author to `split`, which would have nothing to do.
TEST(OwnTransactions, AreRefusedIfOnlyTheWholeFileLacksAStage) {
  const std::string replaces =
      "BEGIN; ALTER TABLE u ADD CONSTRAINT k CHECK (a > 1) NOT VALID; ALTER TABLE t DROP CONSTRAINT k; COMMIT;\n"
      "BEGIN; ALTER TABLE t ADD CONSTRAINT k CHECK (a > 1) NOT VALID; COMMIT;\n";
  EXPECT_THAT(parts_of(replaces), ElementsAre("TRANSACTION_CONTROL"));
  EXPECT_THAT(parts_of("-- syzygy:stage post_deploy\n" + replaces), IsEmpty());
}

TEST(Backfill, IsPostDeployAndNotReportedAsUnbatched) {
  const std::string update = "UPDATE users SET cents = 0 WHERE cents IS NULL;";
  const std::string marked = "-- syzygy:backfill\n" + update;
  EXPECT_EQ(stage_of(marked, with_data(kPre)), kPost);
  EXPECT_EQ(stage_of("-- syzygy:stage pre_deploy\n" + marked), kPre);
  EXPECT_THAT(findings_of(marked), IsEmpty());
  EXPECT_THAT(parts_of(marked), IsEmpty());
  const auto advice = [](const std::string& sql) {
    return lint(directory("-- syzygy:stage post_deploy\n" + sql + "\n-- syzygy:down\n"), {false, true}, {}).findings;
  };
  const auto recommends = testing::Field(&Finding::safe, HasSubstr("-- syzygy:backfill\n"));
  EXPECT_THAT(advice(update), Contains(testing::Field(&Finding::safe, HasSubstr(marked))));
  EXPECT_THAT(advice("UPDATE users SET cents = 0 WHERE cents IS NULL RETURNING id;"), Not(Contains(recommends)));
}

TEST(NetEffect, OfATransactionRaisesNoAlarm) {
  const std::string revoke = "REVOKE ALL ON users FROM app;";
  const std::string grant = "GRANT SELECT, INSERT ON users TO app;";
  EXPECT_THAT(findings_of(revoke + grant), IsEmpty());
  EXPECT_EQ(stage_of(revoke + grant), kPre);
  EXPECT_THAT(findings_of("-- syzygy:no-transaction\n" + revoke + grant), Contains("revoke"));
  EXPECT_THAT(findings_of("REVOKE ALL ON teams FROM app; GRANT SELECT ON teams TO app"), Contains("revoke"));
  const std::string add = "ALTER TYPE mood ADD VALUE 'x';";
  const std::string use = "ALTER TABLE users ALTER feeling SET DEFAULT 'x';";
  EXPECT_THAT(findings_of("BEGIN;" + add + "COMMIT; BEGIN;" + use + "COMMIT"), IsEmpty());
  EXPECT_THAT(findings_of(add + "BEGIN;" + use + "COMMIT"), IsEmpty());
  EXPECT_THAT(findings_of(add + "COMMIT;" + use), IsEmpty());
  EXPECT_THAT(findings_of("CREATE TABLE parcels (id bigint);" + add + "COMMIT;" + use), ElementsAre("not-atomic"));
  EXPECT_THAT(findings_of("BEGIN;" + add + use + "COMMIT; ANALYZE users"), Contains("enum-value-in-use"));
}

// The sums that make a type change independent of the number of partitions must follow every change to one.
TEST(Partitions, AreCountedAsTheyChange) {
  Schema schema;
  const auto work_after = [&](const std::string& sql) {
    replay(Dialect::kPostgres, split_statements(Dialect::kPostgres, sql, ""), schema);
    return type_work(schema, analyze_statement(Dialect::kPostgres, "ALTER TABLE t ALTER v TYPE text").actions.front(),
                     false);
  };
  constexpr TypeWork kScans = TypeWork::kPartitions;
  constexpr TypeWork kFree = TypeWork::kNone;
  EXPECT_EQ(work_after("CREATE TABLE t (k int, v varchar(9)) PARTITION BY LIST (k);"
                       "CREATE TABLE a PARTITION OF t (CONSTRAINT c CHECK (v > '')) FOR VALUES IN (1)"),
            kScans);
  EXPECT_EQ(work_after("ALTER TABLE a DROP CONSTRAINT c; CREATE INDEX plain ON a (v)"), kFree);
  EXPECT_EQ(work_after("CREATE INDEX i ON a (lower(v))"), kScans);
  EXPECT_EQ(work_after("ALTER TABLE a RENAME TO b; ALTER TABLE t RENAME TO u; ALTER TABLE u RENAME TO t"), kScans);
  EXPECT_EQ(work_after("DROP INDEX i; ALTER TABLE b ADD CONSTRAINT c CHECK (v > '') NOT VALID"), kFree);
  EXPECT_EQ(work_after("ALTER TABLE b VALIDATE CONSTRAINT c"), kScans);
  EXPECT_EQ(work_after("ALTER TABLE t DETACH PARTITION b"), kFree);
  EXPECT_EQ(work_after("ALTER TABLE t ATTACH PARTITION b FOR VALUES IN (1)"), kScans);
  EXPECT_EQ(work_after("DROP TABLE b"), kFree);
}

}  // namespace
}  // namespace syzygy::migration
