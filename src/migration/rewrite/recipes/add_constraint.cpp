// ADD CHECK and ADD FOREIGN KEY: added NOT VALID, validated without blocking writes, and dropped again if that fails.
#include <algorithm>

#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/schema/unique_keys.h"

namespace syzygy::migration::recipes {
namespace {

// Another action must not arrive later than in the unsplit migration, unless the author says so. A key that is only
// restated around a type change waits for the new type.
bool may_replace_key_late(const Context& context, const Action& key, const std::string& name) {
  const auto& added = key.get<op::AddConstraint>();
  if (!added.has_action) return false;
  if (context.answer == Stage::kPostDeploy) return true;
  const KnownConstraint* old = context.initial.constraint(key.object, name);
  const auto retypes = [](const Analysis& one) {
    return std::ranges::any_of(one.actions, &Action::is<op::AlterColumnType>);
  };
  return old != nullptr && old->cascade && old->on_delete == added.on_delete &&
         std::ranges::any_of(context.migration, retypes);
}

// Whether an earlier statement drops, after the deployment, the key that a foreign key to these columns binds to.
bool is_key_dropped_late(const Context& context, const ObjectName& table, const std::vector<std::string>& columns) {
  const auto drops_referenced_key = [&](const Action& drop) {
    const auto dropped = key_dropped_by(drop, context.initial);
    if (!dropped || !same_object(table, dropped->table)) return false;
    const KnownConstraint* primary = context.initial.primary_key_of(dropped->table);
    const bool is_primary = primary != nullptr && primary->name == drop.part;
    const auto constraint = context.memory.dropped_constraints.find(apart_key(drop.object, drop.part));
    // A unique constraint that is only restated is replaced before the deployment.
    if (!is_primary && constraint != context.memory.dropped_constraints.end() && !constraint->second) return false;
    return columns.empty() ? is_primary : std::ranges::is_permutation(columns, dropped->columns);
  };
  return std::ranges::any_of(context.earlier(), [&](const Analysis& statement) {
    return std::ranges::any_of(statement.actions, drops_referenced_key);
  });
}

// Old code may rely on the constraint that this one replaces, for example on its ON DELETE action.
bool must_wait_for_drop(const Context& context, const Action& action, const std::string& name) {
  const auto replaced = context.memory.dropped_constraints.find(apart_key(action.object, name));
  if (replaced == context.memory.dropped_constraints.end()) return false;
  return replaced->second ||
         (constraint_kind(action) == ConstraintKind::kForeignKey && may_replace_key_late(context, action, name));
}

// Whether it may be a foreign key that the migration has dropped, to change its action or to rename or retype a column.
// It then takes the old key's place in one transaction, and rejects nothing that the old key accepted.
bool restates_key(const Context& context, const Action& key) {
  if (constraint_kind(key) != ConstraintKind::kForeignKey) return false;
  const bool reshapes = std::ranges::any_of(context.migration, [](const Analysis& statement) {
    return std::ranges::any_of(statement.actions, &Action::is<op::RenameObject, op::RenameColumn, op::AlterColumnType>);
  });
  const auto drops_it = [&](const Action& drop) {
    const KnownConstraint* old =
        drop.is<op::DropConstraint>() ? context.initial.constraint(drop.object, drop.part) : nullptr;
    if (old == nullptr || old->kind != ConstraintKind::kForeignKey) return false;
    return reshapes || (same_object(drop.object, key.object) && same_object(old->other, key.other) &&
                        std::ranges::equal(old->columns, columns_of(key)));
  };
  return std::ranges::any_of(
      context.migration, [&](const Analysis& statement) { return std::ranges::any_of(statement.actions, drops_it); });
}

// Whether the migration adds one of its columns with a value, which only a scan proves to satisfy the constraint.
bool covers_filled_column(const Context& context, const Action& action) {
  return std::ranges::any_of(columns_of(action), [&](const std::string& column) {
    const Added* added = context.added_column(action.object, column);
    return added != nullptr &&
           (added->column().fills_itself || context.memory.filled.contains(apart_key(action.object, column)));
  });
}

// Every row satisfies a CHECK that only loosens another, and a post-deploy step would rule out a rollback for nothing.
bool validates_early(const Context& context, const Action& action) {
  const auto is_added = [&](const std::string& column) {
    return context.added_column(action.object, column) != nullptr;
  };
  return constraint_kind(action) == ConstraintKind::kCheck && std::ranges::none_of(columns_of(action), is_added);
}

bool adds_check_or_foreign_key(const Context& context, const Action& action, const ClassifiedAction& classified) {
  return is_table_action<op::AddConstraint>(context, action, classified) &&
         (constraint_kind(action) == ConstraintKind::kCheck || constraint_kind(action) == ConstraintKind::kForeignKey);
}

Replacement add_constraint(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const std::string name = name_for(context, action);
  // An early foreign key would bind to the old key, and prevent its drop.
  const bool follows_key = is_key_dropped_late(context, action.other, action.get<op::AddConstraint>().referenced);
  const bool waits_for_drop = follows_key || must_wait_for_drop(context, action, name);
  const bool is_wanted_early = !waits_for_drop && !classified.prepared && is_foreign_key_wanted_early(context, action);
  if (constraint_kind(action) == ConstraintKind::kForeignKey && context.is_partitioned(action.object)) {
    context.note(
        "a foreign key on a partitioned table cannot be NOT VALID, so the statement is unchanged and "
        "scans each partition under its lock; apply it when traffic is low");
    return is_wanted_early ? context.only_in(Stage::kPreDeploy, action) : std::nullopt;
  }
  const bool on_new_column = is_pre(classified) && !covers_filled_column(context, action) && !waits_for_drop;
  Stage stage = on_new_column || is_wanted_early ? Stage::kPreDeploy : context.options.stages.new_constraint;
  if (classified.classification.verdict == Verdict::kAmbiguous) stage = context.unclear.value_or(stage);
  if (waits_for_drop) stage = Stage::kPostDeploy;
  const auto apart = not_valid(context.statement, action.position, name);
  if (!apart) return context.not_taken_apart();
  if (action.get<op::AddConstraint>().not_valid) {
    if (!on_new_column && !is_wanted_early) return std::nullopt;
    const bool alone = command_count(context.statement) == 1 && !action.part.empty();  // if so, keep its text
    return Pieces{principal_piece(Stage::kPreDeploy, 0, alone ? "" : apart->sql)};
  }
  const bool is_swapped = context.options.swapped.contains(context.line());
  if (!on_new_column && apart->check && !restates_key(context, action) && !is_swapped) {
    Pieces pieces;
    append_verified(context, pieces, stage, action, *apart);
    return pieces;
  }
  const bool later =
      on_new_column && context.options.stages.new_constraint == Stage::kPostDeploy && !validates_early(context, action);
  return Pieces{principal_piece(stage, 0, apart->sql),
                validate_piece(context, later ? Stage::kPostDeploy : stage, later ? 0 : 1, action, apart->name)};
}

}  // namespace

const Recipe kAddConstraint{.applies = adds_check_or_foreign_key, .rewrite = add_constraint};

}  // namespace syzygy::migration::recipes
