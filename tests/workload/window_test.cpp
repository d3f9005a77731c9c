#include "workload/window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace syzygy::workload {
namespace {

Sample sample_at(int time, std::uint64_t calls) {
  return {Duration{time}, Duration{time + 1}, {{.server = "db", .counted = {{"entry", Use{.calls = calls}}}}}};
}

TEST(UsageWindow, CountsOnlyTheTimeBetweenSamples) {
  UsageWindow window;
  EXPECT_FALSE(window.verdict(Duration{10}).unused);
  window.add(sample_at(0, 5));
  window.add(sample_at(10, 5));
  EXPECT_FALSE(window.verdict(Duration{10}).unused);
  window.add(sample_at(11, 5));
  EXPECT_TRUE(window.verdict(Duration{10}).unused);
  EXPECT_EQ(window.verdict(Duration{10}).earlier_calls, 5U);
}

TEST(UsageWindow, RemembersWhyItRestarted) {
  for (const auto& [calls, kind] : {std::pair(6U, Obstacle::Kind::kCalled), std::pair(4U, Obstacle::Kind::kVanished)}) {
    UsageWindow window;
    window.add(sample_at(0, 5));
    window.add(sample_at(20, calls));
    window.add(sample_at(25, calls));
    const UsageVerdict verdict = window.verdict(Duration{10});
    EXPECT_FALSE(verdict.unused);
    ASSERT_EQ(verdict.obstacles.size(), 1U);
    EXPECT_EQ(verdict.obstacles[0].kind, kind);
  }
}

TEST(UsageWindow, IgnoresAnEntryThatNoLongerUsesTheObject) {
  UsageWindow window;
  window.add(sample_at(0, 5));
  window.add({Duration{20}, Duration{21}, {{.server = "db", .unrelated = {"entry"}}}});
  EXPECT_TRUE(window.verdict(Duration{10}).unused);
}

// Two servers to which things happen. The model never looks at a sample: it only records when anything happened that
// is, or could hide, a use.
class UsageModel {
 public:
  explicit UsageModel(unsigned seed) : random_(seed) {}

  // Lets time pass, in which at most one thing happens, and takes a sample.
  Sample next() {
    now_ += 1 + pick(20);
    ServerSample& server = servers_[static_cast<std::size_t>(pick(2))];
    const std::string entry = std::to_string(pick(3));
    const int event = pick(60);
    bool disturbs = true;
    if (event < 3) {
      ++server.counted[entry].calls;
      server.counted[entry].stamp = std::to_string(now_);
    } else if (event == 3) {
      server.counted.clear();
      server.epoch = std::to_string(now_);
      server.evictions = 0;
    } else if (event == 4) {  // a reset for one role, or an eviction
      disturbs = server.counted.erase(entry) > 0;
    } else if (event == 5) {  // the same, followed by a call
      server.counted[entry] = {.calls = 1, .stamp = std::to_string(now_)};
    } else if (event == 6) {  // a call whose entry is flushed out again
      server.evictions += 2;
    } else if (event > 10) {
      server.evictions += static_cast<std::uint64_t>(pick(2));
      disturbs = false;
    }
    Sample sample{Duration{now_}, Duration{now_ + pick(4)}, servers_};
    ServerSample& seen = sample.servers[static_cast<std::size_t>(&server - servers_.data())];
    if (event == 7) seen.running.emplace_back();
    if (event == 8) seen.unidentified.emplace_back();
    if (event == 9) seen = {.server = seen.server, .error = "unreachable"};
    if (event == 10) sample.unnamed_replicas = "one";
    // Nothing is known about the time before the first sample, or next to one that missed a server.
    if (disturbs || blind_) doubts_.push_back(sample.ended);
    blind_ = event == 9 || event == 10;
    now_ = static_cast<int>(sample.ended.count());
    return sample;
  }

  [[nodiscard]] bool unused(Duration until, Duration window) const {
    return std::ranges::all_of(doubts_, [&](Duration doubt) { return doubt <= until - window; });
  }

 private:
  int pick(unsigned below) { return static_cast<int>(random_() % below); }

  std::mt19937 random_;
  int now_ = 0;
  std::vector<ServerSample> servers_{{.server = "primary"}, {.server = "replica"}};
  bool blind_ = true;
  std::vector<Duration> doubts_;
};

TEST(UsageWindow, AgreesWithAModelOnRandomHistories) {
  int allowed = 0;
  int held = 0;
  for (unsigned seed = 1; seed <= 300; ++seed) {
    UsageModel model(seed);
    UsageWindow window;
    const Duration length{1 + seed % 100};
    for (int step = 0; step < 100; ++step) {
      const Sample sample = model.next();
      window.add(sample);
      const bool unused = window.verdict(length).unused;
      ASSERT_EQ(unused, model.unused(sample.began, length)) << "seed " << seed << ", step " << step;
      ++(unused ? allowed : held);
    }
  }
  EXPECT_GT(allowed, 5'000);
  EXPECT_GT(held, 5'000);
}

}  // namespace
}  // namespace syzygy::workload
