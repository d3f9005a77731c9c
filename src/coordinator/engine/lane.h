// lane.h - a thread that owns the records whose keys hash to it. No other thread touches their slots.
//
// Each turn takes all queued items, reads the store's clock once, loads missing records, folds, commits everything in
// one call and sends the replies. After a conflict or an unknown commit it repeats with the same commands. While the
// store is unreachable, commands are rejected immediately, waits stay open, and a probe checks for recovery.
#pragma once

#include <atomic>
#include <future>
#include <list>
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
#include "engine/seen_versions.h"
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
// Another user of the store changed `key`, or it was found at startup.
struct Moved {
  std::string key;
  std::optional<store::Version> version;
};
// Completes when all earlier items have been processed, with the store's error if one failed.
struct Recovered {
  std::shared_ptr<std::promise<Result<void>>> done;
};
struct Stop {};

using Item = std::variant<ToTarget, ToBarrier, ReadTarget, WaitForTarget, WatchTarget, Unwatch, CancelWait, Moved,
                          Recovered, Stop>;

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
       std::function<void(Moved)> route);
  ~Lane() override;

  void start();
  // Waits for the thread, which exits once all items queued before Stop are done.
  void join();

  // For use without a thread (stepped.h): the time of the next turn, and running it.
  std::optional<Steady> due();
  void turn_now();
  // Whether all items queued before Stop are done.
  [[nodiscard]] bool over() const { return stopping_ && mailbox_.size() == 0; }

  // Returns false, leaving `item` unchanged, if the mailbox is full.
  bool offer(Item& item);
  void put(Item item);

  [[nodiscard]] std::size_t queued() const;
  // Why the store is unavailable; empty if it is available.
  [[nodiscard]] std::string trouble() const;

 private:
  // Ties go to the older slot, so that the order never depends on addresses.
  struct Wake {
    Instant at;
    Slot* slot;
    friend bool operator<(const Wake& a, const Wake& b) {
      return a.at != b.at ? a.at < b.at : a.slot->number < b.slot->number;
    }
  };

  // ---- LaneSide ----
  store::Store& store() override { return store_; }
  const Options& options() const override { return options_; }
  round::Settings rounds() const override;
  Counters& counters() override { return *counters_; }
  Instant now() const override { return now_; }
  Steady steady_now() const override { return steady_now_; }
  bool saw_the_end_of(const Lease& lease) const override;
  std::string new_grace() override { return options_.boot + "/" + std::to_string(++graces_); }
  void announce(const Update& update) override;
  void wait_begins(WaitId id, Slot& slot, Steady deadline) override;
  void wait_over(WaitId id) override;

  void run();
  std::optional<Steady> next_turn() const;
  [[nodiscard]] Steady when(Instant at) const;
  [[nodiscard]] Steady wake_time() const { return when(wakes_.begin()->at); }
  [[nodiscard]] std::optional<Steady> look_time() const;
  static void arm(std::set<Wake>& in, std::optional<Instant>& armed, std::optional<Instant> at, Slot& slot);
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
  void take(Moved& item);
  void take(Recovered& item);
  void take(Stop& item);
  void touch(Slot& slot);
  void put_to_work(Slot& slot);
  void put_off(Slot& slot);
  void look_again(Moved moved);
  TargetSlot& target(const std::string& name);
  BarrierSlot& barrier(const std::string& name);
  Slot* slot_of(const std::string& key);

  bool store_is_up();
  Result<std::optional<store::Loaded>> read(const std::string& key);
  void suspect();
  void notice_outage();
  void learn_format(Moved moved);
  void look_at_moved();
  void give_grace();
  void pass_grace_on(Slot& slot);
  void wake_due();
  void work_through();
  void work_through_without_store();
  Result<void> load(Slot& slot, bool hinted);
  std::vector<Slot*> commit(const std::vector<Slot*>& folded, const std::vector<store::Change>& changes);
  bool settle_unchanged(Slot& slot);
  void refuse(Slot& slot, const Error& error);
  void expire_waits();
  void poll();
  void finish_touched();
  void forget(Slot& slot);
  void evict();
  void end_all_waits();

  void store_failed(const Error& error);
  [[nodiscard]] Error unavailable(bool reached = false) const;

  store::Store& store_;
  const Options options_;
  std::string life_;                      // the store's epoch and lineage, as last seen
  Instant quiet_until_;                   // elections are paused until then, because life_ changed
  Instant outage_ended_;                  // see round::Settings. 0: it ends at the next contact with the store
  Duration gap_ended_ = Duration::min();  // of the last gap in liveness_ that outage_ended_ accounts for
  const Clock& time_;
  const std::shared_ptr<Counters> counters_;
  const std::shared_ptr<StoreLiveness> liveness_;
  const std::shared_ptr<SeenVersions> seen_;
  Audience& audience_;
  const std::function<void(Moved)> route_;
  std::uint64_t slots_made_ = 0;
  Mailbox<Item> mailbox_;
  std::thread thread_;

  // Used only by the lane's thread.
  std::vector<Item> items_;  // of this turn
  std::unordered_map<std::string, std::unique_ptr<Slot>> slots_;
  std::vector<Slot*> work_;      // to be folded or read in this turn
  std::vector<Slot*> renewing_;  // with renewals only: to be folded at renewals_at_
  std::optional<Steady> renewals_at_;
  std::vector<Slot*> later_;  // deferred to the next probe
  std::vector<Moved> moved_;
  std::vector<Slot*> touched_;  // timers and cache entries to update at the end of the turn
  std::vector<Slot*> sweeps_;   // target slots with closed watchers
  std::set<WaitId> cancelled_;  // in this turn, before they began to wait
  std::set<Wake> wakes_;
  std::set<Wake> looks_;  // when to start probing the store for leases near expiry
  std::set<std::pair<Steady, WaitId>> deadlines_;
  struct Waiting {
    Slot* slot;
    Steady deadline;
  };
  std::unordered_map<WaitId, Waiting> waits_;
  std::list<Slot*> cached_;  // least recently used first
  std::size_t cached_bytes_ = 0;
  std::vector<std::shared_ptr<std::promise<Result<void>>>> recovered_;
  std::optional<Error> recovery_error_;

  Instant now_;
  Steady now_at_{};  // when now_ was read
  Duration now_at_boot_{0};
  Steady steady_now_{};
  Duration boot_now_{0};
  ClockWatch clock_;  // the store's against boot's, which counts suspend
  ClockWatch sleep_;  // boot's against the steady one, which does not
  std::uint64_t graces_ = 0;
  std::string grace_;     // ID of the latest grace
  Steady grace_until_{};  // end of that grace period
  bool grace_due_ = false;
  bool recovering_ = true;            // until the first Recovered
  std::optional<Steady> probe_at_;    // set while something needs a retry
  std::optional<Steady> down_since_;  // set while the store is unreachable
  std::optional<Steady> poll_at_;
  bool stopping_ = false;

  mutable std::mutex trouble_mutex_;
  std::string trouble_;
};

}  // namespace syzygy::engine
