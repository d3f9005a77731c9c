// Adding constraints and indexes without scanning under a lock that blocks writes.
#include <algorithm>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/pieces.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {

// Its own name, or the one that the server would choose.
std::string Rewriter::name_for(const Action& constraint, std::span<const std::string> also_taken) const {
  if (!constraint.part.empty()) return constraint.part;
  const bool has_index = constraint_kind(constraint) == ConstraintKind::kUnique ||
                         constraint_kind(constraint) == ConstraintKind::kPrimaryKey;
  const auto is_taken = [&](const std::string& name) {
    return schema_.constraint(constraint.object, name) != nullptr || std::ranges::count(also_taken, name) > 0 ||
           (has_index && schema_.exists({ObjectKind::kIndex, constraint.object.schema, name}));
  };
  std::string name = servers_name(constraint);
  for (int i = 1; is_taken(name); ++i) name = servers_name(constraint) + std::to_string(i);
  return name;
}

// A CHECK that existing rows may violate. It is validated under a temporary name, so that a failure can drop it without
// touching a constraint that it replaces. False if `check` adds another kind of constraint.
bool Rewriter::append_check(Pieces& pieces, Stage stage, const Action& action, const Apart& check) const {
  const auto parts = match_sql(check.sql, "ALTER TABLE {table} ADD CONSTRAINT {name} CHECK {check} NOT VALID");
  if (!parts) return false;
  const std::string name = sql_name(check.name);
  const Validation validation{.table = parts->at("table"),
                              .name = sql_name(constraint_name(action, check.name, "pending")),
                              .check = parts->at("check"),
                              .hint = "Constraint " + name + " was not added to " + table_of(action) +
                                      ", and the application can still write. Correct the rows that violate it, then "
                                      "rerun the migration."};
  const std::string rename = "ALTER TABLE " + table_of(action) + " RENAME CONSTRAINT ";
  pieces.push_back(outside(piece(stage, 0, validation_sql(validation), validation.drop())));
  const std::string subject = "constraint " + check.name + " of " + describe(action.object);
  pieces.back().purpose = {"validate_" + check.name, "validate " + subject + " under a temporary name"};
  pieces.push_back(piece(stage, 1, rename + validation.name + " TO " + name, rename + name + " TO " + validation.name));
  pieces.back().purpose = {"name_" + check.name, "give " + subject + " its name"};
  if (!action.is<op::AddConstraint>()) return true;
  // The author's down migration drops the constraint under its final name.
  Action named = action;
  named.part = check.name;
  Piece& last = pieces.back();
  last.principal = last.down_last = true;
  last.acts_as = analysis_of(named);
  last.down = validation.add();
  return true;
}

// Another action must not arrive later than in the unsplit migration, unless the author says so. A key that is only
// restated around a type change waits for the new type.
bool Rewriter::may_replace_key_late(const Action& key, const std::string& name) const {
  const auto& added = key.get<op::AddConstraint>();
  if (!added.has_action) return false;
  if (answer_ == Stage::kPostDeploy) return true;
  const KnownConstraint* old = initial_.constraint(key.object, name);
  const auto retypes = [](const Analysis& one) {
    return std::ranges::any_of(one.actions, &Action::is<op::AlterColumnType>);
  };
  return old != nullptr && old->cascade && old->on_delete == added.on_delete &&
         std::ranges::any_of(migration_, retypes);
}

Rewriter::Replacement Rewriter::add_constraint(const Action& action, const ClassifiedAction& classified) {
  const auto& constraint = action.get<op::AddConstraint>();
  if (!constraint.using_index.empty()) return std::nullopt;
  if (constraint_kind(action) == ConstraintKind::kUnique) return add_unique(action, classified);
  if (constraint_kind(action) == ConstraintKind::kPrimaryKey) return add_primary_key(action, classified);
  const bool foreign = constraint_kind(action) == ConstraintKind::kForeignKey;
  if (!foreign && constraint_kind(action) != ConstraintKind::kCheck) return std::nullopt;
  if (foreign && is_partitioned(action.object)) {
    notes_.push_back(place_ +
                     ": a foreign key on a partitioned table cannot be NOT VALID, so the statement is unchanged and "
                     "scans each partition under its lock; apply it when traffic is low");
    return std::nullopt;
  }
  // Only a scan proves that the default satisfies the constraint, so a NOT VALID one must wait.
  const bool by_default = std::ranges::any_of(constraint.columns, [&](const std::string& column) {
    const Added* added = added_column(action.object, column);
    return added != nullptr && (added->column().fills_itself || filled_.contains(apart_key(action.object, column)));
  });
  const std::string name = name_for(action);
  const auto replaced = dropped_constraints_.find(apart_key(action.object, name));
  // Old code may rely on the constraint that this one replaces, for example on its ON DELETE action.
  const bool waits_for_drop =
      replaced != dropped_constraints_.end() && (replaced->second || (foreign && may_replace_key_late(action, name)));
  const bool on_new_column = is_pre(classified) && !by_default && !waits_for_drop;
  Stage stage = on_new_column ? Stage::kPreDeploy : options_.stages.new_constraint;
  if (classified.classification.verdict == Verdict::kAmbiguous) stage = options_.unclear.value_or(stage);
  if (waits_for_drop) stage = Stage::kPostDeploy;
  const auto apart = not_valid(statement_, action.position, name);
  if (!apart) return not_taken_apart();
  Pieces pieces;
  if (constraint.not_valid) {
    if (!on_new_column) return std::nullopt;
    const bool alone = command_count(statement_) == 1 && !action.part.empty();  // if so, keep its text
    pieces.push_back(principal(pre(0, alone ? "" : apart->sql)));
    return pieces;
  }
  if (!on_new_column && append_check(pieces, stage, action, *apart)) return pieces;
  pieces.push_back(principal(piece(stage, 0, apart->sql)));
  const bool later = on_new_column && options_.stages.new_constraint == Stage::kPostDeploy;
  pieces.push_back(piece(later ? Stage::kPostDeploy : stage, later ? 0 : 1,
                         "ALTER TABLE " + table_of(action) + " VALIDATE CONSTRAINT " + sql_name(apart->name)));
  return pieces;
}

// The author may know that new code needs the index, unless a cleanup shows that old code violates it.
Stage Rewriter::stage_of_unique(const ClassifiedAction& classified) const {
  if (is_pre(classified)) return Stage::kPreDeploy;
  return classified.prepared ? Stage::kPostDeploy : options_.unclear.value_or(Stage::kPostDeploy);
}

// A unique key that needs no rewriting, or has no recipe, obeys the author like any other.
Stage Rewriter::stage_of_late_statement(const Analysis& analysis, const ClassifiedStatement& classified) const {
  const Action& key = analysis.actions.front();
  const bool is_free = analysis.actions.size() == 1 && constraint_kind(key) == ConstraintKind::kUnique &&
                       !dropped_constraints_.contains(apart_key(key.object, key.part));
  return is_free ? stage_of_unique(classified.actions.front()) : Stage::kPostDeploy;
}

Rewriter::Replacement Rewriter::add_unique(const Action& action, const ClassifiedAction& classified) {
  return add_key(action, stage_of_unique(classified));
}

// USING INDEX scans the table unless the columns are NOT NULL by then.
Rewriter::Replacement Rewriter::add_primary_key(const Action& action, const ClassifiedAction& classified) {
  const auto is_not_null = [&](const Schema& schema, const std::string& name) {
    const KnownColumn* column = schema.column(action.object, name);
    return column != nullptr && column->not_null;
  };
  const KnownConstraint* replaced = initial_.primary_key_of(action.object);
  const bool waits = replaced != nullptr || !std::ranges::all_of(columns_of(action), [&](const std::string& name) {
                       return is_not_null(initial_, name);
                     });
  auto key = add_key(action, waits ? Stage::kPostDeploy : stage_of_unique(classified));
  if (!key || (!*key && replaced == nullptr)) return key;
  Pieces pieces;
  const bool uses_index = key->has_value();
  if (!uses_index) {
    auto unchanged = as_written(Stage::kPostDeploy, action);
    if (!unchanged) return not_taken_apart();
    unchanged->acts_as = analysis_of(action);
    *key = Pieces{std::move(*unchanged)};
  }
  for (const std::string& name : columns_of(action)) {
    if (!uses_index || is_not_null(schema_, name)) continue;
    Action column = action;
    column.part = name;
    append_not_null(pieces, Stage::kPostDeploy, 0, column);
  }
  Piece& constraint = (*key)->back();
  if (!pieces.empty()) ++constraint.step;
  // A table has only one, so it must follow the drop of the old one.
  if (replaced != nullptr) {
    constraint.acts_as.value().actions.push_back(
        action_on(op::RenameConstraint{{name_for(action)}}, action.object, replaced->name));
  }
  std::ranges::move(**key, std::back_inserter(pieces));
  return pieces;
}

// A concurrent index, and the constraint that takes it.
Rewriter::Replacement Rewriter::add_key(const Action& action, Stage stage) {
  if (is_partitioned(action.object)) {
    notes_.push_back(place_ +
                     ": an index on a partitioned table cannot be built CONCURRENTLY, so the constraint is unchanged "
                     "and its index build blocks writes; apply it when traffic is low");
    return std::nullopt;
  }
  const std::string name = name_for(action);
  const auto replaced = dropped_constraints_.find(apart_key(action.object, name));
  const bool replaces = replaced != dropped_constraints_.end();
  if (replaces && replaced->second) stage = Stage::kPostDeploy;  // old code may name the old one in ON CONFLICT
  // The index of a replaced constraint still has the name while the new one is built.
  const auto apart = unique_apart(statement_, action.position, table_of(action), name,
                                  replaces ? constraint_name(action, name, "pending") : "");
  if (!apart && command_count(statement_) == 0) return not_taken_apart();
  if (!apart) {
    notes_.push_back(
        place_ +
        ": split cannot build the index of a key with WITHOUT OVERLAPS or storage parameters CONCURRENTLY, so the "
        "constraint is unchanged and its index build blocks writes; apply it when traffic is low");
    return std::nullopt;
  }
  Piece index =
      outside(piece(stage, 0, apart->index, "DROP INDEX CONCURRENTLY IF EXISTS " + name_beside(action, apart->name)));
  index.down_outside = true;
  Pieces pieces;
  pieces.push_back(std::move(index));
  pieces.push_back(principal(piece(stage, 1, apart->constraint)));
  Action named = action;  // USING INDEX does not show which columns the constraint needs
  named.part = name;
  pieces.back().acts_as = analysis_of(named);
  return pieces;
}

std::unexpected<Error> Rewriter::refuse_recreated(const Action& index) const {
  return refuse("SPLIT_REFUSED", "drops " + describe(index.object) +
                                     " and recreates it under the same name, which leaves the table without it in "
                                     "between. Recipe: give the new index another name, so that it can be built "
                                     "CONCURRENTLY before the deployment and the old one dropped afterwards");
}

Rewriter::Replacement Rewriter::create_index(const Action& action, const ClassifiedAction& classified) {
  if (action.concurrently) return std::nullopt;
  if (classified.recreated) return refuse_recreated(action);
  if (is_partitioned(action.on)) {
    notes_.push_back(
        place_ +
        ": an index on a partitioned table cannot be built CONCURRENTLY, so the statement is unchanged "
        "and blocks writes during the build; to avoid that, first build the same index CONCURRENTLY on each partition");
    return std::nullopt;
  }
  const Stage stage =
      constraint_kind(action) == ConstraintKind::kUnique ? stage_of_unique(classified) : Stage::kPreDeploy;
  const auto apart = concurrently(statement_, 0, [&](const std::string& name) {
    return schema_.exists({ObjectKind::kIndex, action.on.schema, name});
  });
  if (!apart) return not_taken_apart();
  Pieces pieces;
  pieces.push_back(principal(outside(piece(stage, 0, apart->sql))));
  return pieces;
}

Rewriter::Replacement Rewriter::drop_index(const Action& action, const ClassifiedAction& classified) {
  if (action.concurrently || action.cascade) return std::nullopt;
  if (classified.recreated) return refuse_recreated(action);
  if (const KnownIndex* index = schema_.index(action.object); index != nullptr && is_partitioned(index->table)) {
    notes_.push_back(place_ +
                     ": an index on a partitioned table cannot be dropped CONCURRENTLY, so the statement is unchanged; "
                     "it locks the table briefly, and no action is needed");
    return std::nullopt;
  }
  const auto apart = concurrently(statement_, action.position);
  if (!apart) return not_taken_apart();
  Pieces pieces;
  pieces.push_back(principal(outside(post(0, apart->sql))));
  return pieces;
}

}  // namespace syzygy::migration
