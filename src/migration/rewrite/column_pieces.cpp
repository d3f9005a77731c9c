// Columns that come and go, their defaults and NOT NULL.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/name.h"
#include "migration/rewrite/backfill.h"
#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/words.h"
#include "migration/sql/lexer.h"

namespace syzygy {

// SET NOT NULL without a scan under its lock: a constraint that is proved first.
void Rewriter::append_not_null(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const {
  const std::string table = table_of(action);
  const std::string name = sql_name(made_name({action.object.name, action.part, "not_null"}));
  pieces.push_back(piece(stage, step,
                         "ALTER TABLE " + table + " ADD CONSTRAINT " + name + " CHECK (" + sql_name(action.part) +
                             " IS NOT NULL) NOT VALID",
                         "ALTER TABLE " + table + " DROP CONSTRAINT IF EXISTS " + name));
  pieces.push_back(piece(stage, step + 1, "ALTER TABLE " + table + " VALIDATE CONSTRAINT " + name));
  pieces.push_back(principal(piece(stage, step + 2, alter_column(action) + " SET NOT NULL")));
  pieces.push_back(piece(stage, step + 2, "ALTER TABLE " + table + " DROP CONSTRAINT " + name));
}

// Those of an added column: CHECKs and foreign keys hold from `stage` on, a uniqueness is built at pre-deploy's `step`.
bool Rewriter::append_constraints(Pieces& pieces, Stage stage, std::size_t step, const Action& action) const {
  const std::string alter = "ALTER TABLE " + table_of(action);
  std::vector<std::string> names;  // as the server would choose them
  const auto is_taken = [&](const std::string& name) {
    return schema_.constraint(action.object, name) != nullptr || std::ranges::count(names, name) > 0;
  };
  for (const Action& part : action.parts) {
    std::string name = part.part.empty() ? servers_name(part) : part.part;
    for (int i = 1; part.part.empty() && is_taken(name); ++i) name = servers_name(part) + std::to_string(i);
    names.push_back(std::move(name));
  }
  for (const Apart& apart : column_constraints_apart(statement_, action.position, names)) {
    const std::string drop = alter + " DROP CONSTRAINT IF EXISTS " + sql_name(apart.name);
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
  }
  return true;
}

// NULL for all: only a CHECK or a uniqueness makes the server read the table.
Rewriter::Treated Rewriter::add_empty_column(const Action& action) {
  const auto scans = [](const Action& part) { return part.constraint != ConstraintKind::kForeignKey; };
  const auto its_own = [](const Action& part) { return part.null_passes && part.columns.size() == 1; };
  if (std::ranges::none_of(action.parts, scans) || !std::ranges::all_of(action.parts, its_own)) return std::nullopt;
  // Apart they would lose IF EXISTS, IF NOT EXISTS, and the options of an index.
  Lexer lexer(Dialect::kPostgres, statement_);
  Lexeme before;
  while (const auto token = lexer.next_visible()) {
    if (token->is("EXISTS") || (before.is("WITH") && token->kind == LexemeKind::kOpen)) return std::nullopt;
    before = *token;
  }
  ColumnChange change;
  change.drop_constraints = true;
  const auto added = change_added_column(statement_, action.position, change);
  if (!added) return std::nullopt;
  Pieces pieces{principal(pre(0, *added))};
  if (!append_constraints(pieces, Stage::kPreDeploy, 1, action)) return not_taken_apart();
  return pieces;
}

Rewriter::Treated Rewriter::add_column(const Action& action) {
  if (action.generated || action.identity || action.serial) return std::nullopt;
  const bool single = action.constraint == ConstraintKind::kUnique || action.constraint == ConstraintKind::kPrimaryKey;
  const bool bridging = action.not_null && !action.fills_itself;
  // Under DEFAULT NULL, too, the server checks a foreign key for every row.
  const bool checked = action.default_kind != DefaultKind::kNone && !action.other.name.empty() && !single;
  const bool comes_apart = action.default_kind != DefaultKind::kNone || bridging || action.parts.size() > 1;
  if (is_partitioned(action.object) && (single || (!action.other.name.empty() && comes_apart))) {
    return refuse(
        "SPLIT_REFUSED",
        "adds " + described(action) +
            " with a key, which a partitioned table cannot get NOT VALID or CONCURRENTLY. Recipe: add the column "
            "without it, then the key to each partition, and last to the table, which takes theirs over");
  }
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
  if (!append_constraints(pieces, Stage::kPostDeploy, 1, action)) return not_taken_apart();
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
  const std::string column = sql_name(action.part);
  Pieces pieces;
  pieces.push_back(principal(pre(0, *added)));
  pieces.push_back(pre(0, alter_column(action) + " SET DEFAULT " + expression));
  pieces.push_back(
      outside(pre(1, backfill_sql({table, column + " = " + expression, column + " IS NULL", Filled::kByNobody}))));
  if (!append_constraints(pieces, Stage::kPostDeploy, 2, action)) return not_taken_apart();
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

Rewriter::Treated Rewriter::set_not_null(const Action& action, const JudgedAction& judged) {
  if (judged.judgement.verdict == Verdict::kNeutral) {  // old code has it so
    const KnownColumn* column = schema_.column(action.object, action.part);
    if (column != nullptr && column->not_null) return std::nullopt;
    return refuse("SPLIT_REFUSED", "sets NOT NULL on " + described(action) +
                                       " again, which reads the table while everything waits. Recipe: leave out both "
                                       "DROP NOT NULL and SET NOT NULL; a change of its type or default needs neither");
  }
  if (schema_.is_proved_not_null(action.object, action.part)) return std::nullopt;
  Pieces pieces;
  append_not_null(pieces, Stage::kPostDeploy, 0, action);
  return pieces;
}

}  // namespace syzygy
