// The state of a release through a rollout, a rollback and an outage, by the pure machine.
#include "api/release_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/alerts.h"
#include "api/cause.h"
#include "api/regions.h"
#include "base/sha256.h"
#include "round/codec.h"
#include "round/display_state.h"
#include "round/step.h"

namespace syzygy::api {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

// v1 has migration 0001, and runs in eu and us. v2 also has 0002, which drops a column.
class ReleaseState : public testing::Test {
 protected:
  ReleaseState() {
    record_.target = TargetName{"shop"};
    call("eu", "v1");
    start("eu", "v1");
    start("us", "v1");
  }

  void say(round::Command command) {
    now_ = now_ + 1s;
    auto decision = round::step(record_, std::span(&command, 1), now_, {});
    ASSERT_EQ(decision.broken, "");
    ASSERT_FALSE(decision.replies.front().error);
    record_ = std::move(decision.record);
    ASSERT_EQ(round::decode(round::encode(record_)), record_);
  }

  round::Join join_of(const std::string& party, const std::string& release) {
    const round::ListedStep create{StepId{"0001"}, sha256_hex("0001"), Stage::kPreDeploy};
    const round::ListedStep drop{StepId{"0002"}, sha256_hex("0002"), Stage::kPostDeploy};
    round::Join join;
    join.request = {IncarnationId{"run-" + std::to_string(++runs_)}, 1};
    join.party = PartyName{party};
    join.release = ReleaseName{release};
    join.fresh_round = RoundId{"round-" + std::to_string(runs_)};
    join.snapshot.emplace().applied = dropped_ ? std::vector{create, drop} : std::vector{create};
    join.manifest = round::Manifest{{create}, {}};
    if (release == "v1") return join;
    join.manifest->steps.push_back(drop);
    join.summaries[round::key_of(drop_step())] = "drop users.fax";
    return join;
  }

  static Step drop_step() { return {StepId{"0002"}, Direction::kUp, Stage::kPostDeploy, sha256_hex("0002"), true}; }

  // A run with nothing to apply.
  void call(const std::string& party, const std::string& release) { say(join_of(party, release)); }

  void vote(const std::string& party) {
    round::Join join = join_of(party, "v2");
    join.plan = Plan{record_.target, PlanStage::kPostDeploy, false, OnApplierLost::kStop, {drop_step()}};
    join.quorum = round::Quorum{2, {PartyName{"eu"}, PartyName{"us"}}};
    join.vote_for = 24h;
    say(std::move(join));
  }

  void report(const std::string& party, const std::string& release, bool ended) {
    round::Attend attend;
    attend.instance = party + "-" + release;
    attend.party = PartyName{party};
    attend.release = ReleaseName{release};
    attend.ended = ended;
    say(std::move(attend));
  }
  void start(const std::string& party, const std::string& release) { report(party, release, false); }
  void stop(const std::string& party, const std::string& release) { report(party, release, true); }

  void deploy(const std::string& party, const std::string& release, const std::string& replaced) {
    call(party, release);
    start(party, release);
    stop(party, replaced);
  }

  void finish_release() {
    deploy("eu", "v2", "v1");
    deploy("us", "v2", "v1");
    dropped_ = true;
    call("eu", "v2");
  }

  [[nodiscard]] const round::Record& record() const { return record_; }
  [[nodiscard]] Cause cause() const { return cause_of(record_); }
  void wait(Duration duration) {
    now_ = now_ + duration;
    say(round::Tick{});
  }

 private:
  round::Record record_;
  Instant now_{1'000'000};
  int runs_ = 0;
  bool dropped_ = false;
};

TEST_F(ReleaseState, ADeferredMigrationIsPendingBeforeAnyVote) {
  EXPECT_EQ(cause().attention, Attention::kQuiet);
  EXPECT_EQ(release_status(record()).rollback, "");
  call("eu", "v2");
  EXPECT_EQ(cause().attention, Attention::kWaits);
  EXPECT_THAT(cause().text, HasSubstr("0002 (drop users.fax) is waiting for syzygy migrate --post-deploy"));
  const ReleaseStatus status = release_status(record());
  EXPECT_THAT(status.rollback_to, ElementsAre(ReleaseName{"v1"}));
  EXPECT_EQ(status.rollback, "A rollback to v1 is possible until 0002 (drop users.fax) is applied.");
}

TEST_F(ReleaseState, ARegionThatHasNotDeployedIsNeitherRolledBackNorOfferedToBeSkipped) {
  deploy("eu", "v2", "v1");
  vote("eu");
  stop("us", "v1");
  start("us", "v1");
  EXPECT_EQ(cause().text, "v2 is live in 1 of 2 regions. Waiting for region us to deploy it and vote.");
  EXPECT_EQ(cause().label, "Rolling out");
  ASSERT_EQ(cause().next.size(), 1U);
  EXPECT_EQ(cause().next[0].command, "syzygy presence --target shop");
  EXPECT_EQ(pending_migrations(record()).size(), 1U);
  stop("us", "v1");
  EXPECT_EQ(cause().next.size(), 1U) << "an idle region is not down";
  EXPECT_EQ(excuse_warning(record(), PartyName{"us"}),
            "An excuse also covers later drops. us is on v1, which cannot start once " +
                pending_migrations(record()).front().step.id.value + " is applied.");
}

TEST_F(ReleaseState, AnOldInstanceNeedsAnOperatorAnHourAfterTheLastVote) {
  deploy("eu", "v2", "v1");
  vote("eu");
  start("us", "v2");
  EXPECT_EQ(cause().text, "v2 is live in 1 of 2 regions. Waiting for region us to deploy it and vote.");
  vote("us");
  const auto after_minutes = [&](int minutes) {
    for (int i = 0; i < minutes; ++i) {
      wait(56s);
      start("eu", "v2");
      start("us", "v1");
      start("us", "v2");
    }
    return cause();
  };
  EXPECT_EQ(after_minutes(59).attention, Attention::kWaits);
  EXPECT_EQ(after_minutes(1).attention, Attention::kNeedsSomebody);
  EXPECT_THAT(cause().text, testing::EndsWith("Finish the rollout in us."));
}

TEST_F(ReleaseState, AMigrationThatStaysPendingForDaysNeedsAnOperator) {
  call("eu", "v2");
  wait(72h);
  EXPECT_EQ(cause().attention, Attention::kNeedsSomebody);
  for (int day = 0; day < 4; ++day) {
    vote("eu");
    EXPECT_EQ(cause().attention, Attention::kWaits) << day;
    wait(23h);
  }
  EXPECT_EQ(cause().attention, Attention::kNeedsSomebody);
  EXPECT_EQ(cause().label, "Overdue");
}

TEST_F(ReleaseState, RejectedReportsNeedAnOperatorDuringARolloutToo) {
  deploy("eu", "v2", "v1");
  vote("eu");
  round::Record rejecting = record();
  rejecting.gate.rejected[PartyName{"us"}];
  EXPECT_EQ(cause_of(rejecting).attention, Attention::kNeedsSomebody);
}

TEST_F(ReleaseState, ARollbackIsShownFromItsFirstInstanceUntilTheRegionDeploysAgain) {
  deploy("us", "v2", "v1");
  vote("us");
  vote("eu");
  start("us", "v1");
  EXPECT_THAT(cause().text, StartsWith("us rolled back from v2 to v1. The release gate holds 0002"));
  EXPECT_THAT(cause().text, testing::EndsWith("Waiting for the rollout in eu to finish."));
  stop("us", "v2");
  EXPECT_EQ(cause().label, "Rolled back");
  deploy("us", "v2", "v1");
  EXPECT_THAT(rollbacks_of(record()), IsEmpty());
}

TEST_F(ReleaseState, AWithdrawnCanaryIsARollbackAndLeavesNothingPending) {
  call("eu", "v2");
  start("eu", "v2");
  EXPECT_THAT(rollbacks_of(record()), IsEmpty());
  stop("eu", "v2");
  EXPECT_THAT(cause().text, StartsWith("eu rolled back from v2 to v1."));
  EXPECT_EQ(cause().attention, Attention::kQuiet);
  EXPECT_THAT(pending_migrations(record()), IsEmpty());
}

TEST_F(ReleaseState, AJobOfAnotherServiceIsNoRollback) {
  start("eu", "report-7");
  stop("eu", "report-7");
  EXPECT_THAT(rollbacks_of(record()), IsEmpty());
}

TEST_F(ReleaseState, OnlyTheLastReleasesOfARegionAreKept) {
  for (int i = 2; i < 20; ++i) start("eu", "v" + std::to_string(i));
  EXPECT_EQ(record().annex.rollouts.at(PartyName{"eu"}).releases.size(), round::kRolloutReleasesMax);
}

TEST_F(ReleaseState, TheDropEndsTheRollbackWindow) {
  finish_release();
  const ReleaseStatus status = release_status(record());
  EXPECT_THAT(status.pending, IsEmpty());
  EXPECT_THAT(status.rollback_to, IsEmpty());
  EXPECT_THAT(status.rollback, StartsWith("A rollback to v1 is no longer safe"));
  EXPECT_THAT(record().annex.summaries, IsEmpty());
  EXPECT_EQ(cause().attention, Attention::kQuiet);
}

TEST_F(ReleaseState, ARefusedRollbackDoesNotChangeWhatARegionRuns) {
  finish_release();
  call("us", "v1");
  EXPECT_EQ(regions_of(record(), record().now).back().runs, "v2");
}

TEST_F(ReleaseState, CopiesAreMentionedOnlyAfterAPostDeployMigration) {
  call("eu", "v2");
  EXPECT_FALSE(release_status(record()).may_have_dropped);
  finish_release();
  EXPECT_TRUE(release_status(record()).may_have_dropped);
}

TEST_F(ReleaseState, AMigrationInStepsIsUnfinishedFromItsFirstStepToItsLast) {
  const auto unfinished_after = [&](std::size_t applied) {
    round::Join join = join_of("eu", "v1");
    join.release = ReleaseName{"v3"};
    for (std::size_t number = 1; number <= 11; ++number) {
      const std::string id = number == 1 ? "0002" : "0002+step" + std::to_string(number);
      join.manifest->steps.push_back({StepId{id}, sha256_hex(id), number < 4 ? Stage::kPreDeploy : Stage::kPostDeploy});
      if (number <= applied) join.snapshot->applied->push_back(join.manifest->steps.back());
    }
    say(std::move(join));
    std::string text;
    for (const UnfinishedMigration& one : release_status(record()).unfinished) {
      text += one.id.value + ": " + std::to_string(one.steps_done) + " of " + std::to_string(one.step_count);
    }
    return text;
  };
  EXPECT_EQ(unfinished_after(0), "");
  EXPECT_EQ(unfinished_after(2), "0002: 2 of 11");
  EXPECT_EQ(unfinished_after(9), "0002: 9 of 11");
  EXPECT_EQ(unfinished_after(11), "");
}

TEST_F(ReleaseState, TheFirstWordOfASilentInstanceNamesExpiryAndItsRisk) {
  deploy("eu", "v2", "v1");
  vote("eu");
  vote("us");
  wait(2min);
  EXPECT_THAT(cause().text,
              HasSubstr("With --expire-after, silent instances count as stopped, even one that is only cut off"));
  EXPECT_THAT(cause().next.at(1).command, HasSubstr("confirm-gone us"));
  EXPECT_THAT(cause().next.at(2).command, HasSubstr("presence gate --expire-after"));
}

TEST_F(ReleaseState, ARollbackAndACrashHaveOneHeadlineAndOneNextStep) {
  deploy("eu", "v2", "v1");
  vote("eu");
  vote("us");
  wait(2min);
  start("us", "v2");
  start("eu", "v1");
  stop("eu", "v2");
  const Cause found = cause();
  EXPECT_THAT(found.sentences, ElementsAre("The release gate holds 0002.", "eu rolled back from v2 to v1.",
                                           "1 instance of v1 in eu is running.",
                                           StartsWith("1 instance of v1 in us stopped reporting")));
  ASSERT_EQ(std::ranges::count(found.next, true, &NextCommand::recommended), 1);
  EXPECT_THAT(std::ranges::find(found.next, true, &NextCommand::recommended)->command, HasSubstr("confirm-gone us"));
}

TEST_F(ReleaseState, ASuspendedVoteIsNotCounted) {
  deploy("eu", "v2", "v1");
  vote("eu");
  start("eu", "v1");
  stop("eu", "v2");
  EXPECT_THAT(cause().counts, ElementsAre("1 missing", "1 suspended"));
  EXPECT_THAT(cause().here, IsEmpty());
}

TEST_F(ReleaseState, ALostStoreIsAnAlertForADayButALocalRunIsNot) {
  const auto alerts_after = [&](std::uint64_t token, Duration later) {
    round::Join join = join_of("eu", "v1");
    join.snapshot->token = Token{token};
    join.snapshot->last_outcome = round::TargetOutcome{RoundId{"earlier"}, Token{token}};
    round::Record found = round::step(record(), std::vector<round::Command>{join}, record().now, {}).record;
    found.now = found.now + later;
    return std::ranges::count(alerts_of(found, kDefaultPatience), Alert::Kind::kStoreLost, &Alert::kind);
  };
  EXPECT_EQ(alerts_after(5, 23h), 1);
  EXPECT_EQ(alerts_after(5, 24h), 0);
  EXPECT_EQ(alerts_after(1 << 20, 0h), 0);
}

TEST_F(ReleaseState, AnIncompatibleReleaseNeedsActionForAsLongAsItReports) {
  finish_release();
  start("us", "v1");
  EXPECT_EQ(cause().attention, Attention::kNeedsSomebody);
  EXPECT_THAT(cause().text, HasSubstr("1 instance of v1 in us is running"));
  const std::vector<Alert> first = alerts_of(record(), kDefaultPatience);
  ASSERT_EQ(first.size(), 1U);
  EXPECT_EQ(first[0].kind, Alert::Kind::kIncompatible);
  EXPECT_LE(first[0].from, record().now);
  EXPECT_EQ(explain(record(), first[0]).text, cause().text);

  start("eu", "v1");
  stop("us", "v1");
  EXPECT_EQ(alerts_of(record(), kDefaultPatience, first).at(0).occurrence, first[0].occurrence);
  wait(5min);
  EXPECT_THAT(alerts_of(record(), kDefaultPatience), IsEmpty());
  EXPECT_THAT(cause().text, Not(HasSubstr("incompatible")));
}

}  // namespace
}  // namespace syzygy::api
