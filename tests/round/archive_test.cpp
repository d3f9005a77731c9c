// What an archived target forgets, and what it keeps.
#include "round/archive.h"

#include <gtest/gtest.h>

#include "round/codec.h"
#include "round/compatibility.h"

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

TEST(Archive, ARecordShrinksToAThirdAndOnlyOnce) {
  const Record record = archived_after_200_migrations();
  const Record shrunk = shrink_archived(record).value();
  EXPECT_LT(encode(shrunk).size() * 3, encode(record).size());
  EXPECT_EQ(shrunk.past.value().plan.steps.back(), record.past.value().plan.steps.back());
  EXPECT_TRUE(shrunk.history == record.history);
  EXPECT_FALSE(shrink_archived(shrunk));
}

TEST(Archive, AReleaseStaysKnown) {
  const Record shrunk = shrink_archived(archived_after_200_migrations()).value();
  EXPECT_EQ(compatibility(shrunk, ReleaseName{"v1"}).kind, Compatibility::Kind::kCompatible);
}

}  // namespace
}  // namespace syzygy::round
