// Adding and dropping columns, defaults and NOT NULL.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/name.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/schema/types.h"
#include "migration/sql/keywords.h"

namespace syzygy::migration {
namespace {

constexpr const char* kQuoteStrings =
    " is not an SQL expression; put a string in single quotes, and the whole argument in double quotes";

// Since PostgreSQL 18, DROP NOT NULL on the table leaves one that a partition has also declared itself.
std::string relax_partitions_sql(const std::string& table, const std::string& column) {
  return guarded_block("", fmt::format(R"(  FOR given IN
    SELECT relid FROM pg_partition_tree(to_regclass({0})) JOIN pg_attribute ON attrelid = relid
      WHERE attname = {1} AND attnotnull ORDER BY level
  LOOP
    EXECUTE format('ALTER TABLE %s ALTER COLUMN %I DROP NOT NULL', given.relid, {1});
  END LOOP)",
                                       as_sql_text(table), as_sql_text(column)));
}

}  // namespace

// SET NOT NULL without a scan under its lock, by validating a CHECK first.
void Rewriter::append_not_null(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const {
  const std::string column = sql_name(action.part);
  const Validation proof{.table = (table_clause_.only ? "ONLY " : "") + table_of(action),
                         .name = sql_name(constraint_name(action, action.part, "not_null")),
                         .check = "(" + column + " IS NOT NULL)" + (table_clause_.only ? " NO INHERIT" : ""),
                         .hint = "Column " + column + " of " + table_of(action) +
                                 " is still nullable, and the application can still write. Fill the rows where it is "
                                 "NULL, then rerun the migration."};
  pieces.push_back(outside(piece(stage, step, validation_sql(proof), proof.drop())));
  pieces.back().purpose = column_purpose("verify", "verify that {} has no NULL", action.object, action.part);
  pieces.back().proves_not_null = true;
  const std::string drop_proof = "ALTER TABLE " + proof.table + " DROP CONSTRAINT " + proof.name;
  const auto* const named = action.as<op::SetNotNull>();
  const auto written =
      named != nullptr && !named->constraint_name.empty() ? only_command(statement_, action.position) : std::nullopt;
  const std::string requirement = written.value_or(alter_column(action) + " SET NOT NULL");
  Piece set = piece(stage, step + 1, requirement + ";\n" + drop_proof, proof.add() + ";\n" + proof.validate());
  // For a new column, the author's down migration belongs to ADD COLUMN.
  set.principal = action.is<op::SetNotNull>();
  set.down += ";\n" + alter_column(action) + " DROP NOT NULL";
  set.acts_as = analysis_of(action_on(op::SetNotNull{}, action.object, action.part));
  pieces.push_back(std::move(set));
}

// The constraints of an added column. CHECKs and foreign keys are added in `stage`; a unique index is built pre-deploy,
// at `step`.
bool Rewriter::append_constraints(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const {
  const std::string alter = "ALTER TABLE " + table_of(action);
  std::vector<std::string> names;  // as the server would choose them
  for (const Action& part : parts_of(action)) names.push_back(name_for(part, names));
  const std::vector<Apart> constraints = column_constraints_apart(statement_, action.position, names);
  if (constraints.size() != names.size()) return false;
  for (const Apart& apart : constraints) {
    const std::string drop = alter + " DROP CONSTRAINT IF EXISTS " + sql_name(apart.name);
    // Before the deployment the column is NULL in every row, so validation cannot fail.
    if (stage == Stage::kPostDeploy && append_check(pieces, stage, action, apart)) continue;
    if (!apart.unique) {
      pieces.push_back(piece(stage, 0, apart.sql, drop));
      pieces.push_back(post(1, alter + " VALIDATE CONSTRAINT " + sql_name(apart.name)));
      continue;
    }
    const auto unique = unique_apart(apart.sql, 0, table_of(action), apart.name);
    if (!unique) return false;
    pieces.push_back(
        outside(pre(step, unique->index, "DROP INDEX CONCURRENTLY IF EXISTS " + name_beside(action, apart.name))));
    pieces.back().down_outside = true;
    pieces.push_back(pre(step + 1, unique->constraint, drop));
    op::AddConstraint key;  // USING INDEX does not show which columns the constraint needs
    key.kind = ConstraintKind::kUnique;
    key.columns = {action.part};
    pieces.back().acts_as = analysis_of(action_on(std::move(key), action.object, apart.name));
  }
  return true;
}

// A column that is NULL in every row. Only a CHECK or a unique constraint causes a scan.
Rewriter::Replacement Rewriter::add_empty_column(const Action& action) {
  const auto scans = [](const Action& part) { return constraint_kind(part) != ConstraintKind::kForeignKey; };
  const auto its_own = [](const Action& part) {
    return part.get<op::Constraint>().null_passes && columns_of(part).size() == 1;
  };
  if (std::ranges::none_of(parts_of(action), scans) || !std::ranges::all_of(parts_of(action), its_own))
    return std::nullopt;
  // Separate statements would lose IF EXISTS, IF NOT EXISTS and index options.
  if (has_conditions_or_options(statement_)) return std::nullopt;
  ColumnChange change;
  change.drop_constraints = true;
  const auto added = change_added_column(statement_, action.position, change);
  if (!added) return std::nullopt;
  Pieces pieces{principal(pre(0, *added))};
  if (!append_constraints(pieces, Stage::kPreDeploy, 1, action)) return not_taken_apart();
  return pieces;
}

Rewriter::Replacement Rewriter::add_column(const Action& action) {
  const auto& column = action.get<op::AddColumn>();
  if (column.generated || column.identity || column.serial) return std::nullopt;
  if (action.if_exists && schema_.column(action.object, action.part) != nullptr) return std::nullopt;
  const bool single =
      constraint_kind(action) == ConstraintKind::kUnique || constraint_kind(action) == ConstraintKind::kPrimaryKey;
  const bool bridging = column.not_null && !column.fills_itself;
  // Under DEFAULT NULL, too, the server checks a foreign key for every row.
  const bool checked = column.default_kind != DefaultKind::kNone && !action.other.name.empty() && !single;
  const bool comes_apart = column.default_kind != DefaultKind::kNone || bridging || parts_of(action).size() > 1;
  if (is_partitioned(action.object) && (single || (!action.other.name.empty() && comes_apart))) {
    return refuse("SPLIT_REFUSED", "adds " + described(action) +
                                       " with a key, which cannot be added NOT VALID or CONCURRENTLY to a partitioned "
                                       "table. Recipe: add the column without the key, add the key to each partition, "
                                       "then add it to the parent table, which reuses theirs");
  }
  std::string expression;
  DefaultKind kind = column.default_kind;
  if (bridging) {
    const auto given = given_default(action);
    if (!given) {
      return refuse("SPLIT_DEFAULT_NEEDED",
                    "adds " + described(action) +
                        " as NOT NULL without a default, but old code inserts rows without it. Provide a value for "
                        "those rows until the deployment has finished, as an SQL expression: --default " +
                        action.part + "=EXPRESSION. The rows that exist get that value too",
                    {{"table", action.object.name}, {"column", action.part}});
    }
    if (!is_expression(*given)) {
      return refuse("SPLIT_REFUSED",
                    "the default \"" + ascii_excerpt(*given) + "\" for " + described(action) + kQuoteStrings);
    }
    expression = *given;
    const auto probe = analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD COLUMN c int DEFAULT " + expression)
                           .actions.front()
                           .get<op::AddColumn>();
    kind = probe.default_kind;
    if (!probe.fills_itself) {
      return refuse("SPLIT_REFUSED", "the default for " + described(action) +
                                         " cannot be NULL, because the column is NOT NULL; pass another value");
    }
    if (options_.writes_steps) {
      notes_.push_back(place_ + ": only the steps give " + described(action) +
                       " the default, so the migration itself still fails on a table with rows. On a development "
                       "database with rows, run syzygy migrate --local instead of your migration tool");
    }
  } else if (!column.fills_itself && !checked) {
    return add_empty_column(action);
  } else {
    const auto written = default_of(statement_, action.position);
    if (!written) return not_taken_apart();
    expression = *written;
  }
  if (kind == DefaultKind::kVolatile || kind == DefaultKind::kFunction) {
    return add_column_filled_row_by_row(action, expression, bridging);
  }
  if (single) {
    return refuse(
        "SPLIT_REFUSED",
        "adds " + described(action) + " as unique with the same default (" + expression +
            ") for all rows, which fails on the second row. Recipe: use a default that differs for each row, "
            "such as a random UUID, or add a nullable column without a default and fill it from the application");
  }
  const bool constrained = constraint_kind(action) != ConstraintKind::kNone;
  if (!bridging && !constrained && !(options_.drop_defaults && column.not_null)) return std::nullopt;
  ColumnChange change;
  if (bridging) change.set_default = expression;
  change.drop_constraints = constrained;
  change.drop_if_not_exists = true;  // the later pieces must not change a column that already exists
  const auto added = change_added_column(statement_, action.position, change);
  if (!added) return not_taken_apart();
  Pieces pieces;
  pieces.push_back(principal(pre(0, *added)));
  if (!append_constraints(pieces, Stage::kPostDeploy, 1, action)) return not_taken_apart();
  if (bridging || (options_.drop_defaults && column.not_null)) {
    pieces.push_back(
        post(0, alter_column(action) + " DROP DEFAULT", alter_column(action) + " SET DEFAULT " + expression));
  }
  return pieces;
}

Rewriter::Replacement Rewriter::add_column_filled_row_by_row(const Action& action, const std::string& expression,
                                                             bool bridging) {
  if (constraint_kind(action) == ConstraintKind::kPrimaryKey) {
    return refuse("SPLIT_REFUSED",
                  "adds " + described(action) +
                      " as the primary key of a table in use. Recipe: add it as UNIQUE NOT NULL with its default and "
                      "split that; then run ADD PRIMARY KEY USING INDEX in a separate migration");
  }
  const bool not_null = action.get<op::AddColumn>().not_null;
  ColumnChange change;
  change.drop_not_null = change.drop_default = change.drop_constraints = change.drop_if_not_exists = true;
  const auto added = change_added_column(statement_, action.position, change);
  if (!added) return not_taken_apart();
  const std::string table = table_of(action);
  const std::string column = sql_name(action.part);
  auto guard =
      SYZYGY_TRY(guard_for({.table = action.object, .table_sql = table, .column = action.part},
                           "adds " + described(action) + " with a default that needs a backfill",
                           "Add the column without a default, SET DEFAULT, and fill the existing rows yourself"));
  Pieces pieces{principal(pre(0, guarded_block(guard, *added))),
                pre(0, alter_column(action) + " SET DEFAULT " + expression),
                backfill_piece(action, action.part,
                               {table, column + " = " + expression, column + " IS NULL", Filled::kByNobody})};
  Action plain = action;  // its constraints are added by later pieces
  plain.as<op::AddColumn>()->parts.clear();
  pieces.front().acts_as = pieces.back().acts_as = analysis_of(plain);
  notes_.push_back(place_ + ": the default of " + described(action) +
                   " is evaluated row by row in a backfill, so its values differ from those of the original statement");
  if (!append_constraints(pieces, Stage::kPostDeploy, 2, action)) return not_taken_apart();
  if (not_null) append_not_null(pieces, Stage::kPostDeploy, 0, action);
  if (bridging || (options_.drop_defaults && not_null)) {
    pieces.push_back(
        post(0, alter_column(action) + " DROP DEFAULT", alter_column(action) + " SET DEFAULT " + expression));
  }
  return pieces;
}

// What lets new code omit the column. It must tolerate a missing column or table if the DROP does.
Piece Rewriter::drop_prelude(const Action& action, std::string statement) const {
  if (action.if_exists || table_clause_.if_exists) {
    statement = "DO $syzygy$\nBEGIN\n  " + statement +
                ";\nEXCEPTION WHEN undefined_column OR undefined_table THEN\n  NULL;\nEND\n$syzygy$";
  }
  Piece prelude = pre(0, std::move(statement));
  prelude.purpose = column_purpose("relax", "let inserts omit {}", action.object, action.part);
  return prelude;
}

// An INSERT may omit the column as far as the table is concerned, but a partition can have a NOT NULL of its own.
Rewriter::Replacement Rewriter::drop_from_partitions(const Action& action) {
  const KnownColumn* column = schema_.column(action.object, action.part);
  if (column == nullptr || column->has_default || column->not_null) return std::nullopt;
  Pieces pieces;
  for (const KnownTable* partition : directory_.partitions_of(action.object)) {
    const KnownColumn* own = partition->column(action.part);
    if (own == nullptr || !own->not_null) continue;
    pieces.push_back(drop_prelude(action, "ALTER TABLE " + name_of_table(partition->name) + " ALTER COLUMN " +
                                              sql_name(action.part) + " DROP NOT NULL"));
  }
  if (pieces.empty()) return std::nullopt;
  auto drop = as_written(Stage::kPostDeploy, action);
  if (!drop) return not_taken_apart();
  pieces.push_back(std::move(*drop));
  return pieces;
}

Rewriter::Replacement Rewriter::drop_column(const Action& action) {
  const KnownTable* table = schema_.table(action.object);
  const KnownColumn* column = schema_.column(action.object, action.part);
  if (schema_.is_omittable(action.object, action.part).value_or(false)) return drop_from_partitions(action);
  if (table != nullptr) {
    const bool key =
        std::ranges::any_of(table->constraints | std::views::values, [&](const KnownConstraint& constraint) {
          return constraint.kind == ConstraintKind::kPrimaryKey &&
                 std::ranges::find(constraint.columns, action.part) != constraint.columns.end();
        });
    if (key) {
      return refuse("SPLIT_REFUSED",
                    "drops " + described(action) +
                        ", which is part of the primary key, so new code that omits it cannot insert. Recipe: give the "
                        "table another key first (build a unique index CONCURRENTLY, then ADD PRIMARY KEY USING "
                        "INDEX), release that, and drop the column in a later migration");
    }
  }
  auto drop = as_written(Stage::kPostDeploy, action);
  if (!drop) return not_taken_apart();
  Pieces pieces;
  if (const auto given = given_default(action)) {
    if (!is_expression(*given)) {
      return refuse("SPLIT_REFUSED",
                    "the default \"" + ascii_excerpt(*given) + "\" for " + described(action) + kQuoteStrings);
    }
    pieces.push_back(drop_prelude(action, alter_column(action) + " SET DEFAULT " + *given));
    if (column != nullptr) pieces.back().down = alter_column(action) + " DROP DEFAULT";
  } else {
    pieces.push_back(drop_prelude(action, alter_column(action) + " DROP NOT NULL"));
    if (is_partitioned(action.object)) {
      pieces.push_back(pieces.back());
      pieces.back().text = relax_partitions_sql(table_of(action), action.part);
      pieces.back().acts_as = analysis_of(action_on(op::DropNotNull{}, action.object, action.part));
    }
  }
  if (column == nullptr) {
    notes_.push_back(place_ + ": the definition of " + described(action) +
                     " is unknown, so split assumes NOT NULL without a default, which would make new code's inserts "
                     "fail (pass --database to check)");
  }
  pieces.push_back(std::move(*drop));
  return pieces;
}

// The object existed only for this migration, so no code uses it.
Rewriter::Replacement Rewriter::drop_made_apart(const Action& action, const ClassifiedAction& classified) {
  if (action.is<op::Drop>()) return drop_index(action, classified);
  auto drop = as_written(Stage::kPostDeploy, action);
  if (!drop) return not_taken_apart();
  drop->drops = apart_key(action.object, action.part);
  return Pieces{std::move(*drop)};
}

Rewriter::Replacement Rewriter::drop_default(const Action& action, const ClassifiedAction& classified) {
  const Added* added = added_column(action.object, action.part);
  if (added == nullptr) return std::nullopt;
  // The rows that old code inserts need the default: one that split gave the column, or the one that existing rows got.
  const bool bridged = added->column().not_null && !added->column().fills_itself;
  const bool fills_nullable = staged_ && added->column().fills_itself && is_pre(classified);
  const bool hides_another = added->column().default_kind != DefaultKind::kNone &&
                             default_of_domain(schema_, added->column().type) != DefaultKind::kNone;
  if (!bridged && !fills_nullable && !hides_another) return std::nullopt;
  // While the default remains, it also reaches the rows in which new code omits the column.
  const bool may_be_omitted = hides_another || (!bridged && !is_required_later(action.object, action.part) &&
                                                !filled_.contains(apart_key(action.object, action.part)));
  if (may_be_omitted && !options_.unclear) return ask_about_two_defaults(action);
  auto drop = as_written(may_be_omitted ? *options_.unclear : Stage::kPostDeploy, action);
  if (!drop) return not_taken_apart();
  return Pieces{std::move(*drop)};
}

Rewriter::Replacement Rewriter::set_not_null(const Action& action, const ClassifiedAction& classified) {
  if (classified.classification.verdict == Verdict::kNeutral) {  // it is already NOT NULL for old code
    const KnownColumn* column = schema_.column(action.object, action.part);
    if (column != nullptr && column->not_null) return std::nullopt;
    return refuse("SPLIT_REFUSED",
                  "sets NOT NULL on " + described(action) +
                      " again, which scans the table while blocking reads and writes. Recipe: remove both DROP NOT "
                      "NULL and SET NOT NULL; changing the type or default needs neither");
  }
  if (schema_.is_proved_not_null(action.object, action.part)) return std::nullopt;
  if (proved_not_null_.contains(apart_key(action.object, action.part))) {
    auto set = as_written(Stage::kPostDeploy, action);
    if (!set) return not_taken_apart();
    return Pieces{std::move(*set)};
  }
  if (table_clause_.only && is_partitioned(action.object)) return std::nullopt;  // it reads no partition
  if (!begins_with("ALTER")) return not_taken_apart();
  Pieces pieces;
  append_not_null(pieces, Stage::kPostDeploy, 0, action);
  return pieces;
}

}  // namespace syzygy::migration
