// ALTER COLUMN ... TYPE, where PostgreSQL does not rewrite the table, but may still scan it.
#include <algorithm>
#include <iterator>
#include <utility>

#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rules/common/type_family.h"
#include "migration/schema/types.h"

namespace syzygy::migration::recipes {
namespace {

// Whether PostgreSQL would rewrite the table or rebuild an index, for a change that has an effect.
bool needs_copy(TypeWork work, const KnownColumn& known, const op::AlterColumnType& changed) {
  if (work == TypeWork::kComputedIndexes) return known.type != changed.type;
  return work == TypeWork::kRewrite || work == TypeWork::kSortedIndexes || work == TypeWork::kIndexes;
}

bool retypes_in_place(const Context& context, const Action& action, const ClassifiedAction& classified) {
  if (!is_table_action<op::AlterColumnType>(context, action, classified)) return false;
  const KnownColumn* known = context.schema.column(action.object, action.part);
  return known != nullptr &&
         !needs_copy(type_work(context.schema, action, context.memory.utc), *known, action.get<op::AlterColumnType>());
}

// The CHECK's text from an earlier migration, if it still matches the schema.
std::optional<std::string> written_check(const Context& context, const Action& action, const std::string& constraint) {
  const KnownConstraint* known = context.directory.constraint(action.object, constraint);
  const auto written = context.directory.dependent(action.object, constraint);
  if (known == nullptr || !written || !written->body) return std::nullopt;
  const std::string text = "CHECK " + *written->body;
  const Action added = analyze_statement(context.options.dialect, "ALTER TABLE t ADD " + text).actions.front();
  const auto* const check = added.as<op::Constraint>();
  return check != nullptr && check->check == known->check ? std::optional(text) : std::nullopt;
}

// The column's CHECKs would be verified under the lock, so they are dropped, added NOT VALID, and validated later.
Replacement change_type_around_checks(const Context& context, const Action& action, Stage stage) {
  auto changed = context.as_written(stage, action);
  if (!changed) return context.not_taken_apart();
  // A CHECK that is re-added in the same transaction is enforced throughout, and existing rows already satisfy it.
  const std::string table = "ALTER TABLE " + context.table_of(action);
  const bool later = stage == Stage::kPreDeploy && context.options.stages.new_constraint == Stage::kPostDeploy;
  Pieces pieces;
  Pieces added;
  Pieces validated;
  for (const KnownConstraint* check : context.schema.lived_with(action.object, "", {action.part})) {
    if (context.schema.constraint(action.object, check->name) != check) continue;  // already dropped
    if (check->kind != ConstraintKind::kCheck || !check->valid) continue;
    const std::string name = sql_name(check->name);
    const auto written = written_check(context, action, check->name);
    if (!written) {
      return context.refuse(
          "changes the type of " + described(action) + ", which makes PostgreSQL recheck " + check->name +
              " for every row while blocking reads and writes, and no earlier migration defines that constraint",
          {edit_fix("drop the constraint, change the type, and add the constraint again NOT VALID; then run VALIDATE "
                    "CONSTRAINT in a separate "
                    "migration")});
    }
    pieces.push_back(auxiliary_piece(stage, 0, table + " DROP CONSTRAINT " + name,
                                     obstacle_in(action_on(op::DropConstraint{}, action.object, check->name))));
    added.push_back(auxiliary_piece(stage, 0, table + " ADD CONSTRAINT " + name + " " + *written + " NOT VALID",
                                    constraint_removal(action.object, check->name, ConstraintKind::kCheck)));
    validated.push_back(
        validate_piece(context, later ? Stage::kPostDeploy : stage, later ? 0 : 1, action, check->name));
  }
  if (pieces.empty()) return std::nullopt;  // the CHECKs are new, and validated later
  pieces.push_back(std::move(*changed));
  std::ranges::move(added, std::back_inserter(pieces));
  std::ranges::move(validated, std::back_inserter(pieces));
  return pieces;
}

Replacement change_type_without_rewrite(const Context& context, const Action& action,
                                        const ClassifiedAction& classified) {
  const TypeWork work = type_work(context.schema, action, context.memory.utc);
  const KnownColumn* known = context.schema.column(action.object, action.part);
  const TypeChange change = type_change(context.schema, known->type, action.get<op::AlterColumnType>().type);
  const bool has_stage = classified.classification.verdict != Verdict::kAmbiguous;
  const std::string changes = "changes the type of " + described(action);
  if (work == TypeWork::kNone) {
    if (has_stage || !change.alike || command_count(context.statement) > 1) return std::nullopt;
    Piece same;  // only the catalog knows the old type, so the file needs a stage marker
    same.stage = change.narrows ? Stage::kPostDeploy : Stage::kPreDeploy;
    same.staging = Piece::Staging::kMarked;
    return Pieces{std::move(same)};
  }
  if (work == TypeWork::kPartitions) {
    return context.refuse(
        changes + ", which makes PostgreSQL scan its partitions while blocking reads and writes",
        {maintenance_fix(), edit_fix("if the application is safe without them, drop the column's indexes and CHECKs "
                                     "first, and later recreate them partition by partition")});
  }
  if (work != TypeWork::kChecks) {
    return context.refuse("restates the type of " + described(action) +
                              ", which makes PostgreSQL rebuild its indexes while blocking reads and writes",
                          {edit_fix("remove that part of the migration, which changes nothing")});
  }
  std::optional<Stage> stage = context.unclear;
  if (has_stage) stage = is_pre(classified) ? Stage::kPreDeploy : Stage::kPostDeploy;
  if (!has_stage && change.alike) stage = change.narrows ? Stage::kPostDeploy : Stage::kPreDeploy;
  if (!stage) return context.ask_for_stage(classified.classification.why);
  return change_type_around_checks(context, action, *stage);
}

}  // namespace

const Recipe kChangeTypeInPlace{.applies = retypes_in_place, .rewrite = change_type_without_rewrite};

}  // namespace syzygy::migration::recipes
