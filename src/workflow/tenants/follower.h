// follower.h - brings one tenant after another level with the lead.
//
// For each, it claims the tenant's fence, and only then reads the lead and the pause. Whatever changes the lead's
// course does that first, and then revokes the open claims. So no step commits on the strength of an outdated reading.
// Belongs to the Lead's thread.
#pragma once

#include <functional>
#include <stop_token>
#include <vector>

#include "applier/applier.h"
#include "applier/counting/step_report.h"
#include "db/postgres/session_reuse.h"
#include "workflow/tenants/lead.h"
#include "workflow/tenants/tenant.h"
#include "workflow/tenants/tenant_claim.h"
#include "workflow/tenants/tenant_plan.h"

namespace syzygy::workflow {

// One pass through the tenants.
struct Pass {
  const history::RunInfo* run = nullptr;         // the claim on the lead, if this process is its applier
  const migration::PlannedStep* next = nullptr;  // a step that the lead has yet to take
  std::stop_token stop = {};

  [[nodiscard]] std::optional<Step> next_step() const {
    return next == nullptr ? std::nullopt : std::optional(next->step);
  }
};

struct FollowOptions {
  bool is_sign_up = false;
  applier::BlockedPolicy policy = applier::BlockedPolicy::kWait;
  // Asked before a tenant that is in use gets a step that is not pre-deploy.
  std::function<Attempt<void>()> may_break_old_code = {};
  std::function<void(const Tenant&, const applier::Progress&)> on_progress = {};
};

struct Followed {
  Attempt<void> result;
  std::size_t steps_done = 0;
  std::vector<applier::StepReport> reports;
};

class Follower {
 public:
  // The references must outlive it.
  Follower(Lead& lead, const TenantList& list, const Pass& pass, FollowOptions options)
      : lead_(lead), list_(list), pass_(pass), options_(std::move(options)), planner_(pass.next) {}

  // `context` is the tenant's, and `seen` its last known token.
  Followed follow(const Context& context, const Tenant& tenant, Token seen);

 private:
  enum class Turn : std::uint8_t { kDone, kFilesChanged, kDisplaced };
  struct Visit {
    const Context& context;
    const Tenant& tenant;
    Token token;
    bool was_new = false;
    bool has_outcome = false;  // which closes the claim
    bool has_run_routines = false;
    Followed followed = {};
  };

  Attempt<std::shared_ptr<const Goal>> current_goal();
  Attempt<void> take_turns(Visit& visit);
  Attempt<Turn> take_turn(Visit& visit, Migrations& migrations, const TenantClaim& claim, const Goal& opened_for);
  [[nodiscard]] Attempt<void> admit(const Visit& visit, Migrations& migrations, const TenantClaim& claim,
                                    const TenantPlan& planned) const;
  Attempt<Turn> apply(Visit& visit, Migrations& migrations, const TenantClaim& claim, const TenantPlan& planned) const;

  Lead& lead_;
  const TenantList& list_;
  const Pass& pass_;
  FollowOptions options_;
  TenantPlanner planner_;
  db::SessionReuse sessions_;
};

}  // namespace syzygy::workflow
