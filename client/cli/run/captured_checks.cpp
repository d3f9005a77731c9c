#include "client/cli/run/captured_checks.h"

#include <algorithm>

#include "capture/source_binding.h"

namespace syzygy::cli {

void check_captured_files(const Settings& settings, const BranchFiles& branch, const migration::Listing& listing,
                          CheckReport& report) {
  const auto is_new_capture = [&](const migration::SourceFile& file) {
    return branch.added.contains(file.name) && capture::is_captured(file);
  };
  report.extends_tool_history = std::ranges::any_of(listing.files, is_new_capture) ||
                                (settings.migrates_at_startup == true && !branch.added.empty());
  if (settings.tool.run.empty()) return;  // the project does not use the tool, or no longer does
  for (const capture::ChangedSource& change : capture::changed_sources(listing, settings.tool)) {
    const bool added = branch.added.contains(change.name);
    if (!added && branch.merged.contains(change.name)) continue;  // its source is not in this work tree either
    report.problems.push_back({"CAPTURE_OUTDATED", change.file, "1",
                               message_of(change, added ? capture::Merged::kNo : capture::Merged::kYes)});
  }
}

}  // namespace syzygy::cli
