// usage_veto.h - migrate --unused-for: keeps a drop or rename from running while the object is in use.
//
// The veto acts at three points. The process joins its round only once every removal of the plan is unused, and leaves
// the round again if that changes while it is gathering; a quorum that needs this party therefore waits, whichever
// party would apply. The applier checks once more before each such step, and cancels a transactional one if use appears
// before it commits. Belongs to one thread. With a window of 0, nothing here has any effect.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "applier/target.h"
#include "workflow/context.h"
#include "workflow/daemon/activity_reporter.h"
#include "workflow/outcome.h"
#include "workload/monitor.h"

namespace syzygy::workflow {

// Why --unused-for cannot protect this kind of run; empty if it can, or was not requested. --local
// ignores a configured value, like every setting for coordination.
std::string unused_for_refusal(const Config& config, const MigrateOptions& args);

class UsageVeto {
 public:
  UsageVeto(const Context& context, Duration window) : context_(context), window_(window) {}

  // Call with the pending steps whenever they are read. Sampling starts with the first removal. Errors: those of
  // removals_of() and UsageMonitor::start().
  Result<void> watch(std::span<const migration::PlannedStep> pending, const history::Snapshot& snapshot,
                     const std::vector<migration::Migration>& directory);

  // Waits until no step is held. `reread` must read the pending steps again, because another party may apply them
  // meanwhile. Returns the end of the process if the deadline or a signal comes first.
  std::optional<Ended> await(BootTime deadline, const std::function<void()>& reread);

  // As Runner::withdraws(). withdrew() is then true until the next await().
  bool withdraws();
  [[nodiscard]] bool withdrew() const { return withdrew_; }

 private:
  friend class VetoedTarget;

  // Waits while `id`, or any step, is held, and shows why. Returns what still holds at the deadline or at `stop`.
  std::optional<workload::HeldStep> wait(const std::optional<StepId>& id, BootTime deadline,
                                         const std::stop_token& stop, const std::function<void()>& reread);
  [[nodiscard]] std::string timeout_text(const workload::HeldStep& held) const;

  const Context& context_;
  Duration window_;
  std::unique_ptr<workload::UsageMonitor> monitor_;
  std::optional<ActivityReporter> activity_;
  bool withdrew_ = false;
};

// A target on which a step runs only while the veto allows it. A held step waits for at most --timeout, and its result
// is then Cancelled.
class VetoedTarget final : public applier::StepTarget {
 public:
  VetoedTarget(applier::StepTarget& target, UsageVeto& veto) : target_(target), veto_(veto) {}

  applier::ApplyResult apply_step(const history::RunInfo& run, const migration::PlannedStep& step,
                                  const applier::ApplyOptions& options, const applier::OnProgress& progress,
                                  std::stop_token stop) override;
  applier::SettleResult settle(const history::RunInfo& run, const Step& step, Duration wait_max,
                               const applier::OnProgress& progress, std::stop_token stop) override {
    return target_.settle(run, step, wait_max, progress, std::move(stop));
  }
  bool is_connected() override { return target_.is_connected(); }

  // The message, if the veto has ended the run.
  [[nodiscard]] const std::optional<std::string>& refusal() const { return refusal_; }

 private:
  applier::StepTarget& target_;
  UsageVeto& veto_;
  std::optional<std::string> refusal_;
};

}  // namespace syzygy::workflow
