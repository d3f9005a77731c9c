// The result of a process for each way in which its round can end.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>

#include "workflow/run/driver.h"

namespace syzygy::workflow {
namespace {

using happening::Ending;

class RoundEnd : public testing::Test {
 protected:
  RoundEnd() { config.target = "orders"; }

  // A round of two steps, which eu has run with token 7.
  v1::Round& ends(Ending ending, v1::RoundState state) {
    finished.ending = ending;
    v1::Round& round = finished.round.emplace();
    round.set_id("r1");
    round.set_state(state);
    for (const char* id : {"0001", "0002"}) round.mutable_plan()->add_steps()->set_id(id);
    round.mutable_outcome()->set_applier_party("eu");
    round.mutable_outcome()->set_token(7);
    return round;
  }

  void reports_failure(const std::string& message, Token token) {
    own.reported.emplace().result.result = v1::ReportRequest::RESULT_FAILED;
    own.reported->result.message = message;
    own.reported->exit_code = 3;
    own.reported_under = token;
  }

  [[nodiscard]] Ended result() const { return end_of(finished, own, config); }

  happening::Finished finished;
  OwnPart own;
  Config config;
};

TEST_F(RoundEnd, ASuccessCountsTheWholePlan) {
  ends(Ending::kApplied, v1::ROUND_STATE_SUCCEEDED);
  const Ended ended = result();
  EXPECT_EQ(ended.outcome, Outcome::kApplied);
  EXPECT_EQ(ended.exit_code, 0);
  EXPECT_EQ(ended.steps_done, 2U);
  EXPECT_EQ(ended.applier_party, "eu");
  EXPECT_EQ(ended.token, 7U);
}

TEST_F(RoundEnd, APlanThatIsRememberedWithoutItsRoundSuggestsAgain) {
  finished.ending = Ending::kAlreadyApplied;
  EXPECT_THAT(result().message, testing::HasSubstr("--again"));
  ends(Ending::kAlreadyApplied, v1::ROUND_STATE_SUCCEEDED);
  EXPECT_EQ(result().message, "applied by eu");
}

TEST_F(RoundEnd, TheApplierShowsItsOwnErrorAndExitCode) {
  ends(Ending::kFailed, v1::ROUND_STATE_FAILED).mutable_outcome()->set_message("redacted");
  EXPECT_EQ(result().exit_code, kExitFailed);
  EXPECT_EQ(result().message, "failed in eu: redacted");
  reports_failure("division by zero", Token{7});
  finished.by_this_process = true;
  EXPECT_EQ(result().exit_code, 3);
  EXPECT_EQ(result().message, "failed in eu: division by zero");
}

TEST_F(RoundEnd, AReplacedApplierShowsBothErrors) {
  ends(Ending::kFailed, v1::ROUND_STATE_FAILED).mutable_outcome()->set_message("redacted");
  reports_failure("division by zero", Token{6});
  EXPECT_EQ(result().exit_code, kExitFailed);
  EXPECT_EQ(result().message, "failed in eu: redacted\nThis process's run ended with: division by zero");
}

TEST_F(RoundEnd, ASignalSetsTheExitCodeOnlyIfNoOtherPartyTookOver) {
  own.left_on = SIGTERM;
  ends(Ending::kFailed, v1::ROUND_STATE_FAILED);
  EXPECT_EQ(result().exit_code, 143);
  ends(Ending::kApplied, v1::ROUND_STATE_SUCCEEDED);
  EXPECT_EQ(result().exit_code, 0);
}

TEST_F(RoundEnd, AnUnknownOutcomeNamesTheCommandThatResolvesIt) {
  v1::Round& round = ends(Ending::kIndeterminate, v1::ROUND_STATE_INDETERMINATE);
  EXPECT_EQ(result().exit_code, kExitIndeterminate);
  round.mutable_cause()->add_next()->add_arguments("resolve");
  EXPECT_THAT(result().cause, testing::HasSubstr("syzygy resolve"));
}

TEST_F(RoundEnd, AnAbortBeforeTheRunGivesTheReasonOfItsEvent) {
  ends(Ending::kDissolved, v1::ROUND_STATE_DISSOLVED);
  own.dissolve_reason = "aborted by dba";
  EXPECT_EQ(result().outcome, Outcome::kSevered);
  EXPECT_EQ(result().message, "aborted by dba; the run had not started");
}

TEST_F(RoundEnd, AVoteIsReplacedRecordedOrLeftToALaterRun) {
  finished.ending = Ending::kVoted;
  EXPECT_EQ(result().outcome, Outcome::kVoteReplaced);
  ends(Ending::kVoted, v1::ROUND_STATE_GATHERING);
  EXPECT_EQ(result().outcome, Outcome::kVoted);
  EXPECT_EQ(result().applier_party, "");
  config.exits_when_pending = true;
  const Ended ended = result();
  EXPECT_EQ(ended.outcome, Outcome::kPending);
  EXPECT_EQ(ended.exit_code, 0);
  EXPECT_THAT(ended.pending, testing::ElementsAre("0001", "0002"));
  EXPECT_THAT(ended.message, testing::StartsWith("voted; 2 migrations are pending (0001, 0002)"));
}

}  // namespace
}  // namespace syzygy::workflow
