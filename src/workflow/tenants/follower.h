// follower.h - gives one tenant at a time the steps that the lead has.
//
// For each tenant, it claims the tenant's fence, and only then reads the lead's history and the pause. A command that
// changes what tenants may take, such as a revert, first writes that to the lead, and then revokes the tenants' claims.
// A step therefore never commits on the strength of an outdated reading.
//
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
  applier::OnProgress to_round = {};  // tells the run's round of a tenant's lock wait; empty without a round
  bool skips_unusable = false;        // no step depends on the pass, so a tenant that cannot be read does not fail it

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

  // `context` has the tenant's Config, and `seen` is the last known token of the tenant's fence.
  Followed follow(const Context& context, const Tenant& tenant, Token seen);

 private:
  // A turn is one attempt, under one claim of the tenant's fence. Any result but kDone needs another turn.
  enum class Turn : std::uint8_t {
    kDone,
    kFilesChanged,  // the lead now needs other migration files than those with which the tenant was opened
    kDisplaced,     // another process has claimed the tenant's fence
  };
  // The work on one tenant, over all of its turns.
  struct Visit {
    const Context& context;
    const Tenant& tenant;
    Token token;
    std::shared_ptr<const TenantPlan> last_plan = nullptr;  // null until a turn has made one
    bool has_outcome = false;       // this turn's last step has recorded the outcome, which also closes the claim
    bool has_run_routines = false;  // the session must then not serve another tenant
    Followed followed = {};
  };

  Attempt<std::shared_ptr<const Goal>> current_goal();
  Attempt<void> take_turns(Visit& visit);
  Attempt<Turn> take_turn(Visit& visit, Migrations& migrations, const TenantClaim& claim, const Goal& opened_for);
  [[nodiscard]] Attempt<void> check_reverts(const Config& config, const history::Snapshot& tenant) const;
  [[nodiscard]] bool was_new(const Visit& visit, const history::Snapshot& tenant, const Goal& goal) const;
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
