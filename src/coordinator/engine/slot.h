// slot.h - one record in a lane: its newest known committed state, its queued commands and its waiters.
//
// Owned by the lane's thread, which decides when it runs. The slot folds its commands, gives the lane one Change, and
// sends replies and updates only after the lane reports that the change was committed.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/counters.h"
#include "engine/engine.h"
#include "engine/mailbox.h"
#include "engine/store_liveness.h"
#include "store/store.h"

namespace syzygy::engine {

class Slot;

// How much a record is in use, which decides how long it stays in memory (slot_cache.h).
enum class Use : std::uint8_t {
  kActive,   // processes depend on it, so a restart or an outage may change it
  kIdle,     // at most a timer changes it
  kRetired,  // an archived target, or a barrier that is over
};

// `use` and `bytes` are those from when it was added.
struct CacheEntry {
  Slot* slot;
  Use use;
  std::size_t bytes;
};

// The lane's interface to its slots.
class LaneSide {
 public:
  virtual ~LaneSide() = default;

  virtual store::Store& store() = 0;
  virtual const Options& options() const = 0;
  // The settings currently in effect.
  virtual round::Settings rounds() const = 0;
  virtual Counters& counters() = 0;
  // The store's time for this turn.
  virtual Instant now() const = 0;
  virtual Steady steady_now() const = 0;
  // Whether the store was available for long enough that the holder of the expired `lease` could have renewed it.
  virtual bool was_renewable(const Lease& lease) const = 0;
  // Returns a new grace ID.
  virtual std::string new_grace() = 0;
  // Notifies the watchers of all targets.
  virtual void announce(const Update& update) = 0;
  // Schedules slot.expire(id) for `deadline`. wait_over() cancels it.
  virtual void wait_begins(WaitId id, Slot& slot, Steady deadline) = 0;
  virtual void wait_over(WaitId id) = 0;
};

class Slot {
 public:
  Slot(LaneSide& lane, std::string key) : lane_(lane), key_(std::move(key)) {}
  virtual ~Slot() = default;
  Slot(const Slot&) = delete;
  Slot& operator=(const Slot&) = delete;

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] bool loaded() const { return loaded_; }
  [[nodiscard]] const std::optional<store::Version>& version() const { return version_; }
  [[nodiscard]] std::optional<Instant> wake_at() const { return frozen_ ? std::nullopt : wake_at_; }
  // When to start probing the store, and how often, so that this daemon can expire a lease.
  struct Probing {
    Instant from;
    Duration every{0};
  };
  [[nodiscard]] std::optional<Probing> probing() const { return frozen_ ? std::nullopt : probing_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Like wake_at(), it is still known after unload().
  [[nodiscard]] Use use() const { return use_; }
  [[nodiscard]] bool frozen() const { return frozen_; }

  // Drops the cached state, because it is stale or to save memory. The next fold loads it first.
  virtual void unload() = 0;
  // After unload(), also drops the previously known state.
  virtual void shrink() {}
  // Adopts the stored record, and notifies waiters if it changed. If it cannot be decoded, freezes the slot and returns
  // the error, which fold() then reports to the queued commands.
  enum class LoadCause : std::uint8_t { kNeeded, kChangedElsewhere, kStartup };
  virtual Result<void> take(std::optional<store::Loaded> loaded, LoadCause cause) = 0;

  // Extends the record's leases, if any, by one full term. `id` identifies this grace.
  virtual void extend_leases(const std::string& id) = 0;
  // Called when the slot's wake-up time is reached.
  virtual void tick() = 0;

  [[nodiscard]] virtual bool has_commands() const = 0;
  // Whether only renewals are queued, which may be delayed briefly.
  [[nodiscard]] virtual bool only_renewals() const = 0;
  // Whether the slot has no waiters or commands and may be dropped.
  [[nodiscard]] virtual bool idle() const = 0;

  // Folds all queued commands into the loaded record. kNothing: there were none, or all have been answered. kUnchanged:
  // the lane calls settle() once it knows that the record is current. kChanged: the lane commits `change` and calls
  // committed(). In both cases it may instead call refuse(), or unload(), take() and fold() again.
  struct Folded {
    enum class Kind : std::uint8_t { kNothing, kUnchanged, kChanged };
    Kind kind = Kind::kNothing;
    store::Change change = {};
  };
  virtual Folded fold() = 0;
  virtual void settle() = 0;
  virtual void committed(const store::Version& version) = 0;
  // Lists the kill point names of the uncommitted fold, such as "ELECTED" or "BARRIER_OPEN".
  virtual void for_each_milestone(const std::function<void(const std::string&)>& visit) const = 0;

  // Fails all queued commands with `error`.
  virtual void refuse(const Error& error) = 0;
  // Answers pending reads. If no record is loaded, reads that cannot wait fail with `error`.
  virtual void serve_reads(const Error* error) = 0;
  // Ends a wait, with the current state (expire) or with kCancelled (cancel).
  virtual void expire(WaitId id) = 0;
  virtual void cancel(WaitId id) = 0;
  // Fails every wait with `error` when the engine stops.
  virtual void end_waits(const Error& error) = 0;

  // The lane's bookkeeping.
  std::uint64_t number = 0;  // creation order
  bool is_scheduled = false;
  bool is_renewing = false;
  bool is_deferred = false;
  bool is_touched = false;
  std::uint64_t attempts = 0;  // commit attempts for the queued commands
  std::string grace_given;     // ID of the last grace applied to this slot
  std::optional<Instant> armed;
  std::optional<Instant> probed_from;
  std::optional<std::list<CacheEntry>::iterator> cached;

 protected:
  LaneSide& lane_;
  const std::string key_;
  std::optional<store::Version> version_;  // version of the cached record; nullopt: it does not exist
  bool loaded_ = false;
  bool frozen_ = false;
  std::optional<Instant> wake_at_;
  std::optional<Probing> probing_;
  Use use_ = Use::kIdle;
  std::size_t bytes_ = 0;  // encoded size of the record
};

inline Error frozen_error(const std::string& what, const std::string& why) {
  return Error{ErrorCode::kInternal,
               "TARGET_FROZEN",
               what + " is frozen: " + why + "; it cannot be changed until you fix the cause and restart the daemon",
               {},
               std::nullopt};
}

}  // namespace syzygy::engine
