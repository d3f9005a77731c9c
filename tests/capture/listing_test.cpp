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

TEST(ToolStep, DoesNotOvertakeADeferredStepWhateverItDeclares) {
  const auto plan = plan_after_first(
      {"CREATE TABLE a (x int);", "DROP TABLE a;", std::string(kPreDeployTool) + "-- syzygy:depends none\n"},
      PlanStage::kPreDeploy);
  ASSERT_FALSE(plan);
  EXPECT_THAT(plan.error().message, testing::HasSubstr("because 3 is a tool step"));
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
