// ADD COLUMN: the rows of old code get a value, and the constraints are added without a scan under a lock.
#include <algorithm>
#include <utility>

#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rewrite/sql/action_undo.h"

namespace syzygy::migration::recipes {
namespace {

// The value of a new column in the rows that exist, and in those that old code inserts.
struct InitialValue {
  std::string expression;
  DefaultKind kind = DefaultKind::kNone;
  bool is_bridging = false;  // it is from --default, because the column is NOT NULL and has no default
};

bool is_unique_column(const Action& action) {
  return constraint_kind(action) == ConstraintKind::kUnique || constraint_kind(action) == ConstraintKind::kPrimaryKey;
}

bool loses_default(const Context& context, const Action& action, const InitialValue& value) {
  return value.is_bridging || (context.options.drop_defaults && action.get<op::AddColumn>().not_null);
}

// The constraints of an added column. CHECKs and foreign keys are added in `stage`; a unique index is built pre-deploy,
// at `step`, and so is a foreign key that the author wants then.
Result<void> append_constraints(const Context& context, Pieces& pieces, Stage stage, std::size_t step,
                                const Action& action) {
  std::vector<std::string> names;  // as the server would choose them
  for (const Action& part : parts_of(action)) names.push_back(name_for(context, part, names));
  const std::vector<Apart> constraints = column_constraints_apart(context.statement, action.position, names);
  if (constraints.size() != names.size()) return context.not_taken_apart();
  for (std::size_t i = 0; i < constraints.size(); ++i) {
    const Apart& apart = constraints[i];
    const std::string drop =
        "ALTER TABLE " + context.table_of(action) + " DROP CONSTRAINT IF EXISTS " + sql_name(apart.name);
    const Undo undo = constraint_removal(action.object, apart.name, apart.kind);
    const bool is_wanted_early =
        stage == Stage::kPostDeploy && is_foreign_key_wanted_early(context, parts_of(action)[i]);
    if (stage == Stage::kPostDeploy && apart.check) {
      const std::size_t first = pieces.size();
      append_verified(context, pieces, is_wanted_early ? Stage::kPreDeploy : stage, action, apart);
      for (std::size_t added = first; is_wanted_early && added < pieces.size(); ++added) pieces[added].step += step;
    } else if (is_wanted_early) {
      pieces.push_back(auxiliary_piece(Stage::kPreDeploy, step, apart.sql, undo, drop));
      pieces.push_back(validate_piece(context, Stage::kPreDeploy, step + 1, action, apart.name));
    } else if (apart.kind != ConstraintKind::kUnique) {
      // Before the deployment the column is NULL in every row, so validation cannot fail.
      pieces.push_back(auxiliary_piece(stage, 0, apart.sql, undo, drop));
      pieces.push_back(validate_piece(context, Stage::kPostDeploy, 1, action, apart.name));
    } else {
      const auto unique = unique_apart(apart.sql, 0, context.table_of(action), apart.name);
      if (!unique) return context.not_taken_apart();
      pieces.push_back(key_index_piece(context, Stage::kPreDeploy, step, action, *unique));
      pieces.push_back(auxiliary_piece(Stage::kPreDeploy, step + 1, unique->constraint, undo, drop));
      op::AddConstraint key;  // USING INDEX does not show which columns the constraint needs
      key.kind = ConstraintKind::kUnique;
      key.columns = {action.part};
      pieces.back().acts_as = context.analysis_of(action_on(std::move(key), action.object, apart.name));
    }
  }
  return {};
}

// A column that is NULL in every row. Only a CHECK or a unique constraint causes a scan.
Replacement add_empty_column(const Context& context, const Action& action) {
  const auto scans = [](const Action& part) { return constraint_kind(part) != ConstraintKind::kForeignKey; };
  const auto its_own = [](const Action& part) {
    return part.get<op::Constraint>().null_passes && columns_of(part).size() == 1;
  };
  if (std::ranges::none_of(parts_of(action), scans) || !std::ranges::all_of(parts_of(action), its_own))
    return std::nullopt;
  // Separate statements would lose IF EXISTS, IF NOT EXISTS and index options.
  if (has_conditions_or_options(context.statement)) return std::nullopt;
  ColumnChange change;
  change.drop_constraints = true;
  const auto added = change_added_column(context.statement, action.position, change);
  if (!added) return std::nullopt;
  Pieces pieces{principal_piece(Stage::kPreDeploy, 0, *added)};
  SYZYGY_TRY(append_constraints(context, pieces, Stage::kPreDeploy, 1, action));
  return pieces;
}

Replacement add_column_filled_row_by_row(const Context& context, const Action& action, const InitialValue& value) {
  if (constraint_kind(action) == ConstraintKind::kPrimaryKey) {
    return context.refuse(
        "adds " + described(action) + " as the primary key of a table in use",
        {edit_fix("add the column as UNIQUE NOT NULL with its default; then run ADD PRIMARY KEY USING INDEX "
                  "in a separate migration")});
  }
  ColumnChange change;
  change.drop_not_null = change.drop_default = change.drop_constraints = change.drop_if_not_exists = true;
  const auto added = change_added_column(context.statement, action.position, change);
  if (!added) return context.not_taken_apart();
  const std::string table = context.table_of(action);
  const std::string column = sql_name(action.part);
  auto guard = SYZYGY_TRY(
      guard_for(context, {.table = action.object, .table_sql = table, .column = action.part},
                "adds " + described(action) + " with a default that needs a backfill",
                {edit_fix("add the column without a default, SET DEFAULT, and fill the existing rows yourself")}));
  Pieces pieces{
      principal_piece(Stage::kPreDeploy, 0, guarded_block(guard, *added)),
      set_default_piece(context, Stage::kPreDeploy, action, value.expression),
      backfill_piece(context, action, action.part,
                     {table, column + " = " + value.expression, column + " IS NULL", Filled::kByNobody}, Undo{})};
  Action plain = action;  // its constraints are added by later pieces
  plain.as<op::AddColumn>()->parts.clear();
  pieces.front().acts_as = pieces.back().acts_as = context.analysis_of(plain);
  context.note("the default of " + described(action) +
               " is evaluated row by row in a backfill, so its values differ from those of the original statement");
  SYZYGY_TRY(append_constraints(context, pieces, Stage::kPostDeploy, 2, action));
  if (action.get<op::AddColumn>().not_null) append_not_null(context, pieces, action);
  if (loses_default(context, action, value)) pieces.push_back(drop_default_piece(context, action, value.expression));
  return pieces;
}

Replacement add_column_with_value(const Context& context, const Action& action, const InitialValue& value) {
  if (value.kind == DefaultKind::kVolatile || value.kind == DefaultKind::kFunction)
    return add_column_filled_row_by_row(context, action, value);
  if (is_unique_column(action)) {
    return context.refuse(
        "adds " + described(action) + " as unique with the same default (" + value.expression +
            ") for all rows, which fails on the second row",
        {model_fix("use a default that differs for each row, such as a random UUID"),
         model_fix("add a nullable column without a default, and fill the column from the application")});
  }
  const bool constrained = constraint_kind(action) != ConstraintKind::kNone;
  if (!constrained && !loses_default(context, action, value)) return std::nullopt;
  ColumnChange change;
  if (value.is_bridging) change.set_default = value.expression;
  change.drop_constraints = constrained;
  change.drop_if_not_exists = true;  // the later pieces must not change a column that already exists
  const auto added = change_added_column(context.statement, action.position, change);
  if (!added) return context.not_taken_apart();
  Pieces pieces{principal_piece(Stage::kPreDeploy, 0, *added)};
  SYZYGY_TRY(append_constraints(context, pieces, Stage::kPostDeploy, 1, action));
  if (loses_default(context, action, value)) pieces.push_back(drop_default_piece(context, action, value.expression));
  return pieces;
}

Result<InitialValue> bridging_value(const Context& context, const Action& action) {
  const auto given = context.given_default(action);
  if (!given) {
    return ask_for_default(
        context, action,
        "adds " + described(action) + " as NOT NULL without a default, but old code inserts rows without it",
        "Which value should " + action.part + " have in the existing rows, and in the rows that old code inserts?");
  }
  SYZYGY_TRY(check_given_default(context, action, *given));
  const auto probe = analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD COLUMN c int DEFAULT " + *given)
                         .actions.front()
                         .get<op::AddColumn>();
  if (!probe.fills_itself) {
    return context.refuse("the default for " + described(action) + " cannot be NULL, because the column is NOT NULL",
                          {default_fix("pass another value", action)});
  }
  if (context.options.writes_steps) {
    context.note("only the steps give " + described(action) +
                 " the default, so the migration itself still fails on a table with rows. On a development "
                 "database with rows, run syzygy migrate --local instead of your migration tool");
  }
  return InitialValue{*given, probe.default_kind, true};
}

Replacement new_column_pieces(const Context& context, const Action& action) {
  const auto& column = action.get<op::AddColumn>();
  if (column.generated || column.identity || column.serial) return std::nullopt;
  if (action.if_exists && context.schema.column(action.object, action.part) != nullptr) return std::nullopt;
  const bool references = !action.other.name.empty();
  const bool has_default = column.default_kind != DefaultKind::kNone;
  const bool bridging = column.not_null && !column.fills_itself;
  const bool comes_apart = has_default || bridging || parts_of(action).size() > 1;
  if (context.is_partitioned(action.object) && (is_unique_column(action) || (references && comes_apart))) {
    return context.refuse(
        "adds " + described(action) +
            " with a key, which cannot be added NOT VALID or CONCURRENTLY to a partitioned table",
        {edit_fix(
            "add the column without the key, add the key to each partition, then add the key to the parent table")});
  }
  if (bridging) {
    const InitialValue value = SYZYGY_TRY(bridging_value(context, action));
    return add_column_with_value(context, action, value);
  }
  // Under DEFAULT NULL, too, the server checks a foreign key for every row.
  const bool checked = has_default && references && !is_unique_column(action);
  if (!column.fills_itself && !checked) return add_empty_column(context, action);
  const auto written = default_of(context.statement, action.position);
  if (!written) return context.not_taken_apart();
  return add_column_with_value(context, action, {*written, column.default_kind});
}

Replacement add_column(const Context& context, const Action& action, const ClassifiedAction&) {
  auto pieces = SYZYGY_TRY(new_column_pieces(context, action));
  if (!pieces) return std::nullopt;
  for (Piece& piece : *pieces) {
    if (piece.stage == Stage::kPostDeploy) piece.completes = apart_key(action.object, action.part);
  }
  return pieces;
}

}  // namespace

const Recipe kAddColumn{.applies = is_table_action<op::AddColumn>, .rewrite = add_column};

}  // namespace syzygy::migration::recipes
