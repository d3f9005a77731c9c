#include "workflow/check/guard_checks.h"

#include <map>
#include <string>
#include <utility>

#include "base/escaping.h"
#include "migration/source/steps.h"
#include "workflow/database_access.h"
#include "workflow/edit/obstacles.h"
#include "workflow/edit/schema_before.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

using migration::Migration;
using StepsByFile = std::map<std::string, std::vector<std::string>>;

bool file_leaves_obstacles(const Migration& written) {
  constexpr auto kDialect = migration::Dialect::kPostgres;
  std::vector<migration::Analysis> analyses;
  for (const auto& statement : statements_of(kDialect, written.up).value_or(std::vector<migration::Statement>{}))
    analyses.push_back(migration::analyze_statement(kDialect, statement.text));
  return leaves_obstacles(analyses);
}

CheckProblem stopped_steps(const Config& config, const migration::StepsFile& file, const Error& refusal) {
  const std::string obstacle = metadata_of(refusal, "obstacle");
  CheckProblem problem{"GUARD_FAILS",
                       {.file = file.original.up.path,
                        .problem = "its steps would stop in " + metadata_of(refusal, "database") + ": " + obstacle,
                        .fixes = fixes_for_guard(file, migration::guard_cause_of(obstacle), command_flags(config))}};
  problem.diagnostic.fixes.push_back(migration::edit_fix("remove the cause from that database"));
  return problem;
}

Result<void> add_stopped_steps(const Context& context, const std::vector<Migration>& written, const StepsByFile& steps,
                               std::vector<CheckProblem>& problems) {
  const auto begun = SYZYGY_TRY(files_in_history(context, written, DatabaseAccess::Applied::kBegunAnywhere));
  bool is_settled = true;
  for (const Migration& one : written) {
    if (begun.contains(one.up.path)) continue;
    if (const auto own = steps.find(one.up.path); own != steps.end()) {
      auto passed = context.database.run_guards(context, one, own->second, is_settled);
      const std::string obstacle = passed ? "" : metadata_of(passed.error(), "obstacle");
      if (depends_on_role(migration::guard_cause_of(obstacle))) {  // the pipeline may migrate as another role
        context.reporter.warn(sanitize_line(one.up.path + ": its steps would stop for this role: " + obstacle));
      } else if (!obstacle.empty()) {
        problems.push_back(stopped_steps(context.config, *one.steps_file, passed.error()));
      } else if (!passed) {
        return passed;
      }
    }
    is_settled = is_settled && file_leaves_obstacles(one);
  }
  return {};
}

}  // namespace

std::vector<CheckProblem> check_guards(const Context& context, const std::vector<Migration>& migrations,
                                       const std::vector<bool>& pending) {
  StepsByFile steps;
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    if (pending[i] && migrations[i].step > 0)
      steps[original_of(migrations[i]).up.path].push_back(migrations[i].up.text);
  }
  std::vector<CheckProblem> problems;
  if (steps.empty() || dialect_of(context.config) != migration::Dialect::kPostgres) return problems;
  if (const auto ran = add_stopped_steps(context, migration::as_written(migrations), steps, problems); !ran)
    context.reporter.warn("the guards of the steps were not run: " + sanitize_line(ran.error().message));
  return problems;
}

}  // namespace syzygy::workflow
