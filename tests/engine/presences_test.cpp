// Instances of an application that say again and again that they run: what is written of it, and what not.
#include "engine/stepped.h"
#include "round/gate.h"
#include "world.h"

namespace syzygy::engine {
namespace {

struct Presences : testing::Test {
  HandClock clock;
  store::MemoryStore store{clock.of_store()};
  std::unique_ptr<SteppedEngine> engine = make();

  std::unique_ptr<SteppedEngine> make() {
    auto made = make_stepped_engine(store, quick_options(), clock);
    EXPECT_TRUE(made->start());
    return made;
  }

  // Everything that is due until then.
  void pass(Duration time) {
    const Duration until = clock.awake + time;
    for (auto due = engine->due(); due && due->time_since_epoch() <= until; due = engine->due()) {
      clock.awake = std::max(clock.awake, std::chrono::duration_cast<Duration>(due->time_since_epoch()));
      engine->turn();
    }
    clock.awake = until;
  }

  TargetAnswer attend(const std::string& instance, bool ended = false) {
    round::Attend attend;
    attend.instance = instance;
    attend.party = PartyName{"eu"};
    attend.release = ReleaseName{"v1"};
    attend.ended = ended;
    std::optional<TargetAnswer> got;
    engine->submit(TargetName{"orders"}, attend, [&](Result<TargetAnswer> answer) {
      ASSERT_TRUE(answer) << answer.error().message;
      got = *std::move(answer);
    });
    engine->turn();
    EXPECT_TRUE(got.has_value()) << "answered in the same turn";
    return got.value_or(TargetAnswer{});
  }

  std::vector<round::Running> running() {
    std::vector<round::Running> seen;
    engine->get(TargetName{"orders"}, [&](Result<TargetStatePtr> state) {
      ASSERT_TRUE(state);
      seen = round::running((*state)->record.gate);
    });
    engine->turn();
    return seen;
  }
};

TEST_F(Presences, HeartbeatsAreNotWrittenOneByOne) {
  constexpr int kInstances = 50;
  for (int i = 0; i < kInstances; ++i) attend("i" + std::to_string(i));
  const std::uint64_t came = engine->stats().commits;
  for (int beat = 0; beat < 30; ++beat) {
    pass(30s);
    for (int i = 0; i < kInstances; ++i) {
      const Duration after = attend("i" + std::to_string(i)).renew_after;
      EXPECT_TRUE(after > Duration{0} && after <= Duration{30'000}) << after.count();
    }
  }
  EXPECT_LE(engine->stats().commits - came, 30U) << "one for each beat at most, of " << kInstances << " instances";
  const std::vector<round::Running> all = running();
  ASSERT_EQ(all.size(), 1U);
  EXPECT_EQ(all.front().live, 50U) << "nobody who was heard is taken for silent";
}

// One that comes alone wakes the daemon for itself.
TEST_F(Presences, TheyComeInSomeBunchesAndNotOneByOne) {
  for (int beat = 0; beat < 2; ++beat) {  // the second is answered without the record
    std::set<Duration> moments;
    for (int i = 0; i < 500; ++i) {
      moments.insert(clock.awake + attend("i" + std::to_string(i)).renew_after);
      pass(7ms);
    }
    EXPECT_LE(moments.size(), 20U);
    EXPECT_GE(moments.size(), 10U) << "nor all at once";
  }
}

TEST_F(Presences, WhoeverWasKilledIsSilentThoughNobodyElseSpeaks) {
  attend("i1");
  pass(89s);
  ASSERT_EQ(running().size(), 1U);
  EXPECT_EQ(running().front().live, 1U);
  pass(2s);
  EXPECT_EQ(running().front().silent, 1U);
  const std::uint64_t before = engine->stats().commits;
  pass(1h);
  EXPECT_EQ(engine->stats().commits, before) << "silence costs nothing";
  attend("i1");
  EXPECT_EQ(running().front().live, 1U);
}

TEST_F(Presences, WhatADaemonHadNotWrittenItsSuccessorHearsAgain) {
  attend("i1");
  attend("i2");
  pass(20s);
  attend("i1");
  engine->stop();
  engine = make();
  pass(80s);
  std::vector<round::Running> all = running();
  ASSERT_EQ(all.size(), 1U);
  EXPECT_EQ(all.front().silent, 2U) << "kept, though nobody knows whether they run";
  attend("i1");
  all = running();
  EXPECT_EQ(all.front().live, 1U);
  attend("i1", true);
  attend("i2", true);
  EXPECT_TRUE(running().empty());
}

}  // namespace
}  // namespace syzygy::engine
