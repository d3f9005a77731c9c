// The applier's loop against a fake database that loses connections on command.
#include "applier/applier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

namespace syzygy::applier {
namespace {

using testing::ElementsAre;

// What happens to one call of apply_step().
enum class Fault : std::uint8_t {
  kNone,
  kCommitLost,  // the COMMIT never arrives
  kReplyLost,   // the COMMIT arrives, but its reply does not
  kHalfDone,    // a non-transactional step is cut off
  kFailover,    // the connection moves to a standby that has none of this run
  kTakenOver,   // the COMMIT is lost, and another process claims the target
  kServerDown,  // and stays down
  kHistoryGap,  // the reply is lost, and the first step has disappeared
};

class FakeTarget : public StepTarget {
 public:
  std::deque<Fault> faults;
  std::vector<std::string> commits;  // every one that took effect
  std::vector<Step> history;
  std::vector<ApplyOptions> calls;
  Duration settle_max{0};
  bool connected = true;

  bool is_connected() override { return connected; }

  ApplyResult apply_step(const history::RunInfo&, const migration::PlannedStep& step, const ApplyOptions& options,
                         const OnProgress&, std::stop_token) override {
    calls.push_back(options);
    if (options.predecessor && !has(*options.predecessor)) return Changed{"the previous step is missing"};
    fault_ = faults.empty() ? Fault::kNone : faults.front();
    if (!faults.empty()) faults.pop_front();
    if (fault_ == Fault::kFailover || fault_ == Fault::kHistoryGap) history.clear();
    if (fault_ == Fault::kNone || fault_ == Fault::kReplyLost || fault_ == Fault::kHistoryGap) {
      commits.push_back(step.step.id.value);
      history.push_back(step.step);
      outcome_written_ = options.last;
    }
    if (fault_ == Fault::kNone) return Applied{Duration{1}, options.last};
    return Lost{unreachable()};
  }

  SettleResult settle(const history::RunInfo&, const Step& step, Duration wait_max, const OnProgress&,
                      std::stop_token stop) override {
    settle_max = wait_max;
    if (stop.stop_requested()) return SettleCancelled{};
    if (fault_ == Fault::kServerDown) return unreachable();
    Settled settled;
    settled.what = has(step) ? Settled::What::kApplied : Settled::What::kNotApplied;
    if (fault_ == Fault::kHalfDone) settled.what = Settled::What::kBegun;
    if (fault_ == Fault::kTakenOver) settled.what = Settled::What::kFencedOut;
    settled.snapshot.claim.token = Token{9};
    for (const Step& row : history) settled.snapshot.applied.emplace_back().step = {row.id, row.content, row.stage};
    if (outcome_written_) settled.snapshot.outcome.emplace();
    return settled;
  }

 private:
  static Error unreachable() { return failure(ErrorCode::kUnavailable, "DATABASE_UNREACHABLE", "cut").error(); }
  [[nodiscard]] bool has(const Step& step) const { return std::ranges::find(history, step) != history.end(); }

  Fault fault_ = Fault::kNone;
  bool outcome_written_ = false;
};

class ApplierLoop : public testing::Test {
 protected:
  ApplierLoop() {
    for (const char* id : {"1", "2", "3"}) {
      plan_.push_back(Step{StepId{id}, Direction::kUp, Stage::kPreDeploy, id, true});
      pending_.emplace_back().step = plan_.back();
    }
    request_.plan = plan_;
    request_.pending = pending_;
    request_.retry_delay_min = request_.retry_delay_max = Duration{1};
  }

  RunSummary run(std::deque<Fault> faults) {
    target_.faults = std::move(faults);
    return apply_steps(target_, request_, observer_, stop_.get_token());
  }

  std::vector<Step> plan_;
  std::vector<migration::PlannedStep> pending_;
  RunRequest request_;
  RunObserver observer_;
  FakeTarget target_;
  std::stop_source stop_;
};

TEST_F(ApplierLoop, GivesEachStepItsPredecessorAndMarksTheLast) {
  const RunSummary summary = run({});
  EXPECT_TRUE(std::get<Completed>(summary.ending).outcome_written);
  EXPECT_EQ(summary.index, 3U);
  ASSERT_EQ(target_.calls.size(), 3U);
  EXPECT_FALSE(target_.calls[0].predecessor);
  EXPECT_EQ(target_.calls[2].predecessor, plan_[1]);
  EXPECT_FALSE(target_.calls[1].last);
  EXPECT_TRUE(target_.calls[2].last);
}

TEST_F(ApplierLoop, AResumedRunChecksTheStepsOfTheEarlierApplier) {
  request_.from = 2;
  EXPECT_TRUE(std::holds_alternative<Changed>(run({}).ending));
  target_.history = {plan_[0], plan_[1]};
  EXPECT_TRUE(std::holds_alternative<Completed>(run({}).ending));
  EXPECT_THAT(target_.commits, ElementsAre("3"));
}

TEST_F(ApplierLoop, RepeatsAStepWhoseCommitWasLost) {
  EXPECT_TRUE(std::holds_alternative<Completed>(run({Fault::kNone, Fault::kCommitLost}).ending));
  EXPECT_THAT(target_.commits, ElementsAre("1", "2", "3"));
  EXPECT_EQ(target_.calls.size(), 4U);
}

TEST_F(ApplierLoop, DoesNotRepeatAStepWhoseReplyWasLost) {
  std::vector<bool> timed;
  observer_.on_applied = [&](const migration::PlannedStep&, std::optional<Duration> took) {
    timed.push_back(took.has_value());
  };
  const RunSummary summary = run({Fault::kReplyLost, Fault::kNone, Fault::kReplyLost});
  EXPECT_TRUE(std::get<Completed>(summary.ending).outcome_written);
  EXPECT_THAT(target_.commits, ElementsAre("1", "2", "3"));
  EXPECT_THAT(timed, ElementsAre(false, true, false));
}

TEST_F(ApplierLoop, ReadsTheHistoryAgainIfTheConnectionEndsAfterTheLastCommit) {
  int reported = 0;
  observer_.on_applied = [&](const migration::PlannedStep&, std::optional<Duration>) {
    target_.connected = ++reported < 3;
  };
  EXPECT_TRUE(std::get<Completed>(run({}).ending).outcome_written);
  EXPECT_EQ(target_.settle_max, request_.settle_max);
  EXPECT_EQ(reported, 3);
}

TEST_F(ApplierLoop, AFailoverThatLosesTheLastStepAfterItsCommitIsNoSuccess) {
  observer_.on_applied = [&](const migration::PlannedStep& step, std::optional<Duration>) {
    target_.connected = step.step != plan_.back();
    if (!target_.connected) target_.history.pop_back();
  };
  const RunSummary summary = run({});
  EXPECT_TRUE(std::holds_alternative<Changed>(summary.ending));
  EXPECT_EQ(summary.index, 2U);
}

TEST_F(ApplierLoop, AStopAfterTheLastCommitLeavesTheRunComplete) {
  observer_.on_applied = [&](const migration::PlannedStep& step, std::optional<Duration>) {
    target_.connected = step.step != plan_.back();
    if (!target_.connected) stop_.request_stop();
  };
  EXPECT_TRUE(std::holds_alternative<Completed>(run({}).ending));
}

TEST_F(ApplierLoop, AFailoverThatLosesEarlierStepsIsNoSuccess) {
  const RunSummary summary = run({Fault::kNone, Fault::kNone, Fault::kFailover});
  EXPECT_TRUE(std::holds_alternative<Changed>(summary.ending));
  EXPECT_EQ(summary.index, 2U);
  EXPECT_TRUE(target_.history.empty());
}

TEST_F(ApplierLoop, ALastStepThatIsFoundWithoutItsPredecessorsIsNoSuccess) {
  EXPECT_TRUE(std::holds_alternative<Changed>(run({Fault::kNone, Fault::kNone, Fault::kHistoryGap}).ending));
}

TEST_F(ApplierLoop, GivesUpOnAStepThatKeepsLosingItsConnection) {
  request_.losses_max = 2;
  const RunSummary summary = run({Fault::kCommitLost, Fault::kNone, Fault::kCommitLost, Fault::kCommitLost});
  EXPECT_EQ(std::get<ConnectionUnstable>(summary.ending).losses, 2);
  EXPECT_EQ(summary.index, 1U) << "the losses are counted per step";
}

TEST_F(ApplierLoop, NeverRepeatsAPartlyAppliedStep) {
  EXPECT_TRUE(std::holds_alternative<PartlyApplied>(run({Fault::kHalfDone}).ending));
  EXPECT_EQ(target_.calls.size(), 1U);
}

TEST_F(ApplierLoop, StopsWhenAnotherProcessHasClaimedTheTarget) {
  EXPECT_EQ(std::get<FencedOut>(run({Fault::kTakenOver}).ending).by, Token{9});
  EXPECT_EQ(target_.calls.size(), 1U);
}

TEST_F(ApplierLoop, WaitsForTheDatabaseOnlyAsLongAsRequested) {
  request_.settle_max = Duration{1'234};
  EXPECT_TRUE(std::get<Unsettled>(run({Fault::kServerDown}).ending).why.has_value());
  EXPECT_EQ(target_.settle_max, Duration{1'234});
}

TEST_F(ApplierLoop, AStopAfterALostConnectionLeavesTheResultUnknown) {
  observer_.on_connection_lost = [&](std::size_t, const Error&) { stop_.request_stop(); };
  EXPECT_FALSE(std::get<Unsettled>(run({Fault::kReplyLost}).ending).why.has_value());
}

TEST_F(ApplierLoop, DoesNotRunAStepWithOtherContentThanAgreed) {
  pending_[1].step.content = "edited";
  const RunSummary summary = run({});
  EXPECT_TRUE(std::holds_alternative<NotPending>(summary.ending));
  EXPECT_THAT(target_.commits, ElementsAre("1"));
}

}  // namespace
}  // namespace syzygy::applier
