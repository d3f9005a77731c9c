// applier.h - applies the steps of a plan in order, and recovers from lost connections.
//
// This is the only such loop: `migrate` and break-glass runs differ in how they claim the target and in how they report
// the result. A step whose connection was lost is repeated only after the database has shown that it left nothing.
//
// Runs on the calling thread, including the callbacks; `stop` may be requested from any thread. Every way in which a
// run can end is a value of RunEnding.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <stop_token>
#include <variant>

#include "applier/target.h"

namespace syzygy::applier {

struct RunRequest {
  history::RunInfo run;        // of a completed claim
  std::span<const Step> plan;  // all steps that the parties agreed on
  std::size_t from = 0;        // the steps before it were applied under an earlier claim
  std::span<const migration::PlannedStep>
      pending;                    // the SQL of the steps that are pending according to the claim's snapshot
  Duration settle_max{300'000};   // to find out the result of a step after a lost connection
  int losses_max = 5;             // lost connections per step: the step itself may be what ends them
  Duration retry_delay_min{200};  // before repeating a step; jittered and growing
  Duration retry_delay_max{5'000};
  std::set<StepId> allow_filtered_rows;  // the steps that get ApplyOptions::allows_filtered_rows
  std::map<StepId, KeepOptions> keep;    // for ApplyOptions; kOff for any other step
};

// Each callback is optional. `index` is the step's position in the plan.
struct RunObserver {
  std::function<void(std::size_t index)> on_step = {};
  std::function<void(std::size_t index, const Progress&)> on_progress = {};
  std::function<void(std::size_t index, const Error&)> on_connection_lost = {};
  // `took` is absent if the step was found in the history after a lost connection.
  std::function<void(const migration::PlannedStep&, std::optional<Duration> took)> on_applied = {};
};

// Every step is in the history. This is the only success.
struct Completed {
  bool outcome_written = false;  // as in Applied
};
// RunRequest::pending lacks the step, so nothing of it was run.
struct NotPending {};
// The connection was lost `losses_max` times during the step, and each time it was rolled back.
struct ConnectionUnstable {
  int losses = 0;
  Error last;
};
// A non-transactional step lost its connection and may be partly applied. An operator must resolve it.
struct PartlyApplied {};
// The step's result could not be read. The next claim determines it.
struct Unsettled {
  std::optional<Error> why;  // nullopt: the run was stopped
};
using RunEnding = std::variant<Completed, Changed, FencedOut, StepFailed, Cancelled, NotPending, ConnectionUnstable,
                               PartlyApplied, Unsettled>;

struct RunSummary {
  RunEnding ending;
  std::size_t index = 0;  // of the step at which the run ended; the plan's size if Completed
};

RunSummary apply_steps(StepTarget& target, const RunRequest& request, const RunObserver& observer,
                       const std::stop_token& stop);

}  // namespace syzygy::applier
