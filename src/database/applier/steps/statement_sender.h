// statement_sender.h - queues the statements of a step, each with its locks and checks. All calls are deferred.
#pragma once

#include <cstddef>

#include "applier/execution/runner.h"

namespace syzygy::applier {

class StatementSender {
 public:
  explicit StatementSender(StepRunner& runner) : runner_(runner) {}

  // The statements from `from` up to `end`. REQUIRES: a transaction.
  db::Sql<void> submit_statements(std::size_t from, std::size_t end, LockWaiter& waiter, const db::RunOptions& waits);
  // Only the settings before `end`, for generated SQL that runs in the place of that statement.
  db::Sql<void> submit_settings(std::size_t end, const db::RunOptions& waits);
  // Warns if row-level security hides rows from that statement.
  db::Sql<void> warn_of_hidden_rows(std::size_t index, const db::RunOptions& waits);

 private:
  // Lets the swaps from `first` on read the catalog, before any of them holds an exclusive lock.
  db::Sql<void> prepare_swaps(std::size_t first, std::size_t end, const db::RunOptions& waits);
  [[nodiscard]] bool is_swap(std::size_t index) const;

  StepRunner& runner_;
  const migration::PlannedStep& step_ = runner_.context().step;
  db::Driver& db_ = runner_.session().db();
};

}  // namespace syzygy::applier
