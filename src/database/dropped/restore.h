// restore.h - brings the values of a copy back into a table or column (docs/dropped.md).
//
// It fills in batches, each of which commits with its position, so the same call continues after any interruption. A
// new table or column gets its name, default and grants only once it is full. At the end, the result is compared with
// the copy.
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
  bool overwrites = false;       // also values that are neither NULL nor a constant default, or that were moved
  bool allows_outdated = false;  // of a column whose values have moved to another
  bool is_partial = false;       // of a changed row that was written later, the other values return
};

// What a restore will do, as counted before its first batch.
struct RestoreForecast {
  std::string destination;     // "users.fax"
  std::uint64_t changed = 0;   // the values or rows that it writes
  std::uint64_t occupied = 0;  // values that differ from the copy's, and stay because the application has written them
  std::uint64_t deleted = 0;   // rows of the copy that the table no longer has
  std::uint64_t added = 0;     // rows of the table that the copy lacks
  std::uint64_t orphans = 0;   // values or rows that are left out, because they refer to a row that is gone
  std::uint64_t detached = 0;  // such rows that return with the SET NULL or SET DEFAULT of their foreign key
  std::vector<std::string> together = {};  // the tables that they refer to, and that are restored with them
  bool resumes = false;
};

struct RestoreObserver {
  std::function<void(const RestoreForecast&)> on_forecast;
  std::function<void(double done)> on_batch;  // from 0 to 1
};

struct Restored {
  RestoreForecast forecast;
  std::uint64_t equal = 0;                 // values or rows that equal the copy's at the end, other than NULL
  std::uint64_t different = 0;             // that do not, other than the values of deleted rows
  std::vector<std::string> not_recreated;  // a script for when the newer release has stopped
  std::vector<std::string> notes;          // sentences
};

// `chosen` points into `copies`. Errors: COPY_LOST, COPY_UNUSED, COPY_BUSY, RESTORE_NEEDS_TABLE, RESTORE_NEEDS_PARENT,
// RESTORE_NO_DESTINATION, RESTORE_EXISTS, RESTORE_EXPOSES, RESTORE_MOVED, RESTORE_KEY_CHANGED, RESTORE_TYPE_MISSING,
// RESTORE_DOES_NOT_FIT, RESTORE_FIRES_TRIGGERS and RESTORE_PUBLISHED, with which nothing has changed;
// RESTORE_INEFFECTIVE; and those of CopySession::write().
Result<Restored> restore(CopySession& session, const std::vector<Copy>& copies, const Chosen& chosen,
                         const RestoreOptions& options, const RestoreObserver& observer);

// COPY_LOST.
std::unexpected<Error> refuse_lost(const Copy& copy, const std::string& object);
// For --as. Errors: RESTORE_NO_DESTINATION.
Result<void> require_plain_name(const std::string& name);

}  // namespace syzygy::dropped
