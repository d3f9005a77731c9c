// What a store with many idle records costs the engine.
#include <future>

#include "engine/record_batches.h"
#include "engine/stepped.h"
#include "observed_store.h"
#include "round/codec.h"
#include "world.h"

namespace syzygy::engine {
namespace {

struct ManyRecords : testing::Test {
  static constexpr std::size_t kMany = 600;

  HandClock clock;
  store::MemoryStore memory{clock.of_store()};
  ObservedStore store{memory};
  Options options = quick_options();

  void put(const std::string& key, std::string bytes) {
    const store::Change change{.key = key, .bytes = std::move(bytes)};
    ASSERT_TRUE(memory.commit({&change, 1}));
  }

  void put_targets(const std::string& prefix, std::size_t count, round::Record record = {}) {
    record.now = memory.now().value();
    for (std::size_t i = 0; i < count; ++i) {
      record.target = TargetName{prefix + std::to_string(i)};
      put("t/" + record.target.value, round::encode(record));
    }
  }

  round::Record stored(const std::string& target) {
    return round::decode(memory.load("t/" + target).value().value().bytes).value();
  }

  void run_for(SteppedEngine& engine, Duration time) {
    for (Duration passed{0}; passed < time; passed += options.poll) {
      clock.awake += options.poll;
      engine.turn();
    }
  }
};

TEST_F(ManyRecords, AreReadOnceAndInBatches) {
  put_targets("idle-", kMany);
  const auto engine = make_stepped_engine(store, options, clock);
  std::size_t found = 0;
  ASSERT_TRUE(engine->start([&](const Update& update) { found += update.is_initial ? 1 : 0; }));
  run_for(*engine, 1s);
  EXPECT_EQ(found, kMany);
  EXPECT_EQ(store.records_read, kMany);
  EXPECT_LT(store.round_trips, 10U);
}

TEST_F(ManyRecords, IdleOnesDoNotDisplaceAPauseAndArchivedOnesAreNotKept) {
  round::Record paused;
  paused.gate.paused.emplace();
  put_targets("a-paused-", 20, paused);
  round::Record archived;
  archived.archived = true;
  put_targets("archived-", kMany, archived);
  options.cache_bytes_max = 64 << 10;
  const auto cached = [&] {
    const auto engine = make_stepped_engine(store, options, clock);
    EXPECT_TRUE(engine->start());
    return engine->stats().targets_cached;
  };
  EXPECT_EQ(cached(), 20U);
  put_targets("idle-", kMany);
  EXPECT_GT(cached(), 20U);
  EXPECT_LT(cached(), 30U);
}

TEST_F(ManyRecords, TimersFireOutsideTheCacheAFewAtATime) {
  round::Record excused;
  excused.excuses[PartyName{"eu"}].until = memory.now().value() + 1s;
  put_targets("excused-", kMany, excused);
  options.cache_bytes_max = 0;
  const auto engine = make_stepped_engine(store, options, clock);
  std::size_t most_cached = 0;
  ASSERT_TRUE(
      engine->start([&](const Update&) { most_cached = std::max(most_cached, engine->stats().targets_cached); }));
  run_for(*engine, 5s);
  for (std::size_t i = 0; i < kMany; ++i) ASSERT_TRUE(stored("excused-" + std::to_string(i)).excuses.empty()) << i;
  EXPECT_LT(most_cached, 100U);
  EXPECT_LT(store.round_trips, 50U);
}

TEST_F(ManyRecords, OnesThatWereArchivedWholeShrinkAfterTheStart) {
  round::Record archived;
  archived.archived = true;
  archived.token = Token{7};
  archived.past.emplace().state = round::State::kSucceeded;
  archived.past->outcome.emplace();
  for (int id = 1; id <= 20; ++id) archived.past->plan.steps.emplace_back().id = StepId{std::to_string(id)};
  put_targets("archived-", 3, archived);
  const auto engine = make_stepped_engine(store, options, clock);
  ASSERT_TRUE(engine->start());
  run_for(*engine, 1s);
  EXPECT_EQ(stored("archived-2").past.value().plan.steps.size(), 8U);
  EXPECT_EQ(stored("archived-2").token, Token{7});
  EXPECT_EQ(engine->stats().committed_records, 3U);
}

TEST_F(ManyRecords, ASlowStartCostsNoLease) {
  {
    const auto before = make_stepped_engine(store, options, clock);
    ASSERT_TRUE(before->start());
    for (const char* name : {"a", "b", "c", "d"}) {
      before->submit(TargetName{name}, join_of(name, "eu", "e1", 2), [](const auto&) {});
    }
    before->turn();
  }
  put_targets("idle-", kMany);
  store.before_read = [&](const std::string&) {
    clock.awake += 100ms;  // a minute in all
    return Result<void>{};
  };
  options.boot = "boot-2";
  options.lanes = 3;
  const auto engine = make_stepped_engine(store, options, clock);
  ASSERT_TRUE(engine->start());
  for (const char* name : {"a", "b", "c", "d"}) {
    EXPECT_EQ(stored(name).rounds.at(0).members.at(0).lease_until, memory.now().value() + options.rounds.lease) << name;
  }
}

TEST_F(ManyRecords, ABarrierThatIsOverIsListedWithoutBeingRead) {
  barrier::Record over;
  over.generation = Generation{1};
  over.state = barrier::State::kOpen;
  over.quorum = 1;
  over.arrivals.push_back({PartyName{"eu"}, IncarnationId{"e1"}, 1s, {}, false});
  over.completed_by = IncarnationId{"e1"};
  for (std::size_t i = 0; i < kMany; ++i) {
    over.name = "release-" + std::to_string(i);
    put("b/" + over.name, barrier::encode(over));
  }
  const auto engine = make_engine(store, options);
  ASSERT_TRUE(engine->start());
  EXPECT_TRUE(engine->barriers("", "", 1'000).value().live.empty());
  EXPECT_EQ(told(enter(*engine, "release-7", "eu", "e2", 2)), "2 waiting 1/2");
  store.records_read = 0;
  EXPECT_EQ(engine->barriers("", "", 1'000).value().live.size(), 1U);
  EXPECT_LT(store.records_read, 5U);
}

TEST_F(ManyRecords, NoRequestWaitsForAPoll) {
  std::atomic<bool> holds_polls = false;
  const auto held = inbox<int>();
  std::promise<void> release;
  store.before_poll = [&, released = release.get_future().share()] {
    if (!holds_polls) return;
    held->put(1);
    released.wait();
  };
  options.lanes = 3;
  const auto engine = make_engine(store, options);
  ASSERT_TRUE(engine->start());
  holds_polls = true;
  held->wait_for(1);
  for (int i = 0; i < 20 && !HasFailure(); ++i) {
    const std::string name = "target-" + std::to_string(i);
    EXPECT_TRUE(ask(*engine, name, join_of(name, "eu", "e1", 2)));
  }
  release.set_value();
}

TEST_F(ManyRecords, OneThatTheStoreCannotReadDoesNotFailItsBatch) {
  put_targets("", 40);
  std::vector<std::string> keys;
  keys.reserve(40);
  for (int i = 0; i < 40; ++i) keys.push_back("t/" + std::to_string(i));
  const auto failed_keys = [&](ErrorCode code) {
    store.before_read = [code](const std::string& key) {
      return key == "t/20" ? Result<void>(failure(code, "UNREADABLE", "")) : Result<void>{};
    };
    std::vector<std::string> failed;
    std::size_t visited = 0;
    read_in_batches(
        keys, [&](auto batch) { return store.load_all(batch); },
        [&](std::size_t index, const RecordRead& read) {
          EXPECT_EQ(index, visited++);
          if (!read) failed.push_back(keys[index]);
        });
    EXPECT_EQ(visited, keys.size());
    return failed;
  };
  EXPECT_EQ(failed_keys(ErrorCode::kDataLoss), std::vector<std::string>{"t/20"});
  store.round_trips = 0;
  EXPECT_EQ(failed_keys(ErrorCode::kUnavailable).back(), "t/39");
  EXPECT_EQ(store.round_trips, 2U) << "an outage is waited for only once";
}

}  // namespace
}  // namespace syzygy::engine
