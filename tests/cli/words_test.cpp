#include "workflow/text/messages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "workflow/text/daemon_text.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

using testing::HasSubstr;
using testing::Not;

v1::Round gathering() {
  v1::Round round;
  round.set_id("r1");
  round.set_state(v1::ROUND_STATE_GATHERING);
  round.mutable_quorum()->set_parties(3);
  round.set_present(2);
  round.mutable_opened_at()->set_seconds(1'000);
  for (const char* party : {"eu-west", "us-east"}) {
    auto& member = *round.add_members();
    member.set_party(party);
    member.set_standing(v1::Member::STANDING_COUNTED);
  }
  auto& replaced = *round.add_members();
  replaced.set_party("eu-west");
  replaced.set_standing(v1::Member::STANDING_REPLACED);
  return round;
}

TEST(Words, AGatheringRoundSaysWhoIsHereAndHowManyAreMissing) {
  EXPECT_EQ(round_line(v1::Target{}, gathering()), "2 of 3 here: eu-west, us-east; missing 1");
}

TEST(Words, WithARosterTheMissingAreNamed) {
  v1::Round round = gathering();
  round.add_missing("ap-south");
  EXPECT_THAT(round_line(v1::Target{}, round), HasSubstr("missing ap-south"));
}

TEST(Words, WhoCameWithNothingPendingStandsBesideTheMissing) {
  v1::Target target;
  auto& old_image = *target.add_visits();
  old_image.set_party("ap-south");
  old_image.set_last_step("0007");
  old_image.mutable_at()->set_seconds(1'001);
  auto& long_ago = *target.add_visits();
  long_ago.set_party("sa-east");
  long_ago.mutable_at()->set_seconds(10);
  const std::string line = round_line(target, gathering());
  EXPECT_THAT(line, HasSubstr("ran with nothing pending: ap-south (has migrations up to 0007)"));
  EXPECT_THAT(line, Not(HasSubstr("sa-east")));
}

TEST(Words, LettersOfEveryLanguageStayAndControlsAreEscaped) {
  v1::Event event;
  event.set_kind(v1::EVENT_KIND_SEVERED);
  event.set_actor("jürgen");
  event.set_text("größer, 日本\n\x1b[2J\xc2\x9b\xe2\x80\xae\xff");
  EXPECT_EQ(event_line(event, v1::Target{}), "aborted by jürgen (größer, 日本 \\x1b[2J\\xc2\\x9b\\xe2\\x80\\xae\\xff)");
}

TEST(Words, WhatComesFromOthersCannotWriteToTheTerminal) {
  v1::Round round = gathering();
  round.mutable_members(0)->set_party("eu\x1b[2J\nwest");
  const std::string line = round_line(v1::Target{}, round);
  EXPECT_EQ(line.find('\x1b'), std::string::npos);
  EXPECT_EQ(line.find('\n'), std::string::npos);
  round.mutable_members(0)->set_party("\xff\xfe");
  EXPECT_THAT(round_line(v1::Target{}, round), HasSubstr("\\xff"));
}

TEST(Words, AnOutcomeNamesWhoAppliedWhatFailedAndTheCode) {
  v1::Round round;
  round.set_state(v1::ROUND_STATE_FAILED);
  round.mutable_outcome()->set_applier_party("eu-west");
  round.mutable_outcome()->set_failed_step("0004");
  round.mutable_outcome()->set_exit_code(3);
  round.mutable_outcome()->set_message("syntax error");
  EXPECT_EQ(outcome_line(round), "failed in eu-west at step 0004 (exit code 3): syntax error");
}

TEST(Words, TheSummaryCountsStepsAndNamesAnotherApplier) {
  v1::Round round;
  round.mutable_outcome()->set_applier_party("eu-west");
  for (int i = 0; i < 2; ++i) round.mutable_plan()->add_steps()->set_direction(v1::DIRECTION_UP);
  EXPECT_EQ(summary_text(round, "eu-west", ", 1 deferred to post-deploy"), "2 applied, 1 deferred to post-deploy");
  EXPECT_EQ(summary_text(round, "us-east", ""), "2 applied by eu-west");
  for (auto& step : *round.mutable_plan()->mutable_steps()) step.set_direction(v1::DIRECTION_DOWN);
  EXPECT_EQ(summary_text(round, "eu-west", ""), "2 reverted");
}

TEST(Words, DurationsReadWell) {
  EXPECT_EQ(duration_text(Duration{450}), "450 ms");
  EXPECT_EQ(duration_text(Duration{1'250}), "1.2 s");
  EXPECT_EQ(duration_text(Duration{12'000}), "12 s");
  EXPECT_EQ(duration_text(Duration{200'000}), "3 min 20 s");
  EXPECT_EQ(duration_text(Duration{7'260'000}), "2 h 1 min");
}

TEST(Retyped, WorksAsItIsPrinted) {
  Config settings;
  settings.target = "orders, production ü";
  settings.database = "sqlite:///it's here.db";
  settings.application = "billing";
  EXPECT_EQ(rebind_command(settings, "a copy"),
            "syzygy target rebind 'orders, production ü' --database 'sqlite:///it'\\''s here.db' --application billing "
            "--reason 'a copy'");
  settings = {};
  settings.database = "postgresql://me:secret@db/orders";
  settings.daemon = "db:7411";
  EXPECT_EQ(connection_flags(settings), " --database URL --daemon db:7411");
}

TEST(Suggestion, HasTheFlagsThatItsCommandNeeds) {
  Config settings;
  settings.target = "orders";
  settings.database = "sqlite:///o.db";
  settings.dir = "m";
  settings.daemon = "db:7411";
  const migration::CommandFlags flags = command_flags(settings);
  EXPECT_EQ(migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", "a b"}),
            "syzygy history adopt --at 'a b' --target orders --database sqlite:///o.db --dir m");
  EXPECT_EQ(migration::suggest(migration::suggested::kHistoryRepair, flags, {"1"}),
            "syzygy history repair 1 --database sqlite:///o.db --reason \"...\"");
  EXPECT_EQ(migration::suggest(migration::suggested::kStatus, flags, {"--target", "other"}),
            "syzygy status --target other --daemon db:7411");
  EXPECT_EQ(migration::suggest(migration::suggested::kResolve, migration::CommandFlags{}), "syzygy resolve");
}

TEST(Words, ACommandThatIsAdvisedIsWhole) {
  Config settings;
  settings.target = "orders";
  settings.database = "sqlite:///o.db";
  settings.dir = "m";
  settings.daemon = "db:7411";
  const auto whole = [&](const std::string& message) { return complete_daemon_text(settings, message); };
  const std::string all = " --target orders --database sqlite:///o.db --dir m";
  EXPECT_EQ(whole("With: syzygy history adopt (or syzygy history adopt --at zero)."),
            "With: syzygy history adopt" + all + " (or syzygy history adopt --at zero" + all + ").");
  EXPECT_EQ(whole("syzygy history accept 0001 --reason \"...\" (so with 2)"),
            "syzygy history accept 0001 --reason \"...\"" + all + " (so with 2)");
  EXPECT_EQ(whole("if not, syzygy history repair 1.2."),
            "if not, syzygy history repair 1.2 --database sqlite:///o.db --reason \"...\".");
  EXPECT_EQ(whole("see syzygy history --target orders"), "see syzygy history --target orders --daemon db:7411");
  for (const char* said : {"the next syzygy migrate finds out", "run syzygy resolve again", "under syzygy exec",
                           "syzygy status --target x --daemon y", "syzygy historyless"}) {
    EXPECT_EQ(whole(said), said);
  }
}

}  // namespace
}  // namespace syzygy::workflow
