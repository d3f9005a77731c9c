// change_keeper.h - keeps the rows that one step overwrites or deletes, or names the gap (docs/dropped.md). A gap
// that waiting or a higher limit would close stops the step instead.
//
// The caller runs start(), then its transactions with begin() and end() around the statements, and at last finish().
// If a transaction has changed a table that was not foreseen, the server rolls it back, and recover() prepares another
// attempt. Without keep_changed, or for a step that changes no rows, none of this sends anything.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "applier/changes/keeping_triggers.h"
#include "applier/changes/step_writes.h"
#include "applier/steps/operation.h"

namespace syzygy::applier {

class ChangeKeeper {
 public:
  enum class Route : std::uint8_t {
    kTransaction,
    kBatches,
    kNoTransaction,  // this and the next can only be named as gaps
    kTool,
  };

  ChangeKeeper(StepRunner& runner, Route route);

  // ---- outside a transaction
  // `settings` are those of a backfill's record.
  EarlyResult start(const std::string& settings = "");
  // Given the result of a transaction. nullopt: run it again.
  EarlyResult recover(ApplyResult result);
  // The next batch may be run again as often as the first.
  void committed() { reruns_ = 0; }
  void finish(bool is_complete);

  // ---- in a transaction; deferred
  [[nodiscard]] bool is_watching() const { return is_watching_; }
  db::Sql<void> begin();
  // Whether that statement may disable the keeping trigger, and needs a checkpoint before and after it.
  [[nodiscard]] bool needs_checkpoint(std::size_t index) const;
  db::Sql<void> checkpoint() { return log_.watch(db::ChangeWatch::Phase::kCheckpoint, watch_); }
  // REQUIRES: unless it is a batch, deferred triggers have run.
  db::Sql<void> end();
  // Replaces end() in a batch that changes one row in `scale`, and must be rolled back. It fails as end() does if all
  // rows would exceed the limit.
  db::Sql<void> end_sample(double scale);
  // Whether that many rows could do so.
  [[nodiscard]] bool may_exceed_limit(std::uint64_t rows) const;

 private:
  db::Sql<db::ChangeForecast> forecast(const StepWrites& writes);
  [[nodiscard]] bool locks_table_with_idle_trigger();
  db::Sql<void> open();
  EarlyResult arm(const std::vector<db::ChangedTable>& tables);
  EarlyResult accept_gaps(const std::vector<db::ChangeGap>& gaps);
  EarlyResult continue_without_log(const db::SqlError& error);
  EarlyResult interrupted_by(const db::SqlError& error);
  [[nodiscard]] StepFailed refusal(const db::RefusedGaps& refused) const;

  StepRunner& runner_;
  const Route route_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  const db::ChangeOptions& options_ = context_.options.keep.changes;
  db::Driver& db_ = runner_.session().db();
  db::ChangeLog log_{db_, runner_.session().options()};
  KeepingTriggers triggers_{runner_.session(), runner_.reporter(), context_.progress, context_.stop};
  std::string settings_;  // those of a backfill's record
  db::ChangeWatch watch_;
  std::vector<db::ChangedTable> armed_;
  Duration patience_left_;  // for all tables and attempts
  bool is_watching_ = false;
  bool drops_idle_triggers_ = false;
  int reruns_ = 0;
};

// Names the gap, or refuses the step, before an operation whose changes cannot be kept.
std::unique_ptr<Operation> naming_gaps(StepRunner& runner, ChangeKeeper::Route route,
                                       std::unique_ptr<Operation> operation);

}  // namespace syzygy::applier
