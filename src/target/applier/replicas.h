// replicas.h - the physical standbys named in TargetOptions::replicas.
//
// A standby replays an ACCESS EXCLUSIVE lock like any other change. While a query there holds the table, replay stalls
// and every later query on that table waits. Thread rules are those of Target.
#pragma once

#include <memory>
#include <stop_token>
#include <vector>

#include "applier/target.h"
#include "db/driver.h"

namespace syzygy::migration {

class Replicas {
 public:
  // Reads the URLs, without connecting.
  static Result<Replicas> open(const TargetOptions& options);

  // Error NOT_A_REPLICA, if one that can be reached does not follow `primary`.
  Result<void> check(Driver& primary);
  // The queries on the standbys that would stall the replay of these locks. One that cannot be asked is reported once
  // and then skipped, because it serves no queries either.
  std::vector<LockHolder> holders(const std::vector<FoundLock>& locks, const OnProgress& progress);
  // As Target::await_replicas().
  Result<void> await(Driver& primary, const TargetOptions& options, const OnProgress& progress,
                     const std::stop_token& stop);
  std::vector<Finding> diagnose(Driver& primary);

 private:
  struct Replica {
    std::unique_ptr<Driver> db;
    bool skipped = false;
  };
  std::vector<Replica> all_;
};

}  // namespace syzygy::migration
