// legacy_swap.cpp - protects the files that `split` wrote before it verified copied columns.
//
// Before such a step runs, a CHECK proves that the copy matches the original in every row, including rows that row
// security hides and rows in child tables. The CHECK stays in force until the swap drops it together with the column.
// The file itself runs unchanged, so its checksum and the plan hash are those that released clients compute.
#include <utility>

#include "applier/guarded_target.h"
#include "db/postgres/legacy_swap.h"

namespace syzygy::migration {

ApplyResult GuardedTarget::apply_with_verified_swaps(const Context& context) {
  const PlannedStep& step = context.step;
  std::vector<std::pair<std::size_t, Validation>> verified;
  const auto without_constraints = [&](ApplyResult result) {
    if (!std::holds_alternative<StepFailed>(result)) return result;
    for (const auto& [index, validation] : verified) {
      // Best effort: every row satisfies the constraint, and the next run replaces it.
      static_cast<void>(run_on_behalf(context, index, {validation.drop()}, Left::kNothing));
    }
    return result;
  };
  for (std::size_t index = 0; index < step.statements.size(); ++index) {
    auto swap = read_legacy_swap(step.statements, index);
    if (!swap) swap = read_legacy_not_null(step.statements[index].text);
    if (!swap) continue;
    tell(context.progress,
         {.kind = Progress::Kind::kNotice,
          .text = "warning: " + step.file + " belongs to a column swap that does not compare the columns; verifying " +
                  one_shown_line(swap->table + "." + swap->copy) + " first",
          .blocker = std::nullopt});
    Validation validation;
    const Body read = [&](const RunOptions& waits) -> Sql<void> {
      auto done = require_pending(context);
      if (done) done = submit_settings(step, index, waits);
      auto seen = done ? verification_for(*db_, *swap, index) : std::unexpected(done.error());
      if (!seen) return std::unexpected(seen.error());
      validation = std::move(*seen);
      return db_->reset_session();
    };
    Ended ended = in_transaction(
        context,
        {.points = {"target_batch_before_commit", "target_batch_after_commit"}, .statement = index, .flushes = false},
        read);
    if (ended) return without_constraints(std::move(*ended));
    ended = validate(context, index, validation);
    if (ended) return without_constraints(std::move(*ended));
    verified.emplace_back(index, std::move(validation));
  }
  return without_constraints(step.step.atomic ? apply_atomic(context) : apply_non_transactional(context));
}

}  // namespace syzygy::migration
