// backfill_run.h - starts or resumes a backfill under the fence, and records its end. Both kinds of backfill use it.
//
// The batches are in backfill/loop.h. Their outcome is never unknown, so no round has to be resolved: the next applier
// resumes at the cursor. The order of the calls is read_earlier(), create_table(), begin(), run().
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "applier/backfill/cursor.h"
#include "applier/execution/runner.h"

namespace syzygy::applier {

class BackfillRun {
 public:
  using Work = std::function<db::Sql<void>()>;

  // `index` is that of the backfill's statement.
  BackfillRun(StepRunner& runner, std::size_t index);

  // The row that begin() writes. The caller completes it.
  history::BackfillRecord& record() { return record_; }
  // Of an incomplete run of this step.
  [[nodiscard]] const std::optional<history::BackfillRecord>& earlier() const { return earlier_; }
  [[nodiscard]] Duration elapsed() const { return db::since(started_); }
  // Continues without a row, so that the backfill has no status and cannot be paused.
  void skip_record() { recorded_ = false; }

  EarlyResult read_earlier();
  // Creates Syzygy's table of backfills, if it is missing.
  EarlyResult create_table();
  // Writes the mark and the row. `open` runs before the old mark is replaced, and `mark` afterwards.
  EarlyResult begin(bool from_start, const Work& open, const Work& mark);
  // Runs the batches, and writes the history. `what` is shown meanwhile.
  ApplyResult run(BackfillCursor& cursor, std::string what);

  // Runs reads outside a transaction, and repeats them after a lock timeout.
  EarlyResult read_with_retries(const Work& read);
  void report_state(std::string line) const;
  void warn_of_triggers(const std::string& triggers) const;
  void warn_of_hidden_rows() const;
  [[nodiscard]] StepFailed fail(const std::string& message) const;
  [[nodiscard]] std::size_t index() const { return index_; }

 private:
  void warn(const std::string& text, CodedMessage coded) const;
  StepRunner& runner_;
  const std::size_t index_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  history::Ledger& ledger_ = runner_.session().ledger();
  const db::TargetOptions& options_ = runner_.session().options();
  history::BackfillTable& backfills_ = runner_.session().backfills();
  const db::Steady::time_point started_ = db::Steady::now();
  history::BackfillRecord record_;
  std::optional<history::BackfillRecord> earlier_;
  bool table_exists_ = false;
  bool recorded_ = true;
};

}  // namespace syzygy::applier
