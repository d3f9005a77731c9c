// statement_sender.h - queues the statements of a step, each with its locks and checks. All calls are deferred.
#pragma once

#include <cstddef>

#include "applier/execution/runner.h"

namespace syzygy::migration {

class StatementSender {
 public:
  explicit StatementSender(StepRunner& runner) : runner_(runner) {}

  // The statements from `from` up to `end`. REQUIRES: a transaction.
  Sql<void> submit_statements(std::size_t from, std::size_t end, LockWaiter& waiter, const RunOptions& waits);
  // Only the settings before `end`, for generated SQL that runs in the place of that statement.
  Sql<void> submit_settings(std::size_t end, const RunOptions& waits);
  // Warns if row-level security hides rows from that statement.
  Sql<void> warn_of_hidden_rows(std::size_t index, const RunOptions& waits);

 private:
  StepRunner& runner_;
  const PlannedStep& step_ = runner_.context().step;
  Driver& db_ = runner_.session().db();
};

}  // namespace syzygy::migration
