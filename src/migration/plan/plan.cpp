#include "migration/plan/plan.h"

#include <algorithm>

#include "migration/plan/applied_history.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/forward_plan.h"
#include "migration/plan/revert_plan.h"
#include "migration/plan/step_revert.h"
#include "migration/source/released_steps.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

MigrationPlan without_steps(const std::vector<Migration>& migrations, const planning::AppliedHistory& history,
                            const PlanRequest& request) {
  MigrationPlan result;
  result.plan.target = request.target;
  result.plan.stage = request.stage;
  result.plan.on_applier_lost = request.on_applier_lost;
  result.not_in_directory = history.not_in_directory();
  for (const Migration& migration : migrations) {
    if (!migration.repeatable) result.last_known = migration.id;
  }
  if (history.in_order().empty()) return result;
  const StepId& last_applied = history.in_order().back()->id;
  if (!result.last_known || history.order().precedes(*result.last_known, last_applied)) result.newer = last_applied;
  return result;
}

// A migration that ran in steps is reverted as a whole, by its own down migration. With --pre-deploy, only its
// post-deploy steps are.
Result<void> plan_revert_as_written(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                    const PlanRequest& request, MigrationPlan& result) {
  const WholeMigrations whole = whole_migrations(migrations, applied);
  const std::vector<Migration> copy = has_steps_files(migrations) ? as_written(migrations) : std::vector<Migration>{};
  const std::vector<Migration>& written = copy.empty() ? migrations : copy;
  const planning::AppliedHistory history(written, whole.applied, request);
  const StepId last = request.revert_to.value_or(StepId{});
  const bool reverts_all = last.value == "zero";
  planning::PartialReverts partial;
  for (const AppliedStep& row : whole.applied) {
    if (!reverts_all && !history.order().precedes(last, row.id)) continue;
    const bool is_half_finished = whole.half_finished.contains(row.id);
    const Migration* const file = row.content.empty() ? history.order().find(row.id) : nullptr;
    const bool has_own_stage =
        !is_half_finished && file != nullptr && file->down && file->down->stage == Stage::kPreDeploy;
    if (request.stage == PlanStage::kPreDeploy && file != nullptr && !has_own_stage) {
      StepRevert revert = SYZYGY_TRY(plan_step_revert(migrations, applied, row.id, request));
      const bool is_reverted_already = is_half_finished && revert.obstacle.empty() && row.stage == Stage::kPreDeploy;
      if (!revert.steps.empty() || is_reverted_already) partial.emplace(row.id, std::move(revert.steps));
    }
    if (is_half_finished && !partial.contains(row.id)) return cannot_revert_half_finished(row.id);
  }
  return planning::plan_revert(written, history, request, std::move(partial), result);
}

}  // namespace

StepWork work_of(const PlannedStep& step) {
  if (step.step.atomic) return {StepKind::kTransaction};
  return step.recorded_work ? *step.recorded_work : recognized_work(step.statements, step.analyses);
}

void match_history(std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied) {
  std::vector<RecordedId> history;
  history.reserve(applied.size());
  for (const AppliedStep& step : applied) history.push_back({step.id.value, step.content});
  match_steps(migrations, history);
}

bool may_wait_for_backfill(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                           const std::vector<IncompleteBackfill>& incomplete) {
  const auto is_pending_background = [&](const Migration& migration) {
    return planning::is_background(migration) &&
           std::ranges::none_of(applied, [&](const AppliedStep& step) { return same_id(step.id, migration.id); });
  };
  return std::ranges::any_of(incomplete, &IncompleteBackfill::background) ||
         std::ranges::any_of(migrations, is_pending_background);
}

Result<MigrationPlan> make_plan(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                const PlanRequest& request) {
  if (request.to && request.revert_to) {
    return failure(ErrorCode::kInvalidArgument, "PLAN_INVALID",
                   "--to and --revert-to cannot be used together; pass only one");
  }
  SYZYGY_TRY(check_steps(migrations, applied, request.command_flags));
  const planning::AppliedHistory history(migrations, applied, request);
  SYZYGY_TRY(history.check_unchanged());
  MigrationPlan result = without_steps(migrations, history, request);
  const auto done = request.revert_to ? plan_revert_as_written(migrations, applied, request, result)
                                      : planning::plan_forwards(migrations, applied, history, request, result);
  if (request.quit.stop_requested()) return planning::stopped();  // stages from an interrupted replay are unreliable
  if (!done) return std::unexpected(done.error());
  for (const PlannedStep& planned : result.steps) result.plan.steps.push_back(planned.step);
  if (result.plan.steps.empty()) return result;
  SYZYGY_TRY(check_plan(result.plan));
  return result;
}

PlanRequest for_both_stages(const PlanRequest& request) {
  PlanRequest asked;
  asked.target = request.target;
  asked.dialect = request.dialect;
  asked.allow_out_of_order = true;  // whether that is allowed is for `migrate` to decide
  asked.stages = request.stages;
  asked.quit = request.quit;
  asked.command_flags = request.command_flags;
  return asked;
}

}  // namespace syzygy::migration
