// table_locks.h - the locks that a transaction needs, and when to request them. Pure.
//
// A session that waits for a strong lock blocks every later query. So the lock is requested only when no session seems
// to hold a conflicting one, and then only briefly.
#pragma once

#include <cstddef>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "migration/effects/table_lock.h"

namespace syzygy::db {

// The locks of one transaction, in the order in which its statements take them.
struct LockRequest {
  struct Wanted {
    migration::TableLock lock;
    std::size_t statement = 0;  // the first that takes it
    std::size_t settings = 0;   // so many of `settings` precede that statement
  };
  std::vector<Wanted> wanted;
  std::vector<std::string> settings;  // the statements that change the search path
};

// Whether waiting for one of its locks blocks other sessions.
bool blocks_others(const LockRequest& request);

// Decides when to request a lock. `now` is monotonic, from any origin.
class Approach {
 public:
  // REQUIRES: lock_timeout above 0.
  explicit Approach(Duration lock_timeout) : lock_timeout_(lock_timeout) {}

  // Call after each check, with the conflicting transactions. Returns the lock timeout to use, or nullopt to check
  // again after pause().
  std::optional<Duration> observe(Duration now, const std::vector<std::string>& holders);
  // Call after a lock timeout.
  void refused() { ++refusals_; }
  [[nodiscard]] Duration pause() const;
  // A transaction has held its lock for longer than the lock timeout.
  [[nodiscard]] bool has_long_holder() const { return long_holder_; }

 private:
  [[nodiscard]] Duration wait() const;

  Duration lock_timeout_;
  std::map<std::string, Duration> since_;  // by transaction: when it was seen first
  std::optional<Duration> busy_since_;     // continuously locked, but only by short transactions
  bool observed_ = false;
  bool long_holder_ = false;
  int refusals_ = 0;  // consecutive timeouts without a long holder
};

}  // namespace syzygy::db
