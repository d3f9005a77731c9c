// Why a target stands where it stands: each situation that whoever is on call meets, by the pure machine.
#include "api/cause.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/regions.h"
#include "api/release_status.h"
#include "api/service.h"
#include "base/sha256.h"
#include "round/codec.h"
#include "round/step.h"

namespace syzygy::api {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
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
  // A vote of quorum 2 for a release that ships one applied migration and these pending post-deploy ones.
  Played& vote(const std::string& party, const std::string& name, const std::vector<std::string>& pending,
               Duration hold = Duration{0}) {
    round::Join join;
    join.request = {IncarnationId{party + std::to_string(++sequence)}, 1};
    join.party = PartyName{party};
    join.release = ReleaseName{name};
    join.manifest = round::Manifest{{{StepId{"0001"}, sha256_hex("0001"), Stage::kPreDeploy}}, StepId{}};
    if (!pending.empty()) join.plan = Plan{record.target, PlanStage::kPostDeploy, false, OnApplierLost::kStop, {}};
    for (const std::string& id : pending) {
      join.plan->steps.push_back({StepId{id}, Direction::kUp, Stage::kPostDeploy, sha256_hex(id), true});
      join.manifest->steps.push_back({StepId{id}, sha256_hex(id), Stage::kPostDeploy});
    }
    join.quorum = round::Quorum{2, {}};
    join.vote_for = 24h;
    join.hold = hold;
    join.accepts_prefix = true;
    join.lease = 5min;
    join.fresh_round = RoundId{"r" + std::to_string(sequence)};
    return say(std::move(join));
  }
  Played& instance(const std::string& party, const std::string& name, bool ended = false) {
    round::Attend attend;
    attend.instance = party + "-" + name;
    attend.party = PartyName{party};
    attend.release = ReleaseName{name};
    attend.ended = ended;
    return say(std::move(attend));
  }
  round::SetGate set_gate() {
    round::SetGate set;
    set.request = {IncarnationId{"operator"}, ++sequence};
    set.actor = "ann";
    set.reason = "checked";
    set.known_only = true;
    return set;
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
  EXPECT_EQ(cause.text, "Waiting for ap-south.");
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
  EXPECT_EQ(p.cause().text, "Waiting for 2 more regions.");
  EXPECT_EQ(p.cause().missing_unnamed, 2U);
  EXPECT_TRUE(p.cause().next.empty());
}

TEST(Cause, AnOlderImageIsSaidToBeOne) {
  Played p;
  p.release("0041").later(24h);
  p.join("eu-west").join("us-east").join("ap-south", std::nullopt);
  const Cause cause = p.cause();
  EXPECT_EQ(cause.text,
            "ap-south had nothing pending (its newest migration is 0041); it may be running an older image.");
  EXPECT_EQ(cause.attention, Attention::kNeedsSomebody);
  EXPECT_THAT(cause.counts, ElementsAre("1 with an older image (its newest migration is 0041)"));
}

TEST(Cause, OfTwoPlansTheMajorityComesFirstInBothRounds) {
  Played p;
  p.join("eu-west").join("us-east").join("ap-south", Played::plan("0042", "other"));
  const std::string said = p.cause().text;
  EXPECT_EQ(said,
            "The plans of eu-west, us-east and of ap-south differ: step 0042: its checksum differs. Deploy the same "
            "migrations in all regions.");
  for (const round::Round& r : p.record.rounds) EXPECT_THAT(cause_of(p.record, r).text, HasSubstr(said));
}

TEST(Cause, OnlyTheMajorityIsOfferedToContinueWithoutAnotherPlan) {
  Played p;
  p.join("eu-west").join("us-east").join("ap-south", Played::plan("0042", "other"));
  EXPECT_THAT(cause_of(p.record, p.record.rounds[0]).next.at(0).command, HasSubstr("excuse orders ap-south"));
  EXPECT_TRUE(cause_of(p.record, p.record.rounds[1]).next.empty());
}

TEST(Cause, TheOddRegionSeesTheDifferenceAlsoAfterTheOthersHaveTimedOut) {
  Played p;
  p.release("0041").later(24h);
  p.join("eu-west").join("us-east").later(30min).later(1min).join("ap-south", Played::plan("0042", "other"));
  EXPECT_THAT(p.cause().text, HasSubstr("eu-west, us-east last joined with a different plan: step 0042: its checksum"));
  EXPECT_TRUE(p.cause().next.empty());
  p.later(30min);
  EXPECT_THAT(p.cause().text, HasSubstr("ap-south had another plan than eu-west, us-east: step 0042"));
  EXPECT_TRUE(p.cause().next.empty());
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
      "Failed in ap-south (host host-ap-south) at step 0042: 0042_x.sql:3: relation \"y\" does not exist. "
      "Fix the cause and run the pipelines again.";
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
      "Timed out: eu-west, us-east waited for ap-south. Run the pipelines again when all regions are available.";
  EXPECT_EQ(p.cause().text, said);
  EXPECT_THAT(p.cause().here, ElementsAre(PartyName{"eu-west"}, PartyName{"us-east"}));
  EXPECT_THAT(p.cause().missing, ElementsAre(PartyName{"ap-south"}));
  p.later(24h);
  EXPECT_EQ(p.cause().text, said);
  p.join("eu-west", Played::plan("0043"));  // who was awaited then is awaited now
  EXPECT_THAT(p.cause().missing, ElementsAre(PartyName{"ap-south"}, PartyName{"us-east"}));
}

std::vector<std::string> offered_excuses(const Cause& cause) {
  std::vector<std::string> parties;
  for (const NextCommand& next : cause.next) {
    if (next.command.starts_with("syzygy target excuse")) parties.push_back(next.arguments.at(3));
  }
  return parties;
}

void expect_only_ap_south_is_blamed(const Cause& cause) {
  EXPECT_THAT(cause.missing, ElementsAre(PartyName{"ap-south"})) << cause.text;
  EXPECT_THAT(cause.departed, ElementsAre(PartyName{"eu-west"})) << cause.text;
  EXPECT_EQ(cause.missing_unnamed, 0U);
  EXPECT_THAT(offered_excuses(cause), ElementsAre("ap-south"));
}

TEST(Cause, ARegionThatStoppedWaitingIsNeitherMissingNorSkipped) {
  Played p;
  p.release("0041").later(24h).join("eu-west").join("us-east");
  round::Leave leave;
  leave.request = {p.record.rounds[0].members[0].incarnation, 2};
  expect_only_ap_south_is_blamed(p.say(leave).cause());
  EXPECT_EQ(p.cause().text, "Waiting for ap-south. eu-west joined and stopped waiting. Run its pipeline again.");
  EXPECT_EQ(p.join("eu-west").cause().text, "Waiting for ap-south.");
}

TEST(Cause, NorIsOneThatTimedOutInAnEarlierRound) {
  for (const Duration gap : {Duration{1min}, Duration{24h}}) {  // that round lingers, or has retired
    Played p;
    p.release("0041").later(24h).join("eu-west").later(30min).later(gap).join("us-east");
    expect_only_ap_south_is_blamed(p.cause());
    p.later(30min);
    ASSERT_EQ(p.cause().state, round::State::kExpired);
    expect_only_ap_south_is_blamed(p.cause());
  }
}

TEST(Cause, ARegionWhoseLeaseHasEndedMayBeDown) {
  Played p;
  p.release("0041").later(24h).join("eu-west").later(4min).join("us-east").later(2min);
  EXPECT_THAT(offered_excuses(p.cause()), ElementsAre("ap-south", "eu-west"));
}

std::vector<std::string> pending_ids(const round::Record& record) {
  std::vector<std::string> ids;
  for (const PendingMigration& one : release_status(record).pending) ids.push_back(one.step.id.value);
  return ids;
}

Played after_a_failure() {
  Played p;
  p.release("0041").later(24h).join("eu-west").join("us-east").join("ap-south");
  return p.applied(round::RunResult::kFailed, "syntax error").later(1min);
}

TEST(Cause, AfterACorrectionItSaysWhoWaitsForWhom) {
  Played p = after_a_failure();
  EXPECT_THAT(pending_ids(p.record), ElementsAre("0042"));
  const Cause waits = p.join("eu-west", Played::plan("0042", "corrected")).cause();
  EXPECT_EQ(waits.attention, Attention::kWaits);
  EXPECT_EQ(waits.state, round::State::kGathering);
  EXPECT_THAT(waits.sentences,
              ElementsAre("Waiting for ap-south, us-east.", "eu-west is ready to apply a corrected 0042.",
                          "The previous attempt failed in ap-south (host host-ap-south) at step 0042: syntax error.",
                          "Run the pipelines of ap-south, us-east again."));
  EXPECT_THAT(offered_excuses(waits), ElementsAre());

  for (const Duration age : {Duration{31min}, Duration{24h}}) {
    const Cause timed_out = p.later(age).cause();
    EXPECT_EQ(timed_out.attention, Attention::kNeedsSomebody);
    EXPECT_THAT(timed_out.text, Not(HasSubstr("Fix the cause")));
  }
}

TEST(Cause, ARerunOfTheSameTextStillNeedsAnOperator) {
  const Cause cause = after_a_failure().later(24h).join("eu-west").cause();
  EXPECT_EQ(cause.attention, Attention::kNeedsSomebody);
  EXPECT_EQ(cause.sentences.front(), "Waiting for ap-south, us-east.");
  EXPECT_EQ(cause.sentences.back(), "If the cause is fixed, run the pipelines of ap-south, us-east again.");
}

TEST(Cause, TwoTextsOfAMigrationArePendingOnce) {
  Played p;
  p.join("eu-west").join("us-east", Played::plan("0042", "another"));
  EXPECT_THAT(pending_ids(p.record), ElementsAre("0042"));
}

TEST(Cause, AnAbortedRunKeepsItsPendingStepsAndNamesWhoWasMissing) {
  Played p;
  p.release("0041").later(24h).join("eu-west").join("us-east");
  round::SeverRound sever;
  sever.request = {IncarnationId{"operator"}, 1};
  sever.actor = "ann";
  sever.reason = "released by mistake";
  p.say(sever);
  for (const Duration age : {Duration{0}, Duration{24h}}) {
    EXPECT_EQ(p.later(age).cause().text,
              "Aborted by ann before it started: released by mistake. It was waiting for ap-south.");
    EXPECT_THAT(pending_ids(p.record), ElementsAre("0042"));
  }
  EXPECT_THAT(pending_ids(p.join("eu-west", std::nullopt).record), ElementsAre()) << "its release ends at 0041 again";
}

TEST(Cause, ATimeoutAfterAnExcusedRunNamesTheRegion) {
  Played p;
  p.release("0040").later(24h).say(p.excuse("ap-south"));
  p.join("eu-west", Played::plan("0041")).join("us-east", Played::plan("0041")).applied().later(24h);
  EXPECT_EQ(p.join("eu-west").join("us-east").cause().text, "Waiting for ap-south.");
  for (const Duration age : {Duration{31min}, Duration{24h}}) {
    EXPECT_THAT(p.later(age).cause().text, HasSubstr("waited for ap-south."));
    EXPECT_THAT(pending_ids(p.record), ElementsAre("0042"));
  }
}

TEST(Cause, ATimeoutAtTheGateNamesWhatHoldsIt) {
  Plan drop = Played::plan("0042");
  drop.steps[0].stage = Stage::kPostDeploy;
  Played p;
  round::SetGate pause = p.set_gate();
  pause.pause = true;
  p.release("0041").later(24h).say(pause).join("eu-west", drop, 1);
  for (const Duration age : {Duration{31min}, Duration{24h}}) {
    EXPECT_EQ(p.later(age).cause().sentences.front(),
              "Timed out: eu-west waited at the release gate, which holds 0042: post-deploy migrations are paused.");
  }
}

TEST(Cause, AHoldIsMentionedWhateverElseTheStepWaitsFor) {
  const std::string hold =
      "0002 also has a hold of 2 h, which starts once all regions are ready and old code has stopped.";
  Played p;
  p.instance("eu", "v1").instance("eu", "v2").instance("us", "v2").vote("eu", "v2", {"0002"}, 2h);
  EXPECT_THAT(p.cause().sentences, Contains(hold)) << "a vote is missing";
  EXPECT_THAT(p.vote("us", "v2", {"0002"}, 2h).cause().sentences, Contains(hold)) << "old code runs";
  round::SetGate pause = p.set_gate();
  pause.pause = true;
  EXPECT_THAT(p.instance("eu", "v1", true).say(pause).cause().sentences,
              Contains("0002 also has a hold of 2 h, which has not ended."));
}

TEST(Cause, AnOfferToSkipARegionAlwaysWarnsOfLaterDrops) {
  const std::string warning =
      "An excuse also covers later drops. Migration 0042 can break old code in a region that is skipped.";
  const std::string advice = warning + " Only if no old code runs in ap-south, continue without it";
  Plan drop = Played::plan("0042");
  drop.steps[0].stage = Stage::kPostDeploy;
  Played p;
  p.release("0041").later(24h);
  Played additive = p;
  const std::string general =
      "An excuse also covers later drops, which can break old code in a region that is skipped.";
  EXPECT_EQ(excuse_warning(additive.record), general) << "with nothing pending";
  EXPECT_THAT(additive.join("eu-west").join("us-east").cause().next.at(0).does, HasSubstr(general));

  EXPECT_EQ(p.join("eu-west", drop).join("us-east", drop).cause().next.at(0).does, advice);
  EXPECT_EQ(excuse_warning(p.record), warning);
  EXPECT_EQ(p.join("ap-south", std::nullopt).cause().next.at(0).does, advice) << "with an older image";
  EXPECT_EQ(p.later(31min).cause().next.at(0).does, advice) << "after the timeout";
  EXPECT_EQ(p.later(24h).cause().next.at(0).does, advice) << "once the round has retired";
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
  EXPECT_THAT(cause.text, HasSubstr("The outcome of the run by ap-south (host host-ap-south) is unknown"));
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
  EXPECT_EQ(cause.text, "eu-west is applying 0042 (1 of 1) and is waiting for a lock held by session 651 (psql).");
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

// A daemon of 0.8.0 calls a record corrupt unless it has the lowest version that fits.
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

TEST(Cause, ANoteAloneIsNeverALockWait) {
  const Cause cause = applying("waiting for a lock on users, held by session 651 (psql); attempt 7 in 4000 ms").cause();
  EXPECT_EQ(cause.attention, Attention::kWorks);
  EXPECT_FALSE(cause.lock);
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
  EXPECT_THAT(cause.text, HasSubstr("Ready to apply, but no process is waiting"));
  round::Join next = vote_of("us-east", Stage::kPreDeploy, "");
  next.request.incarnation = IncarnationId{"the-next"};
  played.say(next).applied(round::RunResult::kFailed, "column \"email\" does not exist");
  EXPECT_THAT(cause_of(played.record).text, HasSubstr("column \"email\" does not exist"))
      << "the votes stand, and say less";
}

std::vector<std::string> commands_of(const Cause& cause) {
  std::vector<std::string> commands;
  commands.reserve(cause.next.size());
  for (const NextCommand& next : cause.next) commands.push_back(next.command);
  return commands;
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
  EXPECT_THAT(cause.text, HasSubstr("The release gate holds 0042: 1 instance of v41 in us-east is running"));
  EXPECT_THAT(cause.text, HasSubstr("Waiting for the rollout in us-east to finish"));
  const std::string inspect = "syzygy presence --target orders";
  const std::string exempt = "syzygy presence exempt eu-west --for 24h --target orders --reason \"...\"";
  EXPECT_THAT(commands_of(cause),
              ElementsAre(inspect, exempt, "syzygy presence compatible v41 --target orders --reason \"...\""));
  played.later(2min);
  cause = cause_of(played.record);
  EXPECT_THAT(commands_of(cause),
              ElementsAre(inspect, "syzygy presence confirm-gone us-east --target orders --reason \"...\"",
                          "syzygy presence gate --expire-after 1h --target orders --reason \"...\"", exempt));
}

TEST(Cause, ARolloutInProgressOffersOnlyAnInspection) {
  Played p;
  p.vote("us-east", "v41", {}).instance("eu-west", "v42").instance("us-east", "v41");
  p.vote("eu-west", "v42", {"0042"}).vote("us-east", "v42", {"0042"});
  EXPECT_EQ(p.cause().attention, Attention::kWaits);
  EXPECT_EQ(p.cause().step, "0042");
  EXPECT_THAT(commands_of(p.cause()), ElementsAre("syzygy presence --target orders"));
}

TEST(Cause, RejectedReportsNeedActionButNoOverride) {
  Played p;
  p.vote("eu-west", "v42", {"0042"}).say(round::RejectedReport{PartyName{"eu-west"}}).vote("us-east", "v42", {"0042"});
  EXPECT_EQ(p.cause().attention, Attention::kNeedsSomebody);
  EXPECT_THAT(p.cause().text, HasSubstr("from eu-west are being rejected"));
  EXPECT_THAT(commands_of(p.cause()), Not(Contains(HasSubstr("--open"))));
}

TEST(Cause, AHealthyHoldOffersOnlyAPause) {
  Played p;
  p.instance("eu-west", "v41").instance("us-east", "v41");
  p.vote("eu-west", "v42", {"0042"}, 2h).vote("us-east", "v42", {"0042"}, 2h).later(1min);
  p.instance("eu-west", "v42").instance("us-east", "v42");
  p.instance("eu-west", "v41", true).instance("us-east", "v41", true);
  const Instant ends = p.now + 2h;
  for (const char* when : {"while the last voter waits", "after it has exited"}) {
    SCOPED_TRACE(when);
    const Cause cause = p.cause();
    EXPECT_EQ(cause.attention, Attention::kWaits);
    EXPECT_EQ(cause.next_attempt_at, ends);
    const bool waits = std::ranges::any_of(p.record.rounds.back().members, round::is_present);
    EXPECT_THAT(cause.text, HasSubstr(waits ? "No action is needed" : "No process is waiting"));
    EXPECT_THAT(commands_of(cause), ElementsAre("syzygy presence gate --pause --target orders --reason \"...\""));
    p.later(40min);
  }
}

TEST(Cause, AReadyRoundNeedsAnOperatorOnlyIfTheScheduleMissesIt) {
  Played p;
  p.vote("eu-west", "v43", {"0042", "0043"}, 2h).vote("us-east", "v42", {"0042"}, 2h).later(2h);
  ASSERT_EQ(p.record.rounds.size(), 2U);
  EXPECT_THAT(cause_of(p.record, p.record.rounds[0]).text, HasSubstr("Ready to apply up to 0042, but no process"));
  const Cause cause = p.cause();
  EXPECT_THAT(cause.text, HasSubstr("Ready to apply, but no process"));
  EXPECT_EQ(cause.attention, Attention::kWaits);
  EXPECT_FALSE(cause.next_attempt_at);
  EXPECT_EQ(p.later(119min).cause().attention, Attention::kWaits);
  EXPECT_EQ(p.later(1min).cause().attention, Attention::kNeedsSomebody);
  EXPECT_THAT(p.cause().text, HasSubstr("check the schedule"));
}

TEST(Cause, VotesForTheDifferentMigrationsOfTwoReleasesAreRoutine) {
  Played p;
  p.vote("eu-west", "v43", {"0043"}).vote("us-east", "v42", {"0042"});
  EXPECT_EQ(p.cause().attention, Attention::kWaits);
  EXPECT_THAT(p.cause().text, HasSubstr("once all regions run one release"));
}

TEST(Cause, AReplacedVoteIsNotATimeout) {
  Played p;
  p.vote("eu-west", "v42", {"0042"}).later(1h).vote("eu-west", "v41", {});
  for (const char* when : {"while the round lingers", "after it has retired"}) {
    SCOPED_TRACE(when);
    const Cause cause = p.cause();
    EXPECT_EQ(cause.state, round::State::kExpired);
    EXPECT_EQ(cause.attention, Attention::kQuiet);
    EXPECT_THAT(cause.text, HasSubstr("Cancelled"));
    EXPECT_TRUE(cause.next.empty());
    p.later(1h);
  }
}

// "party release step: why" for each row.
std::vector<std::string> rows_of(const Played& p) {
  std::vector<std::string> rows;
  for (const Region& region : regions_of(p.record, p.now)) {
    std::string row = region.party.value + " " + (region.release.empty() ? "-" : region.release.value);
    if (!region.blocks_step.empty()) row += " " + region.blocks_step.value + ": " + region.blocks;
    rows.push_back(std::move(row));
  }
  return rows;
}

TEST(Regions, ThereAreNoneWithoutVotesOrInstances) {
  Played p;
  EXPECT_TRUE(rows_of(p.join("eu-west")).empty());
}

TEST(Regions, ARowHasTheVoteTheInstancesAndWhatTheyBlock) {
  Played p;
  p.instance("us-east", "v41").instance("us-east", "v42").instance("eu-west", "v42");
  p.vote("eu-west", "v42", {"0042"}).vote("us-east", "v42", {"0042"});
  ASSERT_THAT(rows_of(p), ElementsAre("eu-west v42", "us-east v42 0042: v41 is running"));
  const Region us = regions_of(p.record, p.now).back();
  ASSERT_NE(us.ballot, nullptr);
  EXPECT_EQ(us.ballot->voter.vote_until, p.now + 24h);
  EXPECT_THAT(us.running, ElementsAre(round::Running{us.party, ReleaseName{"v41"}, 1, 0},
                                      round::Running{us.party, ReleaseName{"v42"}, 1, 0}));
  EXPECT_THAT(rows_of(p.later(2min)), ElementsAre("eu-west v42", "us-east v42 0042: v41 may still be running"));
}

TEST(Regions, AMissingVoteBlocksUntilTheRegionIsExcused) {
  Played p;
  p.instance("eu-west", "v42").instance("ap-south", "v42").vote("us-east", "v41", {}).vote("eu-west", "v42", {"0042"});
  EXPECT_THAT(rows_of(p), ElementsAre("ap-south - 0042: it has not voted", "eu-west v42",
                                      "us-east v41 0042: its vote does not include it"));
  p.say(p.excuse("us-east"));
  ASSERT_THAT(rows_of(p), ElementsAre("ap-south -", "eu-west v42", "us-east v41"));
  EXPECT_TRUE(regions_of(p.record, p.now).back().excused);
}

TEST(Regions, ARegionBlocksIfItsInstancesCannotBeSeen) {
  Played p;
  p.instance("eu-west", "v42").vote("eu-west", "v42", {"0042"}).vote("us-east", "v42", {"0042"});
  p.say(round::RejectedReport{PartyName{"eu-west"}});
  ASSERT_THAT(rows_of(p), ElementsAre("eu-west v42 0042: its sidecar reports are being rejected",
                                      "us-east v42 0042: no instance has ever reported"));
  EXPECT_TRUE(regions_of(p.record, p.now).front().rejected);
}

// Excuses, exempts and forgets `party`, and returns the three refusals' reasons.
std::vector<std::string> refusals_for(Played& p, const std::string& party) {
  const auto refusal = [&](round::Command command) {
    p.say(std::move(command));
    return p.last.error ? p.last.error->reason : std::string();
  };
  std::vector<std::string> reasons{refusal(p.excuse(party))};
  round::SetGate exempt = p.set_gate();
  exempt.exempt = PartyName{party};
  exempt.exempt_for = 2h;
  reasons.push_back(refusal(exempt));
  round::SetGate forget = p.set_gate();
  forget.forget = PartyName{party};
  reasons.push_back(refusal(forget));
  return reasons;
}

TEST(MistypedName, AnUnknownTargetIsRefusedAndNotCreated) {
  Played p;
  EXPECT_THAT(refusals_for(p, "ap-south"), ElementsAre("TARGET_UNKNOWN", "TARGET_UNKNOWN", "TARGET_UNKNOWN"));
  EXPECT_EQ(p.record.revision.value, 0U);
  EXPECT_TRUE(p.record.answered.empty());
}

TEST(MistypedName, AnUnknownPartyIsRefused) {
  Played p;
  const Revision before = p.release("0041").record.revision;
  EXPECT_THAT(refusals_for(p, "ap-suoth"), ElementsAre("PARTY_UNKNOWN", "PARTY_UNKNOWN", "PARTY_UNKNOWN"));
  EXPECT_EQ(p.record.revision, before);
  EXPECT_THAT(refusals_for(p, "ap-south"), ElementsAre("", "", ""));
}

TEST(MistypedName, AGateSettingCreatesTheTargetAndSaysSo) {
  Played p;
  round::SetGate set = p.set_gate();
  set.mode = round::GateMode::kWarn;
  EXPECT_FALSE(p.say(set).last.error);
  EXPECT_THAT(p.last.notice, HasSubstr("was created"));
}

TEST(Excuse, ANameThatNeverCameIsRefusedWithTheNearest) {
  Played p;
  p.release("0041").later(24h).join("eu-west").join("us-east");
  p.say(p.excuse("ap-suoth"));
  ASSERT_TRUE(p.last.error);
  EXPECT_EQ(p.last.error->reason, "PARTY_UNKNOWN");
  EXPECT_EQ(p.last.error->metadata.at("nearest"), "ap-south");
  EXPECT_THAT(p.last.error->message, HasSubstr("the closest name is ap-south"));
  EXPECT_TRUE(p.record.excuses.empty());
  EXPECT_EQ(foremost(p.record)->state, round::State::kGathering) << "nothing was applied";
  round::SetTarget meant = p.excuse("ap-suoth");
  meant.known_only = false;
  EXPECT_FALSE(p.say(meant).last.error);
  EXPECT_FALSE(p.say(p.excuse("ap-south")).last.error);
}

TEST(Excuse, WhereNoNameIsKnownNobodyIsMistaken) {
  Played p;
  round::SetTarget pin;
  pin.request = {IncarnationId{"pinning"}, 1};
  pin.change_pin = true;
  pin.pin = round::Quorum{3, {}};
  p.say(pin);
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
