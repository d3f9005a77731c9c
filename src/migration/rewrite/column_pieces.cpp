// Columns that come and go, their defaults and NOT NULL.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/name.h"
#include "migration/rewrite/backfill.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"

namespace syzygy {

// SET NOT NULL without a scan under its lock: a constraint that is proved first.
void Rewriter::append_not_null(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const {
  const std::string table = table_of(action);
  const std::string name = as_sql_name(made_name({action.object.name, action.part, "not_null"}));
  pieces.push_back(piece(stage, step,
                         "ALTER TABLE " + table + " ADD CONSTRAINT " + name + " CHECK (" + as_sql_name(action.part) +
                             " IS NOT NULL) NOT VALID",
                         "ALTER TABLE " + table + " DROP CONSTRAINT IF EXISTS " + name));
  pieces.push_back(piece(stage, step + 1, "ALTER TABLE " + table + " VALIDATE CONSTRAINT " + name));
  pieces.push_back(principal(piece(stage, step + 2, alter_column(action) + " SET NOT NULL")));
  pieces.push_back(piece(stage, step + 2, "ALTER TABLE " + table + " DROP CONSTRAINT " + name));
}

Rewriter::Treated Rewriter::add_column(const Action& action) {
  if (action.generated || action.identity || action.serial) return std::nullopt;
  const bool single = action.constraint == ConstraintKind::kUnique || action.constraint == ConstraintKind::kPrimaryKey;
  const bool bridging = action.not_null && !action.fills_itself;
  // Under DEFAULT NULL, too, the server checks a foreign key for every row.
  const bool checked = action.default_kind != DefaultKind::kNone && !action.other.name.empty() && !single;
  std::string expression;
  DefaultKind kind = action.default_kind;
  if (bridging) {
    const auto given = given_default(action);
    if (!given) {
      return refuse("SPLIT_DEFAULT_NEEDED",
                    "adds " + described(action) +
                        ", NOT NULL without a default, and old code that runs beside it inserts rows without it. Which "
                        "value shall those have until the deployment is through? Give it as an SQL expression: "
                        "--default " +
                        action.part + "=EXPRESSION (--default \"" + action.part + "=''\")",
                    {{"table", action.object.name}, {"column", action.part}});
    }
    if (!is_expression(*given)) {
      return refuse("SPLIT_REFUSED", "the default \"" + printable(*given) + "\" of " + described(action) +
                                         " is no SQL expression; quote a text: --default \"" + action.part +
                                         "='text'\"");
    }
    expression = *given;
    const auto probe =
        read_meaning(Dialect::kPostgres, "ALTER TABLE t ADD COLUMN c int DEFAULT " + expression).actions.front();
    kind = probe.default_kind;
    if (!probe.fills_itself) {
      return refuse("SPLIT_REFUSED", "the default of " + described(action) +
                                         " must not be NULL, since the column is "
                                         "NOT NULL; give another: --default \"" +
                                         action.part + "='text'\"");
    }
  } else if (!action.fills_itself && !checked) {
    return std::nullopt;  // NULL for all: nothing is scanned, nothing has to be undone
  } else {
    const auto written = default_of(statement_, action.position);
    if (!written) return not_taken_apart();
    expression = *written;
  }
  if (kind == DefaultKind::kVolatile || kind == DefaultKind::kFunction) {
    return add_column_filled_row_by_row(action, expression, bridging);
  }
  if (single) {
    return refuse("SPLIT_REFUSED",
                  "adds " + described(action) + ", unique, with one default (" + expression +
                      ") for all rows, which fails at the second row. Recipe: a default that is new for each row "
                      "(--default " +
                      action.part + "=gen_random_uuid()), or a nullable column without a default, filled by the code");
  }
  const bool constrained = action.constraint != ConstraintKind::kNone;
  if (!bridging && !constrained && !(options_.drop_defaults && action.not_null)) return std::nullopt;
  ColumnChange change;
  if (bridging) change.set_default = expression;
  change.drop_constraints = constrained;
  const auto added = change_added_column(statement_, action.position, change);
  if (!added) return not_taken_apart();
  Pieces pieces;
  pieces.push_back(principal(pre(0, *added)));
  for (const Apart& apart : column_constraints_apart(statement_, action.position, action.object.name, action.part)) {
    const std::string table = table_of(action);
    pieces.push_back(
        post(0, apart.sql, "ALTER TABLE " + table + " DROP CONSTRAINT IF EXISTS " + as_sql_name(apart.name)));
    pieces.push_back(post(1, "ALTER TABLE " + table + " VALIDATE CONSTRAINT " + as_sql_name(apart.name)));
  }
  if (bridging || (options_.drop_defaults && action.not_null)) {
    pieces.push_back(
        post(0, alter_column(action) + " DROP DEFAULT", alter_column(action) + " SET DEFAULT " + expression));
  }
  return pieces;
}

Rewriter::Treated Rewriter::add_column_filled_row_by_row(const Action& action, const std::string& expression,
                                                         bool bridging) {
  if (action.constraint == ConstraintKind::kPrimaryKey) {
    return refuse("SPLIT_REFUSED",
                  "adds " + described(action) +
                      " as the primary key of a table in use. Recipe: add it as UNIQUE NOT NULL with its default and "
                      "split that; later, in a migration of its own, ADD PRIMARY KEY USING INDEX");
  }
  ColumnChange change;
  change.drop_not_null = change.drop_default = change.drop_constraints = true;
  const auto added = change_added_column(statement_, action.position, change);
  if (!added) return not_taken_apart();
  const std::string table = table_of(action);
  const std::string column = as_sql_name(action.part);
  Pieces pieces;
  pieces.push_back(principal(pre(0, *added)));
  pieces.push_back(pre(0, alter_column(action) + " SET DEFAULT " + expression));
  pieces.push_back(
      outside(pre(1, backfill_sql({table, column + " = " + expression, column + " IS NULL", Filled::kByNobody}))));
  if (action.constraint == ConstraintKind::kUnique) {
    const std::string name = as_sql_name(servers_name({action.object.name, action.part, "key"}));
    Piece index = outside(pre(2, "CREATE UNIQUE INDEX CONCURRENTLY " + name + " ON " + table + " (" + column + ")",
                              "DROP INDEX CONCURRENTLY IF EXISTS " +
                                  name_beside(action, servers_name({action.object.name, action.part, "key"}))));
    index.down_outside = true;
    pieces.push_back(std::move(index));
    pieces.push_back(pre(3, "ALTER TABLE " + table + " ADD CONSTRAINT " + name + " UNIQUE USING INDEX " + name,
                         "ALTER TABLE " + table + " DROP CONSTRAINT IF EXISTS " + name));
  }
  for (const Apart& apart : column_constraints_apart(statement_, action.position, action.object.name, action.part)) {
    pieces.push_back(
        post(0, apart.sql, "ALTER TABLE " + table + " DROP CONSTRAINT IF EXISTS " + as_sql_name(apart.name)));
    pieces.push_back(post(1, "ALTER TABLE " + table + " VALIDATE CONSTRAINT " + as_sql_name(apart.name)));
  }
  if (action.not_null) {
    const std::size_t begin = pieces.size();
    append_not_null(pieces, Stage::kPostDeploy, 0, action);
    for (std::size_t i = begin; i < pieces.size(); ++i) {
      if (pieces[i].principal) pieces[i].down = alter_column(action) + " DROP NOT NULL";
      pieces[i].principal = false;
    }
  }
  if (bridging || (options_.drop_defaults && action.not_null)) {
    pieces.push_back(
        post(0, alter_column(action) + " DROP DEFAULT", alter_column(action) + " SET DEFAULT " + expression));
  }
  return pieces;
}

Rewriter::Treated Rewriter::drop_column(const Action& action) {
  const KnownTable* table = schema_.table(action.object);
  const KnownColumn* column = table == nullptr ? nullptr : table->column(action.part);
  if (column != nullptr && (!column->not_null || column->has_default)) return std::nullopt;
  if (table != nullptr) {
    const bool key =
        std::ranges::any_of(table->constraints | std::views::values, [&](const KnownConstraint& constraint) {
          return constraint.kind == ConstraintKind::kPrimaryKey &&
                 std::ranges::find(constraint.columns, action.part) != constraint.columns.end();
        });
    if (key) {
      return refuse("SPLIT_REFUSED",
                    "drops " + described(action) +
                        ", which is part of the primary key, and new code that does not know it cannot insert. Recipe: "
                        "give the table another key first (a unique index CONCURRENTLY, then ADD PRIMARY KEY USING "
                        "INDEX), release that, and drop the column in a later migration");
    }
  }
  auto drop = as_written(Stage::kPostDeploy, action);
  if (!drop) return not_taken_apart();
  Pieces pieces;
  if (const auto given = given_default(action)) {
    if (!is_expression(*given)) {
      return refuse("SPLIT_REFUSED", "the default \"" + printable(*given) + "\" of " + described(action) +
                                         " is no SQL expression; quote a text: --default \"" + action.part +
                                         "='text'\"");
    }
    pieces.push_back(pre(0, alter_column(action) + " SET DEFAULT " + *given, alter_column(action) + " DROP DEFAULT"));
  } else {
    pieces.push_back(pre(0, alter_column(action) + " DROP NOT NULL"));
  }
  if (column == nullptr) {
    notes_.push_back(place_ + ": nothing is known of " + described(action) +
                     ", so it is taken for NOT NULL without a default, which new code that does not know it could not "
                     "insert into (--database or the migration that adds it would say)");
  }
  pieces.push_back(std::move(*drop));
  return pieces;
}

// It served this migration alone: no code waits for it to go.
Rewriter::Treated Rewriter::drop_made_apart(const Action& action, const JudgedAction& judged) {
  if (action.kind == ActionKind::kDrop) return drop_index(action, judged);
  auto drop = as_written(Stage::kPostDeploy, action);
  if (!drop) return not_taken_apart();
  drop->drops = apart_key(action.object, action.part);
  return Pieces{std::move(*drop)};
}

Rewriter::Treated Rewriter::drop_default(const Action& action) {
  const Added* added = added_column(action.object, action.part);
  const bool bridged = added != nullptr && added->action.not_null && !added->action.fills_itself;
  if (!bridged) return std::nullopt;
  auto drop = as_written(Stage::kPostDeploy, action);  // old code needs the default that the column was given
  if (!drop) return not_taken_apart();
  return Pieces{std::move(*drop)};
}

Rewriter::Treated Rewriter::set_not_null(const Action& action) {
  if (schema_.is_proved_not_null(action.object, action.part)) return std::nullopt;
  Pieces pieces;
  append_not_null(pieces, Stage::kPostDeploy, 0, action);
  return pieces;
}

}  // namespace syzygy
