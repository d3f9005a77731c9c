// syzygy abandon: takes back the applied steps of a half-finished migration, under the fence and without a daemon.

#include "applier/compare.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "history/undo_record.h"
#include "migration/plan/abandon_plan.h"
#include "migration/source/step_identity.h"
#include "workflow/run/direct.h"

namespace syzygy::cli {
namespace {

Result<migration::MigrationPlan> plan_abandonment(const Settings& settings, const AbandonArgs& args,
                                                  workflow::Migrations& migrations, const history::Snapshot& snapshot) {
  const migration::PlanRequest request = plan_request(settings);
  migration::Abandonment abandonment{.id = migration::migration_id(StepId{args.migration}),
                                     .undos = {},
                                     .begun = {},
                                     .ignore_gate = args.ignore_gate || settings.local,
                                     .by_hand = args.by_hand};
  for (const history::BegunStep& mark : snapshot.begun) {
    if (!same_id(migration::migration_id(mark.id), abandonment.id)) continue;
    if (mark.ended.empty() && !args.by_hand) {
      return failure(ErrorCode::kFailedPrecondition, "STEP_UNFINISHED",
                     applier::left_unfinished(mark, request.command_flags) + ". Then rerun this command.");
    }
    abandonment.begun.push_back(mark.id);
  }
  const auto audit = SYZYGY_TRY(migrations.target().audit());
  abandonment.undos = history::undos_in(audit);
  return migration::make_abandon_plan(migrations.directory(), history::applied_steps(snapshot), abandonment, request);
}

// A run that is not local would mark a development database as coordinated.
Result<bool> is_coordinated(const Context& context) {
  const auto target = applier::open_target(context.settings.database, target_options(context));
  const auto allowed = target ? (*target)->refuse_coordinated() : std::unexpected(target.error());
  if (!allowed && allowed.error().reason != "COORDINATED") return std::unexpected(allowed.error());
  return !allowed;
}

}  // namespace

int run_command(const Context& given, const AbandonArgs& args) {
  if (const int code = require_project(given)) return code;
  const auto coordinated = is_coordinated(given);
  if (!coordinated) return fail_to_plan(given, coordinated.error());
  Settings settings = given.settings;
  settings.local = !*coordinated;
  if (settings.local) {
    settings.target.clear();
  } else if (const int code = require(given, settings.reason, "--reason", "the conversion fails on old rows")) {
    return code;
  }
  const Context context = given.with(settings);
  auto opened = workflow::Migrations::open(context);
  if (!opened) return fail_to_plan(context, opened.error());
  end_on_signal(false);
  const auto plan = [&](const history::Snapshot& read) { return plan_abandonment(settings, args, *opened, read); };
  return finish_direct(context, run_direct(context, *opened, {}, plan));
}

}  // namespace syzygy::cli
