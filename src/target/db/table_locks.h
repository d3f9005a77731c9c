// table_locks.h - which existing tables a statement locks, and when to request such a lock. Pure.
//
// A session that waits for a strong lock blocks every later query. So the lock is requested only when no session seems
// to hold a conflicting one, and then only briefly.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "migration/rules/rule.h"
#include "migration/sql/analysis.h"

namespace syzygy::db {

struct TableLock {
  // What else is locked as strongly: the tables at the other end of foreign keys.
  enum class Partners : std::uint8_t { kNone, kAll, kOfConstraint, kOfColumn };

  std::string table;  // as SQL spells it; also an index, which stands for its table
  migration::LockMode mode = migration::LockMode::kNone;
  Partners partners = Partners::kNone;
  std::string part = {};          // that constraint or column
  bool with_partitions = true;    // and whatever inherits from it
  bool with_default_one = false;  // with its default partition

  // The fields above are an upper bound, for finding holders. These locks are always taken, so taking them first blocks
  // nothing that the statement would not block.
  struct Certain {
    bool table = false;
    bool partitions = false;
    bool partners = false;

    friend auto operator<=>(const Certain&, const Certain&) = default;
  };
  Certain certain = {};
  // If set, `table` names an object of this kind, and `part` perhaps its column. The lock is on what depends on it.
  migration::ObjectKind dependents_of = migration::ObjectKind::kNone;

  friend auto operator<=>(const TableLock&, const TableLock&) = default;
};

// The locks of one transaction, in the order in which its statements take them.
struct LockRequest {
  struct Wanted {
    TableLock lock;
    std::size_t statement = 0;  // the first that takes it
    std::size_t settings = 0;   // so many of `settings` precede that statement
  };
  std::vector<Wanted> wanted;
  std::vector<std::string> settings;  // the statements that change the search path
};

// Empty if it takes no blocking lock, or if the tables cannot be determined.
std::vector<TableLock> table_locks(const migration::Analysis& analysis);

// True if waiting for this lock blocks other sessions' writes, and perhaps their reads.
inline bool blocks_others(migration::LockMode mode) { return mode >= migration::LockMode::kShare; }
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
