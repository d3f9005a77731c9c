// What the engine counts as an outage, after which the release gate waits for the sidecars.
#include "engine/stepped.h"
#include "tests/store/faulty_store.h"
#include "world.h"

namespace syzygy::engine {
namespace {

struct Outages : testing::Test {
  HandClock clock;
  store::MemoryStore records{clock.of_store()};
  store::FaultyStore store{records};
  std::unique_ptr<SteppedEngine> engine;

  void SetUp() override {
    start();
    pass(1s);
    ASSERT_EQ(closed_for(), 0s);
    pass(40s);
  }

  void start() {
    engine.reset();
    Options options = quick_options();
    options.poll = 2s;
    engine = make_stepped_engine(store, options, clock);
    ASSERT_TRUE(engine->start());
  }

  void pass(Duration time) {
    const Duration until = clock.awake + time;
    for (auto due = engine->due(); due && due->time_since_epoch() <= until; due = engine->due()) {
      clock.awake = std::max(clock.awake, std::chrono::duration_cast<Duration>(due->time_since_epoch()));
      engine->turn();
    }
    clock.awake = until;
  }

  // Reports a new instance, and returns how much longer the gate waits for others.
  Duration closed_for() {
    round::Attend attend;
    attend.instance = "pod-" + std::to_string(clock.boot().count());
    attend.party = PartyName{"eu"};
    attend.release = ReleaseName{"v2"};
    Duration left = Duration::max();
    engine->submit(TargetName{"orders"}, attend, [&](Result<TargetAnswer> answer) {
      const round::Record& record = answer.value().state->record;
      left = std::max(record.gate.unsure_until - record.now, Duration{0});
    });
    engine->turn();
    return left;
  }
};

TEST_F(Outages, AnIdleDaemonHasNone) {
  pass(1h);
  EXPECT_EQ(closed_for(), 0s);
}

TEST_F(Outages, ARestartIsOne) {
  start();
  EXPECT_EQ(closed_for(), 25s);
  pass(25s);
  EXPECT_EQ(closed_for(), 0s);
}

TEST_F(Outages, AnUnavailableStoreIsOneAlthoughNoRequestFailed) {
  store.set_down(true);
  pass(20s);
  store.set_down(false);
  pass(5s);
  const Duration left = closed_for();
  EXPECT_GE(left, 20s);
  EXPECT_LE(left, 25s);
}

TEST_F(Outages, ASuspendedHostIsOne) {
  clock.asleep += 20s;
  EXPECT_EQ(closed_for(), 25s);
}

}  // namespace
}  // namespace syzygy::engine
