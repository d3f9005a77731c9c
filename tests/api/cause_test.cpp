// Why a target stands where it stands: each situation that whoever is on call meets, by the pure machine.
#include "api/cause.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/service.h"
#include "base/sha256.h"
#include "round/codec.h"
#include "round/step.h"

namespace syzygy::api {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

// One target, and the clock.
struct Played {
  round::Record record;
  Instant now{1'000'000};
  round::Settings settings;
  round::Reply last;
  std::uint64_t sequence = 0;
  round::StepNames names;  // that each join tells

  Played() { record.target = TargetName{"orders"}; }

  static Plan plan(const std::string& step, const std::string& text = "") {
    Plan plan;
    plan.target = TargetName{"orders"};
    Step& only = plan.steps.emplace_back();
    only.id = StepId{step};
    only.stage = Stage::kPreDeploy;
    only.content = sha256_hex(step + text);
    only.atomic = true;
    return plan;
  }
  Played& say(round::Command command) {
    auto decision = round::step(record, std::span(&command, 1), now, settings);
    EXPECT_EQ(decision.broken, "");
    record = std::move(decision.record);
    last = decision.replies.front();
    return *this;
  }
  Played& join(const std::string& party, std::optional<Plan> with = plan("0042"), std::uint32_t quorum = 3) {
    round::Join join;
    join.request = {IncarnationId{party + std::to_string(++sequence)}, 1};
    join.party = PartyName{party};
    join.plan = std::move(with);
    join.quorum = round::Quorum{quorum, {}};
    join.timeout = 30min;
    join.lease = 5min;
    join.host = "host-" + party;
    join.fresh_round = RoundId{"r" + std::to_string(sequence)};
    join.step_names = names;
    if (!join.plan) join.snapshot.emplace().last_step = "0041";
    return say(std::move(join));
  }
  Played& later(Duration by) {
    now = now + by;
    return say(round::Tick{});
  }
  // Whoever was elected applies, and it ends so.
  Played& applied(round::RunResult result = round::RunResult::kSucceeded, const std::string& message = "") {
    const round::Round r = *foremost(record);
    round::Confirm confirm;
    confirm.request = {r.grant->incarnation, 2};
    confirm.round = r.id;
    confirm.token = r.grant->token;
    confirm.fenced = true;
    confirm.finding.kind = round::Finding::Kind::kWhole;
    say(confirm);
    round::Report report;
    report.request = {r.grant->incarnation, 3};
    report.round = r.id;
    report.token = r.grant->token;
    report.result = result;
    report.message = message;
    report.failed_step = StepId{result == round::RunResult::kSucceeded ? "" : "0042"};
    report.session_ended = true;
    return say(report);
  }
  Played& release(const std::string& step) {
    for (const char* party : {"eu-west", "us-east", "ap-south"}) join(party, plan(step));
    return applied();
  }
  Cause cause() const { return cause_of(record); }
  round::SetTarget excuse(const std::string& party) {
    round::SetTarget set;
    set.request = {IncarnationId{"operator"}, ++sequence};
    set.actor = "ann";
    set.reason = "region down";
    set.excuse = PartyName{party};
    set.excuse_for = 2h;
    set.known_only = true;
    return set;
  }
};

TEST(Cause, TheMissingPartyIsNamedByTheRoundBefore) {
  Played p;
  p.release("0041").later(24h);
  EXPECT_TRUE(p.record.rounds.empty()) << "it has retired";
  p.join("eu-west").join("us-east");
  const Cause cause = p.cause();
  EXPECT_EQ(cause.text, "Waits for ap-south, which was in the last round and has not come.");
  EXPECT_EQ(cause.attention, Attention::kWaits);
  EXPECT_THAT(cause.missing, ElementsAre(PartyName{"ap-south"}));
  EXPECT_EQ(cause.missing_unnamed, 0U);
  EXPECT_EQ(cause.gives_up_at, p.now + 30min);
  ASSERT_EQ(cause.next.size(), 1U);
  EXPECT_EQ(cause.next[0].command, "syzygy target excuse orders ap-south --for 2h --reason \"...\"");
  EXPECT_EQ(summary(p.record), "2 of 3 here: eu-west, us-east. " + cause.text);
}

TEST(Cause, AStepIsCalledByItsNameForAsLongAsARoundHoldsIt) {
  Played p;
  p.names[{StepId{"0041"}, sha256_hex("0041")}] = "0041_add_email";
  p.names[{StepId{"0041"}, sha256_hex("another text")}] = "0041_of_another_branch";
  p.release("0041").later(24h);
  EXPECT_EQ(p.cause().text, "Applied by ap-south: 1 step, up to 0041_add_email.");
  const std::string stored = round::encode(p.record);
  EXPECT_EQ(stored.front(), 2) << "the version that 0.1.0 reads";
  EXPECT_EQ(round::decode(stored).value(), p.record);
  p.release("0042").later(24h).release("0043");
  EXPECT_TRUE(p.record.step_names.empty());
}

TEST(Cause, TheFirstRoundKnowsNobodyWhoIsMissing) {
  Played p;
  p.join("eu-west");
  EXPECT_EQ(p.cause().text, "Waits for 2 more parties, which have not come.");
  EXPECT_EQ(p.cause().missing_unnamed, 2U);
  EXPECT_TRUE(p.cause().next.empty());
}

TEST(Cause, AnOlderImageIsSaidToBeOne) {
  Played p;
  p.release("0041").later(24h);
  p.join("eu-west").join("us-east").join("ap-south", std::nullopt);
  const Cause cause = p.cause();
  EXPECT_EQ(cause.text, "ap-south came with nothing pending (it knows up to 0041): an older image?");
  EXPECT_EQ(cause.attention, Attention::kNeedsSomebody);
  EXPECT_THAT(cause.counts, ElementsAre("1 came with an older image (knows up to 0041)"));
}

TEST(Cause, OfTwoPlansTheMajorityComesFirstInBothRounds) {
  Played p;
  p.join("eu-west").join("us-east").join("ap-south", Played::plan("0042", "other"));
  const std::string said = p.cause().text;
  EXPECT_EQ(
      said,
      "Two plans: 2 hold one (eu-west, us-east), 1 holds another (ap-south): step 0042: its text differs. Release "
      "the same version in all.");
  for (const round::Round& r : p.record.rounds) EXPECT_THAT(cause_of(p.record, r).text, HasSubstr(said));
}

TEST(Cause, ASuccessBeatsARoundThatNobodyIsIn) {
  Played p;
  p.join("ap-south", Played::plan("0099"));
  const IncarnationId wrong = p.record.rounds[0].members[0].incarnation;
  p.join("eu-west").join("us-east");
  round::Leave leave;
  leave.request = {wrong, 2};
  p.say(leave).join("ap-south").applied();
  EXPECT_EQ(p.cause().text, "Applied by ap-south: 1 step, up to 0042.");
  p.later(24h);
  EXPECT_EQ(p.cause().text, "Applied by ap-south: 1 step, up to 0042.") << "also when its round has retired";
  EXPECT_EQ(p.cause().state, round::State::kSucceeded);
}

TEST(Cause, AFailureStaysAndNamesWhoRanIt) {
  Played p;
  for (const char* party : {"eu-west", "us-east", "ap-south"}) p.join(party);
  p.applied(round::RunResult::kFailed, "0042_x.sql:3: relation \"y\" does not exist\nmore of it");
  const std::string said =
      "Failed at ap-south (host host-ap-south) in step 0042: 0042_x.sql:3: relation \"y\" does not exist.";
  EXPECT_EQ(p.cause().text, said);
  p.later(11min);
  EXPECT_TRUE(p.record.rounds.empty());
  EXPECT_EQ(p.cause().text, said);
  EXPECT_EQ(p.cause().attention, Attention::kNeedsSomebody);
}

TEST(Cause, AnExpiredRoundKeepsWhoWasMissing) {
  Played p;
  p.release("0041").later(24h);
  p.join("eu-west").join("us-east").later(31min);
  const std::string said =
      "Given up: eu-west, us-east waited for ap-south in vain. Run the pipelines again when all can come.";
  EXPECT_EQ(p.cause().text, said);
  EXPECT_THAT(p.cause().here, ElementsAre(PartyName{"eu-west"}, PartyName{"us-east"}));
  EXPECT_THAT(p.cause().missing, ElementsAre(PartyName{"ap-south"}));
  p.later(24h);
  EXPECT_EQ(p.cause().text, said);
  p.join("eu-west");  // who was awaited then is awaited now
  EXPECT_EQ(p.cause().text, "Waits for ap-south, us-east, which were in the last round and have not come.");
}

TEST(Cause, AnIndeterminateRoundNamesWhoRanItAndTheWayOut) {
  Played p;
  p.join("ap-south", Played::plan("0042"), 1);
  const round::Round r = p.record.rounds[0];
  round::Confirm confirm;
  confirm.request = {r.grant->incarnation, 2};
  confirm.round = r.id;
  confirm.token = r.grant->token;
  confirm.finding.kind = round::Finding::Kind::kWhole;
  p.say(confirm).later(10min);  // not fenced, and never heard of again
  p.join("us-east", Played::plan("0042"), 1);
  const round::Round& now = *foremost(p.record);
  if (now.state == round::State::kElected) {
    confirm.request = {now.grant->incarnation, 2};
    confirm.token = now.grant->token;
    p.say(confirm);
  }
  const Cause cause = p.cause();
  ASSERT_EQ(cause.state, round::State::kIndeterminate);
  EXPECT_THAT(cause.text, HasSubstr("Nobody knows how the run by ap-south (host host-ap-south) ended"));
  ASSERT_EQ(cause.next.size(), 2U);
  EXPECT_EQ(cause.next[0].command, "syzygy resolve --target orders --attest-stopped --as succeeded --reason \"...\"");
}

// One party, which applies 0042 and has sent this progress.
Played applying(const std::string& note, std::optional<round::Activity> activity = std::nullopt) {
  Played p;
  p.join("eu-west", Played::plan("0042"), 1);
  const round::Round r = p.record.rounds[0];
  round::Confirm confirm;
  confirm.request = {r.grant->incarnation, 2};
  confirm.round = r.id;
  confirm.token = r.grant->token;
  confirm.fenced = true;
  confirm.finding.kind = round::Finding::Kind::kWhole;
  p.say(confirm);
  p.say(round::Progressed{r.id, r.grant->incarnation, r.grant->token, 0, StepId{"0042"}, note, std::move(activity)});
  return p;
}

round::Activity lock_wait(Duration waited) {
  return {.kind = round::Activity::Kind::kLockWait,
          .blocker_pid = 651,
          .blocker = "session 651 (psql)",
          .attempt = 2,
          .retry_in = 4s,
          .waited = waited};
}

TEST(Cause, ALockWaitIsReadFromItsValues) {
  const Played p = applying("any wording, session 7, attempt 99", lock_wait(9s));
  const Cause cause = p.cause();
  EXPECT_EQ(cause.text, "eu-west applies 0042 (1 of 1) and waits for a lock that session 651 (psql) holds.");
  EXPECT_EQ(cause.attention, Attention::kWaits);
  EXPECT_EQ(cause.next_attempt_at, p.now + 4s);
  EXPECT_THAT(cause.counts, ElementsAre("attempt 3"));
  ASSERT_EQ(cause.next.size(), 1U);
  EXPECT_THAT(cause.next[0].command, HasSubstr("pg_terminate_backend(651)"));
  EXPECT_EQ(applying("", lock_wait(10s)).cause().attention, Attention::kNeedsSomebody);
}

TEST(Cause, ANoticeIsNeverALockWait) {
  const Cause cause =
      applying("blocked by session 42", round::Activity{.kind = round::Activity::Kind::kNotice}).cause();
  EXPECT_EQ(cause.attention, Attention::kWorks);
  EXPECT_FALSE(cause.lock);
  EXPECT_TRUE(cause.next.empty());
}

// Released daemons read up to version 4.
TEST(Cause, OnlyARunningRoundWithAnActivityNeedsRecordVersionFive) {
  EXPECT_LE(round::encode(applying("waiting for a lock").record).front(), '\x04');
  Played p = applying("", lock_wait(1s));
  EXPECT_EQ(round::encode(p.record).front(), '\x05');
  EXPECT_EQ(round::decode(round::encode(p.record)), p.record);
  round::Report report;
  report.request = {p.record.rounds[0].grant->incarnation, 3};
  report.round = p.record.rounds[0].id;
  report.token = p.record.rounds[0].grant->token;
  EXPECT_LE(round::encode(p.say(report).record).front(), '\x04');
}

TEST(Cause, TheNoteOfAReleasedClientStillGivesTheNextAttempt) {
  const Played p = applying(
      "a lock was not given within 500 ms, session 651 (psql, idle in transaction, for 30 s) holds one: ALTER TABLE "
      "users; attempt 7 in 4000 ms; giving up in 4 min 50 s (--lock-patience)");
  EXPECT_EQ(p.cause().next_attempt_at, p.now + 4s);
  EXPECT_EQ(p.cause().attention, Attention::kNeedsSomebody);
}

TEST(Cause, TheNoteOfTheFirstReleaseNamesTheHolderAndWhatEndsIt) {
  const Played p = applying(
      "a lock was not given within 500 ms, session 651 (psql, idle in transaction, for 300 s) holds one: ALTER TABLE "
      "users; attempt 7 of 60 in 4000 ms");
  const Cause cause = p.cause();
  EXPECT_EQ(
      cause.text,
      "eu-west applies 0042 (1 of 1) and waits for a lock that session 651 (psql, idle in transaction, for 300 s) "
      "holds.");
  ASSERT_TRUE(cause.lock);
  EXPECT_EQ(cause.lock->pid, 651);
  EXPECT_EQ(cause.next_attempt_at, p.now + 4s);
  EXPECT_THAT(cause.counts, ElementsAre("attempt 7 of 60"));
  ASSERT_EQ(cause.next.size(), 1U);
  EXPECT_THAT(cause.next[0].command, HasSubstr("pg_terminate_backend(651)"));
}

round::Join vote_of(const std::string& party, Stage stage, const std::string& release) {
  round::Join join;
  join.request = {IncarnationId{"vote-of-" + party}, 1};
  join.party = PartyName{party};
  join.plan = Played::plan("0042");
  join.plan->steps.front().stage = stage;
  join.quorum = round::Quorum{2, {}};
  join.timeout = 30min;
  join.vote_for = 24h;
  join.release = ReleaseName{release};
  join.fresh_round = RoundId{"r-votes"};
  return join;
}

TEST(Cause, WhereAllHaveVotedSomebodyHasToRun) {
  Played played;
  played.say(vote_of("eu-west", Stage::kPreDeploy, ""));
  EXPECT_THAT(summary(played.record), HasSubstr("1 of 2 here: eu-west."));
  EXPECT_THAT(cause_of(played.record).counts, ElementsAre("1 missing", "1 voted"));
  played.say(vote_of("us-east", Stage::kPreDeploy, "")).later(16s);  // whose process has died before it applied
  const Cause cause = cause_of(played.record);
  EXPECT_EQ(cause.attention, Attention::kNeedsSomebody);
  EXPECT_THAT(cause.text, HasSubstr("run the pipeline of any cluster once more"));
  round::Join next = vote_of("us-east", Stage::kPreDeploy, "");
  next.request.incarnation = IncarnationId{"the-next"};
  played.say(next).applied(round::RunResult::kFailed, "column \"email\" does not exist");
  EXPECT_THAT(cause_of(played.record).text, HasSubstr("column \"email\" does not exist"))
      << "the votes stand, and say less";
}

TEST(Cause, TheGateSaysWhatRunsAndWhatToType) {
  Played played;
  round::Attend old;
  old.instance = "i-1";
  old.party = PartyName{"us-east"};
  old.release = ReleaseName{"v41"};
  played.say(old);
  played.say(vote_of("eu-west", Stage::kPostDeploy, "v42"));
  round::Join stays = vote_of("us-east", Stage::kPostDeploy, "v42");
  stays.lease = 5min;
  played.say(stays);
  Cause cause = cause_of(played.record);
  EXPECT_EQ(cause.attention, Attention::kNeedsSomebody) << "eu-west has never reported";
  EXPECT_THAT(cause.text, HasSubstr("the release gate is shut: 1 instance of v41 in us-east runs"));
  ASSERT_EQ(cause.next.size(), 2U);
  EXPECT_EQ(cause.next.front().command, "syzygy presence exempt eu-west --for 24h --target orders --reason \"...\"");
  played.later(2min);
  cause = cause_of(played.record);
  EXPECT_EQ(cause.next.front().command, "syzygy presence confirm-gone us-east --target orders --reason \"...\"");
  EXPECT_EQ(cause.next.back().command, "syzygy presence gate --open --target orders --reason \"...\"");
}

TEST(Excuse, ANameThatNeverCameIsRefusedWithTheNearest) {
  Played p;
  p.release("0041").later(24h).join("eu-west").join("us-east");
  p.say(p.excuse("ap-suoth"));
  ASSERT_TRUE(p.last.error);
  EXPECT_EQ(p.last.error->reason, "PARTY_UNKNOWN");
  EXPECT_EQ(p.last.error->metadata.at("nearest"), "ap-south");
  EXPECT_THAT(p.last.error->message, HasSubstr("ap-south did"));
  EXPECT_TRUE(p.record.excuses.empty());
  EXPECT_EQ(foremost(p.record)->state, round::State::kGathering) << "nothing was applied";
  round::SetTarget meant = p.excuse("ap-suoth");
  meant.known_only = false;
  EXPECT_FALSE(p.say(meant).last.error);
  EXPECT_FALSE(p.say(p.excuse("ap-south")).last.error);
}

TEST(Excuse, WhereNoNameIsKnownNobodyIsMistaken) {
  Played p;
  EXPECT_FALSE(p.say(p.excuse("ap-south")).last.error);
}

TEST(Past, IsStoredInAWayThatOldDaemonsRead) {
  Played p;
  p.release("0041").later(24h);
  ASSERT_TRUE(p.record.past);
  const std::string bytes = round::encode(p.record);
  const auto again = round::decode(bytes);
  ASSERT_TRUE(again);
  EXPECT_EQ(*again, p.record);
  EXPECT_EQ(round::encode(*again), bytes);
  // To them it is a round that has lingered long enough: the next step retires it.
  round::Record old = *again;
  old.rounds.insert(old.rounds.begin(), *std::exchange(old.past, std::nullopt));
  round::Command tick = round::Tick{};
  const auto decision = round::step(old, std::span(&tick, 1), p.now, p.settings);
  EXPECT_EQ(decision.broken, "");
  EXPECT_TRUE(decision.record.rounds.empty());
}

}  // namespace
}  // namespace syzygy::api
