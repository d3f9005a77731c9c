#include "migration/rewrite/pieces/default_keys.h"

#include <algorithm>
#include <vector>

#include "base/name.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rules/keys/key_gaps.h"
#include "migration/sql/postgres/condition_outcomes.h"

namespace syzygy::migration::recipes {
namespace {

// The keys that the rows with the default meet. An UPDATE may give a new column other values before a key follows.
std::vector<KnownConstraint> keys_on_default(const Context& context, const Action& column, const Schema& schema) {
  std::vector<KnownConstraint> keys;
  if (column.is<op::DropColumn>()) {
    for (LeavingKey& key : keys_leaving_with(column, schema, 0)) {
      if (!same_object(key.table, column.object)) continue;
      if (key.is_index) key.constraint.check = key.index.check;
      keys.push_back(std::move(key.constraint));
    }
    return keys;
  }
  const auto note = [&](const Action& action) {
    const auto* const key = action.as<op::Constraint>();
    if (key == nullptr || key->kind == ConstraintKind::kNone || !same_object(action.table(), column.object)) return;
    if (std::ranges::count(key->columns, column.part) > 0)
      keys.push_back({.kind = key->kind, .columns = key->columns, .other = action.other, .check = key->check});
  };
  std::ranges::for_each(parts_of(column), note);
  if (context.changes_rows_later(column.object)) return keys;
  for (const Analysis& analysis : context.migration.subspan(context.index))
    std::ranges::for_each(analysis.actions, note);
  return keys;
}

bool is_unique_constraint(const KnownConstraint& key) {
  return key.kind == ConstraintKind::kUnique || key.kind == ConstraintKind::kPrimaryKey;
}

std::string values_accepted_by(const KnownConstraint& key) {
  if (is_unique_constraint(key)) return "an expression that differs for each row, because the column has a unique key";
  if (key.kind == ConstraintKind::kForeignKey) return "the key of a row that " + describe(key.other) + " always has";
  return key.kind == ConstraintKind::kCheck ? "a value that the column's CHECK constraint accepts" : "";
}

}  // namespace

std::string accepted_defaults(const Context& context, const Action& column) {
  const std::vector<KnownConstraint> keys = keys_on_default(context, column, context.initial);
  const auto unique = std::ranges::find_if(keys, is_unique_constraint);
  return keys.empty() ? "" : values_accepted_by(unique != keys.end() ? *unique : keys.front());
}

Result<void> check_default_against_keys(const Context& context, const Action& column, const std::string& given) {
  // With that stage, a dropped column's key goes before the deployment.
  const bool drops_keys_early = column.is<op::DropColumn>() && context.answer == Stage::kPreDeploy;
  if (drops_keys_early) return {};
  const Analysis probe = analyze_statement(Dialect::kPostgres, "ALTER TABLE t ALTER c SET DEFAULT " + given);
  const auto* const value = probe.actions.front().as<op::SetDefault>();
  if (value == nullptr || value->constant.empty()) return {};
  // The verdict asks about a key that a statement of its own drops.
  for (const KnownConstraint& key : keys_on_default(context, column, context.schema)) {
    const bool collides = is_unique_constraint(key) && key.columns == std::vector{column.part} && key.check.empty();
    const bool fails_check = key.kind == ConstraintKind::kCheck &&
                             outcomes_of(key.check, {{column.part, value->constant}}).is_always_false();
    if (!collides && !fails_check) continue;
    return context.refuse("the default \"" + ascii_excerpt(given) + "\" for " + described(column) +
                              (collides ? " is the same for all rows, so its unique key rejects the second one"
                                        : " violates a CHECK constraint"),
                          {default_fix("replace EXPRESSION with " + values_accepted_by(key), column)});
  }
  return {};
}

}  // namespace syzygy::migration::recipes
