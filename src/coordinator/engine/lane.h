// lane.h - a thread that owns the records whose keys hash to it. No other thread touches their slots.
//
// Each turn takes all queued items, reads the store's clock once, loads missing records in batches, folds, commits
// everything in one call and sends the replies. After a conflict or an unknown commit it repeats with the same
// commands. While the store is unreachable, commands are rejected immediately, waits stay open, and the lane retries at
// an interval.
#pragma once

#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <unordered_map>
#include <variant>
#include <vector>

#include "engine/barrier_slot.h"
#include "engine/clock.h"
#include "engine/clock_watch.h"
#include "engine/counters.h"
#include "engine/mailbox.h"
#include "engine/record_batches.h"
#include "engine/seen_versions.h"
#include "engine/slot_cache.h"
#include "engine/target_slot.h"

namespace syzygy::engine {

inline constexpr std::string_view kTargetPrefix = "t/";
inline constexpr std::string_view kBarrierPrefix = "b/";
inline constexpr std::size_t kScanPage = 1'000;  // records per page of a store scan

// Mailbox items.
struct ToTarget {
  std::string name;
  round::Command command;
  Engine::OnTarget done;
  Steady came{};
};
struct ToBarrier {
  std::string name;
  barrier::Command command;
  Engine::OnBarrier done;
  WaitId id = 0;
  Steady deadline{};
  Place place;
};
struct ReadTarget {
  std::string name;
  Engine::OnState done;
};
struct WaitForTarget {
  std::string name;
  WaitId id = 0;
  Steady deadline{};
  TargetSlot::Wait wait;
};
struct WatchTarget {
  std::string name;
  SinkPtr sink;
  std::string epoch;
  Revision after;
};
struct Unwatch {
  std::string name;
};
struct CancelWait {
  WaitId id = 0;
};
// Another user of the store changed `key`.
struct Changed {
  std::string key;
  std::optional<store::Version> version;
};
// A lane starts in two steps. The first only reads the records, and the last extends their leases and starts the
// timers.
struct StartupStep {
  std::vector<std::string> keys = {};  // NOLINT(readability-redundant-member-init): so that a list may leave it out
  bool is_last = false;
  std::shared_ptr<std::promise<Result<void>>> done = nullptr;  // gets the store's error, if it failed
};
struct Stop {};

using Item = std::variant<ToTarget, ToBarrier, ReadTarget, WaitForTarget, WatchTarget, Unwatch, CancelWait, Changed,
                          StartupStep, Stop>;

// The watchers of all targets. Shared by the lanes.
class Audience {
 public:
  void add(std::string prefix, SinkPtr sink);
  void sweep_closed();
  // Returns the number of recipients.
  std::size_t announce(const Update& update) const;

 private:
  struct Listener {
    std::string prefix;
    SinkPtr sink;
  };
  mutable std::mutex mutex_;
  std::shared_ptr<const std::vector<Listener>> listeners_ = std::make_shared<const std::vector<Listener>>();
};

class Lane final : public LaneSide {
 public:
  // `route` forwards changes found by this lane's poll to the lane that owns them; if it is empty, this lane does not
  // poll. All lanes of an engine share `liveness` and `seen`.
  Lane(store::Store& store, const Options& options, const Clock& time, std::shared_ptr<Counters> counters,
       std::shared_ptr<StoreLiveness> liveness, std::shared_ptr<SeenVersions> seen, Audience& audience,
       std::function<void(Changed)> route);
  ~Lane() override;

  void start();
  // Waits for the thread, which exits once all items queued before Stop are done.
  void join();

  // For use without a thread (stepped.h): the time of the next turn, and running it.
  std::optional<Steady> due();
  void turn_now();
  // Whether all items queued before Stop are done.
  [[nodiscard]] bool stopped() const { return stopping_ && mailbox_.size() == 0; }

  // Returns false, leaving `item` unchanged, if the mailbox is full.
  bool offer(Item& item);
  void put(Item item) { mailbox_.put(std::move(item)); }

  [[nodiscard]] std::size_t queued() const { return mailbox_.size(); }
  // Why the store is unavailable; empty if it is available.
  [[nodiscard]] std::string outage_cause() const;

 private:
  // Ties go to the older slot, so that the order never depends on addresses.
  struct Wake {
    Instant at;
    Slot* slot;
    friend bool operator<(const Wake& a, const Wake& b) {
      return a.at != b.at ? a.at < b.at : a.slot->number < b.slot->number;
    }
  };

  // Slots in the order of their arrival, each at most once. `kQueued` is the slot's flag for this queue.
  template <bool Slot::* kQueued>
  class Queue {
   public:
    void add(Slot& slot) {
      if (!std::exchange(slot.*kQueued, true)) slots_.push_back(&slot);
    }
    std::vector<Slot*> take() {
      for (Slot* slot : slots_) slot->*kQueued = false;
      return std::exchange(slots_, {});
    }
    [[nodiscard]] bool empty() const { return slots_.empty(); }
    [[nodiscard]] std::size_t size() const { return slots_.size(); }

   private:
    std::vector<Slot*> slots_;
  };

  struct Startup {
    std::shared_ptr<std::promise<Result<void>>> done;  // of the step that this turn has taken
    Result<void> result;                               // the first error
    bool is_loading = true;                            // the last step has not come yet
  };
  enum class StoreFault : std::uint8_t { kUnreachable, kReadOnly };

  // ---- LaneSide ----
  store::Store& store() override { return store_; }
  const Options& options() const override { return options_; }
  round::Settings rounds() const override;
  Counters& counters() override { return *counters_; }
  Instant now() const override { return now_; }
  Steady steady_now() const override { return steady_now_; }
  bool was_renewable(const Lease& lease) const override;
  std::string new_grace() override { return options_.boot + "/" + std::to_string(++graces_); }
  void announce(const Update& update) override;
  void wait_begins(WaitId id, Slot& slot, Steady deadline) override;
  void wait_over(WaitId id) override;

  void run();
  std::optional<Steady> next_turn() const;
  [[nodiscard]] Steady to_steady(Instant at) const;
  [[nodiscard]] Instant estimated_now() const;
  [[nodiscard]] std::optional<Steady> probe_time() const;
  [[nodiscard]] bool probe_is_due() const { return probe_time().value_or(Steady::max()) <= steady_now_; }
  static void arm(std::set<Wake>& in, std::optional<Instant>& armed, std::optional<Instant> at, Slot& slot);
  [[nodiscard]] bool is_loading() const { return startup_ && startup_->is_loading; }
  [[nodiscard]] bool needs_store() const;
  void turn_at(std::optional<Steady> expected);
  void turn();
  void take(ToTarget& item);
  void take(ToBarrier& item);
  void take(ReadTarget& item);
  void take(WaitForTarget& item);
  void take(WatchTarget& item);
  void take(Unwatch& item);
  void take(CancelWait& item);
  void take(Changed& item);
  void take(StartupStep& item);
  void take(Stop& item);
  void schedule(Slot& slot);
  void defer(Slot& slot);
  void schedule_retry();
  TargetSlot& target(const std::string& name);
  BarrierSlot& barrier(const std::string& name);
  Slot* slot_of(const std::string& key);

  bool reach_store();
  void detect_failover();
  void detect_clock_jumps();
  void update_outage_end();
  void store_failed(const Error& error);
  void fail_startup(const Error& error);
  [[nodiscard]] Error unavailable(StoreFault fault = StoreFault::kUnreachable) const;
  [[nodiscard]] Error for_caller(const Error& of_read) const;

  Result<std::vector<std::optional<store::Loaded>>> read(std::span<const std::string> keys);
  void read_each(std::span<const std::string> keys, const OnRecordRead& visit);
  [[nodiscard]] bool is_current(const std::string& key, const std::optional<store::Version>& version) const;
  void reload_changed();
  void reload(Slot& slot, std::optional<store::Loaded> stored);
  void start_grace_period();
  void extend_leases_once(Slot& slot);
  void tick_due_slots();

  void process_slots();
  void load_missing(const std::vector<Slot*>& slots);
  std::vector<Slot*> settle_unchanged(const std::vector<Slot*>& slots);
  std::vector<Slot*> commit(const std::vector<Slot*>& folded, const std::vector<store::Change>& changes);
  std::vector<Slot*> commit_failed(const std::vector<Slot*>& folded, const std::vector<store::Change>& changes,
                                   const Error& error);
  Result<std::vector<store::CommitResult>> write(const std::vector<store::Change>& changes);
  void refuse_and_defer(Slot& slot, const Error& error);
  void refuse_slots();
  void expire_waits();
  void end_all_waits();
  void poll();
  void update_touched();
  void update(Slot& slot);
  void drop_if_unused(Slot& slot);
  void evict();

  store::Store& store_;
  const Options options_;
  std::string store_identity_;            // the store's epoch and lineage, as last seen
  Instant quiet_until_;                   // elections are paused until then, because store_identity_ changed
  Instant outage_ended_;                  // see round::Settings; kOutageOngoing until the next contact with the store
  Duration gap_ended_ = Duration::min();  // of the last gap in liveness_ that outage_ended_ accounts for
  const Clock& time_;
  const std::shared_ptr<Counters> counters_;
  const std::shared_ptr<StoreLiveness> liveness_;
  const std::shared_ptr<SeenVersions> seen_;
  Audience& audience_;
  const std::function<void(Changed)> route_;
  std::uint64_t slots_created_ = 0;
  Mailbox<Item> mailbox_;
  std::thread thread_;

  // Used only by the lane's thread.
  std::vector<Item> items_;  // of this turn
  std::unordered_map<std::string, std::unique_ptr<Slot>> slots_;
  Queue<&Slot::is_scheduled> scheduled_;  // to be folded or read in this turn
  Queue<&Slot::is_renewing> renewing_;    // with renewals only: to be folded at renewals_at_
  std::optional<Steady> renewals_at_;
  Queue<&Slot::is_deferred> deferred_;                            // to be scheduled again at retry_at_
  std::map<std::string, std::optional<store::Version>> changed_;  // to be read again, unless the slot has that version
  Queue<&Slot::is_touched> touched_;  // timers and cache entries to update at the end of the turn
  std::vector<TargetSlot*> sweeps_;   // with closed watchers
  std::set<WaitId> cancelled_;        // in this turn, before they began to wait
  std::set<Wake> wakes_;
  std::set<Wake> probes_;  // when to start probing the store for leases near expiry
  std::set<std::pair<Steady, WaitId>> deadlines_;
  struct Waiting {
    Slot* slot;
    Steady deadline;
  };
  std::unordered_map<WaitId, Waiting> waits_;
  SlotCache cache_{options_.cache_bytes_max};
  std::optional<Startup> startup_ = Startup{};  // until the end of the turn that takes the last StartupStep

  Instant now_;
  Steady now_at_{};  // when now_ was read
  Duration now_at_boot_{0};
  Steady steady_now_{};
  Duration boot_now_{0};
  ClockWatch clock_;  // the store's against boot's, which counts suspend
  ClockWatch sleep_;  // boot's against the steady one, which does not
  std::uint64_t graces_ = 0;
  std::string grace_id_;              // ID of the latest grace
  Steady grace_until_{};              // end of that grace period
  bool grace_due_ = false;            // renewals may have been missed since then
  std::optional<Steady> retry_at_;    // set while something needs a retry
  std::optional<Steady> down_since_;  // set while the store is unreachable, and only with retry_at_
  std::optional<Steady> poll_at_;
  bool stopping_ = false;

  mutable std::mutex outage_cause_mutex_;
  std::string outage_cause_;
};

}  // namespace syzygy::engine
