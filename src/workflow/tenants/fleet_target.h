// fleet_target.h - runs the lead's plan, and gives each step to the tenants before or after the lead.
//
// The daemon approves a release by the lead's history alone, so that history must be true for every tenant:
// - A pre-deploy step permits a new release. It reaches the lead last, when every tenant can serve that release.
// - Any other step rules out an old release. It reaches the lead first, before any tenant stops serving that release.
//   The tenants get it just before the lead's next step, or in finish(), so that their failure is never reported as a
//   failure of a step that the lead has applied.
//
// Without tenants, it only runs the plan. It belongs to the lead's thread, and the references must outlive it.
#pragma once

#include <expected>
#include <functional>

#include "applier/applier.h"
#include "workflow/failure.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// The lead has not started a step, because the tenants are not ready for it.
struct TenantsNotReady {
  std::size_t index = 0;  // the step's position in the plan
  CodedMessage coded;     // the summary for the daemon
  Failure failure;        // the explanation for the user
};

class FleetTarget final : private applier::StepTarget {
 public:
  // Asks the release gate whether the lead may begin a step. If it may not, the gate has ended the run.
  using AskGate = std::function<bool(const migration::PlannedStep&)>;

  // `to_round` gets the lock waits of the tenants. A run without the daemon passes neither function.
  FleetTarget(applier::StepTarget& lead, Migrations& migrations, const applier::RunRequest& request,
              AskGate ask_gate = {}, applier::OnProgress to_round = {});

  // Works like applier::apply_steps(). The summary describes only the lead.
  std::expected<applier::RunSummary, TenantsNotReady> apply_steps(const applier::RunObserver& observer,
                                                                  const std::stop_token& stop);

  // Gives the tenants the last step of a completed run, unless they got it before the lead. A pause is no failure, and
  // neither is a takeover by another run, which then migrates the tenants.
  Attempt<void> finish(const std::stop_token& stop);

 private:
  applier::ApplyResult apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                  const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                  std::stop_token stop) override;
  applier::SettleResult settle(const history::RunInfo& run, const Step& step, Duration wait_max,
                               const applier::OnProgress& progress, std::stop_token stop) override {
    return lead_.settle(run, step, wait_max, progress, std::move(stop));
  }
  bool is_connected() override { return lead_.is_connected(); }

  Attempt<void> prepare_tenants(const migration::PlannedStep& step, const std::stop_token& stop);
  Attempt<void> revert_before_lead(const migration::PlannedStep& step, const std::stop_token& stop);
  Attempt<void> apply_before_lead(const migration::PlannedStep& step, const std::stop_token& stop);
  Attempt<void> catch_up(const migration::PlannedStep* next, const std::stop_token& stop);
  [[nodiscard]] bool precedes_pre_deploy(const Step& step) const;
  [[nodiscard]] bool is_paused(const Attempt<void>& pass) const;
  [[nodiscard]] CodedMessage summary_for_daemon(const Step& step) const;

  applier::StepTarget& lead_;
  const Migrations& migrations_;
  Fleet* fleet_;  // null without tenants
  const applier::RunRequest& request_;
  const history::RunInfo& run_ = request_.run;
  AskGate ask_gate_;
  applier::OnProgress to_round_;
  std::optional<Failure> obstacle_;  // why apply_step() has cancelled its step; apply_steps() returns it
};

}  // namespace syzygy::workflow
