// The order of tool steps in a plan, and what the tool's history table lists.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/join.h"
#include "history/captured_table.h"
#include "history/record_ahead.h"
#include "migration/source/formats.h"

namespace syzygy::history {
namespace {

using testing::ElementsAre;

// Migration N has the number N and the ID rN, which replaces the previous one.
std::vector<migration::Migration> chain_of(const std::vector<std::string>& texts) {
  migration::Listing listing;
  for (std::size_t n = 1; n <= texts.size(); ++n) {
    const std::string name = std::to_string(n) + "_m.sql";
    const std::string replaces = n == 1 ? "" : " replaces 'r" + std::to_string(n - 1) + "'";
    listing.files.push_back(
        {name, name, "-- syzygy:record v id='r" + std::to_string(n) + "'" + replaces + "\n" + texts[n - 1], {}});
  }
  return migration::read_listing(listing, {}).value();
}

Snapshot snapshot_with(const std::string& head, const std::vector<std::string>& applied) {
  Snapshot snapshot;
  snapshot.captured = CapturedTable{{"", "v", "id"}, true, {head}};
  for (const std::string& id : applied) snapshot.applied.emplace_back().step.id = StepId{id};
  return snapshot;
}

constexpr const char* kPreDeployTool = "-- syzygy:tool\n-- syzygy:stage pre_deploy\n";

Result<migration::MigrationPlan> plan_after_first(const std::vector<std::string>& texts, PlanStage stage) {
  migration::PlanRequest request;
  request.target = TargetName{"t"};
  request.stage = stage;
  request.backfills.emplace();
  return migration::make_plan(chain_of(texts), {{StepId{"1"}, "", Stage::kPreDeploy}}, request);
}

// Why the last migration cannot run before the post-deploy one; empty if it can.
std::string refusal_to_pass(const std::string& deferred, const std::string& last) {
  const auto plan = plan_after_first(
      {"CREATE TABLE a (x int, y int);", "-- syzygy:stage post_deploy\n" + deferred, last}, PlanStage::kPreDeploy);
  if (plan) {
    EXPECT_THAT(plan->steps, ElementsAre(testing::Field(&migration::PlannedStep::tool_id, "r3")));
    return {};
  }
  EXPECT_THAT(plan.error().message, testing::Not(testing::HasSubstr("stages_after")));
  return plan.error().message;
}

TEST(ToolStep, ThatChangesNoSchemaPassesStepsThatChangeNoRows) {
  const std::string loop = std::string(kPreDeployTool) + "/* read */ SELECT * FROM a;\nINSERT INTO a VALUES (1);";
  for (const char* deferred : {"ALTER TABLE a DROP y", "ALTER TABLE a ADD CHECK (x > 0)", "CREATE INDEX ON a (x)"})
    EXPECT_EQ(refusal_to_pass(deferred, loop), "") << deferred;
}

TEST(ToolStep, OtherwiseNeedsItsDependenciesDeclared) {
  for (const auto& [deferred, sql] : {std::pair{"UPDATE a SET x = 1", ""},
                                      {"TRUNCATE a", ""},
                                      {"CALL clean_up()", ""},
                                      {"ALTER TABLE a ALTER x TYPE numeric", ""},
                                      {"ALTER TABLE a DROP y, ADD y text", ""},
                                      {"DROP TABLE a", "CREATE TABLE b ()"}}) {
    SCOPED_TRACE(deferred);
    const std::string tool = std::string(kPreDeployTool) + sql;
    EXPECT_THAT(refusal_to_pass(deferred, tool), testing::HasSubstr("add -- syzygy:depends none to 3_m.sql"));
    EXPECT_EQ(refusal_to_pass(deferred, "-- syzygy:depends none\n" + tool), "");
    EXPECT_THAT(refusal_to_pass(deferred, "-- syzygy:depends 2\n" + tool), testing::HasSubstr("declared by"));
  }
}

TEST(ToolStep, OfAToolWithOneHeadIsPassedByNothing) {
  for (const std::string later : {kPreDeployTool, "CREATE TABLE b ()"}) {
    EXPECT_THAT(refusal_to_pass("-- syzygy:tool\n", "-- syzygy:depends none\n" + later),
                testing::HasSubstr("no migration can pass a pending tool step"));
  }
}

TEST(ToolStep, NeverPassesAPreDeployStep) {
  EXPECT_FALSE(plan_after_first({"CREATE TABLE a (x int);", "CREATE INDEX ON a (x);",
                                 "-- syzygy:tool\n-- syzygy:stage post_deploy\n-- syzygy:depends none\n"},
                                PlanStage::kPostDeploy));
}

TEST(ToolStep, WaitsForABackgroundBackfillAndHoldsBackWhatFollows) {
  const auto plan =
      plan_after_first({"CREATE TABLE a (x int PRIMARY KEY, y int);",
                        "-- syzygy:backfill background\nUPDATE a SET y = 1;", kPreDeployTool, "CREATE TABLE b ();"},
                       PlanStage::kAll);
  ASSERT_TRUE(plan) << plan.error().message;
  EXPECT_EQ(plan->steps.size(), 1U);
  EXPECT_EQ(plan->waiting.size(), 2U);
}

TEST(Listing, EndsBeforeAPendingToolStep) {
  const auto directory = known_steps(chain_of({"", "", kPreDeployTool, ""}));
  const Snapshot snapshot = snapshot_with("r1", {"1"});
  const ListingChange change = plan_listing(*snapshot.captured, StepStates(snapshot), directory, {4});
  EXPECT_THAT(change.recorded, ElementsAre(StepId{"2"}));
  ASSERT_EQ(change.queries.size(), 2U);
  EXPECT_THAT(change.queries[0].params, ElementsAre("r1"));
  EXPECT_THAT(change.queries[1].sql, testing::HasSubstr("select 'r2'"));
}

// ---- a tool that records each migration

constexpr const char* kPostDeployTool = "-- syzygy:tool\n-- syzygy:stage post_deploy\n";
constexpr const char* kCleanUp = "/* read */ SELECT * FROM a;\nDELETE FROM a WHERE x IS NULL;";

// The first creates the tables a and b. The second is a post-deploy tool step.
std::vector<migration::Migration> rails_directory(const std::string& program, std::vector<std::string> later) {
  later.insert(later.begin(),
               {"CREATE TABLE a (x int, y int); CREATE TABLE b (id int PRIMARY KEY);", kPostDeployTool + program});
  migration::Listing listing;
  for (std::size_t n = 1; n <= later.size(); ++n) {
    const std::string name = std::to_string(n) + "_m.sql";
    listing.files.push_back(
        {name, name, "-- syzygy:record schema_migrations version='" + std::to_string(n) + "'\n" + later[n - 1], {}});
  }
  return migration::read_listing(listing, {}).value();
}

// Empty if all the later migrations pass the program.
std::string why_behind(const std::string& program, const std::vector<std::string>& later, bool runs_one = true) {
  migration::PlanRequest request;
  request.target = TargetName{"t"};
  request.stage = PlanStage::kPreDeploy;
  request.tool_runs_one_migration = runs_one;
  const auto plan =
      migration::make_plan(rails_directory(program, later), {{StepId{"1"}, "", Stage::kPreDeploy}}, request);
  if (!plan) return plan.error().message;
  EXPECT_EQ(plan->steps.size(), later.size());
  EXPECT_THAT(plan->held_back, ElementsAre(testing::Field(&migration::HeldBack::id, StepId{"2"})));
  return {};
}

std::string before_deployment(const std::string& sql) { return "-- syzygy:stage pre_deploy\n" + sql; }

TEST(PendingToolStep, IsPassedByAdditions) {
  for (const char* sql :
       {"ALTER TABLE a ADD z text", "ALTER TABLE a ADD z int NOT NULL DEFAULT 0", "CREATE INDEX ON a (x)",
        "CREATE TABLE c (id int REFERENCES b); CREATE UNIQUE INDEX ON c (id)", "CREATE VIEW v AS SELECT x FROM a",
        "ALTER TABLE a ADD z int; CREATE UNIQUE INDEX ON a (x, z)", "CREATE TYPE mood AS ENUM ('ok')",
        "CREATE TABLE c (id int); COMMENT ON TABLE c IS 'new'", "ALTER TABLE a ADD z int CHECK (z > 0)"})
    EXPECT_EQ(why_behind(kCleanUp, {sql}), "") << sql;
  EXPECT_EQ(
      why_behind(kCleanUp, {"ALTER TABLE a ADD z int",
                            before_deployment("ALTER TABLE a ADD CONSTRAINT k FOREIGN KEY (z) REFERENCES b NOT VALID"),
                            before_deployment("ALTER TABLE a VALIDATE CONSTRAINT k")}),
      "");
}

TEST(PendingToolStep, HoldsUpWhatMayNeedItsRowsUnlessThatIsDeclared) {
  for (const char* sql :
       {"CREATE UNIQUE INDEX ON a (x)", "ALTER TABLE a ADD FOREIGN KEY (x) REFERENCES b", "UPDATE b SET id = 1",
        "ALTER TABLE a ALTER x SET NOT NULL", "CREATE TABLE c AS SELECT * FROM a", "ALTER TABLE a DROP y", "CALL f()",
        "ALTER TABLE a ADD z int DEFAULT 1 REFERENCES b", "ALTER TABLE a ADD z int CHECK (x IS NOT NULL)",
        "ALTER TABLE a ADD z int DEFAULT 1; CREATE UNIQUE INDEX ON a (x, z)",
        "CREATE TABLE IF NOT EXISTS a (x int); CREATE UNIQUE INDEX ON a (x)", "-- syzygy:tool\n"}) {
    SCOPED_TRACE(sql);
    EXPECT_THAT(why_behind(kCleanUp, {before_deployment(sql)}),
                testing::AllOf(testing::HasSubstr("add -- syzygy:depends none to 3_m.sql"),
                               testing::HasSubstr("--to 2 --hold 0")));
    EXPECT_EQ(why_behind(kCleanUp, {"-- syzygy:depends none\n" + before_deployment(sql)}), "");
    EXPECT_THAT(why_behind(kCleanUp, {"-- syzygy:depends 2\n" + before_deployment(sql)}),
                testing::HasSubstr("declared by"));
  }
  EXPECT_THAT(why_behind(kCleanUp, {before_deployment("ALTER TABLE a RENAME TO c")}),
              testing::AllOf(testing::HasSubstr("renames"), testing::Not(testing::HasSubstr("syzygy:depends"))));
}

TEST(PendingToolStep, HoldsUpAnAdditionThatMeetsItsSql) {
  for (const auto& [program, sql] : {std::pair{"CREATE TABLE c (id int PRIMARY KEY)", "ALTER TABLE c ADD z int"},
                                     {"CREATE TABLE c (id int PRIMARY KEY)", "CREATE TABLE d (id int REFERENCES c)"},
                                     {"ALTER TABLE a ADD z int", "CREATE INDEX ON a (z)"},
                                     {"INSERT INTO b SELECT * FROM a", "ALTER TABLE a ADD z int"},
                                     {"CALL create_tables()", "ALTER TABLE c ADD z int"}})
    EXPECT_THAT(why_behind(program, {before_deployment(sql)}), testing::HasSubstr("depends on 2")) << sql;
  EXPECT_EQ(why_behind("CREATE TABLE c ()", {"ALTER TABLE a ADD z int"}), "");
}

TEST(PendingToolStep, HoldsUpAForeignKeyThatItsTruncateWouldMeet) {
  for (const char* sql :
       {"ALTER TABLE a ADD z int REFERENCES b", "CREATE TABLE c (id int REFERENCES b)",
        "CREATE TABLE c (id int UNIQUE REFERENCES b)", "CREATE TABLE c (id int, FOREIGN KEY (id) REFERENCES b)",
        "ALTER TABLE a ADD z int; ALTER TABLE a ADD FOREIGN KEY (z) REFERENCES b"}) {
    SCOPED_TRACE(sql);
    EXPECT_THAT(why_behind("TRUNCATE b", {before_deployment(sql)}), testing::HasSubstr("TRUNCATE of table b"));
    EXPECT_THAT(why_behind("TRUNCATE a CASCADE", {before_deployment(sql)}), testing::HasSubstr("TRUNCATE of table a"));
    EXPECT_EQ(why_behind("TRUNCATE a", {before_deployment(sql)}), "");
  }
  EXPECT_EQ(why_behind("TRUNCATE b CASCADE", {"ALTER TABLE b ADD z int"}), "");
}

TEST(PendingToolStep, HoldsUpADefaultThatNeedsItsSequence) {
  const std::string sql = "CREATE TABLE c (id int DEFAULT nextval('tickets'))";
  EXPECT_THAT(why_behind("CREATE SEQUENCE tickets", {sql}), testing::HasSubstr("may use sequence tickets"));
  EXPECT_EQ(why_behind("CREATE SEQUENCE invoices", {sql}), "");
}

TEST(PendingToolStep, IsPassedByNothingIfItsCommandMayRunOthers) {
  EXPECT_THAT(why_behind(kCleanUp, {"-- syzygy:depends none\nCREATE TABLE c ()"}, false), testing::HasSubstr("run_to"));
}

// The rows that the goal adds and removes in a directory of four migrations, as "+3 -2".
std::string rows_changed(const std::vector<std::string>& listed, const std::vector<std::string>& applied,
                         const ListingGoal& goal, bool is_interrupted = false) {
  Snapshot snapshot = snapshot_with("", applied);
  snapshot.captured = CapturedTable{{"", "schema_migrations", "version"}, true, listed};
  if (is_interrupted) snapshot.begun.emplace_back().id = StepId{"2"};
  const auto directory = known_steps(rails_directory(kCleanUp, {"", ""}));
  const ListingChange change = plan_listing(*snapshot.captured, StepStates(snapshot), directory, goal);
  EXPECT_THAT(change.recorded, testing::Not(testing::Contains(StepId{"2"})));
  std::string rows;
  for (const db::Query& query : change.queries)
    append_item(rows, " ",
                query.params.empty() ? "+" + query.sql.substr(query.sql.size() - 3, 1) : "-" + query.params[0]);
  return rows;
}

TEST(Listing, LeavesAGapOnlyForAStepThatRuns) {
  EXPECT_EQ(rows_changed({"1"}, {"1"}, {4}), "");
  EXPECT_EQ(rows_changed({"1"}, {"1", "3"}, {4}), "+3");
  EXPECT_EQ(rows_changed({"1"}, {"1"}, {.count = 4, .begins = true}), "+3 +4");
  EXPECT_EQ(rows_changed({"1"}, {"1"}, {.count = 2, .begins = true}), "");
}

TEST(Listing, ForgetsARevertedToolStepButNotAnInterruptedOne) {
  EXPECT_EQ(rows_changed({"1", "2", "3"}, {"1", "3"}, {1, true}), "-2");
  EXPECT_EQ(rows_changed({"1", "2", "3"}, {"1"}, {1, true}, true), "-3");
}

TEST(Listing, TellsItsOwnRowsFromThoseOfTheTool) {
  const auto directory = known_steps(chain_of({"", "", ""}));
  Snapshot snapshot = snapshot_with("r3", {"1"});
  snapshot.recorded_ahead = {StepId{"2"}};
  EXPECT_THAT(captured_drift(snapshot, directory).applied, ElementsAre(testing::Field(&KnownStep::id, StepId{"3"})));
  EXPECT_THAT(captured_drift(snapshot_with("r1", {"1", "2"}), directory).reverted, ElementsAre(StepId{"2"}));
}

TEST(Listing, LeavesTheHeadOfANewerReleaseAlone) {
  const auto directory = known_steps(chain_of({"", ""}));
  Snapshot snapshot = snapshot_with("r9", {"1"});
  EXPECT_TRUE(refuses_unknown_head(snapshot, directory));
  snapshot.recorded_ahead = {StepId{"2"}};
  EXPECT_FALSE(refuses_unknown_head(snapshot, directory));
  EXPECT_TRUE(captured_drift(snapshot, directory).empty());
  EXPECT_TRUE(plan_listing(*snapshot.captured, StepStates(snapshot), directory, {2}).empty());
}

}  // namespace
}  // namespace syzygy::history
