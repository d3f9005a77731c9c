// tenant_claim.h - a tenant's lock, which is a claim on its fence with the next token.
//
// It holds nothing in the server, so a frozen process delays no successor, and can commit nothing once one has claimed.
// A claim is open until its run has written an outcome, or it is closed.
#pragma once

#include <stop_token>

#include "applier/target.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// Part of the round of every such claim. It is stored, so never change it.
inline constexpr const char* kTenantRoundTag = "tenant-";

struct TenantClaim {
  history::RunInfo run;  // only its round, token and incarnation are set
  history::Snapshot snapshot;
};

// `seen` is the last token that the caller knows. `on_progress` also gets the waits. REQUIRES: prepare().
Attempt<TenantClaim> claim_tenant(const Context& tenant, applier::Target& target, Token seen,
                                  applier::BlockedPolicy policy, const std::stop_token& stop,
                                  const applier::OnProgress& on_progress = {});
// Best effort: a claim that stays open costs the next applier a visit. It does nothing if another has replaced it.
void close_claim(applier::Target& target, const history::RunInfo& run);
bool has_open_claim(const history::Snapshot& snapshot);

// Locks out a process that has read the lead earlier, and has yet to act on that.
Result<void> revoke_claim(const Context& tenant, applier::Target& target);

}  // namespace syzygy::workflow
