// non_transactional.h - a step that cannot run in one transaction. The step lock fences it, and a mark records that
// it has begun. repeat.h decides what may run again, and from where.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>

#include "applier/steps/operation.h"

namespace syzygy::applier {

class NonTransactionalOperation : public Operation {
 public:
  explicit NonTransactionalOperation(StepRunner& runner) : runner_(runner) {}

  ApplyResult apply() override;

 protected:
  // Does the work from statement `from` on, and records its result. REQUIRES: the mark.
  virtual ApplyResult run_marked(StepGuard guard, std::size_t from);

 private:
  EarlyResult take_step_lock();
  ApplyResult run_outside(bool fenced);
  EarlyResult write_mark(bool fenced, std::size_t& from);
  std::expected<void, Rejection> run_remaining_statements(std::size_t from, std::size_t& finished);
  db::Sql<bool> begin_index(std::size_t index);
  ApplyResult record_failed(StepGuard guard, const Rejection& refused, std::size_t finished);

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  const migration::PlannedStep& step_ = context_.step;
  db::Driver& db_ = runner_.session().db();
  history::Ledger& ledger_ = runner_.session().ledger();
  std::optional<std::size_t> index_;  // resumable_index(), if the step lock shows when an earlier session has ended
  bool index_begun_ = false;          // by an earlier run
};

}  // namespace syzygy::applier
