// restore.h - puts back the rows that a migration has overwritten or deleted, from its change logs (docs/dropped.md).
//
// Each batch commits with a note of its rows in the log's journal, and every run begins by folding the entries that no
// journal lists. So the same call continues after any interruption, and never touches a row that has returned.
//
// It destroys nothing: it only overwrites a value that equals the log's, and then restarts the log's retention.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dropped/changes/findings.h"
#include "dropped/changes/outcome.h"
#include "dropped/description.h"
#include "dropped/restore.h"
#include "dropped/session.h"

namespace syzygy::dropped {

struct OutcomeCount {
  std::string table;
  RowOutcome outcome;
  std::string cause;  // of a rejection, such as "constraint users_email_key"
  std::uint64_t rows = 0;
};

struct ChangesRestored {
  std::vector<OutcomeCount> counts;  // of this run, by table; none for --as
  std::uint64_t exported = 0;        // the rows of the table of --as
  bool resumes = false;              // an earlier run has returned rows
  bool has_updates = false;
  Findings found;                     // none for --as
  std::vector<NamedCount> newer;      // the newer change logs that have some of the same rows
  std::set<std::string> silenced;     // the triggers that were disabled: "add_profile on accounts"
  std::string stopped_backfill;       // the ID of the unfinished backfill that wrote a log
  bool has_stopped_loop = false;      // likewise, a ForEachRow of Django
  bool is_refused = false;            // it would erase moved values; `counts` is a forecast of the skipped rows
  std::uint64_t overwritten = 0;      // by this run: the migration's values, other than NULL
  std::optional<Instant> kept_until;  // the logs' new expiry, if this run or the interrupted one has overwritten any
  std::map<std::string, std::uint64_t> left_out;  // by dropped column: the deleted rows that return without its value

  [[nodiscard]] std::uint64_t returned() const;
  [[nodiscard]] std::uint64_t skipped() const;
  [[nodiscard]] std::uint64_t rows_with(const RowOutcome& outcome) const;
};

// `logs` are those of one migration, the oldest first, and are among `copies`. `on_batch` gets a share from 0 to 1.
// Errors: COPY_LOST, RESTORE_NEEDS_TABLE, RESTORE_NO_DESTINATION, RESTORE_EXISTS and RESTORE_FIRES_TRIGGERS, with which
// nothing has changed; and those of CopySession::write().
Result<ChangesRestored> restore_changes(CopySession& session, const std::vector<Copy>& copies, std::vector<Copy> logs,
                                        const RestoreOptions& options,
                                        const std::function<void(double done)>& on_batch);

}  // namespace syzygy::dropped
