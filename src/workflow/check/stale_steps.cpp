#include "workflow/check/stale_steps.h"

#include <algorithm>
#include <utility>

#include "base/shell.h"
#include "migration/rewrite/choose/unreleased.h"
#include "migration/rewrite/write/steps_binding.h"
#include "migration/source/amended_files.h"
#include "migration/source/amendment.h"
#include "migration/source/checkpoints.h"
#include "migration/source/steps.h"
#include "workflow/check/merged_directory.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

using migration::Migration;

bool is_sql_file(const std::string& name) { return name.ends_with(".sql"); }

bool has_branch_steps(const Config& config, const BranchFiles& files, const Migration& migration) {
  return migration.steps_file && changes_steps(config, files, migration);
}

// The merged migrations with steps that follow a change of the branch. A squash rewords the tables without changing
// them.
std::set<std::string> merged_behind_change(const Config& config, const BranchFiles& files,
                                           const migration::Listing& listing, const std::vector<Migration>& written) {
  if (std::ranges::any_of(files.removed, is_sql_file)) return {};
  std::set<std::string> paths;
  bool follows_change = false;
  for (const Migration& one : written) {
    if (follows_change && has_current_steps(one) && !has_branch_steps(config, files, one)) paths.insert(one.up.path);
    const std::string name = migration::name_in(listing, one.up);
    if (files.added.contains(name) && one.baseline) return {};
    follows_change =
        follows_change || files.added.contains(name) || (files.changed.contains(name) && migration::is_amended(one.up));
  }
  return paths;
}

// The merge base shows what the branch has changed, also for a file without a binding.
Result<std::set<std::string>> stale_merged(const Config& config, const std::string& base, const BranchFiles& files,
                                           const migration::Listing& listing, const std::vector<Migration>& written) {
  std::set<std::string> paths = merged_behind_change(config, files, listing, written);
  if (paths.empty()) return paths;
  auto at_base = SYZYGY_TRY(listing_at_merge_base(config, base, files, listing));
  const auto merged = read_edited(config, std::move(at_base));
  if (!merged) return std::set<std::string>{};  // check_merged() then allows no change
  const auto is_listed = [&](const Migration& one) { return paths.contains(one.up.path); };
  paths = migration::with_other_tables(dialect_of(config), *merged, written, is_listed);
  std::set<std::string> stale = migration::with_stale_steps(dialect_of(config), written, is_listed);
  for (const Migration& one : written) {
    if (is_listed(one) && !one.steps_file->binding) stale.insert(one.up.path);
  }
  return stale;
}

migration::Diagnostic stale_diagnostic(const migration::StepsFile& file, const std::string& base,
                                       const BranchFiles& files, bool is_merged) {
  const bool is_behind = std::ranges::any_of(files.merged, [](const auto& one) { return is_sql_file(one.first); });
  const std::string since = is_merged && !file.binding ? " --since " + for_shell(base) : "";
  migration::Diagnostic stale{
      .file = file.original.up.path,
      .problem = file.path +
                 " was written for other tables: an earlier migration has since changed a column that "
                 "this one uses, or what is built on it",
      .fixes = {{migration::Fix::Kind::kCommand, is_behind ? "rebase on " + base + ", and then run" : "",
                 file.split_command() + since}}};
  if (file.released_with > 0 && !is_merged) {
    stale.problem =
        file.path + " was written to ship with the migrations before it, which have since been merged or changed";
    const bool used_database = file.binding && file.binding->used_database;
    stale.fixes.front().code = "syzygy split --base " + for_shell(base) + (used_database ? " --database URL" : "");
  }
  if (is_merged) {
    stale.notes.push_back(
        "This migration is already on " + base +
        ". If it is applied, its steps must stay as they are, so make this branch's change in a later migration.");
  }
  if (file.binding && file.binding->used_database)
    stale.notes.emplace_back("It was split with --database; pass that again.");
  return stale;
}

// Whether the steps take for unused what an earlier migration creates, although that has since been merged or changed.
bool relies_on_other_branch(const Config& config, const BranchFiles& files, const migration::Listing& listing,
                            const std::vector<Migration>& written, const Migration& one,
                            migration::Checkpoints<migration::Schema>& released) {
  if (!has_current_steps(one) || one.steps_file->released_with == 0) return false;
  const std::optional<migration::StepsBinding>& binding = one.steps_file->binding;
  const std::size_t count = one.steps_file->released_with;
  if (!files.added.contains(migration::name_in(listing, one.up))) return false;
  if (added_before(files, listing, written, one) < count || !binding) return true;
  return binding->earlier != migration::digest_of_earlier(written, one) &&
         binding->companions !=
             migration::digest_of_unreleased({written.data(), &one}, count, verdict_options(config).stages, released);
}

}  // namespace

std::size_t added_before(const BranchFiles& files, const migration::Listing& listing,
                         const std::vector<Migration>& written, const Migration& migration) {
  const Migration* first = &migration;
  while (first != written.data() && files.added.contains(migration::name_in(listing, (first - 1)->up))) --first;
  return static_cast<std::size_t>(&migration - first);
}

Result<std::set<std::string>> stale_on_branch(const Config& config, const std::string& base, const BranchFiles& files,
                                              const migration::Listing& listing,
                                              const std::vector<Migration>& written) {
  auto stale = SYZYGY_TRY(stale_merged(config, base, files, listing, written));
  const auto is_own = [&](const Migration& one) { return has_branch_steps(config, files, one); };
  stale.merge(migration::with_stale_steps(dialect_of(config), written, is_own));
  migration::Checkpoints<migration::Schema> released;
  for (const Migration& one : written) {
    if (relies_on_other_branch(config, files, listing, written, one, released)) stale.insert(one.up.path);
  }
  return stale;
}

Result<std::vector<CheckProblem>> check_stale_steps(const Config& config, const std::string& base,
                                                    const BranchFiles& files, const migration::Listing& listing,
                                                    const std::vector<Migration>& migrations) {
  std::vector<CheckProblem> problems;
  if (!migration::has_steps_files(migrations)) return problems;
  const std::vector<Migration> written = migration::as_written(migrations);
  const auto stale = SYZYGY_TRY(stale_on_branch(config, base, files, listing, written));
  for (const Migration& one : written) {
    if (!stale.contains(one.up.path)) continue;
    problems.push_back(
        {"STEPS_STALE", stale_diagnostic(*one.steps_file, base, files, !has_branch_steps(config, files, one))});
  }
  return problems;
}

}  // namespace syzygy::workflow
