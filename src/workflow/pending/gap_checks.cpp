#include "workflow/pending/gap_checks.h"

#include <filesystem>
#include <set>
#include <string>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"
#include "migration/rewrite/step_gaps.h"
#include "migration/source/steps.h"

namespace syzygy::workflow {
namespace {

struct StepsWithGaps {
  migration::Migration original;
  std::vector<migration::Gap> gaps;
};

std::vector<StepsWithGaps> find_gaps(const std::vector<migration::Migration>& directory,
                                     const std::set<std::string>& paths) {
  if (paths.empty()) return {};
  const std::vector<migration::Migration> written = migration::as_written(directory);
  auto gaps =
      migration::gaps_in_steps(written, [&](const migration::Migration& one) { return paths.contains(one.up.path); });
  std::vector<StepsWithGaps> found;
  for (const migration::Migration& original : written) {
    if (auto own = gaps.extract(original.up.path)) found.push_back({original, std::move(own.mapped())});
  }
  return found;
}

std::string describe_gaps(std::span<const migration::Gap> gaps) {
  const std::string others = gaps.size() == 1 ? "" : " (and " + std::to_string(gaps.size() - 1) + " more)";
  return "its steps leave the database weaker than the migration does: " + gaps.front().description() + others;
}

std::string command_to_replace(const migration::StepsFile& file) {
  return "rm " + for_shell(sanitize_line(file.path)) + " && " + file.split_command();
}

}  // namespace

CheckProblem gap_problem(const migration::StepsFile& file, std::span<const migration::Gap> gaps) {
  return {"STEPS_GAP",
          {.file = file.original.up.path,
           .problem = sanitize_line(describe_gaps(gaps)),
           .fixes = {{migration::Fix::Kind::kCommand, "if these steps have run nowhere, delete them and split again",
                      command_to_replace(file)},
                     migration::edit_fix("if the new steps have the same gap, drop and add the two in plain "
                                         "statements, outside any block or routine")}}};
}

void warn_of_gaps(const Context& context, const migration::StepsFile& file, std::span<const migration::Gap> gaps) {
  context.reporter.warn(
      sanitize_line(file.original.up.path + ": " + describe_gaps(gaps)) +
      ". A write in between can damage data, so check the table's rows afterwards. If no database has "
      "begun these steps, replace them instead: " +
      command_to_replace(file));
}

std::vector<CheckProblem> check_gaps(const Context& context, const BranchFiles& branch,
                                     const std::vector<migration::Migration>& directory) {
  std::set<std::string> added;
  std::set<std::string> judged;
  for (const migration::Migration& step : directory) {
    if (step.step != 1) continue;
    const std::string& path = migration::original_of(step).up.path;
    const std::string name = std::filesystem::path(path).lexically_relative(context.config.dir).string();
    if (branch.added.contains(name)) added.insert(path);
    if (branch.added.contains(name) || branch.changed.contains(name)) judged.insert(path);
  }
  std::vector<CheckProblem> problems;
  for (const auto& [original, gaps] : find_gaps(directory, judged)) {
    if (added.contains(original.up.path)) {
      problems.push_back(gap_problem(*original.steps_file, gaps));
    } else {
      warn_of_gaps(context, *original.steps_file, gaps);
    }
  }
  return problems;
}

void warn_of_pending_gaps(const Context& context, const std::vector<migration::Migration>& directory,
                          const migration::MigrationPlan& plan) {
  std::set<StepId> planned;
  for (const migration::PlannedStep& step : plan.steps) planned.insert(step.step.id);
  std::set<std::string> beginning;
  for (const migration::Migration& step : directory) {
    if (step.step == 1 && planned.contains(step.id)) beginning.insert(migration::original_of(step).up.path);
  }
  for (const auto& [original, gaps] : find_gaps(directory, beginning))
    warn_of_gaps(context, *original.steps_file, gaps);
}

}  // namespace syzygy::workflow
