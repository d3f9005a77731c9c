#include "verify/steps.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/name.h"
#include "migration/source/order.h"
#include "migration/source/step_identity.h"
#include "migration/sql/analysis/script_analysis.h"
#include "migration/sql/text/lexer.h"
#include "workload/mentions.h"

namespace syzygy::verify {
namespace {

// pg_dump wraps its output in \restrict and \unrestrict, which only concern psql. Lines keep their numbers.
void blank_restrict_commands(std::string& text) {
  std::vector<std::size_t> starts;
  migration::Lexer lexer(migration::Dialect::kPostgres, text);
  while (const auto token = lexer.next()) {
    const std::string_view rest = std::string_view(text).substr(token->offset);
    if (rest.starts_with("\\restrict ") || rest.starts_with("\\unrestrict ")) starts.push_back(token->offset);
  }
  for (std::size_t at : starts) {
    for (; at < text.size() && text[at] != '\n'; ++at) text[at] = ' ';
  }
}

void count_shapes(const migration::Migration& migration, std::map<std::string, std::uint64_t>& shapes) {
  const auto statements = migration::statements_of(migration::Dialect::kPostgres, migration.up);
  if (!statements) return;
  for (const migration::Statement& statement : *statements) ++shapes[workload::shape_of(statement.text)];
}

}  // namespace

Result<std::vector<std::string>> ids_up_to(const std::vector<migration::Migration>& directory,
                                           const std::string& last) {
  std::vector<std::string> ids;
  const migration::Migration* found = migration::find_migration(directory, StepId{last});
  if (found == nullptr) {
    if (last == "zero") return ids;
    return failure(ErrorCode::kInvalidArgument, "STEP_UNKNOWN",
                   "--from " + ascii_excerpt(last) +
                       " is not a migration in the directory; pass the id of the last applied one, or zero if none is");
  }
  for (const migration::Migration& migration : directory) {
    if (&migration <= found || migration::belongs_to(migration.id, found->id)) ids.push_back(migration.id.value);
  }
  return ids;
}

Result<migration::PlannedStep> read_dump(std::string text, const std::string& path) {
  blank_restrict_commands(text);
  auto statements = SYZYGY_TRY(migration::split_statements(migration::Dialect::kPostgres, text, path));
  migration::PlannedStep dump;
  dump.step.atomic = false;
  dump.file = path;
  for (migration::Analysis& analysis : migration::analyze_statements(migration::Dialect::kPostgres, statements))
    dump.analyses.push_back(std::move(analysis));
  dump.statements = std::move(statements);
  return dump;
}

Result<Steps> choose_steps(std::vector<migration::Migration> directory, const std::vector<std::string>& applied,
                           std::optional<migration::PlannedStep> dump, const migration::PlanRequest& request) {
  migration::PlanRequest asked = for_both_stages(request);
  std::vector<migration::AppliedStep> history;
  for (const std::string& id : applied) history.push_back({StepId{id}, "", std::nullopt});
  migration::match_history(directory, history);

  Steps steps;
  const migration::DirectoryOrder order(directory);
  std::set<const migration::Migration*> known;
  for (const migration::AppliedStep& step : history) {
    if (const migration::Migration* migration = order.find(step.id)) {
      known.insert(migration);
      workload::add_renames(*migration, {}, steps.renames);
      count_shapes(*migration, steps.applied_shapes);
    } else if (!dump) {
      steps.not_in_directory.push_back(step.id);
    }
  }
  steps.dump = std::move(dump);
  if (!steps.dump && !known.empty()) {
    std::vector<migration::Migration> earlier;
    for (const migration::Migration* migration : known) earlier.push_back(*migration);
    auto plan = migration::make_plan(earlier, {}, asked);
    if (!plan) {
      plan.error().message +=
          ". To verify without replaying the applied migrations, pass the output of pg_dump --schema-only with "
          "--schema";
      return std::unexpected(plan.error());
    }
    steps.applied = std::move(plan->steps);
  }

  auto plan = SYZYGY_TRY(migration::make_plan(directory, history, asked));
  steps.pending = std::move(plan.steps);
  asked.stage = PlanStage::kPreDeploy;
  if (const auto first = migration::make_plan(directory, history, asked)) {
    std::set<std::string> ids;
    for (const migration::PlannedStep& step : first->steps) ids.insert(step.step.id.value);
    std::vector<migration::PlannedStep> deferred;
    for (migration::PlannedStep& step : std::exchange(steps.pending, {})) {
      (ids.contains(step.step.id.value) ? steps.pending : deferred).push_back(std::move(step));
    }
    std::ranges::move(deferred, std::back_inserter(steps.pending));
  }
  return steps;
}

std::size_t leave_out_migrations(const Steps& steps, workload::Workload& workload) {
  std::map<std::string, std::uint64_t> unspent = steps.applied_shapes;
  for (const workload::WorkloadStatement& statement : workload.statements) {
    const auto shape = unspent.find(workload::shape_of(statement.text));
    if (shape == unspent.end()) continue;
    if (statement.calls == 0 || statement.calls > shape->second) {
      unspent.erase(shape);
    } else {
      shape->second -= statement.calls;
    }
  }
  return std::erase_if(workload.statements, [&](const workload::WorkloadStatement& statement) {
    return unspent.contains(workload::shape_of(statement.text));
  });
}

}  // namespace syzygy::verify
