#include "workflow/run/take_back.h"

#include "migration/plan/single_step.h"
#include "migration/source/step_identity.h"
#include "workflow/pending/half_finished.h"
#include "workflow/run/direct.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

Result<void> check_tenants_known(const Config& config, const history::Snapshot& snapshot) {
  if (!snapshot.leads_tenants || !config.tenants.empty() || config.lead) return {};
  return failure(
      ErrorCode::kFailedPrecondition, "TENANTS_MISSING",
      "this schema is the lead of tenants, which would keep the migration. Nothing was changed. Set tenants in "
      "syzygy.toml, or SYZYGY_TENANTS");
}

Result<migration::MigrationPlan> plan_redo(const Config& config, Migrations& migrations,
                                           const history::Snapshot& snapshot) {
  SYZYGY_TRY(check_tenants_known(config, snapshot));
  if (!snapshot.backfills.empty()) {
    return failure(ErrorCode::kFailedPrecondition, "BACKFILL_INCOMPLETE",
                   "the backfill of migration " + snapshot.backfills.front().step.id.value +
                       " is incomplete, so nothing was reverted. To see how to complete it, run: " +
                       migration::suggest(migration::suggested::kMigrate, command_flags(config)));
  }
  std::optional<StepId> just_reverted;
  if (!snapshot.recent.empty() && snapshot.recent.front().direction == Direction::kDown) {
    just_reverted = snapshot.recent.front().id;
  }
  const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  const migration::AppliedStep* last = migration::last_applied(applied);
  const auto then = SYZYGY_TRY(last != nullptr ? migrations.target().local_step(*last) : std::nullopt);
  auto plan = migration::make_redo_plan(migrations.directory(), applied, then, just_reverted, plan_request(config));
  if (!plan) plan.error() = migrations.with_way_out(plan.error(), snapshot, command_flags(config));
  if (!plan) plan.error().message = migrations.in_tool_syntax(plan.error().message);
  if (plan) SYZYGY_TRY(migrations.default_schema().check(*plan));
  return plan;
}

}  // namespace

Result<bool> is_coordinated(const Context& context) {
  const auto target = applier::open_target(context.config.database, target_options(context));
  const auto allowed = target ? (*target)->refuse_coordinated() : std::unexpected(target.error());
  if (!allowed && allowed.error().reason != "COORDINATED") return std::unexpected(allowed.error());
  return !allowed;
}

Result<Ended> run_abandon(const Context& context, Migrations& migrations, const AbandonOptions& args,
                          const std::function<Result<void>()>& precondition) {
  const migration::Abandonment abandonment{.id = migration::migration_id(StepId{args.migration}),
                                           .undos = {},
                                           .begun = {},
                                           .ignore_gate = args.ignore_gate || context.config.local,
                                           .by_hand = args.by_hand,
                                           .lead_lacks_it = context.config.lead != nullptr};
  const auto plan = [&](const history::Snapshot& snapshot) -> Result<migration::MigrationPlan> {
    SYZYGY_TRY(check_tenants_known(context.config, snapshot));
    if (precondition) SYZYGY_TRY(precondition());
    return plan_abandonment(abandonment, migrations.directory(), snapshot, migrations.target(),
                            plan_request(context.config));
  };
  auto ended = SYZYGY_TRY(run_direct(context, migrations, {}, plan));
  if (ended.exit_code == kExitOk && !context.config.local) {
    ended.message +=
        "\nUntil then, syzygy status still counts the steps as applied, and so does can-deploy without "
        "--database. Migration " +
        abandonment.id.value + " is pending again: correct it or withdraw it before the next deployment";
  }
  return ended;
}

Result<Ended> run_redo(const Context& context, Migrations& migrations) {
  const auto plan = [&](const auto& snapshot) { return plan_redo(context.config, migrations, snapshot); };
  return run_direct(context, migrations, {}, plan);
}

}  // namespace syzygy::workflow
