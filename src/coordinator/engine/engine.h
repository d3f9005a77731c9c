// engine.h - connects the pure state machines (round/, barrier) to a store, and owns threads and time.
//
// Keys are hashed to lanes, each with one thread and one mailbox. A lane takes all queued commands, folds them into
// their records with step(), writes the changed records in one store commit, and only then sends replies and updates.
// After a conflict it reloads and folds the same commands again; after a commit with an unknown outcome it reloads to
// find out. Renewals wait up to Options::renew_window so that those of one record share a commit; renew_after
// (heartbeat.h) aligns them. The engine sends itself Ticks when leases, deadlines and linger periods expire.
//
// Threads: every public function may be called from any thread. Only start(), stop() and the functions that return
// stored data directly block on the store. Each callback is called exactly once, on an engine thread, or immediately if
// a limit rejects the call. Callbacks must not block; they may call the engine but not stop it. Errors: kUnavailable
// (store unreachable or engine stopping; retry_after is set), kResourceExhausted (a named limit), kInternal
// TARGET_FROZEN (an invariant failed; only this target is frozen, and a replay file has the record and commands).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "round/barrier.h"
#include "round/command.h"
#include "round/effect.h"
#include "round/round.h"
#include "round/step.h"
#include "store/store.h"

namespace syzygy::engine {

// One committed state of a target. Immutable, and shared by all readers.
struct TargetState {
  std::string epoch;   // changes when the store is restored or reset
  std::string commit;  // identifies the stored version; empty if there is none
  round::Record record;
  Instant at;  // the store's time at which it was committed
  bool frozen = false;
  Duration presence_lease{0};  // the record has only the end of each lease
  bool gone = false;           // the store has no such record, so `record` is empty
};
using TargetStatePtr = std::shared_ptr<const TargetState>;

struct TargetAnswer {
  round::Reply reply;
  TargetStatePtr state;
  Duration lease_left{0};  // time left on the caller's stored lease, if it has one
  Duration renew_after{0};
};

// An update for a watcher: the state, and the events since the previous update. With `gap`, some events are missing;
// the state is always complete.
struct Update {
  TargetStatePtr state;
  std::shared_ptr<const std::vector<round::Event>> events;
  bool gap = false;
  bool is_initial = false;  // start() found this state in the store; it is not a change
};

struct BarrierAnswer {
  barrier::Reply reply;
};

// Identifies a pending wait for cancel(). Cancel a wait whose caller has gone, or it counts against the limit until it
// expires.
using WaitId = std::uint64_t;

// Ends the subscription when destroyed; the sink is never called after the destructor returns. Do not destroy it while
// holding a lock that the sink takes. The sink itself may destroy it.
class Subscription {
 public:
  virtual ~Subscription() = default;
};
using SubscriptionPtr = std::unique_ptr<Subscription>;

struct Options {
  round::Settings rounds;
  barrier::Settings barriers;
  std::string boot;  // random ID of this daemon start, used in Grace
  // 1 for the embedded store: one writer, one group commit. The first of several on a shared store only polls.
  std::size_t lanes = 1;
  Duration renew_window{250};              // at most; never more than a tenth of Settings::lease
  Duration poll{2'000};                    // interval for finding lost hints and retrying the store
  std::size_t mailbox_max = 20'000;        // commands waiting for one lane; beyond: kResourceExhausted MAILBOX_FULL
  std::size_t waiters_max = 20'000;        // subscriptions and pending waits; beyond: kResourceExhausted WAITERS_LIMIT
  std::uint64_t history_max = 50'000;      // newest events that each target keeps; 0: all of them
  std::size_t cache_bytes_max = 16 << 20;  // per lane: encoded size of cached active records (slot_cache.h)
  std::string replay_directory;            // where to write replay files; empty: write none
};

struct Health {
  bool ready = false;  // the engine is running and the store accepts writes
  std::string why;     // human-readable reason, if not ready
  std::string store;   // describe()
  std::string epoch;
  std::string lineage;        // Store::lineage()
  std::string store_warning;  // Store::unsafe_setting(); the engine keeps running
  std::size_t frozen_targets = 0;
  std::size_t resynchronising_targets = 0;  // among those in memory, which includes all with waiters
};

// Counters and timings, for /metrics: read at any time from any thread.
struct Stats {
  std::uint64_t commands = 0, commits = 0, committed_records = 0, conflicts = 0, unknown_commits = 0, store_errors = 0;
  std::uint64_t events = 0, updates_sent = 0, renewals = 0;
  std::uint64_t turns = 0;  // number of times a lane woke up
  std::uint64_t rounds_opened = 0, rounds_succeeded = 0, rounds_failed = 0, rounds_indeterminate = 0,
                tokens_granted = 0, appliers_lost = 0;
  std::size_t targets_cached = 0, waiters = 0, queued = 0;
  std::uint64_t commit_micros_sum = 0;
  std::vector<std::uint64_t>
      commit_micros_histogram;  // counts per bucket of kCommitMicrosBuckets, the last one is +Inf
  // Number of commit attempts that commands needed, per bucket of kAttemptsBuckets.
  std::uint64_t attempts_sum = 0;
  std::vector<std::uint64_t> attempts_histogram;
};
inline constexpr std::uint64_t kAttemptsBuckets[] = {1, 2, 3, 4, 5, 10, 20, 50};
inline constexpr std::uint64_t kCommitMicrosBuckets[] = {100,    250,    500,    1'000,   2'500,    5'000,
                                                         10'000, 25'000, 50'000, 100'000, 1'000'000};

class Engine {
 public:
  virtual ~Engine() = default;

  using OnTarget = std::function<void(Result<TargetAnswer>)>;
  using OnBarrier = std::function<void(Result<BarrierAnswer>)>;
  using OnUpdate = std::function<void(const Update&)>;
  using OnState = std::function<void(Result<TargetStatePtr>)>;

  // Reads every record once, and then extends leases by a grace period and handles due timers. Returns store errors.
  // Until it has returned, calls are refused as after stop(). `observer` gets each target that it finds, and from then
  // until stop() the same updates as watch_all().
  virtual Result<void> start(OnUpdate observer) = 0;
  Result<void> start() { return start({}); }

  // In order: rejects new commands, fails every waiter with kUnavailable SHUTTING_DOWN, drains the lanes and joins
  // them.
  virtual void stop() = 0;

  virtual void submit(const TargetName& target, round::Command command, OnTarget done) = 0;

  // Answers immediately if `wait` is 0. Otherwise answers when the generation ends, or with the current state when
  // `wait` expires. The wait is capped at two thirds of the caller's lease, so a caller that asks again stays counted.
  virtual WaitId submit(const std::string& barrier, barrier::Command command, Duration wait, OnBarrier done) = 0;

  // Returns the current state, or kNotFound TARGET_UNKNOWN.
  virtual void get(const TargetName& target, OnState done) = 0;

  // Like get(), but waits until the target's revision exceeds `after` or its epoch differs, for at most `wait`.
  virtual WaitId get_after(const TargetName& target, const std::string& epoch, Revision after, Duration wait,
                           OnState done) = 0;

  // Ends a wait early; its callback gets kCancelled. Has no effect if the wait has been answered.
  virtual void cancel(WaitId wait) = 0;

  // The first update has the current state and the events since (epoch, after), or `gap` if the history lacks some. An
  // empty epoch requests no events. Then there is one update per commit that has events, in order; a renewal alone
  // causes none. For a target that does not exist yet, the first update follows its first commit.
  virtual Result<SubscriptionPtr> watch(const TargetName& target, const std::string& epoch, Revision after,
                                        OnUpdate sink) = 0;

  // Sends an update, without events, whenever a target under `prefix` changes or the store loses it.
  virtual Result<SubscriptionPtr> watch_all(const std::string& prefix, OnUpdate sink) = 0;

  // Up to `limit` of the store's targets under `prefix` after `after`, in order. It reads no record.
  struct StoredTarget {
    std::string name;
    std::string commit;  // as in TargetState
  };
  virtual Result<std::vector<StoredTarget>> scan_targets(std::string_view prefix, std::string_view after,
                                                         std::size_t limit) = 0;
  // Visits the stored states of these targets, without caching them. A damaged one is frozen. kUnavailable
  // LIST_INTERRUPTED if the store lacks one.
  virtual Result<void> read_targets(std::span<const std::string> names,
                                    const std::function<void(const TargetState&)>& visit) = 0;
  virtual Result<std::vector<round::Event>> events(const TargetName& target, Revision after, std::size_t limit) = 0;

  // Scans `limit` barriers under `prefix` after `after`, and returns the live ones (barrier.h).
  struct Barriers {
    std::vector<barrier::Record> live;
    std::string last;  // the last name scanned; empty: there are no more
  };
  virtual Result<Barriers> barriers(std::string_view prefix, std::string_view after, std::size_t limit) = 0;

  // The store's time, which determines lease expiry. Blocks on the store.
  virtual Result<Instant> now() = 0;

  [[nodiscard]] virtual const Options& options() const = 0;
  [[nodiscard]] virtual Health health() const = 0;
  [[nodiscard]] virtual Stats stats() const = 0;
};

// The error for a target that does not exist.
Error target_unknown(const TargetName& target);

// The store must outlive the engine.
std::unique_ptr<Engine> make_engine(store::Store& store, Options options);

}  // namespace syzygy::engine
