// Which alerts a target has, and from when. The records come from the real state machine.
#include "api/alerts.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "notify/notification.h"
#include "round/step.h"

namespace syzygy::notify {
namespace {

using namespace std::chrono_literals;
using AlertKind = api::Alert::Kind;
using Kinds = std::set<std::string>;

constexpr Duration kOneDay = 24h;

Step drop(const char* id, char digit = 'a') {
  return {StepId{id}, Direction::kUp, Stage::kPostDeploy, std::string(64, digit), true};
}

class Alerts : public testing::Test {
 protected:
  Alerts() {
    record_.target = TargetName{"orders"};
    record_.epoch = "epoch";
  }

  void run(const round::Command& command) {
    round::Decision decision = round::step(record_, std::span(&command, 1), now_, round::Settings{});
    ASSERT_EQ(decision.broken, "");
    ASSERT_FALSE(decision.replies[0].error) << decision.replies[0].error->message;
    record_ = std::move(decision.record);
    alerts_ = api::alerts_of(record_, api::kDefaultPatience, alerts_);
  }

  void pass(Duration time) {
    now_ = now_ + time;
    run(round::Tick{});
  }

  round::RequestId new_request() { return {IncarnationId{"process-" + std::to_string(++requests_)}, 1}; }

  // The release ships exactly these pending steps.
  round::Join vote(const char* party, const char* release, const std::vector<Step>& steps, std::uint32_t quorum) {
    round::Join join;
    join.request = new_request();
    join.fresh_round = RoundId{"round-" + std::to_string(requests_)};
    join.party = PartyName{party};
    join.release = ReleaseName{release};
    const Plan plan{record_.target, PlanStage::kPostDeploy, false, OnApplierLost::kStop, steps};
    if (!steps.empty()) join.plan = plan;
    join.manifest = round::manifest_of(plan);
    join.snapshot = round::Snapshot{};
    join.snapshot->applied = std::vector<round::ListedStep>{};
    join.quorum = round::Quorum{quorum, {}};
    join.vote_for = 30 * kOneDay;
    return join;
  }

  void report(const char* party, const char* release, bool ended = false) {
    round::Attend attend;
    attend.instance = std::string(party) + "-" + release;
    attend.party = PartyName{party};
    attend.release = ReleaseName{release};
    attend.ended = ended;
    run(attend);
  }

  [[nodiscard]] std::optional<api::Alert> alert(AlertKind kind) const {
    const auto found = std::ranges::find(alerts_, kind, &api::Alert::kind);
    return found == alerts_.end() ? std::nullopt : std::optional(*found);
  }

  // The kinds of notification that are sent if nothing changes for `time`.
  [[nodiscard]] Kinds sent_within(Duration time) const {
    Kinds kinds;
    for (const Notification& notification : notifications_of(record_, alerts_)) {
      if (notification.at <= now_ + time) kinds.emplace(to_string(notification.kind));
    }
    return kinds;
  }

  round::Record record_;
  Instant now_{1'700'000'000'000};
  std::vector<api::Alert> alerts_;
  int requests_ = 0;
};

TEST_F(Alerts, AHealthyHoldRaisesNone) {
  round::Join join = vote("eu", "v42", {drop("0003")}, 1);
  join.hold = 7 * kOneDay;
  run(join);
  ASSERT_TRUE(round::is_present(record_.rounds.at(0).members.at(0)));
  EXPECT_FALSE(alert(AlertKind::kWaiting));
  EXPECT_EQ(sent_within(7 * kOneDay), Kinds{});
}

TEST_F(Alerts, APauseSendsNeitherGateNorWaitsButIsOverdueIfForgotten) {
  round::SetGate pause;
  pause.request = new_request();
  pause.actor = "ada";
  pause.reason = "incident";
  pause.pause = true;
  run(pause);
  report("eu", "v41");
  run(vote("eu", "v42", {drop("0003")}, 1));
  EXPECT_FALSE(alert(AlertKind::kWaiting));
  EXPECT_EQ(sent_within(2 * kOneDay), Kinds{});
  EXPECT_EQ(sent_within(3 * kOneDay), Kinds{"overdue"});
}

TEST_F(Alerts, OldCodeClosesTheGateAndTheAdviceDoesNotOverrideIt) {
  report("eu", "v41");
  run(vote("eu", "v42", {drop("0003")}, 1));
  EXPECT_EQ(sent_within(0s), Kinds{"gate"});
  EXPECT_EQ(sent_within(15min), (Kinds{"gate", "waits"}));
  for (const Notification& notification : notifications_of(record_, alerts_))
    EXPECT_EQ(notification.command, "syzygy presence --target orders");
}

TEST_F(Alerts, AReadyStepWithoutAnApplierIsStuckAndOtherEventsDoNotPostponeThat) {
  round::Join join = vote("eu", "v42", {drop("0003")}, 1);
  join.hold = 2h;
  run(join);
  pass(2h);
  const std::optional<api::Alert> first = alert(AlertKind::kNoApplier);
  ASSERT_TRUE(first);
  EXPECT_EQ(first->from, now_ + 2h);
  pass(115min);
  report("eu", "v42");
  EXPECT_EQ(alert(AlertKind::kNoApplier).value().occurrence, first->occurrence);
  EXPECT_EQ(sent_within(4min), Kinds{});
  EXPECT_EQ(sent_within(5min), Kinds{"stuck"});
}

TEST_F(Alerts, ConflictingVotesAreStuckOnce) {
  run(vote("eu", "v42", {drop("0003", 'a')}, 2));
  run(vote("us", "v43", {drop("0003", 'b')}, 2));
  EXPECT_EQ(std::ranges::count(alerts_, AlertKind::kConflict, &api::Alert::kind), 1);
  EXPECT_EQ(sent_within(14min), Kinds{});
  EXPECT_EQ(sent_within(15min), Kinds{"stuck"});
}

TEST_F(Alerts, ARegionThatIsAReleaseAheadIsNoConflict) {
  run(vote("eu", "v43", {drop("0003"), drop("0005")}, 3));
  run(vote("us", "v42", {drop("0003")}, 3));
  EXPECT_EQ(sent_within(2 * kOneDay), Kinds{});
}

TEST_F(Alerts, ExpiredVotesAreOneOccurrenceUntilAllAreRenewed) {
  for (const char* party : {"eu", "us"}) {
    round::Join join = vote(party, "v42", {drop("0003")}, 3);
    join.vote_for = 1h;
    run(join);
    pass(1min);
  }
  EXPECT_EQ(sent_within(57min), Kinds{});
  EXPECT_EQ(sent_within(58min), Kinds{"stuck"});
  const std::string occurrence = alert(AlertKind::kVotesExpired).value().occurrence;
  pass(1h);
  pass(1h);
  ASSERT_TRUE(record_.rounds.empty());
  EXPECT_EQ(alert(AlertKind::kVotesExpired).value().parties, (std::vector{PartyName{"eu"}, PartyName{"us"}}));
  run(vote("eu", "v42", {drop("0003")}, 3));
  EXPECT_EQ(alert(AlertKind::kVotesExpired).value().occurrence, occurrence);
  run(vote("us", "v42", {drop("0003")}, 3));
  EXPECT_EQ(sent_within(kOneDay), Kinds{});
}

TEST_F(Alerts, AnExpiredVoteForAnOpaquePlanIsStuck) {
  round::Join join = vote("eu", "v42", {drop("build-9")}, 2);
  join.plan->opaque = true;
  join.plan->steps[0].atomic = false;
  join.manifest.reset();
  join.vote_for = 1h;
  run(join);
  pass(1h);
  EXPECT_EQ(sent_within(0s), Kinds{"stuck"});
}

TEST_F(Alerts, OverdueCountsFromTheEndOfTheHold) {
  report("eu", "v41");
  round::Join join = vote("eu", "v42", {drop("0003")}, 1);
  join.hold = 2 * kOneDay;
  run(join);
  EXPECT_EQ(alert(AlertKind::kOverdue).value().from, now_ + 5 * kOneDay);
  pass(4 * kOneDay);
  report("eu", "v41", true);
  report("eu", "v42");  // or the vote would be suspended
  const Instant overdue_at = now_ + 5 * kOneDay;
  EXPECT_EQ(alert(AlertKind::kOverdue).value().from, overdue_at);
  pass(2 * kOneDay);
  EXPECT_EQ(alert(AlertKind::kOverdue).value().from, overdue_at);
}

TEST_F(Alerts, NewerReleasesDoNotPostponeOverdue) {
  run(vote("eu", "v42", {drop("0003")}, 2));
  const api::Alert first = alert(AlertKind::kOverdue).value();
  pass(kOneDay);
  run(vote("eu", "v43", {drop("0003"), drop("0005")}, 2));
  const api::Alert second = alert(AlertKind::kOverdue).value();
  EXPECT_EQ(second.step, StepId{"0003"});
  EXPECT_EQ(second.from, first.from);
  EXPECT_EQ(second.occurrence, first.occurrence);
}

TEST_F(Alerts, AnAbandonedReleaseRaisesNone) {
  run(vote("eu", "v42", {drop("0003")}, 2));
  round::SeverRound sever;
  sever.request = new_request();
  sever.actor = "ada";
  sever.reason = "abandoned";
  run(sever);
  EXPECT_TRUE(alerts_.empty());

  run(vote("eu", "v42", {drop("0003")}, 2));
  EXPECT_TRUE(alert(AlertKind::kOverdue));
  run(vote("eu", "v41", {}, 2));
  EXPECT_TRUE(alerts_.empty()) << "after a rollback";
}

TEST_F(Alerts, EachPeriodOfRejectedReportsIsOneOccurrence) {
  const round::RejectedReport rejected{PartyName{"eu"}};
  report("eu", "v41");
  run(rejected);
  EXPECT_EQ(sent_within(0s), Kinds{"rejected"});
  const std::string first = alert(AlertKind::kRejected).value().occurrence;
  pass(1min);
  run(rejected);
  EXPECT_EQ(alert(AlertKind::kRejected).value().occurrence, first);
  pass(1h);
  EXPECT_FALSE(alert(AlertKind::kRejected));
  run(rejected);
  EXPECT_NE(alert(AlertKind::kRejected).value().occurrence, first);
}

}  // namespace
}  // namespace syzygy::notify
