#include "workflow/tenants/abandonment.h"

#include <algorithm>

#include "base/name.h"
#include "client/cpp/client.h"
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

// As a break-glass run, because the daemon takes any other token above its own for a sign that its store was reset.
Result<void> revoke_leads_claim(const Context& context, applier::Target& lead) {
  const auto snapshot = SYZYGY_TRY(lead.snapshot());
  if (!has_open_claim(snapshot)) return {};
  applier::BreakGlass request;
  request.local = context.config.local;
  request.incarnation = random_incarnation();
  request.round =
      RoundId{std::string(request.local ? history::kLocalRoundPrefix : "break-glass-") + request.incarnation.value};
  request.who = actor_of(context.config);
  request.reason = context.config.reason;
  request.wait_max = database_wait_limit(context.config);
  const auto say = [&](const applier::Progress& progress) { context.reporter.info(progress.text); };
  const applier::BreakGlassResult result = lead.break_glass_begin(request, say, context.quit);
  if (const Error* error = std::get_if<Error>(&result)) return std::unexpected(*error);
  if (std::holds_alternative<applier::BreakGlassStarted>(result)) return lead.break_glass_end();
  return failure(ErrorCode::kUnavailable, "DATABASE_BUSY",
                 "a migration is still running. Nothing was changed. Wait for it or end it, then rerun this command");
}

// A frozen applier could otherwise commit in the lead what the tenants are about to lose, and a sign-up would take it.
Result<void> stop_announced_step(const Context& context, Lead& lead, const StepId& id) {
  SYZYGY_TRY(lead.refresh(nullptr));
  const auto announced = lead.position().announced;
  if (!announced || announced->step.direction != Direction::kUp || !migration::belongs_to(announced->step.id, id))
    return {};
  SYZYGY_TRY(revoke_leads_claim(context, lead.target()));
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
