// What an archived target forgets, and what it keeps.
#include "round/archive.h"

#include <gtest/gtest.h>

#include "commands.h"
#include "round/codec.h"
#include "round/compatibility.h"
#include "round/step.h"

namespace syzygy::round {
namespace {

// An archived target whose last round, now retired, has applied 200 migrations of release v1.
Record archived_after_200_migrations() {
  Record record;
  record.target = TargetName{"preview"};
  record.archived = true;
  record.now = Instant{1'000};
  record.past.emplace().state = State::kSucceeded;
  record.past->outcome.emplace().steps_done = 200;
  Manifest manifest;
  for (int number = 1'000; number < 1'200; ++number) {
    const Step step{StepId{std::to_string(number)}, Direction::kUp, Stage::kPreDeploy, std::string(64, 'a'), true};
    manifest.steps.push_back({step.id, step.content, step.stage});
    record.past->plan.steps.push_back(step);
    record.history.steps.push_back(step.id);
    record.step_names[{step.id, step.content}] = step.id.value + "_add_a_column";
  }
  record.history.all = true;
  ReleaseCatalog catalog;
  catalog.define(ReleaseName{"v1"}, catalog.add(manifest, record.now), true, record.now);
  catalog.set_history(manifest.steps, 0, record.now);
  record.catalog.assign(std::move(catalog));
  return record;
}

TEST(Archive, ARecordShrinksToAnEighthAndOnlyOnce) {
  const Record record = archived_after_200_migrations();
  const Record shrunk = shrink_archived(record).value();
  EXPECT_LT(encode(shrunk).size() * 8, encode(record).size());
  EXPECT_EQ(shrunk.past.value().plan.steps.back(), record.past.value().plan.steps.back());
  EXPECT_TRUE(shrunk.history == record.history);
  EXPECT_FALSE(shrink_archived(shrunk));
}

TEST(Archive, AForgottenReleaseIsNotCalledCompatible) {
  const Record record = archived_after_200_migrations();
  EXPECT_EQ(compatibility(record, ReleaseName{"v1"}).kind, Compatibility::Kind::kCompatible);
  EXPECT_EQ(compatibility(shrink_archived(record).value(), ReleaseName{"v1"}).kind,
            Compatibility::Kind::kUnknownHistory);
}

TEST(Archive, AVoteForAPendingStepKeepsTheMigrationsUntilItEnds) {
  Record record = archived_after_200_migrations();
  ReleaseCatalog catalog = *record.catalog;
  Ballot& ballot = record.ballots[PartyName{"eu"}];
  ballot.steps = catalog.add({{{StepId{"1200"}, "b", Stage::kPostDeploy}}, {}}, record.now);
  ballot.voter.order = 1;
  ballot.voter.vote_until = record.now + Duration{1};
  record.catalog.assign(std::move(catalog));
  EXPECT_FALSE(shrink_archived(record));
  record.now = ballot.voter.vote_until;
  EXPECT_TRUE(shrink_archived(record));
}

void expect_what_requests_need(const Record& shrunk, const Record& whole) {
  EXPECT_EQ(shrunk.token, whole.token);
  EXPECT_EQ(shrunk.generation, whole.generation);
  EXPECT_EQ(shrunk.revision, whole.revision);
  EXPECT_TRUE(shrunk.gate == whole.gate && shrunk.pin == whole.pin && shrunk.answered == whole.answered);
  EXPECT_TRUE(!whole.past || shrunk.past.value().outcome == whole.past->outcome);
}

TEST(Archive, AnyStoryGoesOnAfterIt) {
  constexpr std::uint64_t kStories = 300;
  constexpr int kSteps = 60;
  int shrunk_records = 0;
  for (std::uint64_t seed = 1; seed <= kStories; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Chaos chaos(seed);
    Record record;
    record.target = TargetName{"orders"};
    Instant now{1'000'000};
    for (int i = 0; i < kSteps; ++i) {
      Decision decision = step(record, chaos.batch(record), now, chaos.settings());
      ASSERT_EQ(decision.broken, "");
      now = chaos.later(now, decision.wake_at);
      record = std::move(decision.record);
      Record archived = record;
      archived.archived = true;  // far more often than the story would
      if (auto shrunk = shrink_archived(archived)) {
        expect_what_requests_need(*shrunk, archived);
        shrunk->archived = record.archived;
        record = *std::move(shrunk);
        ++shrunk_records;
      }
      ASSERT_TRUE(decode(encode(record)).value() == record);
    }
  }
  EXPECT_GT(shrunk_records, 20);
}

}  // namespace
}  // namespace syzygy::round
