// What the older daemons of a store must be able to read, whatever the clients ask for.
#include "round/format.h"

#include <gtest/gtest.h>

#include "commands.h"
#include "round/codec.h"
#include "round/step.h"

namespace syzygy::round {
namespace {

class RecordFormat : public testing::TestWithParam<std::size_t> {};

TEST_P(RecordFormat, NoStoryExceedsIt) {
  constexpr std::uint64_t kStories = 100;
  constexpr int kSteps = 60;
  std::uint64_t highest = 0;
  for (std::uint64_t seed = 1; seed <= kStories; ++seed) {
    Chaos chaos(seed);
    Settings settings = chaos.settings();
    settings.format = GetParam();
    Record record;
    record.target = TargetName{"orders"};
    Instant now{1'000'000};
    for (int i = 0; i < kSteps; ++i) {
      if (i == kSteps / 2) settings.outage_ended = now;
      Decision decision = step(record, chaos.batch(record), now, settings);
      ASSERT_EQ(decision.broken, "") << "seed " << seed << ", step " << i;
      now = chaos.later(now, decision.wake_at);
      record = std::move(decision.record);
      const std::string bytes = encode(record);
      highest = std::max(highest, format_of(bytes));
      ASSERT_LE(highest, GetParam()) << "seed " << seed << ", step " << i;
      ASSERT_TRUE(decode(bytes).value() == record) << "seed " << seed << ", step " << i;
    }
  }
  EXPECT_GE(highest, std::min(GetParam(), kFormatOfGate) - 1) << "the stories use what the format holds";
}

INSTANTIATE_TEST_SUITE_P(Each, RecordFormat, testing::Range<std::size_t>(kOldestFormat, kRecordVersion + 1));

}  // namespace
}  // namespace syzygy::round
