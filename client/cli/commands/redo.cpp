// syzygy redo: reverts the last migration of a development database and applies it again, in one local run.
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "migration/plan/single_step.h"
#include "workflow/run/direct.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {

int run_command(const Context& context, const RedoArgs&) {
  if (const int code = require_project(context)) return code;
  auto opened = workflow::Migrations::open(context);
  if (!opened) return fail_to_plan(context, opened.error());
  end_on_signal(false);
  const auto planner = [&](const history::Snapshot& snapshot) -> Result<migration::MigrationPlan> {
    if (!snapshot.backfills.empty()) {
      return failure(ErrorCode::kFailedPrecondition, "BACKFILL_INCOMPLETE",
                     "the backfill of migration " + snapshot.backfills.front().step.id.value +
                         " is incomplete, so nothing was reverted. To see how to complete it, run: " +
                         migration::suggest(migration::suggested::kMigrate, command_flags(context.settings)));
    }
    std::optional<StepId> just_reverted;
    if (!snapshot.recent.empty() && snapshot.recent.front().direction == Direction::kDown) {
      just_reverted = snapshot.recent.front().id;
    }
    const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
    const migration::AppliedStep* last = migration::last_applied(applied);
    const auto then = SYZYGY_TRY(last != nullptr ? opened->target().local_step(*last) : std::nullopt);
    auto plan =
        migration::make_redo_plan(opened->directory(), applied, then, just_reverted, plan_request(context.settings));
    if (!plan) plan.error().message = opened->in_tool_syntax(plan.error().message);
    if (plan) SYZYGY_TRY(opened->default_schema().check(*plan));
    return plan;
  };
  return finish_direct(context, run_direct(context, *opened, {}, planner));
}

}  // namespace syzygy::cli
