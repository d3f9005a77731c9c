// restore.h - brings the values of a copy back into a table or column (docs/dropped.md).
//
// It fills in batches, each of which commits with its position, so the same call continues after any interruption. A
// new table or column gets its name, default, grants and policies only once it is full.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "dropped/lookup.h"
#include "dropped/session.h"

namespace syzygy::dropped {

struct RestoreOptions {
  std::string as;  // the name of the destination; empty: that of the original
  bool into_existing = false;
  bool allows_triggers = false;
  bool has_same_key = false;  // the operator attests that a replaced or restarted key identifies the same rows
  bool dry_run = false;
};

// What a restore will do, as counted before its first batch.
struct RestoreForecast {
  std::string destination;     // "users.fax"
  std::uint64_t changed = 0;   // the values or rows that it writes
  std::uint64_t occupied = 0;  // values that differ from the copy's, and stay because the application has written them
  std::uint64_t deleted = 0;   // rows of the copy that the table no longer has
  std::uint64_t added = 0;     // rows of the table that the copy lacks
  bool resumes = false;
};

struct RestoreObserver {
  std::function<void(const RestoreForecast&)> on_forecast;
  std::function<void(double done)> on_batch;  // from 0 to 1
};

struct Restored {
  RestoreForecast forecast;
  std::vector<std::string> not_recreated;  // statements
  std::vector<std::string> notes;          // sentences
};

// Errors: COPY_LOST, COPY_UNUSED, COPY_BUSY, RESTORE_NEEDS_TABLE, RESTORE_NO_DESTINATION, RESTORE_EXISTS,
// RESTORE_EXPOSES, RESTORE_KEY_CHANGED, RESTORE_TYPE_MISSING, RESTORE_DOES_NOT_FIT, RESTORE_FIRES_TRIGGERS and
// RESTORE_PUBLISHED, with which nothing has changed; and those of CopySession::write().
Result<Restored> restore(CopySession& session, const Chosen& chosen, const RestoreOptions& options,
                         const RestoreObserver& observer);

}  // namespace syzygy::dropped
