// statement_sender.h - queues the statements of a step, each with its locks and checks. All calls are deferred.
#pragma once

#include <cstddef>
#include <optional>

#include "applier/execution/runner.h"

namespace syzygy::applier {

class StatementSender {
 public:
  explicit StatementSender(StepRunner& runner) : runner_(runner) {}

  // The statements from `from` up to `end`. REQUIRES: a transaction.
  db::Sql<void> submit_statements(std::size_t from, std::size_t end, LockWaiter& waiter, const db::RunOptions& waits);
  // Only the settings before `end`, for generated SQL that runs in the place of that statement.
  db::Sql<void> submit_settings(std::size_t end, const db::RunOptions& waits);
  // Makes that statement fail if row-level security would filter its rows, unless the step allows that. It lasts until
  // the next call or end_row_guard().
  db::Sql<void> guard_rows(std::size_t index);
  db::Sql<void> end_row_guard();

 private:
  // Lets those blocks of split read the catalog, before the table is locked exclusively.
  db::Sql<void> prepare_blocks(std::size_t first, std::size_t end, const db::RunOptions& waits);

  StepRunner& runner_;
  const migration::PlannedStep& step_ = runner_.context().step;
  db::Driver& db_ = runner_.session().db();
  std::optional<db::RowAccess> guarded_;
};

}  // namespace syzygy::applier
