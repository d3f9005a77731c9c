// guarded_target.h - the Target for every kind of database (db/driver.h), assembled from these parts:
//
//   fence/      takes the fence, and settles a step whose connection was lost
//   steps/      an Operation for each kind of step
//   execution/  what the operations share: fenced transactions, lock waits, progress and failures
//   backfill/   the batches of a backfill, and its background worker
//   history/    reads and writes the history, and changes it on an operator's word
#pragma once

#include <memory>

#include "applier/replicas.h"
#include "applier/target.h"
#include "db/driver.h"

namespace syzygy::applier {

// Does not connect.
std::unique_ptr<Target> make_guarded_target(std::unique_ptr<db::Driver> driver, Replicas replicas,
                                            db::TargetOptions options);

}  // namespace syzygy::applier
