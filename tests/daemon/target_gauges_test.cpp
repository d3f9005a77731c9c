// The gauges that are summed over all targets.
#include "daemon/target_gauges.h"

#include <gtest/gtest.h>

#include <chrono>
#include <span>
#include <string>

#include "round/step.h"

namespace syzygy::daemon {
namespace {

constexpr Instant kGaugesStart{1'000'000};

// One process that cannot apply has completed the quorum.
engine::TargetState state_without_applier(const char* target) {
  engine::TargetState state;
  state.record.target = TargetName{target};
  state.record.revision = Revision{5};
  state.record.now = kGaugesStart;
  round::Member member;
  member.party = PartyName{"eu"};
  member.may_apply = false;
  member.joined_at = kGaugesStart;
  round::Round r;
  r.id = RoundId{"r1"};
  r.plan.steps = {Step{StepId{"0003"}, Direction::kUp, Stage::kPostDeploy, "aa", true}};
  r.effective.parties = 1;
  r.members = {member};
  state.record.rounds = {r};
  return state;
}

TEST(TargetGauges, ATargetIsStuckAfterTwoHoursWithoutAnUpdate) {
  TargetGauges gauges;
  gauges.see(state_without_applier("orders"));
  const TargetGauges::Totals early = gauges.totals(kGaugesStart + std::chrono::minutes{14});
  EXPECT_EQ(early.stuck_targets, 0U);
  EXPECT_EQ(early.waiting_parties, 1U);
  EXPECT_EQ(early.oldest_wait, std::chrono::minutes{14});
  EXPECT_EQ(gauges.totals(kGaugesStart + std::chrono::minutes{119}).stuck_targets, 0U);
  EXPECT_EQ(gauges.totals(kGaugesStart + std::chrono::hours{2}).stuck_targets, 1U);
}

TEST(TargetGauges, AnOverdueMigrationRequiresActionWithoutAnUpdate) {
  engine::TargetState state;
  state.record.target = TargetName{"orders"};
  state.record.epoch = "epoch";
  const Step drop{StepId{"0003"}, Direction::kUp, Stage::kPostDeploy, std::string(64, 'a'), true};
  round::Join vote;
  vote.request = {IncarnationId{"process"}, 1};
  vote.fresh_round = RoundId{"r1"};
  vote.party = PartyName{"eu"};
  vote.release = ReleaseName{"v42"};
  vote.plan = Plan{state.record.target, PlanStage::kPostDeploy, false, OnApplierLost::kStop, {drop}};
  vote.manifest = round::manifest_of(*vote.plan);
  vote.quorum = round::Quorum{2, {}};
  vote.vote_for = std::chrono::days{30};
  const round::Command command = vote;
  state.record = round::step(state.record, std::span(&command, 1), kGaugesStart, round::Settings{}).record;
  TargetGauges gauges;
  gauges.see(state);
  EXPECT_EQ(gauges.totals(kGaugesStart + std::chrono::days{2}).targets_requiring_action, 0U);
  EXPECT_EQ(gauges.totals(kGaugesStart + std::chrono::days{4}).targets_requiring_action, 1U);

  state.record.gate.paused = round::Waiver{};
  gauges.see(state);
  EXPECT_EQ(gauges.totals(kGaugesStart + std::chrono::days{4}).targets_requiring_action, 0U) << "a pause is not red";
}

TEST(TargetGauges, AFrozenTargetRequiresAction) {
  engine::TargetState state;
  state.record.revision = Revision{5};
  TargetGauges gauges;
  gauges.see(state);
  state.record = {};
  state.frozen = true;
  gauges.see(state);
  EXPECT_EQ(gauges.totals(kGaugesStart).targets_requiring_action, 1U);
}

TEST(TargetGauges, APauseIsNotAWait) {
  engine::TargetState state = state_without_applier("orders");
  state.record.gate.paused = round::Waiver{};
  TargetGauges gauges;
  gauges.see(state);
  const TargetGauges::Totals totals = gauges.totals(kGaugesStart + std::chrono::hours{1});
  EXPECT_EQ(totals.oldest_wait, Duration{0});
  EXPECT_EQ(totals.stuck_targets, 0U);
  EXPECT_EQ(totals.waiting_parties, 1U);
}

TEST(TargetGauges, SilentInstancesAreRecountedWithoutANewRevision) {
  engine::TargetState state = state_without_applier("orders");
  state.record.gate.presences.change()["lost"].silent = true;
  state.record.gate.presences.change()["live"].silent = false;
  TargetGauges gauges;
  gauges.see(state);
  gauges.see(state_without_applier("billing"));
  EXPECT_EQ(gauges.totals(kGaugesStart).silent_instances, 1U);
  EXPECT_EQ(gauges.with_silent_instances(), std::vector{TargetName{"orders"}});
  EXPECT_EQ(gauges.by_target(kGaugesStart).at(TargetName{"orders"}).silent_instances, 1U);
  EXPECT_EQ(gauges.by_target(kGaugesStart).at(TargetName{"billing"}).silent_instances, 0U);

  state.record.gate.presences.change().erase("lost");
  state.record.revision = Revision{4};
  gauges.see(state);
  EXPECT_EQ(gauges.totals(kGaugesStart).silent_instances, 1U) << "an older state is ignored";
  state.record.revision = Revision{5};
  gauges.see(state);
  EXPECT_EQ(gauges.totals(kGaugesStart).silent_instances, 0U);
}

}  // namespace
}  // namespace syzygy::daemon
