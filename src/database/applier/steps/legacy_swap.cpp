#include "applier/steps/legacy_swap.h"

#include <utility>

#include "applier/progress.h"
#include "applier/steps/statement_sender.h"
#include "db/split_support.h"

namespace syzygy::applier {

ApplyResult LegacySwapOperation::apply() {
  EarlyResult ended;
  for (std::size_t index = 0; index < step_.statements.size() && !ended; ++index) {
    auto swap = migration::read_legacy_swap(step_.statements, index);
    if (!swap) swap = migration::read_legacy_not_null(step_.statements[index].text);
    if (swap) ended = verify(index, *swap);
  }
  ApplyResult result = ended ? std::move(*ended) : as_written_->apply();
  if (!std::holds_alternative<StepFailed>(result)) return result;
  for (const auto& [index, validation] : verified_) {
    // Best effort: every row satisfies the constraint, and the next run replaces it.
    static_cast<void>(validator_.run_on_behalf(index, {validation.drop()}, Leftover::kNothing));
  }
  return result;
}

EarlyResult LegacySwapOperation::verify(std::size_t index, const migration::LegacySwap& swap) {
  report(context_.progress,
         {.kind = Progress::Kind::kNotice,
          .text = "warning: " + step_.file + " belongs to a column swap that does not compare the columns; verifying " +
                  statement_excerpt(swap.table + "." + swap.copy) + " first",
          .blocker = std::nullopt});
  migration::Validation validation;
  const TransactionBody read = [&](const db::RunOptions& waits) -> db::Sql<void> {
    SYZYGY_TRY(runner_.require_pending());
    SYZYGY_TRY(StatementSender(runner_).submit_settings(index, waits));
    validation = SYZYGY_TRY(db_.split_support()->verification_for(swap, index));
    return db_.reset_session();
  };
  EarlyResult ended =
      runner_.in_transaction({.kill_points = {"target_batch_before_commit", "target_batch_after_commit"},
                              .statement = index,
                              .flushes = false},
                             read);
  if (!ended) ended = validator_.validate(index, validation);
  if (!ended) verified_.emplace_back(index, std::move(validation));
  return ended;
}

}  // namespace syzygy::applier
