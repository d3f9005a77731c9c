#include "engine/engine.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <mutex>
#include <utility>

#include "base/name.h"
#include "engine/barrier_list.h"
#include "engine/counters.h"
#include "engine/lane.h"
#include "engine/record_batches.h"
#include "engine/sink.h"
#include "engine/stepped.h"
#include "round/codec.h"

namespace syzygy::engine {
namespace {

Error refusal(ErrorCode code, std::string reason, std::string message) {
  return Error{code, std::move(reason), std::move(message), {}, Duration{1'000}};
}

Error not_running() {
  return refusal(ErrorCode::kUnavailable, "SHUTTING_DOWN",
                 "this daemon is starting or shutting down; try again, or use another daemon");
}

Error mailbox_full(std::size_t most) {
  return refusal(ErrorCode::kResourceExhausted, "MAILBOX_FULL",
                 "this daemon has " + std::to_string(most) +
                     " queued requests, which is its limit; "
                     "try again in a moment");
}

Error too_many_waiters(std::size_t most) {
  return refusal(ErrorCode::kResourceExhausted, "WAITERS_LIMIT",
                 "this daemon already serves " + std::to_string(most) +
                     " waiting calls and watches, which is its limit; try again later, poll without waiting, or raise "
                     "--waiters-max");
}

class TargetSubscription final : public Subscription {
 public:
  TargetSubscription(SinkPtr sink, std::weak_ptr<Lane> lane, std::string name)
      : sink_(std::move(sink)), lane_(std::move(lane)), name_(std::move(name)) {}
  ~TargetSubscription() override {
    sink_->close();
    if (const auto lane = lane_.lock()) lane->put(Unwatch{name_});
  }

 private:
  const SinkPtr sink_;
  const std::weak_ptr<Lane> lane_;
  const std::string name_;
};

class AudienceSubscription final : public Subscription {
 public:
  AudienceSubscription(SinkPtr sink, std::weak_ptr<Audience> audience)
      : sink_(std::move(sink)), audience_(std::move(audience)) {}
  ~AudienceSubscription() override {
    sink_->close();
    if (const auto audience = audience_.lock()) audience->sweep_closed();
  }

 private:
  const SinkPtr sink_;
  const std::weak_ptr<Audience> audience_;
};

class EngineOfLanes final : public SteppedEngine {
 public:
  enum class Turns { kByThreads, kByHand };
  EngineOfLanes(store::Store& store, Options options, const Clock& time, Turns turns)
      : store_(store), options_(std::move(options)), time_(time), turns_(turns) {
    const std::size_t lanes = std::max<std::size_t>(1, options_.lanes);
    const auto liveness = std::make_shared<StoreLiveness>(store_.shared());
    const auto seen = std::make_shared<SeenVersions>();
    for (std::size_t i = 0; i < lanes; ++i) {
      std::function<void(Changed)> route;
      if (i == 0 && store_.shared()) route = [this](Changed change) { route_changed(std::move(change)); };
      lanes_.push_back(
          std::make_shared<Lane>(store_, options_, time_, counters_, liveness, seen, *audience_, std::move(route)));
    }
  }
  ~EngineOfLanes() override { stop(); }

  Result<void> start(OnUpdate observer) override;
  void stop() override;

  void submit(const TargetName& target, round::Command command, OnTarget done) override;
  WaitId submit(const std::string& barrier, barrier::Command command, Duration wait, OnBarrier done) override;
  void get(const TargetName& target, OnState done) override;
  WaitId get_after(const TargetName& target, const std::string& epoch, Revision after, Duration wait,
                   OnState done) override;
  void cancel(WaitId wait) override;
  Result<SubscriptionPtr> watch(const TargetName& target, const std::string& epoch, Revision after,
                                OnUpdate sink) override;
  Result<SubscriptionPtr> watch_all(const std::string& prefix, OnUpdate sink) override;
  Result<std::vector<StoredTarget>> scan_targets(std::string_view prefix, std::string_view after,
                                                 std::size_t limit) override;
  Result<void> read_targets(std::span<const std::string> names,
                            const std::function<void(const TargetState&)>& visit) override;
  Result<std::vector<round::Event>> events(const TargetName& target, Revision after, std::size_t limit) override;
  Result<Barriers> barriers(std::string_view prefix, std::string_view after, std::size_t limit) override;
  Result<Instant> now() override { return store_.now(); }
  [[nodiscard]] const Options& options() const override { return options_; }
  [[nodiscard]] Health health() const override;
  [[nodiscard]] Stats stats() const override;

  std::optional<Steady> due() override;
  void turn() override;

 private:
  [[nodiscard]] bool running() const { return running_.load(std::memory_order_acquire); }
  std::size_t lane_index(std::string_view prefix, std::string_view name) const {
    // A poll of many records on a distant store takes seconds, and no request may wait for it.
    const std::size_t first = store_.shared() && lanes_.size() > 1 ? 1 : 0;
    return first + std::hash<std::string>{}(std::string(prefix).append(name)) % (lanes_.size() - first);
  }
  Lane& lane_of_target(const TargetName& target) { return *lanes_[lane_index(kTargetPrefix, target.value)]; }
  // The ID modulo the number of lanes is the lane's index.
  WaitId new_wait(std::size_t lane) { return next_wait_.fetch_add(1) * lanes_.size() + lane; }
  void route_changed(Changed change) {
    const std::size_t lane = lane_index({}, change.key);
    lanes_[lane]->put(std::move(change));
  }
  Result<std::vector<StartupStep>> steps_to_load_all();
  Result<void> run_on_each_lane(std::vector<StartupStep> steps);

  store::Store& store_;
  const Options options_;
  const Clock& time_;
  const Turns turns_;
  const std::shared_ptr<Counters> counters_ = std::make_shared<Counters>();
  const std::shared_ptr<Audience> audience_ = std::make_shared<Audience>();
  std::vector<std::shared_ptr<Lane>> lanes_;
  BarrierList barrier_list_{store_, options_.barriers};
  std::atomic<WaitId> next_wait_ = 1;

  std::mutex life_;  // start() and stop(), one at a time
  bool started_ = false;
  bool stopped_ = false;
  std::atomic<bool> running_ = false;
};

// One step for each lane, with the keys that it owns.
Result<std::vector<StartupStep>> EngineOfLanes::steps_to_load_all() {
  std::vector<StartupStep> steps(lanes_.size());
  for (const std::string_view prefix : {kTargetPrefix, kBarrierPrefix}) {
    for (std::string after;;) {
      const auto page = SYZYGY_TRY(store_.scan(prefix, after, kScanPage));
      for (const store::Listed& listed : page) steps[lane_index({}, listed.key)].keys.push_back(listed.key);
      if (page.size() < kScanPage) break;
      after = page.back().key;
    }
  }
  return steps;
}

// The lanes work in parallel. Returns the first error.
Result<void> EngineOfLanes::run_on_each_lane(std::vector<StartupStep> steps) {
  std::vector<std::future<Result<void>>> results;
  results.reserve(lanes_.size());
  for (std::size_t i = 0; i < lanes_.size(); ++i) {
    steps[i].done = std::make_shared<std::promise<Result<void>>>();
    results.push_back(steps[i].done->get_future());
    lanes_[i]->put(std::move(steps[i]));
    if (turns_ == Turns::kByHand) lanes_[i]->turn_now();
  }
  Result<void> outcome;
  for (auto& result : results) {
    auto of_lane = result.get();
    if (outcome) outcome = std::move(of_lane);
  }
  return outcome;
}

Result<void> EngineOfLanes::start(OnUpdate observer) {
  const std::lock_guard lock(life_);
  if (started_ || stopped_) {
    return failure(ErrorCode::kFailedPrecondition, "ENGINE_STARTED",
                   "an engine can be started only once; create a new one");
  }
  started_ = true;
  if (observer) audience_->add("", std::make_shared<Sink>(std::move(observer), Place()));
  if (turns_ == Turns::kByThreads) {
    for (const auto& lane : lanes_) lane->start();
  }
  if (store_.shared()) {
    store_.watch(
        [this](const std::string& key, const store::Version& version) { route_changed(Changed{key, version}); });
  }
  auto loading = SYZYGY_TRY(steps_to_load_all());
  SYZYGY_TRY(run_on_each_lane(std::move(loading)));
  // Only now, or a grace period could be over before the holders of the leases can reach this daemon.
  SYZYGY_TRY(run_on_each_lane(std::vector<StartupStep>(lanes_.size(), StartupStep{.is_last = true})));
  running_ = true;
  return {};
}

void EngineOfLanes::stop() {
  running_ = false;
  const std::lock_guard lock(life_);
  if (!started_ || std::exchange(stopped_, true)) return;
  if (store_.shared()) store_.watch({});
  for (const auto& lane : lanes_) lane->put(Stop{});
  for (const auto& lane : lanes_) {
    while (turns_ == Turns::kByHand && !lane->stopped()) lane->turn_now();
    lane->join();
  }
}

std::optional<Steady> EngineOfLanes::due() {
  std::optional<Steady> next;
  for (const auto& lane : lanes_) {
    if (const auto at = lane->due()) next = std::min(next.value_or(*at), *at);
  }
  return next;
}

void EngineOfLanes::turn() {
  for (const auto& lane : lanes_) {
    if (const auto at = lane->due(); at && *at <= time_.steady()) lane->turn_now();
  }
}

void EngineOfLanes::submit(const TargetName& target, round::Command command, OnTarget done) {
  if (!running()) return done(std::unexpected(not_running()));
  Item item = ToTarget{target.value, std::move(command), std::move(done), time_.steady()};
  if (!lane_of_target(target).offer(item)) {
    std::get<ToTarget>(item).done(std::unexpected(mailbox_full(options_.mailbox_max)));
  }
}

WaitId EngineOfLanes::submit(const std::string& barrier, barrier::Command command, Duration wait, OnBarrier done) {
  if (!running()) {
    done(std::unexpected(not_running()));
    return 0;
  }
  const std::size_t lane = lane_index(kBarrierPrefix, barrier);
  ToBarrier to{barrier, std::move(command), std::move(done), 0, {}, {}};
  if (wait.count() > 0) {
    to.place = Place::take(counters_, options_.waiters_max);
    if (!to.place.taken()) {
      to.done(std::unexpected(too_many_waiters(options_.waiters_max)));
      return 0;
    }
    to.id = new_wait(lane);
    to.deadline = time_.steady() + wait;
  }
  const WaitId id = to.id;
  Item item = std::move(to);
  if (!lanes_[lane]->offer(item)) {
    std::get<ToBarrier>(item).done(std::unexpected(mailbox_full(options_.mailbox_max)));
    return 0;
  }
  return id;
}

void EngineOfLanes::get(const TargetName& target, OnState done) {
  if (!running()) return done(std::unexpected(not_running()));
  Item item = ReadTarget{target.value, std::move(done)};
  if (!lane_of_target(target).offer(item)) {
    std::get<ReadTarget>(item).done(std::unexpected(mailbox_full(options_.mailbox_max)));
  }
}

WaitId EngineOfLanes::get_after(const TargetName& target, const std::string& epoch, Revision after, Duration wait,
                                OnState done) {
  if (!running()) {
    done(std::unexpected(not_running()));
    return 0;
  }
  Place place = Place::take(counters_, options_.waiters_max);
  if (!place.taken()) {
    done(std::unexpected(too_many_waiters(options_.waiters_max)));
    return 0;
  }
  const std::size_t lane = lane_index(kTargetPrefix, target.value);
  const WaitId id = new_wait(lane);
  Item item = WaitForTarget{target.value, id, time_.steady() + wait,
                            TargetSlot::Wait{epoch, after, std::move(done), std::move(place)}};
  if (!lanes_[lane]->offer(item)) {
    std::get<WaitForTarget>(item).wait.done(std::unexpected(mailbox_full(options_.mailbox_max)));
    return 0;
  }
  return id;
}

void EngineOfLanes::cancel(WaitId wait) {
  if (wait == 0 || !running()) return;
  lanes_[wait % lanes_.size()]->put(CancelWait{wait});
}

Result<SubscriptionPtr> EngineOfLanes::watch(const TargetName& target, const std::string& epoch, Revision after,
                                             OnUpdate sink) {
  if (!running()) return std::unexpected(not_running());
  Place place = Place::take(counters_, options_.waiters_max);
  if (!place.taken()) return std::unexpected(too_many_waiters(options_.waiters_max));
  auto shared = std::make_shared<Sink>(std::move(sink), std::move(place));
  const auto& lane = lanes_[lane_index(kTargetPrefix, target.value)];
  Item item = WatchTarget{target.value, shared, epoch, after};
  if (!lane->offer(item)) return std::unexpected(mailbox_full(options_.mailbox_max));
  return std::make_unique<TargetSubscription>(std::move(shared), lane, target.value);
}

Result<SubscriptionPtr> EngineOfLanes::watch_all(const std::string& prefix, OnUpdate sink) {
  if (!running()) return std::unexpected(not_running());
  Place place = Place::take(counters_, options_.waiters_max);
  if (!place.taken()) return std::unexpected(too_many_waiters(options_.waiters_max));
  auto shared = std::make_shared<Sink>(std::move(sink), std::move(place));
  audience_->add(prefix, shared);
  return std::make_unique<AudienceSubscription>(std::move(shared), audience_);
}

Result<std::vector<Engine::StoredTarget>> EngineOfLanes::scan_targets(std::string_view prefix, std::string_view after,
                                                                      std::size_t limit) {
  if (!running()) return std::unexpected(not_running());
  const std::string begin = after.empty() ? std::string{} : std::string(kTargetPrefix).append(after);
  const auto page = SYZYGY_TRY(store_.scan(std::string(kTargetPrefix).append(prefix), begin, limit));
  std::vector<StoredTarget> targets;
  targets.reserve(page.size());
  for (const auto& [key, version] : page) targets.push_back({key.substr(kTargetPrefix.size()), version.commit});
  return targets;
}

Result<void> EngineOfLanes::read_targets(std::span<const std::string> names,
                                         const std::function<void(const TargetState&)>& visit) {
  std::vector<std::string> keys;
  keys.reserve(names.size());
  for (const std::string& name : names) keys.push_back(std::string(kTargetPrefix) + name);
  std::size_t found = 0;
  SYZYGY_TRY(for_each_record(store_, keys, [&](std::size_t index, const store::Loaded& stored) {
    TargetState state;
    auto record = round::decode(stored.bytes);
    state.frozen = !record;  // one damaged target must not hide the others
    if (record) state.record = *std::move(record);
    state.record.target = TargetName{names[index]};
    state.epoch = state.record.epoch.empty() ? store_.epoch() : state.record.epoch;
    state.commit = stored.version.commit;
    state.at = state.record.now;
    visit(state);
    ++found;
  }));
  if (found == names.size()) return {};
  return std::unexpected(refusal(ErrorCode::kUnavailable, "LIST_INTERRUPTED",
                                 "the store lost a target while the list was being read; try again"));
}

Result<std::vector<round::Event>> EngineOfLanes::events(const TargetName& target, Revision after, std::size_t limit) {
  const auto rows = SYZYGY_TRY(store_.history(std::string(kTargetPrefix) + target.value, after.value, limit));
  std::vector<round::Event> events;
  events.reserve(rows.size());
  for (const store::HistoryRow& row : rows) {
    auto event = SYZYGY_TRY(round::decode_event(row.bytes));
    events.push_back(std::move(event));
  }
  return events;
}

Result<Engine::Barriers> EngineOfLanes::barriers(std::string_view prefix, std::string_view after, std::size_t limit) {
  const std::string begin = after.empty() ? std::string{} : std::string(kBarrierPrefix).append(after);
  const auto page = SYZYGY_TRY(store_.scan(std::string(kBarrierPrefix).append(prefix), begin, limit));
  Barriers out;
  out.live = SYZYGY_TRY(barrier_list_.live_among(page));
  if (page.size() == limit) out.last = page.back().key.substr(kBarrierPrefix.size());
  return out;
}

Health EngineOfLanes::health() const {
  Health health;
  health.store = store_.describe();
  health.epoch = store_.epoch();
  health.lineage = store_.lineage();
  health.store_warning = store_.unsafe_setting();
  health.frozen_targets = counters_->frozen.load();
  health.resynchronising_targets = counters_->resynchronising.load();
  if (!running()) {
    health.why = "the daemon is starting or shutting down";
    return health;
  }
  for (const auto& lane : lanes_) {
    health.why = lane->outage_cause();
    if (!health.why.empty()) return health;
  }
  health.why = store_.refuses_writes();
  if (!health.why.empty()) return health;
  health.ready = true;
  return health;
}

Stats EngineOfLanes::stats() const {
  Stats stats = counters_->read();
  stats.queued = 0;
  for (const auto& lane : lanes_) stats.queued += lane->queued();
  return stats;
}

}  // namespace

Error target_unknown(const TargetName& target) {
  return Error{
      ErrorCode::kNotFound,
      "TARGET_UNKNOWN",
      "target " + ascii_excerpt(target.value, kNameBytesMax) +
          " not found: no party has joined it and it has no settings; syzygy target list shows the known targets",
      {{"target", target.value}},
      std::nullopt};
}

std::unique_ptr<Engine> make_engine(store::Store& store, Options options) {
  return std::make_unique<EngineOfLanes>(store, std::move(options), machine_clock(), EngineOfLanes::Turns::kByThreads);
}

std::unique_ptr<SteppedEngine> make_stepped_engine(store::Store& store, Options options, const Clock& clock) {
  return std::make_unique<EngineOfLanes>(store, std::move(options), clock, EngineOfLanes::Turns::kByHand);
}

}  // namespace syzygy::engine
