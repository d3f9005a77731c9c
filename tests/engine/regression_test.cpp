// A store that goes back in time below a running daemon: what the daemon saw is put to the record, and nothing is
// granted twice.
#include <map>
#include <mutex>

#include "round/view.h"
#include "tests/engine/world.h"

namespace syzygy::engine {
namespace {

using round::State;
using round::Verdict;

// A store whose contents can be exchanged at any moment for others; its epoch stays, as that of a copy does, or not.
class TimeMachine final : public store::Store {
 public:
  TimeMachine() : now_(std::make_shared<store::MemoryStore>()), epoch_(now_->epoch()) {}

  struct Copy {
    std::string key;
    std::string bytes;
  };
  std::vector<Copy> backup() {
    std::vector<Copy> copies;
    const auto store = current();
    const auto all = store->scan("", "", 100);  // by a name: g++ 12 does not keep what a range is taken from
    for (const store::Listed& listed : *all) {
      copies.push_back({listed.key, (*store->load(listed.key))->bytes});
    }
    return copies;
  }
  void restore(const std::vector<Copy>& copies) {
    auto old = std::make_shared<store::MemoryStore>();
    for (const Copy& copy : copies) {
      const auto done = old->commit(std::vector<store::Change>{store::Change{.key = copy.key, .bytes = copy.bytes}});
      ASSERT_EQ(done->front().outcome, store::CommitOutcome::kCommitted);
    }
    const std::lock_guard lock(mutex_);
    now_ = old;
  }
  // Continues on a copy. The function that is returned puts back the original, with its versions.
  auto branch() {
    const auto original = current();
    restore(backup());
    return [this, original] {
      const std::lock_guard lock(mutex_);
      now_ = original;
    };
  }
  void flush() {
    const std::lock_guard lock(mutex_);
    now_ = std::make_shared<store::MemoryStore>();
    epoch_ = now_->epoch();
  }
  void fail_over() {
    const std::lock_guard lock(mutex_);
    lineage_ = "another server";
  }

  Result<std::optional<store::Loaded>> load(const std::string& key) override { return current()->load(key); }
  Result<std::vector<store::Listed>> scan(std::string_view prefix, std::string_view after, std::size_t limit) override {
    return current()->scan(prefix, after, limit);
  }
  Result<std::vector<store::HistoryRow>> history(const std::string& key, std::uint64_t after,
                                                 std::size_t limit) override {
    return current()->history(key, after, limit);
  }
  Result<std::vector<store::CommitResult>> commit(std::span<const store::Change> changes) override {
    return current()->commit(changes);
  }
  void watch(store::Hint) override {}  // hints may be lost: the poll backs them up
  Result<Instant> now() override { return current()->now(); }
  [[nodiscard]] std::string epoch() const override {
    const std::lock_guard lock(mutex_);
    return epoch_;
  }
  [[nodiscard]] std::string lineage() const override {
    const std::lock_guard lock(mutex_);
    return lineage_;
  }
  [[nodiscard]] std::string describe() const override { return "a time machine"; }

 private:
  std::shared_ptr<store::MemoryStore> current() const {
    const std::lock_guard lock(mutex_);
    return now_;
  }

  mutable std::mutex mutex_;
  std::shared_ptr<store::MemoryStore> now_;
  std::string epoch_;
  std::string lineage_ = "a server";
};

Options short_leases() {
  Options options = quick_options();
  options.rounds.lease_max = options.rounds.lease_unfenced = options.rounds.lease = 2'000ms;
  options.rounds.lock_delay_unfenced = 500ms;
  return options;
}

struct RestoredWorld {
  TimeMachine store;
  std::unique_ptr<Engine> engine = make_engine(store, short_leases());
  RestoredWorld() { EXPECT_TRUE(engine->start().has_value()); }

  const round::Record& record() {
    const auto state = get(*engine, "orders");
    EXPECT_TRUE(state.has_value());
    if (state) seen_ = *state;
    return seen_->record;
  }
  bool becomes(State state) {
    return eventually([&] { return !record().rounds.empty() && record().rounds.front().state == state; });
  }
  // Joined alone, elected, and told to proceed: token 1.
  void begin_run(bool fenced) {
    ask(*engine, "orders", join_of("orders", "eu", "e1", 1));
    round::Confirm confirm;
    confirm.request = {IncarnationId{"e1"}, 2};
    confirm.round = RoundId{"round-of-orders-e1"};
    confirm.token = Token{1};
    confirm.fenced = fenced;
    confirm.finding.kind = round::Finding::Kind::kWhole;
    EXPECT_EQ(ask(*engine, "orders", confirm)->reply.verdict, Verdict::kProceed);
  }
  Result<TargetAnswer> report_success() {
    round::Report report;
    report.request = {IncarnationId{"e1"}, 3};
    report.round = RoundId{"round-of-orders-e1"};
    report.token = Token{1};
    report.result = round::RunResult::kSucceeded;
    return ask(*engine, "orders", report);
  }

 private:
  TargetStatePtr seen_;
};

TEST(Regression, AnEmptiedStoreIsToldOfTheRoundThatRan) {
  RestoredWorld world;
  world.begin_run(true);
  const std::string life = world.record().epoch;
  auto updates = inbox<Update>();
  const auto watching = world.engine->watch(TargetName{"orders"}, "", {}, [&](const Update& u) { updates->put(u); });
  ASSERT_TRUE(watching.has_value());
  updates->wait_for(1);
  world.store.flush();
  ASSERT_TRUE(world.becomes(State::kRecovering));
  EXPECT_TRUE(world.record().resync.has_value());
  EXPECT_NE(world.record().epoch, life);
  EXPECT_TRUE(updates->wait_until([&](const auto& all) { return all.back().gap && all.back().state->epoch != life; }));
  // Who comes now gathers, and is granted nothing before that is over; then above everything seen.
  round::Join other = join_of("orders", "us", "u1", 1);
  other.plan = plan_of("orders", {"0002"});
  EXPECT_EQ(ask(*world.engine, "orders", other)->state->record.rounds.back().state, State::kGathering);
  EXPECT_EQ(world.report_success()->state->record.rounds.front().state, State::kSucceeded);
  ASSERT_TRUE(eventually([&] { return !world.record().resync.has_value(); }));
  EXPECT_GT(world.record().token, Token{1'000});
}

TEST(Regression, ARunWithoutAFenceEndsIndeterminate) {
  RestoredWorld world;
  world.begin_run(false);
  world.store.flush();
  ASSERT_TRUE(world.becomes(State::kRecovering));
  ASSERT_TRUE(world.becomes(State::kIndeterminate));
}

TEST(Regression, ASuccessThatWasToldIsToldAgain) {
  RestoredWorld world;
  world.begin_run(false);
  const auto copy = world.store.backup();
  EXPECT_EQ(world.report_success()->state->record.rounds.front().state, State::kSucceeded);
  world.store.restore(copy);
  ASSERT_TRUE(eventually([&] { return world.record().resync.has_value(); }));
  EXPECT_EQ(world.record().rounds.front().state, State::kSucceeded);
  EXPECT_EQ(world.record().rounds.front().outcome->message,
            "this outcome was reported before the store was rolled back");
}

TEST(Regression, IsNoticedIfItReturnsToWhatTheLastPollFound) {
  HandClock clock;
  TimeMachine store;
  auto engine = make_stepped_engine(store, quick_options(), clock);
  const auto join = [&](const std::string& party) {
    engine->submit(TargetName{"orders"}, join_of("orders", party, party + "-1", 3), [](const auto&) {});
    engine->turn();
  };
  const auto poll = [&] {
    clock.awake += quick_options().poll;
    engine->turn();
    engine->turn();  // loads what the poll found
  };
  ASSERT_TRUE(engine->start().has_value());
  join("eu");
  poll();
  const auto go_back = store.branch();
  join("us");
  go_back();
  EXPECT_EQ(engine->health().resynchronising_targets, 0u);
  poll();
  EXPECT_EQ(engine->health().resynchronising_targets, 1u);
}

// Many targets on several lanes, of which only the first polls. No client calls after the store is emptied.
class IdleAfterFlush {
 public:
  static constexpr std::size_t kTargets = 16;

  explicit IdleAfterFlush(std::size_t cache_bytes) {
    Options options = quick_options();
    options.lanes = 4;
    options.cache_bytes_max = cache_bytes;
    const auto engine = make_stepped_engine(store_, options, clock_);
    EXPECT_TRUE(engine->start().has_value());
    const auto polls = [&] {
      for (int turn = 0; turn < 4; ++turn) {
        clock_.awake += options.poll;
        engine->turn();
      }
    };
    for (std::size_t i = 0; i < kTargets; ++i) {
      const std::string name = "target-" + std::to_string(i);
      engine->submit(TargetName{name}, join_of(name, "eu", "e1", 3), [](const auto&) {});
    }
    polls();
    const auto watching = engine->watch_all("", [&](const Update& u) { told[u.state->record.target.value] = u.state; });
    polls();
    EXPECT_TRUE(told.empty()) << "nothing is lost yet";
    store_.flush();
    polls();
  }

  std::map<std::string, TargetStatePtr> told;

 private:
  HandClock clock_;
  TimeMachine store_;
};

TEST(Regression, EveryCachedTargetLearnsOfAnEmptiedStore) {
  const IdleAfterFlush world(1 << 20);
  EXPECT_EQ(world.told.size(), IdleAfterFlush::kTargets);
  for (const auto& [name, state] : world.told) {
    EXPECT_FALSE(state->gone) << name;
    EXPECT_NE(state->record.annex.store_lost_at, Instant{}) << name << " was never claimed, but may have had a pause";
  }
}

TEST(Regression, WatchersLearnThatATargetOutsideTheCacheIsGone) {
  const IdleAfterFlush world(0);
  EXPECT_EQ(world.told.size(), IdleAfterFlush::kTargets);
  for (const auto& [name, state] : world.told) EXPECT_TRUE(state->gone) << name;
}

TEST(Regression, NobodyIsElectedWhileAnotherServerIsSuspected) {
  RestoredWorld world;
  round::Join first = join_of("orders", "eu", "e1", 2);
  ask(*world.engine, "orders", first);
  world.store.fail_over();
  const auto second = ask(*world.engine, "orders", join_of("orders", "us", "u1", 2));
  EXPECT_EQ(second->state->record.rounds.front().state, State::kGathering);
  EXPECT_TRUE(eventually([&] {  // they renew, as who waits does
    for (const char* who : {"e1", "u1"}) ask(*world.engine, "orders", round::Renew{IncarnationId{who}, {}});
    return world.record().rounds.front().state == State::kElected;
  }));
  EXPECT_FALSE(world.record().resync.has_value());  // what agrees goes on
}

}  // namespace
}  // namespace syzygy::engine
