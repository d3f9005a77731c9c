// lock_log.h - derives how long each relation was locked from successive results of the query "blocking locks". Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "db/counts.h"
#include "migration/sql/postgres/json.h"

namespace syzygy::db {

class LockLog {
 public:
  // A new lock dates from the previous reading, or from the start of the reader's transaction if that is later. It
  // lasts until the first reading that lacks it.
  void add(const migration::JsonValue& result);
  // Ends the remaining locks at the last reading.
  void release_all() { held_since_.clear(); }
  [[nodiscard]] const BlockingLocks& locks() const { return locks_; }

 private:
  using Hold = std::tuple<RelationId, BlockingLock::Mode, std::string>;  // with its transaction

  void extend_holds(std::uint64_t until);

  // Times are the server's, in microseconds.
  std::map<Hold, std::uint64_t> held_since_;
  std::uint64_t last_reading_ = 0;
  BlockingLocks locks_;
};

}  // namespace syzygy::db
