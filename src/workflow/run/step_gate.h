// step_gate.h - asks the release gate before each step that is not pre-deploy (PROTOCOL.md, "Beginning a step").
//
// Belongs to the session's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <stop_token>
#include <utility>
#include <variant>
#include <vector>

#include "applier/target.h"
#include "workflow/run/driver.h"

namespace syzygy::workflow {

struct StepAllowed {
  std::uint64_t revision = 0;  // of the target at that time
};
// The stop token or the session's must_stop() came first. The step has not started.
struct StepInterrupted {};
using GateAnswer = std::variant<StepAllowed, StepInterrupted, RunEnd>;

// First reports the instances that only the database shows. Waits while either is unreachable, or the daemon is itself
// waiting for the sidecars. With a RunEnd, the step has not started.
GateAnswer ask_gate(const Context& context, Session& session, InstanceRelay& relay, const RoundId& round,
                    const StepStart& step, const std::stop_token& stop = {});

// A target on which a gated step starts only if the gate allows it, before and after its copies are taken. If the gate
// closes later, a backfill stops after its current batch, and a transactional step while it waits for its locks. The
// references must outlive it.
class GatedTarget final : public applier::StepTarget {
 public:
  GatedTarget(applier::StepTarget& target, const Context& context, Session& session, InstanceRelay& relay,
              std::span<const Step> plan, const std::vector<migration::Migration>& directory)
      : target_(target), context_(context), session_(session), relay_(relay), plan_(plan), directory_(directory) {}

  applier::ApplyResult apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                  const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                  std::stop_token stop) override;
  applier::SettleResult settle(const history::RunInfo& run, const Step& step, Duration wait_max,
                               const applier::OnProgress& progress, std::stop_token stop) override {
    return target_.settle(run, step, wait_max, progress, std::move(stop));
  }
  bool is_connected() override { return target_.is_connected(); }

  // Only asks the gate.
  bool allows(const RoundId& round, const migration::PlannedStep& step, const std::stop_token& stop);

  // Set if the gate has ended the run. It replaces the result of that step.
  [[nodiscard]] const std::optional<RunEnd>& end() const { return end_; }

 private:
  [[nodiscard]] bool must_ask(std::size_t index) const;
  [[nodiscard]] std::vector<StepId> backfills_before(const migration::PlannedStep& step) const;
  [[nodiscard]] StepStart start_of(std::size_t index, const migration::PlannedStep& step) const;
  [[nodiscard]] bool has_closed(const RoundId& round, const StepAllowed& allowed) const;

  applier::StepTarget& target_;
  const Context& context_;
  Session& session_;
  InstanceRelay& relay_;
  const std::span<const Step> plan_;
  const std::vector<migration::Migration>& directory_;
  bool asked_ = false;
  std::optional<RunEnd> end_;
};

}  // namespace syzygy::workflow
