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

namespace syzygy::applier {

class Replicas {
 public:
  // Reads the URLs, without connecting.
  static Result<Replicas> open(const db::TargetOptions& options);

  // Error NOT_A_REPLICA, if one that can be reached does not follow `primary`.
  Result<void> check(db::Driver& primary);
  // The queries on the standbys that would stall the replay of these locks. One that cannot be asked is reported once
  // and then skipped, because it serves no queries either.
  std::vector<db::LockHolder> holders(const std::vector<db::FoundLock>& locks, const OnProgress& progress);
  // As Target::await_replicas().
  Result<void> await(db::Driver& primary, const db::TargetOptions& options, const OnProgress& progress,
                     const std::stop_token& stop);
  std::vector<db::Finding> diagnose(db::Driver& primary);

 private:
  struct Replica {
    std::unique_ptr<db::Driver> db;
    bool skipped = false;
  };
  std::vector<Replica> all_;
};

}  // namespace syzygy::applier
