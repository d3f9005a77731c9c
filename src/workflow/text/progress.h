// progress.h - how the applier's progress and endings are shown to the user and sent to the daemon.
//
// Shared by `migrate`, break-glass runs and `exec`. The functions that take a Reporter belong to its thread.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "applier/applier.h"
#include "syzygy/v1/syzygy.pb.h"
#include "workflow/context.h"
#include "workflow/text/plan_text.h"

namespace syzygy::workflow {

v1::StepProgress to_proto(const std::string& step, std::size_t index, const applier::Progress& progress);

// Reports the progress that belongs in a log. `step` may be empty.
void report_progress(Reporter& reporter, const std::string& step, const applier::Progress& progress);

// Whether an application may have prepared statements that the plan can break. SQLite prepares them again by itself.
bool may_have_prepared_statements(const Config& config, std::span<const migration::Migration> directory,
                                  const migration::MigrationPlan& plan);

// Reports progress, lost connections and applied steps. The arguments must outlive the observer. With
// `has_clients`, it also says what to reconnect after a step that changes a type.
applier::RunObserver reporting_observer(Reporter& reporter, const Plan& plan,
                                        std::span<const migration::Migration> directory, bool has_clients);

// How many steps of its migration precede `step`, and stay applied if it fails. 0 for a revert.
std::size_t steps_applied_before(const Step& step);
// A line that names them, beginning with its line break. Empty if there are none.
std::string applied_steps_line(const Step& step);

std::string unstable_text(const std::string& step, const applier::ConnectionUnstable& unstable);
std::string partly_applied_text(const std::string& step);
std::string unsettled_text(const std::string& step, const std::string& why);

}  // namespace syzygy::workflow
