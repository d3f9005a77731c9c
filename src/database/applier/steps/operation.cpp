#include "applier/steps/operation.h"

#include <memory>
#include <utility>

#include "applier/changes/change_keeper.h"
#include "applier/repeat.h"
#include "applier/steps/keeping_operation.h"
#include "applier/steps/keyed_backfill.h"
#include "applier/steps/legacy_swap.h"
#include "applier/steps/non_transactional.h"
#include "applier/steps/paged_backfill.h"
#include "applier/steps/tool_step.h"
#include "applier/steps/transactional.h"
#include "applier/steps/validation.h"

namespace syzygy::applier {
namespace {

std::unique_ptr<Operation> as_written(StepRunner& runner) {
  if (runner.context().step.step.atomic) return std::make_unique<TransactionalOperation>(runner);
  return naming_gaps(runner, ChangeKeeper::Route::kNoTransaction, std::make_unique<NonTransactionalOperation>(runner));
}

// Null unless the step consists of settings and one backfill or validation that `split` wrote.
std::unique_ptr<Operation> generated_operation(StepRunner& runner) {
  const migration::PlannedStep& step = runner.context().step;
  migration::TypedStatement statement = migration::work_of(step).statement;
  std::vector<std::size_t> work;  // the statements that are not settings
  bool only_timeouts = true;      // of those that are: a backfill sets its own, and can apply no others
  for (std::size_t i = 0; i < step.statements.size(); ++i) {
    if (!is_setting(step, i)) {
      work.push_back(i);
    } else if (!sets_timeout(step.analyses[i].actions.back())) {
      only_timeouts = false;
    }
  }
  if (work.size() != 1) return nullptr;
  if (auto* const backfill = std::get_if<migration::Backfill>(&statement); backfill != nullptr && only_timeouts)
    return std::make_unique<PagedBackfillOperation>(runner, work.front(), std::move(*backfill));
  if (auto* const validation = std::get_if<migration::Validation>(&statement))
    return std::make_unique<ValidationOperation>(runner, work.front(), std::move(*validation));
  return nullptr;
}

std::unique_ptr<Operation> operation_by_kind(StepRunner& runner) {
  const migration::PlannedStep& step = runner.context().step;
  db::Driver& db = runner.session().db();
  if (!step.tool_id.empty())
    return naming_gaps(runner, ChangeKeeper::Route::kTool, std::make_unique<ToolOperation>(runner));
  if (step.backfill) return std::make_unique<KeyedBackfillOperation>(runner);
  if (db.split_support() == nullptr) return as_written(runner);
  if (auto generated = step.step.atomic ? nullptr : generated_operation(runner)) return generated;
  return std::make_unique<LegacySwapOperation>(runner, as_written(runner));
}

}  // namespace

std::unique_ptr<Operation> make_operation(StepRunner& runner) {
  if (runner.context().options.keep.mode == KeepMode::kOff) return operation_by_kind(runner);
  return std::make_unique<KeepingOperation>(runner, operation_by_kind);
}

}  // namespace syzygy::applier
