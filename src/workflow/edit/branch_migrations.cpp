#include "workflow/edit/branch_migrations.h"

#include <algorithm>
#include <set>
#include <utility>

#include "migration/rewrite/write/steps_binding.h"
#include "migration/source/amended_files.h"
#include "migration/source/amendment.h"
#include "migration/source/steps.h"
#include "migration/sql/text/keywords.h"
#include "workflow/check/stale_steps.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

std::set<std::string> needing_split(const Config& config, const migration::Listing& listing, const BranchFiles& branch,
                                    const std::vector<migration::Migration>& migrations) {
  std::vector<bool> pending;
  bool any_marked = false;
  for (const migration::Migration& one : migrations) {
    pending.push_back(!one.up.cannot_run && branch.added.contains(name_in(listing, original_of(one).up)));
    any_marked = any_marked || (pending.back() && one.up.stage && !one.steps_file);
  }
  std::set<std::string> paths;
  if (!any_marked) return paths;
  for (const migration::Objection& one : project_verdict(migrations, pending, verdict_options(config)).objections) {
    // Without a recipe, split's refusal says why the locks remain.
    const bool is_lock_of_sql =
        one.consequence == migration::Consequence::kBlocksTable && !migrations[one.migration].up.captured.tool_reason;
    if (one.split_has_recipe || is_lock_of_sql) paths.insert(one.file);
  }
  return paths;
}

std::string_view without_number(std::string_view name) {
  return name.substr(std::min(name.find_first_not_of(".V0123456789"), name.size()));
}

}  // namespace

bool deletes_nulls_late(const Config& config, const migration::Script& script) {
  const migration::Dialect dialect = dialect_of(config);
  if (!config.steps_files || script.stage != Stage::kPostDeploy) return false;
  const auto statements = statements_of(dialect, script);
  return statements && std::ranges::any_of(*statements, [&](const migration::Statement& statement) {
           return migration::begins_with(dialect, statement.text, {"DELETE"}) &&
                  migration::find_keyword(dialect, statement.text, "NULL") != std::string::npos;
         });
}

Result<std::vector<std::filesystem::path>> migrations_to_split(const Config& config, const migration::Listing& listing,
                                                               const std::string& base, const BranchFiles& branch) {
  auto read = SYZYGY_TRY(migration::read_listing(listing, source_options(config)));
  std::set<std::string> chosen = needing_split(config, listing, branch, read);
  const auto migrations = migration::as_written(std::move(read));
  auto stale = SYZYGY_TRY(stale_on_branch(config, base, branch, listing, migrations));
  chosen.merge(stale);
  std::vector<std::filesystem::path> files;
  for (const migration::Migration& one : migrations) {
    const std::string name = name_in(listing, one.up);
    const bool is_corrected = branch.changed.contains(name) && migration::is_amended(one.up) && one.steps_file;
    const bool is_new =
        branch.added.contains(name) && (one.steps_file || !one.up.stage || deletes_nulls_late(config, one.up));
    if (is_new || is_corrected || chosen.contains(one.up.path)) files.emplace_back(one.up.path);
  }
  return files;
}

std::vector<MovedSteps> steps_left_behind(const Config& config, const migration::Listing& listing,
                                          const BranchFiles& branch) {
  const auto migrations = migration::read_listing(listing, source_options(config));
  if (!migrations) return {};
  std::vector<MovedSteps> moves;
  for (const migration::OrphanedSteps& orphan : orphaned_steps(listing, source_options(config), *migrations)) {
    const std::filesystem::path path = metadata_of(orphan.error, "file");
    const std::string from = path.lexically_relative(listing.path).string();
    if (!branch.added.contains(from)) continue;
    for (const migration::Migration& one : *migrations) {
      const std::string name = name_in(listing, one.up);
      const std::string to = migration::steps_file_name(name, path.filename().string().starts_with('.'));
      if (one.steps_file || !branch.added.contains(name) || std::ranges::count(moves, to, &MovedSteps::to) > 0)
        continue;
      const bool has_same_text = !orphan.source.empty() && one.up.content.starts_with(orphan.source);
      if (!has_same_text && without_number(from) != without_number(to)) continue;
      moves.push_back({from, to});
      break;
    }
  }
  return moves;
}

}  // namespace syzygy::workflow
