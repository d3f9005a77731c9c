#include "migration/plan/abandon_plan.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/sha256.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/planned_steps.h"
#include "migration/plan/undo_schemas.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

std::unexpected<Error> cannot_abandon(const Migration& migration, const StepId& step, const std::string& obstacle,
                                      const CommandFlags& flags) {
  const std::string& path = original_of(migration).up.path;
  return planning::refuse(
      "CANNOT_ABANDON",
      "migration " + migration.id.value + " cannot be abandoned: step " + step.value + " " + sanitize_line(obstacle) +
          ". Nothing was changed. Apply the remaining steps, and undo the change in a new "
          "migration. To correct a step that has not begun, edit " +
          path + " and run syzygy split again.\nOr undo the applied steps by hand, and then run: " +
          suggest(suggested::kAbandon, flags, {migration.id.value, "--by-hand"}),
      {{"id", migration.id.value}, {"file", path}, {"obstacle", "step " + step.value + " " + sanitize_line(obstacle)}});
}

std::string run_if(const std::string& query, const std::string& statement) {
  return "DO $syzygy_undo$ BEGIN IF EXISTS (" + query + ") THEN " + statement + "; END IF; END $syzygy_undo$;\n";
}

// A failed step leaves at most an invalid index. A valid one of that name may be why it failed, and is not ours.
std::string undo_of_failure(const Undo& undo) {
  if (undo.index.empty()) return "";
  return run_if(
      "SELECT FROM pg_index WHERE NOT indisvalid AND indexrelid = to_regclass(" + as_sql_text(undo.index) + ")",
      "DROP INDEX IF EXISTS " + undo.index);
}

// Stored format: a recorded undo may lack the schema of its objects.
void add_schemas(const std::vector<Migration>& migrations, const Migration& abandoned,
                 const std::vector<AppliedStep>& steps, std::map<StepId, Undo, IdOrder>& undos) {
  Schema before;
  for (const Migration* earlier = migrations.data(); earlier != &abandoned; ++earlier) {
    const Migration& written = original_of(*earlier);
    if (earlier->step <= 1)
      replay(Dialect::kPostgres, statements_of(Dialect::kPostgres, written.up), before, written.schema);
  }
  for (auto& [id, undo] : undos) {
    if (!belongs_to(id, abandoned.id)) continue;
    const Migration* step = find_migration(migrations, id);
    const auto row = std::ranges::find(steps, id, &AppliedStep::id);
    if (step != nullptr && step->step > 0 && (row == steps.end() || same_file(row->content, step->up.content))) {
      undo = with_schemas(std::move(undo), step->up.text, before);
    } else if (const auto older = row == steps.end() ? std::nullopt : older_object_in(undo, before)) {
      undo = {.obstacle = "was recorded without the schema of " + *older + ", and an earlier migration has one too"};
    }
  }
}

// The statements that take back the steps, last step first.
Result<Undo> undo_of_steps(const Migration& migration, const std::vector<AppliedStep>& steps,
                           const Abandonment& abandonment, const CommandFlags& flags) {
  Undo all;
  if (abandonment.by_hand) return all;
  for (const StepId& id : abandonment.begun) {
    const auto undo = abandonment.undos.find(id);
    if (!is_later_step(id) || undo == abandonment.undos.end()) continue;
    if (!undo->second.obstacle.empty())
      return cannot_abandon(migration, id, "has begun, and it " + undo->second.obstacle, flags);
    all.sql += std::ranges::count(abandonment.building, id) > 0 ? undo->second.sql : undo_of_failure(undo->second);
  }
  for (const AppliedStep& step : std::views::reverse(steps)) {
    const auto undo = abandonment.undos.find(step.id);
    if (undo == abandonment.undos.end())
      return cannot_abandon(migration, step.id, "has no record of how to undo it", flags);
    if (!undo->second.obstacle.empty()) return cannot_abandon(migration, step.id, undo->second.obstacle, flags);
    all.append(undo->second);
  }
  return all;
}

// A first step that was interrupted has no row in the history, but may have left its constraint.
std::string leftover_of_first_step(const Migration& first, const Abandonment& abandonment, const PlanRequest& request) {
  if (first.step == 0 || request.dialect != Dialect::kPostgres) return "";
  for (const Statement& statement : statements_of(request.dialect, first.up).value_or(std::vector<Statement>{})) {
    const auto validation = read_validation(statement.text);
    // A key under its final name may be an administrator's.
    if (!validation || (!validation->replaces && abandonment.building.empty())) continue;
    return ". If its first step was interrupted, a constraint remains, and rejects the writes that violate it. "
           "To remove it, run:\n" +
           validation->drop() + ";";
  }
  return "";
}

// Whether a running release may use what the undo removes, or could not restart without the steps. No instance of the
// new release starts while one of its pre-deploy steps is pending.
bool may_be_needed(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& steps, const Undo& undo) {
  if (!undo.in_use && steps.front().stage != Stage::kPreDeploy) return false;
  const Migration* last = find_migration(migrations, steps.back().id);
  const Migration* next = find_migration(migrations, step_id(steps.front().id, steps.size() + 1));
  if (last == nullptr || next == nullptr || next->up.stage != Stage::kPreDeploy) return true;
  return undo.in_use && last->up.content != steps.back().content;  // the deployed file may have had other stages
}

// Dropping a column silently drops the indexes and constraints that a later migration has built on it.
Result<void> check_later_migrations(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                    const Migration& abandoned, const planning::Read& undo,
                                    const PlanRequest& request) {
  if (undo.statements.empty()) return {};
  const Footprint removed = file_footprint_of(request.dialect, undo.statements, undo.analyses, {});
  const DirectoryOrder order(migrations);
  const auto is_other = [&](const AppliedStep& row) { return !belongs_to(row.id, abandoned.id); };
  for (const AppliedStep& row : applied | std::views::drop_while(is_other) | std::views::filter(is_other)) {
    const Migration* later = order.find(row.id);
    std::string why = planning::is_repeatable(row.id) ? "" : "this directory does not have it";
    if (later != nullptr) {
      const auto up = SYZYGY_TRY(planning::read_script(request, later->up));
      why = why_in_order(file_footprint_of(request.dialect, up.statements, up.analyses, {}), removed);
    }
    if (why.empty()) continue;
    return cannot_abandon(abandoned, abandoned.id,
                          "added something that migration " + migration_id(row.id).value +
                              ", which was applied later, may need (" + why + ")",
                          request.command_flags);
  }
  return {};
}

// A validation reads a whole table and commits by itself, so it runs before the transaction that takes the locks.
Result<Script> script_of_undo(Dialect dialect, const Undo& undo, const std::string& path) {
  const auto statements = SYZYGY_TRY(split_statements(dialect, undo.sql, path));
  std::string validations;
  std::string changes;
  for (const Statement& statement : statements) {
    const auto found = undo.validations.find(statement.offset);
    const Validation* const validation = found == undo.validations.end() ? nullptr : &found->second;
    if (validation != nullptr) {  // its own failure would count as an unknown outcome
      validations +=
          run_if("SELECT FROM " + validation->table + " WHERE NOT " + validation->check,
                 "RAISE EXCEPTION 'the change cannot be abandoned yet' USING HINT = " + as_sql_text(validation->hint));
    }
    (validation != nullptr ? validations : changes) += statement.text + ";\n";
  }
  Script script;
  script.path = path;
  script.no_transaction = !validations.empty();
  script.text = validations.empty() ? changes : validations + "BEGIN;\n" + changes + "COMMIT;\n";
  script.content = sha256_hex(script.text);
  return script;
}

}  // namespace

Result<MigrationPlan> make_abandon_plan(const std::vector<Migration>& migrations,
                                        const std::vector<AppliedStep>& applied, const Abandonment& abandonment,
                                        const PlanRequest& request) {
  const Migration* migration = find_migration(migrations, migration_id(abandonment.id));
  if (migration == nullptr) {
    return planning::refuse("STEP_UNKNOWN",
                            "the directory has no migration " + ascii_excerpt(abandonment.id.value) +
                                ". Check the ID, and run this command in a checkout that has the migration",
                            {{"id", abandonment.id.value}});
  }
  std::vector<AppliedStep> steps = applied;
  std::erase_if(steps, [&](const AppliedStep& row) { return !same_id(migration_id(row.id), migration->id); });
  const bool ran_in_steps = !steps.empty() && read_step_checksum(steps.front().content).has_value();
  // A run that has failed in another tenant may have completed the migration in this one.
  const auto is_pre_deploy = [](const AppliedStep& row) { return row.stage == Stage::kPreDeploy; };
  const bool is_unreleased = abandonment.lead_lacks_it && std::ranges::all_of(steps, is_pre_deploy);
  if (abandonment.by_hand || is_unreleased ? !ran_in_steps
                                           : whole_migrations(migrations, steps).half_finished.empty()) {
    return planning::refuse(
        "NOT_HALF_FINISHED",
        "migration " + migration->id.value +
            (steps.empty() ? " has no applied step, so there is nothing to abandon" +
                                 leftover_of_first_step(*migration, abandonment, request)
                           : " is completely applied. Undo it in a new migration, or revert it with --revert-to"),
        {{"id", migration->id.value}});
  }
  Abandonment resolved = abandonment;
  if (request.dialect == Dialect::kPostgres) add_schemas(migrations, *migration, steps, resolved.undos);
  const auto undo = SYZYGY_TRY(undo_of_steps(*migration, steps, resolved, request.command_flags));
  if (!abandonment.by_hand && !abandonment.ignore_gate && !is_unreleased && may_be_needed(migrations, steps, undo)) {
    return planning::refuse(
        "ABANDON_IN_USE",
        "the pre-deploy steps of migration " + migration->id.value +
            " are applied, so a running release may use what they added, and cannot restart without them. Nothing was "
            "changed. "
            "Once no instance of a release that has this migration is running, run: " +
            suggest(suggested::kAbandon, request.command_flags, {migration->id.value, "--ignore-gate"}),
        {{"id", migration->id.value}});
  }
  const auto script =
      SYZYGY_TRY(script_of_undo(request.dialect, undo, "the undo of " + original_of(*migration).up.path));
  auto read = SYZYGY_TRY(planning::read_script(request, script));
  SYZYGY_TRY(check_later_migrations(migrations, applied, *migration, read, request));
  MigrationPlan plan;
  plan.plan.target = request.target;
  plan.steps.push_back(planning::planned(original_of(*migration), steps.front().id, Direction::kDown, script,
                                         std::move(read), {Stage::kPreDeploy, StageSource::kInverse, "abandoned"},
                                         PlanStage::kAll));
  plan.plan.steps.push_back(plan.steps.front().step);
  return plan;
}

}  // namespace syzygy::migration
