// The order of tool steps in a plan, and what the tool's history table lists.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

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

TEST(ToolStep, IsPassedByNothing) {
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
