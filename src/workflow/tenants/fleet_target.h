// fleet_target.h - orders each step of the lead's run with the tenants.
//
// A pre-deploy step permits a release, so it reaches the lead last. Any other forbids one, and reaches the lead first.
// The tenants follow it at the start of the next step, so that a run never reports a step as failed that the lead has.
#pragma once

#include <functional>
#include <span>

#include "applier/applier.h"
#include "workflow/failure.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// Without tenants it only passes each call on. The references must outlive it.
class FleetTarget final : public applier::StepTarget {
 public:
  // Asks the release gate whether the lead may begin a step. If not, the gate has ended the run.
  using AskGate = std::function<bool(const migration::PlannedStep&)>;

  FleetTarget(applier::StepTarget& lead, Migrations& migrations, std::span<const Step> plan, AskGate ask_gate = {});

  applier::ApplyResult apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                  const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                  std::stop_token stop) override;
  applier::SettleResult settle(const history::RunInfo& run, const Step& step, Duration wait_max,
                               const applier::OnProgress& progress, std::stop_token stop) override {
    return lead_.settle(run, step, wait_max, progress, std::move(stop));
  }

  // Lets the tenants follow the last step of a completed run. If `stop` ends that and `resumes` says so, the command
  // continues after the round.
  void finish(const history::RunInfo& run, const std::stop_token& stop, const std::function<bool()>& resumes);

  // Set if the tenants have ended the run before a step. It replaces the result of that step.
  [[nodiscard]] const std::optional<CodedMessage>& refusal() const { return refusal_; }

 private:
  Attempt<void> prepare_tenants(const history::RunInfo& run, const migration::PlannedStep& step,
                                const std::stop_token& stop);
  Attempt<void> revert_in_tenants(const history::RunInfo& run, const migration::PlannedStep& step,
                                  const std::stop_token& stop);
  Attempt<void> apply_in_tenants(const history::RunInfo& run, const migration::PlannedStep& step,
                                 const std::stop_token& stop);
  [[nodiscard]] bool precedes_pre_deploy(const Step& step) const;
  [[nodiscard]] bool is_paused(const Attempt<void>& pass) const;
  applier::ApplyResult refuse(const Step& step, Failure failure, const std::stop_token& stop);

  applier::StepTarget& lead_;
  const Migrations& migrations_;
  Fleet* fleet_;
  std::span<const Step> plan_;
  AskGate ask_gate_;
  std::optional<CodedMessage> refusal_;
};

}  // namespace syzygy::workflow
