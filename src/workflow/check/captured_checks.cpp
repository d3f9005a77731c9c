#include "workflow/check/captured_checks.h"

#include <algorithm>
#include <optional>

#include "capture/source_binding.h"
#include "workflow/release/strict_tools.h"

namespace syzygy::workflow {

bool extends_tool_history(const Config& config, const BranchFiles& branch, const migration::Listing& listing) {
  const auto is_new_capture = [&](const migration::SourceFile& file) {
    return branch.added.contains(file.name) && is_captured_from_strict_tool(file);
  };
  const bool may_read_history = config.migrates_at_startup == true || !strict_format(config, listing).empty();
  return std::ranges::any_of(listing.files, is_new_capture) || (may_read_history && !branch.added.empty());
}

std::map<std::string, std::set<std::string>> words_of_programs(const Config& config,
                                                               const std::vector<migration::Migration>& migrations) {
  std::map<std::string, std::set<std::string>> words;
  std::optional<std::vector<capture::SourceFile>> files;  // most projects have no tool step
  for (const migration::Migration& migration : migrations) {
    const migration::Captured& captured = migration.up.captured;
    if (!captured.tool_reason) continue;
    if (!files) files = capture::read_source_files(config.tool);
    for (const capture::SourceFile* source : capture::own_sources(captured.records.front().id, *files))
      words[migration.up.path].merge(capture::identifiers_in(source->text));
  }
  return words;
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

std::vector<capture::SourceFile> uncaptured_on_branch(const Config& config, const std::string& base,
                                                      const migration::Listing& listing) {
  if (config.tool.run.empty()) return {};
  const auto changed = changed_since(config.tool.root.string(), base);
  if (!changed) return {};
  return capture::uncaptured_sources(listing, capture::read_source_files(config.tool), *changed);
}

void add_uncaptured(const Config& config, const std::string& base, const migration::Listing& listing,
                    std::vector<CheckProblem>& problems) {
  for (const capture::SourceFile& source : uncaptured_on_branch(config, base, listing)) {
    problems.push_back({"NOT_CAPTURED",
                        {.file = (config.tool.root / source.path).lexically_normal().string(),
                         .problem = "this migration is not captured, so syzygy would neither check nor apply it",
                         .fixes = {{migration::Fix::Kind::kCommand, "capture it",
                                    config.steps_files ? "syzygy split" : "syzygy capture"}}}});
  }
}

}  // namespace syzygy::workflow
