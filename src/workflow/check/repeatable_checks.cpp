#include "workflow/check/repeatable_checks.h"

#include <algorithm>
#include <utility>

#include "migration/plan/stage_decider.h"
#include "migration/rules/repeatables/order.h"
#include "migration/rules/repeatables/questions.h"
#include "migration/rules/repeatables/repeatables.h"
#include "migration/source/steps.h"
#include "workflow/check/merged_directory.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

namespace repeatables = migration::repeatables;

bool has_repeatable_name(const std::string& name) { return name.starts_with("R__") || name.contains("/R__"); }

// With the stages that `migrate` will infer. A repeatable migration that has only moved does not run.
std::vector<repeatables::Pending> staged_release(const Config& config,
                                                 const std::vector<migration::Migration>& migrations,
                                                 const std::vector<bool>& pending,
                                                 const std::vector<migration::Migration>& earlier) {
  const migration::PlanRequest request = plan_request(config);
  migration::planning::StageDecider stages(migrations, request, std::nullopt, false);
  std::vector<repeatables::Pending> release;
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    const migration::Migration& one = migrations[i];
    if (!pending[i] || one.baseline || std::ranges::count(earlier, one.id, &migration::Migration::id) > 0) continue;
    if (auto read = migration::planning::read_script(request, one.up))
      release.push_back({&one, stages.decide(one, *read).stage});
  }
  return release;
}

}  // namespace

Result<std::vector<migration::Migration>> repeatables_of_base(const Config& config, const std::string& base,
                                                              const BranchFiles& files,
                                                              const migration::Listing& listing) {
  if (std::ranges::none_of(listing.files, has_repeatable_name, &migration::SourceFile::name) &&
      std::ranges::none_of(files.removed, has_repeatable_name))
    return std::vector<migration::Migration>{};
  auto at_base = SYZYGY_TRY(listing_at_merge_base(config, base, files, listing));
  std::erase_if(at_base.files, [](const migration::SourceFile& file) { return !has_repeatable_name(file.name); });
  const auto format = migration::choose_format(listing, config.format);
  if (!format) return std::vector<migration::Migration>{};
  // Not read_listing(), which would look for the migrations that these depend on.
  auto earlier = (*format)->read(at_base, source_options(config)).value_or(std::vector<migration::Migration>{});
  std::erase_if(earlier, [](const migration::Migration& one) { return !one.repeatable; });
  std::ranges::sort(earlier, migration::IdOrder{}, &migration::Migration::id);
  return earlier;
}

std::vector<CheckProblem> check_repeatables(const Config& config, const std::vector<migration::Migration>& migrations,
                                            const std::vector<bool>& pending,
                                            const std::vector<migration::Migration>& earlier) {
  std::vector<CheckProblem> problems;
  if (earlier.empty() && std::ranges::none_of(migrations, &migration::Migration::repeatable)) return problems;
  const migration::Dialect dialect = dialect_of(config);
  const std::vector<repeatables::Pending> release = staged_release(config, migrations, pending, earlier);
  if (release.empty()) return problems;
  for (migration::Diagnostic& one : repeatables::judge(dialect, migrations, earlier, release))
    problems.push_back({kRepeatableConflict, std::move(one)});
  for (migration::Diagnostic& question : repeatables::judge_order(dialect, migrations, release))
    problems.push_back({kRepeatableConflict, std::move(question)});
  if (config.migrates_at_startup != true) return problems;
  for (const auto& [one, stage] : release) {
    const bool is_edit = one->repeatable && std::ranges::count(earlier, one->name, &migration::Migration::name) > 0;
    if (is_edit && !repeatables::is_accepted(dialect, *one, {repeatables::kStartup}))
      problems.push_back({kRepeatableConflict, repeatables::rerun_at_startup(*one)});
  }
  return problems;
}

CheckProblem problem_of_plan(const Config& config, const std::vector<migration::Migration>& migrations,
                             const Error& refusal) {
  const auto named = [&](const char* key) { return find_migration(migrations, StepId{metadata_of(refusal, key)}); };
  const migration::Migration* later = refusal.metadata.contains("depends_on_file") ? named("id") : nullptr;
  const migration::Migration* deferred = later != nullptr && later->repeatable ? named("depends_on") : nullptr;
  if (deferred == nullptr) return problem_of(refusal);
  return {refusal.reason, repeatables::must_follow(dialect_of(config), *later, original_of(*deferred).up.path)};
}

}  // namespace syzygy::workflow
