#include "workflow/check/merged_directory.h"

#include <algorithm>
#include <utility>

#include "migration/plan/stage_decider.h"
#include "migration/source/amended_files.h"
#include "migration/source/steps.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

// The changed and removed files whose contents a listing would have.
std::set<std::string> edited_files(const Config& config, const BranchFiles& files) {
  const std::set<std::string> left_out = source_options(config).leave_out;
  std::set<std::string> names = files.changed;
  names.insert(files.removed.begin(), files.removed.end());
  std::erase_if(names, [&](const std::string& name) {
    if (migration::may_be_steps_file(name)) return false;
    const bool is_read = name.ends_with(".sql") || migration::wanted_beside(name);
    return !is_read || name.starts_with('.') || name.contains("/.") ||
           left_out.contains((std::filesystem::path(config.dir) / name).string());
  });
  return names;
}

}  // namespace

Result<migration::Listing> listing_at_merge_base(const Config& config, const std::string& base,
                                                 const BranchFiles& files, migration::Listing listing) {
  const auto earlier = SYZYGY_TRY(contents_at_merge_base(config.dir, base, edited_files(config, files)));
  const auto in_folder = [](const migration::SourceFile& file) { return file.name.contains('/'); };
  const bool reads_folders = listing.files.empty() || std::ranges::any_of(listing.files, in_folder);
  std::erase_if(listing.files, [&](const migration::SourceFile& file) { return files.added.contains(file.name); });
  std::erase_if(listing.others, [&](const auto& other) { return files.added.contains(other.first); });
  for (const auto& [name, bytes] : earlier) {
    if (name.ends_with(".sql") && (reads_folders || !name.contains('/'))) {
      migration::put_file(listing, name, bytes);
    } else {
      listing.others[name] = bytes;
    }
  }
  return listing;
}

Result<std::vector<migration::Migration>> read_edited(const Config& config, migration::Listing listing,
                                                      const std::set<std::string>& removed) {
  migration::SourceOptions options = source_options(config);
  for (const std::string& name : removed) options.leave_out.insert((listing.path / name).string());
  if (listing.others.contains("atlas.sum")) listing.others["atlas.sum"] = migration::atlas_sum(listing);
  auto read = SYZYGY_TRY(migration::read_listing(listing, options));
  return migration::as_written(std::move(read));
}

const migration::Migration* with_same_file(const std::vector<migration::Migration>& directory,
                                           const migration::Migration& migration) {
  const auto found = std::ranges::find_if(
      directory, [&](const migration::Migration& one) { return one.up.path == migration.up.path; });
  return found == directory.end() ? nullptr : &*found;
}

std::optional<Stage> stage_in(const Config& config, const std::vector<migration::Migration>& directory,
                              const migration::Migration& migration) {
  if (migration.up.cannot_run) return std::nullopt;
  if (migration.steps_file && !migration.steps_file->refusal) return migration.steps_file->steps.front().up.stage;
  const migration::PlanRequest request = plan_request(config);
  migration::planning::StageDecider stages(directory, request, std::nullopt, false);
  const migration::StageDecision& decision = stages.decision_of(migration);
  if (migration::planning::takes_any(decision)) return Stage::kPreDeploy;
  return decision.question ? std::nullopt : std::optional(decision.stage);
}

}  // namespace syzygy::workflow
