// The decisions of an elected process.
#include "applier/election.h"

#include <gtest/gtest.h>

namespace syzygy::applier {
namespace {

Plan plan_with(std::initializer_list<const char*> ids, PlanStage stage = PlanStage::kAll) {
  Plan plan;
  plan.stage = stage;
  for (const char* id : ids) plan.steps.push_back({.id = StepId{id}, .content = id});
  return plan;
}

migration::MigrationPlan pending_now(Plan plan, std::string first_deployment_reason = {}) {
  migration::MigrationPlan current;
  current.plan = std::move(plan);
  current.first_deployment_reason = std::move(first_deployment_reason);
  return current;
}

history::Snapshot history_with(std::initializer_list<const char*> ids) {
  history::Snapshot snapshot;
  for (const char* id : ids) snapshot.applied.emplace_back().step.id = StepId{id};
  return snapshot;
}

bool may_start(const Plan& agreed, const migration::MigrationPlan& current) {
  const Comparison result = check_against_pending(SuffixPending{0}, agreed, current, false);
  EXPECT_TRUE(result == Comparison{SuffixPending{0}} || std::holds_alternative<CannotResume>(result));
  return std::holds_alternative<SuffixPending>(result);
}

TEST(Election, ARoundStartsOnlyIfItIsAPrefixOfWhatIsPending) {
  const auto current = pending_now(plan_with({"1", "2"}));
  EXPECT_TRUE(may_start(plan_with({"1", "2"}), current));
  EXPECT_TRUE(may_start(plan_with({"1"}), current));
  EXPECT_FALSE(may_start(plan_with({"2"}), current));
  EXPECT_FALSE(may_start(plan_with({"1", "2", "3"}), current));
  EXPECT_FALSE(may_start(plan_with({"1", "2"}, PlanStage::kPreDeploy), current));

  Plan edited = plan_with({"1"});
  edited.steps[0].content = "edited";
  EXPECT_FALSE(may_start(edited, current));
}

TEST(Election, AFirstDeploymentIsAppliedWhole) {
  const auto first = pending_now(plan_with({"1", "2"}), "the database is empty");
  EXPECT_TRUE(may_start(plan_with({"1", "2"}), first));
  EXPECT_FALSE(may_start(plan_with({"1"}), first));
  EXPECT_FALSE(is_first_deployment(pending_now(plan_with({"1"}, PlanStage::kPostDeploy), "the database is empty")));
}

TEST(Election, OnlyTheHistoryDecidesOnceARoundHasStarted) {
  const Plan agreed = plan_with({"1", "2"});
  const auto other = pending_now(plan_with({"3"}));
  EXPECT_EQ(check_against_pending(SuffixPending{0}, agreed, other, true), Comparison{SuffixPending{0}});
  for (const Comparison& found : {Comparison{SuffixPending{1}}, Comparison{NothingPending{}}})
    EXPECT_EQ(check_against_pending(found, agreed, other, false), found);
}

TEST(Election, BehindAPoolerOnlyTransactionsAndBackfillsAreFenced) {
  const Target::Fencing pooled{false, "a pooler"};
  Plan plan = plan_with({"1", "2"});
  std::vector<migration::Migration> directory(1);
  directory[0].id = StepId{"2"};
  EXPECT_TRUE(can_fence(plan, directory, pooled));

  plan.steps[1].atomic = false;
  EXPECT_TRUE(can_fence(plan, directory, Target::Fencing{}));
  EXPECT_FALSE(can_fence(plan, directory, pooled));

  directory[0].up.backfill = migration::BackfillMarker{};
  EXPECT_TRUE(can_fence(plan, directory, pooled));
  EXPECT_FALSE(can_fence(plan, {}, pooled));

  plan.steps[1].direction = Direction::kDown;
  EXPECT_FALSE(can_fence(plan, directory, pooled));
  directory[0].down = directory[0].up;
  EXPECT_TRUE(can_fence(plan, directory, pooled));
}

TEST(Election, AnOutageDoesNotDisqualifyAProcess) {
  const Error outage = failure(ErrorCode::kUnavailable, "DATABASE_UNREACHABLE", "").error();
  EXPECT_FALSE(prepare_error_disqualifies(outage));
  EXPECT_FALSE(claim_error_disqualifies(outage));
  EXPECT_TRUE(prepare_error_disqualifies(failure(ErrorCode::kPermissionDenied, "DATABASE_REFUSED", "").error()));
  EXPECT_TRUE(claim_error_disqualifies(failure(ErrorCode::kFailedPrecondition, "TARGET_NAME_DIFFERS", "").error()));
  EXPECT_TRUE(claim_error_disqualifies(
      failure(ErrorCode::kFailedPrecondition, "DATABASE_REFUSED", "", {{"read_only", "true"}}).error()));
}

TEST(Election, AStatementWithAnUnknownOutcomeMayStillRun) {
  EXPECT_TRUE(statements_have_ended(Completed{}));
  EXPECT_TRUE(statements_have_ended(StepFailed{}));
  EXPECT_TRUE(statements_have_ended(ConnectionUnstable{}));
  EXPECT_FALSE(statements_have_ended(PartlyApplied{}));
  EXPECT_FALSE(statements_have_ended(Unsettled{}));
}

TEST(AppliedTally, CountsTheFirstPlanWhicheverPartyAppliesIt) {
  AppliedTally tally;
  tally.begin(plan_with({"1", "2", "3"}).steps);
  EXPECT_EQ(tally.count_except({}), 0U);

  tally.recount(plan_with({"2", "3"}).steps, history_with({"0", "1"}));
  EXPECT_EQ(tally.count_except({}), 1U);

  const Plan last = plan_with({"2", "3"});
  tally.add(last.steps);
  EXPECT_EQ(tally.count_except({}), 3U);
  EXPECT_EQ(tally.count_except(last.steps), 1U);
}

TEST(AppliedTally, ForgetsStepsThatAFailoverHasLost) {
  const Plan plan = plan_with({"1", "2"});
  AppliedTally tally;
  tally.begin(plan.steps);
  tally.add(plan.steps);
  tally.recount(plan_with({"2"}).steps, history_with({"1"}));
  EXPECT_EQ(tally.count_except({}), 1U);
}

}  // namespace
}  // namespace syzygy::applier
