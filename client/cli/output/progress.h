// progress.h - how the applier's progress and endings are shown to the user and sent to the daemon.
//
// Shared by `migrate`, break-glass runs and `exec`. The functions that take a ProgressReporter belong to its thread.
#pragma once

#include <cstddef>
#include <string>

#include "applier/applier.h"
#include "client/cli/output/progress_reporter.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::cli {

std::string whole_name(const migration::PlannedStep& step);  // "0042_add_email"

v1::StepProgress to_proto(const std::string& step, std::size_t index, const applier::Progress& progress);

// Prints the progress that belongs in a log. `step` may be empty.
void print_progress(ProgressReporter& reporter, const std::string& step, const applier::Progress& progress);

// Prints progress, lost connections and applied steps. The arguments must outlive the observer.
applier::RunObserver printing_observer(ProgressReporter& reporter, const Plan& plan);

std::string unstable_text(const std::string& step, const applier::ConnectionUnstable& unstable);
std::string partly_applied_text(const std::string& step);
std::string unsettled_text(const std::string& step, const std::string& why);

}  // namespace syzygy::cli
