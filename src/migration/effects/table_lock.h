// table_lock.h - a lock that a statement takes. Only the catalog knows a table's partitions, foreign keys and
// dependents, so a lock names them by their relationship to the table, and db/postgres looks them up.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "migration/sql/lock_mode.h"
#include "migration/sql/object_name.h"

namespace syzygy::migration {

struct TableLock {
  // What else is locked as strongly: the tables at the other end of foreign keys.
  enum class Partners : std::uint8_t { kNone, kAll, kReferencing, kOfConstraint, kOfColumn };

  ObjectName table;  // any relation; an index stands for its table
  LockMode mode = LockMode::kNone;
  Partners partners = Partners::kNone;
  std::string part = {};          // that constraint or column
  bool with_partitions = true;    // and whatever inherits from it
  bool with_default_one = false;  // with its default partition
  bool with_indexes = false;      // which are locked exclusively, so that every query of the table waits
  // `table` is any object or a role, and `part` perhaps a column. The lock is on the relations that depend on it.
  bool on_dependents = false;

  // The fields above are an upper bound, for finding holders. These locks are always taken, so taking them first blocks
  // nothing that the statement would not block.
  struct Certain {
    bool table = false;
    bool partitions = false;
    bool partners = false;

    friend auto operator<=>(const Certain&, const Certain&) = default;
  };
  Certain certain = {};

  friend auto operator<=>(const TableLock&, const TableLock&) = default;
};

}  // namespace syzygy::migration
