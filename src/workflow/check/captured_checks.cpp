#include "workflow/check/captured_checks.h"

#include <algorithm>

#include "capture/source_binding.h"

namespace syzygy::workflow {

bool extends_tool_history(const Config& config, const BranchFiles& branch, const migration::Listing& listing) {
  const auto is_new_capture = [&](const migration::SourceFile& file) {
    return branch.added.contains(file.name) && capture::is_captured(file);
  };
  return std::ranges::any_of(listing.files, is_new_capture) ||
         (config.migrates_at_startup == true && !branch.added.empty());
}

capture::Merged unmerged(const Config& config) {
  return config.steps_files ? capture::Merged::kNoAndSplitCaptures : capture::Merged::kNo;
}

void add_outdated_captures(const Config& config, const BranchFiles& branch, const migration::Listing& listing,
                           std::vector<CheckProblem>& problems) {
  if (config.tool.run.empty()) return;  // the project does not use the tool, or no longer does
  for (const capture::ChangedSource& change : capture::changed_sources(listing, config.tool)) {
    const bool added = branch.added.contains(change.name);
    if (!added && branch.merged.contains(change.name)) continue;  // its source is not in this work tree either
    problems.push_back(problem_in("CAPTURE_OUTDATED", change.file,
                                  message_of(change, added ? unmerged(config) : capture::Merged::kYes)));
  }
}

}  // namespace syzygy::workflow
