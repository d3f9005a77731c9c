// table_locks.h - which tables in use a statement locks, and when to ask for such a lock. Pure: no database, no clock.
//
// Whoever waits for a strong lock makes everybody wait who comes after. So it is asked for only when nobody seems to
// stand in the way, and then for a moment.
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
#include "migration/sql/meaning.h"

namespace syzygy::migration {

struct TableLock {
  // What else is locked as strongly: the tables at the other end of foreign keys.
  enum class Partners : std::uint8_t { kNone, kAll, kOfConstraint, kOfColumn };

  std::string table;  // as SQL spells it; also an index, which stands for its table
  LockMode mode = LockMode::kNone;
  Partners partners = Partners::kNone;
  std::string part = {};          // that constraint or column
  bool with_partitions = true;    // and whatever inherits from it
  bool with_default_one = false;  // with its default partition

  // The fields above are an upper bound, for looking. These locks are taken for certain, so that taking them first
  // blocks nothing that the statement would not block.
  struct Certain {
    bool table = false;
    bool partitions = false;
    bool partners = false;

    friend auto operator<=>(const Certain&, const Certain&) = default;
  };
  Certain certain = {};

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

// Empty: it locks none against anybody, or it cannot be told which.
std::vector<TableLock> table_locks(const Meaning& meaning);

// Queries, or at least changes of rows, wait behind a statement that waits for this lock.
inline bool holds_others_up(LockMode mode) { return mode >= LockMode::kShare; }
bool holds_others_up(const LockRequest& request);

// When to ask. `now` counts from any moment on, and never goes back.
class Approach {
 public:
  // REQUIRES: lock_timeout above 0.
  explicit Approach(Duration lock_timeout) : lock_timeout_(lock_timeout) {}

  // After each look, with the transactions that stand in the way. nullopt: not now, look again after pause(); else how
  // long the lock may be waited for.
  std::optional<Duration> look(Duration now, const std::vector<std::string>& holders);
  // It was not given.
  void refused() { ++refusals_; }
  [[nodiscard]] Duration pause() const;
  // Somebody has stayed for longer than a lock may be waited for.
  [[nodiscard]] bool in_vain() const { return long_one_; }

 private:
  [[nodiscard]] Duration wait() const;

  Duration lock_timeout_;
  std::map<std::string, Duration> since_;  // by transaction: when it was seen first
  std::optional<Duration> busy_since_;     // always somebody, but nobody for long
  bool looked_ = false;
  bool long_one_ = false;
  int refusals_ = 0;  // in a row, without anybody who stands in the way for long
};

}  // namespace syzygy::migration
