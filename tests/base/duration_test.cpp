#include "base/duration.h"

#include <gtest/gtest.h>

#include <chrono>

namespace syzygy {
namespace {

TEST(ParseDuration, AcceptsEveryUnitAndSums) {
  EXPECT_EQ(parse_duration("500ms", {}), Duration{500});
  EXPECT_EQ(parse_duration("030s", {}), Duration{30'000});
  EXPECT_EQ(parse_duration("2m", {}), Duration{120'000});
  EXPECT_EQ(parse_duration("1h", {}), Duration{3'600'000});
  EXPECT_EQ(parse_duration("1d", {}), Duration{86'400'000});
  EXPECT_EQ(parse_duration("1h30m", {}), Duration{5'400'000});
  EXPECT_EQ(parse_duration("5ms1s1s", {}), Duration{2'005});
}

TEST(ParseDuration, AcceptsEverySpellingOfZero) {
  for (const char* text : {"0", "000", "0s", "0ms"}) EXPECT_EQ(parse_duration(text, {}), Duration{0}) << text;
}

TEST(ParseDuration, ReadsABareNumberAsSecondsOnlyOnRequest) {
  EXPECT_EQ(parse_duration("45", {.bare_seconds = true}), Duration{45'000});
  EXPECT_EQ(parse_duration("45", {}), std::unexpected(DurationError::kMalformed));
}

TEST(ParseDuration, RejectsMalformedText) {
  for (const char* text : {"", "-", "s", "-1", "-1s", "-0s", "+1s", "1.5s", " 1s", "1s ", "1 s", "1S", "1x", "1min",
                           "0x1s", "1h30", "1h0", "1h-0s", "99999999999999999999s1x"}) {
    EXPECT_EQ(parse_duration(text, {.bare_seconds = true}), std::unexpected(DurationError::kMalformed)) << text;
  }
}

TEST(ParseDuration, EnforcesTheMaximumWithoutOverflow) {
  const DurationRules month{.max = std::chrono::days{30}};
  EXPECT_EQ(parse_duration("29d24h", month), month.max);
  for (const char* text : {"31d", "30d1ms", "31d0s", "2592000001ms"}) {
    EXPECT_EQ(parse_duration(text, month), std::unexpected(DurationError::kTooLong)) << text;
  }
  EXPECT_EQ(parse_duration("9223372036854775807ms", {}), Duration::max());
  for (const char* text : {"9223372036854775807ms1ms", "9223372036854775807d", "99999999999999999999s"}) {
    EXPECT_EQ(parse_duration(text, {}), std::unexpected(DurationError::kTooLong)) << text;
  }
}

}  // namespace
}  // namespace syzygy
