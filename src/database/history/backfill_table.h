// backfill_table.h - Syzygy's table `backfill`, which has a row for each step that has run in batches.
//
// The first backfill creates it, so the layout's version does not change. A row counts only together with the ledger:
// the backfill is incomplete while the step has a mark, and complete once the step is in the history. Whatever removes
// the mark thus ends the backfill. Writes are deferred (db/connection.h), and run in the
// caller's transaction.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "db/driver.h"
#include "history/backfill_record.h"

namespace syzygy::history {

class BackfillTable {
 public:
  BackfillTable(db::Driver& driver, std::string application) : db_(driver), application_(std::move(application)) {}

  db::Sql<bool> exists();
  // With the privileges of Syzygy's other tables. kLockTimeout: another process is creating one of them.
  db::Sql<void> create();

  // ---- the rest REQUIRES that the table exists
  // In the order of their ids, and without their cursors, which a reader may be unable to see.
  db::Sql<std::vector<BackfillRecord>> all();
  db::Sql<std::optional<BackfillRecord>> incomplete(const StepId& id);  // with its cursor

  // A cursor is a row's key. These two are transactions of their own, and best effort. The first takes the cursors away
  // from the readers that cannot read this backfill's table, and the second clears those of complete backfills.
  void hide_cursor(const BackfillRecord& record);
  void forget_cursors();

  // Locks the row, and requires that the backfill is incomplete and still has the revision of `seen`.
  db::Sql<void> require_revision(const BackfillRecord& seen);
  // Likewise, and that the same worker has it. After a failover, a revision alone could be given out twice.
  db::Sql<void> require_worker(const BackfillRecord& held);
  // Conditions for Connection::require().
  [[nodiscard]] db::Query is_absent(const StepId& id) const;  // no incomplete backfill has that id
  [[nodiscard]] db::Query has_position(const StepId& id, const std::string& position) const;
  [[nodiscard]] db::Query is_free_for(const StepId& id, const IncarnationId& worker) const;

  // Writes the definition, the controls and the fence. An existing cursor stays unless `from_start`.
  db::Sql<void> write_started(const BackfillRecord& record, bool from_start);
  // Writes the fence alone, and clears the error.
  db::Sql<void> write_claimed(const BackfillRecord& record);
  // Writes the cursor, the estimates and the throttle, which is also the worker's heartbeat.
  db::Sql<void> write_progress(const BackfillRecord& record);
  // Gives up the row, with record.error, unless another worker has it.
  db::Sql<void> write_released(const BackfillRecord& record);
  db::Sql<void> write_control(const BackfillRecord& record);

 private:
  using Columns = std::vector<std::pair<std::string_view, std::string>>;  // name and value

  db::Sql<std::vector<BackfillRecord>> read(const std::string& cursor);  // a select list for last_key and position
  [[nodiscard]] std::string has_mark() const;
  // `condition` is about the row `b`, and its parameters begin at $3.
  [[nodiscard]] db::Query row_where(const StepId& id, const std::string& condition,
                                    std::vector<std::string> params) const;
  db::Sql<void> lock_and_require(const StepId& id, const db::Query& condition);
  // `also` is SQL: further assignments.
  db::Sql<void> update(const StepId& id, const Columns& columns, const std::string& also, const Columns& only_if = {});

  db::Driver& db_;
  std::string application_;
};

}  // namespace syzygy::history
