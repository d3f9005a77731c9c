#include "workflow/tenants/abandonment.h"

#include <algorithm>

#include "base/name.h"
#include "migration/source/step_identity.h"
#include "workflow/run/take_back.h"
#include "workflow/tenants/guards.h"
#include "workflow/tenants/tenant_claim.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

bool has_step_to_abandon(const history::Snapshot& snapshot, const StepId& id) {
  return std::ranges::any_of(history::applied_steps(snapshot),
                             [&](const migration::AppliedStep& step) { return migration::belongs_to(step.id, id); });
}

// A frozen applier could otherwise commit in the lead what the tenants are about to lose, and a sign-up would take it.
Result<void> stop_announced_step(const Context& context, Lead& lead, const StepId& id) {
  SYZYGY_TRY(lead.refresh(nullptr));
  const auto announced = lead.position().announced;
  if (!announced || announced->step.direction != Direction::kUp || !migration::belongs_to(announced->step.id, id))
    return {};
  SYZYGY_TRY(revoke_claim(context, lead.target()));
  return lead.announce(nullptr, std::nullopt);
}

Result<void> check_lead_lacks(const Config& config, Lead& lead, const StepId& id) {
  SYZYGY_TRY(lead.refresh(nullptr));
  const std::optional<Step> next = lead.imminent_step();
  if (!has_step_to_abandon(lead.snapshot(), id) && !(next && migration::belongs_to(next->id, id))) return {};
  return failure(ErrorCode::kFailedPrecondition, "ABANDON_IN_USE",
                 "the lead has begun migration " + ascii_excerpt(id.value) +
                     ", so a release may rely on it in every tenant. Nothing was changed. To abandon it in all, run: " +
                     migration::suggest(migration::suggested::kAbandon, command_flags(config), {id.value}));
}

Result<Ended> abandon_own_steps(const Context& visited, Lead& lead, const TenantList& list,
                                const AbandonOptions& args) {
  const StepId id = migration::migration_id(StepId{args.migration});
  const bool is_lead = !visited.config.lead;
  auto migrations = SYZYGY_TRY(Migrations::open(visited));
  // Also where there is nothing to undo: a frozen process may have read the lead while that had the step.
  if (!is_lead) SYZYGY_TRY(revoke_claim(visited, migrations.target()));
  auto snapshot = SYZYGY_TRY(migrations.target().snapshot());
  if (is_lead && !has_step_to_abandon(snapshot, id)) {
    SYZYGY_TRY(stop_announced_step(visited, lead, id));
    snapshot = SYZYGY_TRY(migrations.target().snapshot());
  }
  if (!has_step_to_abandon(snapshot, id) && migration::find_migration(migrations.directory(), id) != nullptr)
    return failure(ErrorCode::kNotFound, kNothingToAbandon, "no step is applied");
  SYZYGY_TRY(confine_undo(visited, list, migrations));
  return run_abandon(visited, migrations, args,
                     [&] { return is_lead ? Result<void>{} : check_lead_lacks(visited.config, lead, id); });
}

}  // namespace

Attempt<Ended> abandon_in_visit(const Context& visited, Lead& lead, const TenantList& list,
                                const AbandonOptions& args) {
  auto ended = SYZYGY_TRY(from_plan(abandon_own_steps(visited, lead, list, args)));
  if (ended.exit_code == kExitOk) return ended;
  return exit_with(ended.exit_code, failure(ErrorCode::kFailedPrecondition, ended.reason, ended.message).error());
}

}  // namespace syzygy::workflow
