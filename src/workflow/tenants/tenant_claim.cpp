#include "workflow/tenants/tenant_claim.h"

#include <utility>

#include "client/cpp/client.h"
#include "db/pacing.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/progress.h"

namespace syzygy::workflow {

Attempt<TenantClaim> claim_tenant(const Context& tenant, applier::Target& target, Token seen,
                                  applier::BlockedPolicy policy, const std::stop_token& stop,
                                  const applier::OnProgress& on_progress) {
  applier::ClaimRequest request;
  request.incarnation = random_incarnation();
  request.round = RoundId{std::string(tenant.config.local ? history::kLocalRoundPrefix : "") + kTenantRoundTag +
                          request.incarnation.value};
  request.policy = policy;
  request.wait_max = database_wait_limit(tenant.config);
  const auto say = [&](const applier::Progress& progress) {
    report_progress(tenant.reporter, "", progress);
    if (on_progress) on_progress(progress);
  };
  const db::Deadline deadline(request.wait_max);
  do {
    request.token = Token{seen.value + 1};
    applier::ClaimResult result = target.claim(request, say, stop);
    if (auto* claimed = std::get_if<applier::Claimed>(&result)) {
      TenantClaim claim;
      claim.run.round = request.round;
      claim.run.token = request.token;
      claim.run.incarnation = request.incarnation;
      claim.snapshot = std::move(claimed->snapshot);
      return claim;
    }
    if (const Error* error = std::get_if<Error>(&result)) return exit_with(plan_exit_code(*error), *error);
    if (const auto* blocked = std::get_if<applier::ClaimBlocked>(&result)) {
      return exit_with(kExitElsewhere, "blocked by " + blocked->blocker.session + " in " + target.describe() +
                                           "; wait for it, or end it with: SELECT pg_terminate_backend(" +
                                           std::to_string(blocked->blocker.pid) + ");");
    }
    if (std::holds_alternative<applier::ClaimCancelled>(result))
      return exit_with(kExitSevered, "stopped while claiming its fence");
    seen = std::get<applier::ClaimRefused>(result).row.token;
  } while (!deadline.over());
  return exit_with(kExitElsewhere, "other runs keep claiming its fence; wait until they have ended");
}

// A claim without a round is not open.
void close_claim(applier::Target& target, const history::RunInfo& run) {
  applier::ClaimRequest request;
  request.token = Token{run.token.value + 1};
  request.incarnation = run.incarnation;
  request.wait_max = Duration{0};
  static_cast<void>(target.claim(request, {}, {}));
}

bool has_open_claim(const history::Snapshot& snapshot) {
  const RoundId& round = snapshot.claim.round;
  return !round.empty() && (!snapshot.last_outcome || snapshot.last_outcome->round != round);
}

Result<void> revoke_claim(const Context& tenant, applier::Target& target) {
  const auto snapshot = SYZYGY_TRY(target.snapshot());
  if (!has_open_claim(snapshot)) return {};
  const auto claim = claim_tenant(tenant, target, snapshot.claim.token, applier::BlockedPolicy::kWait, tenant.quit);
  if (!claim) return std::unexpected(claim.error().error);
  close_claim(target, claim->run);
  return {};
}

}  // namespace syzygy::workflow
