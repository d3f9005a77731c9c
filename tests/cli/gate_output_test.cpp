// How the release gate, votes and the daemon's suggested commands are printed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cli/context.h"
#include "client/cli/output/gate_report.h"
#include "workflow/text/daemon_text.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

v1::Running running_in(const std::string& party, const std::string& release, unsigned live, unsigned silent) {
  v1::Running running;
  running.set_party(party);
  running.set_release(release);
  running.set_live(live);
  running.set_silent(silent);
  return running;
}

v1::Region& add_voter(v1::Target& view, const std::string& party, const std::string& release) {
  v1::Region& region = *view.add_regions();
  region.set_party(party);
  region.set_release(release);
  region.set_vote_release(release);
  region.mutable_voted_at()->set_seconds(10);
  region.mutable_vote_until()->set_seconds(200);
  return region;
}

TEST(RegionTable, HasARowPerRegion) {
  v1::Target view;
  EXPECT_TRUE(region_table(view).empty());
  view.mutable_now()->set_seconds(100);
  *add_voter(view, "eu", "v2").add_running() = running_in("eu", "v2", 2, 0);
  v1::Region& us = add_voter(view, "us", "v1");
  us.mutable_vote_until()->set_seconds(50);
  *us.add_running() = running_in("us", "v1", 0, 1);
  us.set_blocks_step("0003");
  us.set_blocks("v1 may still be running");
  EXPECT_THAT(region_table(view),
              testing::ElementsAre("REGION  RELEASE  VOTE   INSTANCES                BLOCKS",
                                   "eu      v2       v2     v2: 2 running            -",
                                   "us      v1       ended  v1: 0 running, 1 silent  0003: v1 may still be running"));
}

TEST(RegionTable, EscapesNames) {
  v1::Target view;
  v1::Region& region = add_voter(view, "eu", "v1");
  *region.add_running() = running_in("eu", "v1", 1, 0);
  *region.add_running() = running_in("eu", "v2\x1b[2J", 3, 0);
  const auto rows = region_table(view);
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_THAT(rows[1], testing::HasSubstr("v1: 1 running; v2\\x1b[2J: 3 running"));
}

TEST(GateNotes, AnOverrideShowsWhatItCoversAndWhenItEnds) {
  v1::Target view;
  EXPECT_TRUE(gate_notes(view).empty());
  v1::Waiver& waiver = *view.mutable_gate_override();
  waiver.add_steps("0003");
  waiver.add_instances("pod-7");
  waiver.set_instance_count(1);
  waiver.add_parties("ap-south");
  waiver.set_reason("only a console");
  waiver.mutable_until()->set_seconds(86'400);
  const auto notes = gate_notes(view);
  ASSERT_EQ(notes.size(), 1U);
  for (const char* part : {"0003", "pod-7", "ap-south", "only a console", "1970-01-02 00:00:00 UTC"}) {
    EXPECT_THAT(notes[0], testing::HasSubstr(part));
  }
}

TEST(EmptyVote, SaysWhetherItWasRecorded) {
  v1::Target view;
  EXPECT_EQ(workflow::empty_vote_note(view, "eu", "v1"), "");
  add_voter(view, "eu", "v1");
  EXPECT_EQ(workflow::empty_vote_note(view, "eu", "v1"), "; voted for release v1");
  EXPECT_THAT(workflow::empty_vote_note(view, "eu", "v2"), testing::HasSubstr("replaced"));
}

TEST(PrefixSummary, CountsTheEarlierSteps) {
  v1::Round round;
  round.mutable_outcome()->set_applier_party("us");
  round.mutable_plan()->add_steps()->set_id("0003");
  EXPECT_EQ(workflow::summary_text(round, "eu", "", 2), "3 applied");
}

TEST(SuggestedCommand, IsBuiltFromItsArguments) {
  Settings mine;
  mine.token_file = "token";
  mine.database = "sqlite:///o.db";
  v1::NextCommand next;
  for (const char* word : {"resolve", "--target", "a --daemon b", "--database", "URL", "--reason", "..."}) {
    next.add_arguments(word);
  }
  EXPECT_EQ(complete_command(next, mine),
            "syzygy resolve --target 'a --daemon b' --database sqlite:///o.db --reason \"...\" --token-file token");
  next.clear_arguments();
  next.set_command("python manage.py syzygyresolve");
  EXPECT_EQ(complete_command(next, mine), next.command());
  const std::string completed = "syzygy presence --target orders --token-file token";
  EXPECT_EQ(complete_daemon_text(mine, completed), completed);
}

TEST(SuggestedCommand, ApplyingADeferredStepUsesTheWaitingRoundsQuorum) {
  Settings mine;
  mine.target = "orders";
  mine.party = "eu";
  mine.quorum = 1U;
  mine.release = "v43";
  v1::Target view;
  v1::Round& round = *view.add_rounds();
  round.set_state(v1::ROUND_STATE_GATHERING);
  round.mutable_quorum()->set_parties(3);
  round.mutable_plan()->add_steps()->set_id("0003");
  EXPECT_EQ(
      complete_daemon_text(config_to_apply(mine, view, "0003"), "run syzygy migrate --post-deploy --to 0003; then"),
      "run syzygy migrate --post-deploy --to 0003 --target orders --region eu --quorum 3 --release v43; then");
  EXPECT_EQ(config_to_apply(mine, view, "0002").quorum.value_or(0), 1U);
}

}  // namespace
}  // namespace syzygy::cli
