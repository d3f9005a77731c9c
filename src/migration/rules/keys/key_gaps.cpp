#include "migration/rules/keys/key_gaps.h"

#include <algorithm>
#include <ranges>

#include "migration/schema/key_actions.h"
#include "migration/schema/table_indexes.h"
#include "migration/schema/unique_keys.h"
#include "migration/sql/postgres/condition_outcomes.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool is_conflict_target(ConstraintKind kind) {
  return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey;
}

// Nullptr if the key's table or one of its columns no longer has its name.
const KnownTable* table_with_columns(const LeavingKey& key, const Schema& after) {
  const KnownTable* table = after.find_table(key.table);
  if (table == nullptr || after.kind_of(key.table) != ObjectKind::kTable) return nullptr;
  const auto is_gone = [&](const std::string& column) { return table->whole && table->column(column) == nullptr; };
  return std::ranges::any_of(key.values | std::views::keys, is_gone) ? nullptr : table;
}

// Whether the table has another foreign key that matches. After DROP ... CASCADE of its parent, the schema still lists
// the leaving key, without a definition.
bool has_foreign_key(const KnownTable* table, const LeavingKey& leaving,
                     const std::function<bool(const KnownConstraint&)>& matches) {
  return table != nullptr && std::ranges::any_of(table->constraints, [&](const auto& named) {
           const KnownConstraint& key = named.second;
           const bool is_remnant = key.definition.order == 0 && leaving.constraint.definition.order != 0;
           return key.kind == ConstraintKind::kForeignKey && !is_remnant && matches(key);
         });
}

// A key keeps the name that its parent had, even after a rename.
bool has_same_parent(const KnownConstraint& key, const LeavingKey& leaving, const LaterDrops& later) {
  const bool was_renamed = later.schema().was_dropped(leaving.parent()) && !later.has_table(leaving.parent());
  return was_renamed || same_object(key.other, leaving.parent()) ||
         same_object(key.definition.target, leaving.parent());
}

bool takes_over_action(const KnownConstraint& key, const LeavingKey& leaving) {
  return key.on_delete == leaving.constraint.on_delete ||
         (key.on_delete.empty() && key.since >= leaving.replaced_since);
}

// Whether the key gains required columns, such as a tenant's ID. A row that satisfies both has the same parent in each.
bool widens_with_action(const KnownTable& table, const KnownConstraint& key, const KnownConstraint& dropped) {
  const auto is_old_or_required = [&](const std::string& name) {
    const KnownColumn* column = table.column(name);
    return std::ranges::count(dropped.columns, name) > 0 || (column != nullptr && column->not_null);
  };
  const auto is_kept = [&](const std::string& name) { return std::ranges::count(key.columns, name) > 0; };
  return key.on_delete == dropped.on_delete && key.columns.size() > dropped.columns.size() &&
         std::ranges::all_of(dropped.columns, is_kept) && std::ranges::all_of(key.columns, is_old_or_required);
}

// A column whose name another one takes, as at the end of a type change, is never missing.
bool is_dropped_column(const LeavingKey& key, const std::string& column, const LaterDrops& later) {
  return later.has_column(key.table, column) && later.schema().column(key.table, column) == nullptr;
}

// Whether a trigger keeps the dropped column equal to the column of a final key that acts in the same way.
bool mirrors_final_key(const LeavingKey& key, const LaterDrops& later) {
  const std::optional<std::string> column = dropped_column_of(key, later);
  if (!column || key.values.at(*column).kind != OmittedValue::Kind::kComputed) return false;
  return has_foreign_key(later.schema().find_table(key.table), key, [&](const KnownConstraint& other) {
    return has_same_parent(other, key, later) && other.on_delete == key.constraint.on_delete;
  });
}

// Whether the foreign key joins two tables that new code uses, and has been in force for old code.
bool joins_remaining_tables(const LeavingKey& key, const LaterDrops& later) {
  if (!key.is_foreign() || key.is_of_release || key.constraint.definition.order == 0) return false;
  const auto is_dropped = [&](const ObjectName& table) { return later.has_table(table); };
  return !is_dropped(key.table) && !std::ranges::all_of(key.parents, is_dropped) && !mirrors_final_key(key, later);
}

// Whether ON DELETE SET NULL or SET DEFAULT changes the column. It may list those that it changes.
bool is_cleared_by(const KnownConstraint& key, const std::string& column) {
  const std::string body = key.definition.body.value_or("");
  const std::size_t list = body.find('(');
  return key.on_delete.starts_with("SET") &&
         (list == std::string::npos || has_any_name(body.substr(list), {&column, 1}));
}

// Whether another key of the table rejects every duplicate that `dropped` did.
bool has_key_as_strict(const Schema& schema, const KnownTable& table, const KnownIndex& dropped) {
  const auto is_as_strict = [&](const KnownIndex& key) { return compare_keys(key, dropped).rejects_its_duplicates; };
  for (const auto& [name, constraint] : table.constraints) {
    if (is_conflict_target(constraint.kind) && is_as_strict(index_of_key(table.name, constraint))) return true;
  }
  return std::ranges::any_of(indexes_of(schema, table),
                             [&](const KnownIndex* index) { return index->unique && is_as_strict(*index); });
}

void add_constant(ColumnConstants& constants, const std::string& column, const OmittedValue& value) {
  if (value.kind == OmittedValue::Kind::kNull) constants.emplace(column, kNullConstant);
  if (!value.constant.empty()) constants.emplace(column, value.constant);
}

// Whether the value keeps a row from colliding with any other.
bool avoids_collisions(const KnownIndex& index, const std::string& column, const OmittedValue& value) {
  const bool is_in_key = std::ranges::count(index.columns, column) > 0;
  const bool is_spared = std::ranges::count(index.spared_by, column) > 0;
  switch (value.kind) {
    case OmittedValue::Kind::kNull:
      return is_spared || (is_in_key && index.null_passes);
    case OmittedValue::Kind::kShared:
      return false;
    case OmittedValue::Kind::kDistinct:
      return is_spared || is_in_key;
    case OmittedValue::Kind::kComputed:
      break;
  }
  return true;
}

bool omitted_values_collide(const LeavingKey& key, const LaterDrops& later) {
  ColumnConstants constants;
  for (const auto& [column, value] : key.values) {
    if (!is_dropped_column(key, column, later)) continue;
    if (avoids_collisions(key.index, column, value)) return false;
    add_constant(constants, column, value);
  }
  if (!key.index.check.empty() && !outcomes_of(key.index.check, constants).may_be_true) return false;
  const KnownTable* table = later.schema().find_table(key.table);
  return table == nullptr || !has_key_as_strict(later.schema(), *table, key.index);
}

// A default must name a parent that exists. MATCH FULL also rejects a NULL beside a value.
bool omitted_values_lack_parent(const LeavingKey& key, const LaterDrops& later) {
  std::size_t nulls = 0;
  for (const auto& [column, value] : key.values) {
    if (!is_dropped_column(key, column, later)) continue;
    if (value.kind == OmittedValue::Kind::kComputed) return false;
    nulls += value.kind == OmittedValue::Kind::kNull ? 1 : 0;
  }
  return nulls == 0 || (!key.constraint.null_passes && nulls < key.values.size());
}

// A default that code has used is taken to pass its CHECK, unless it provably fails.
bool check_rejects_value(const KnownConstraint& check, const std::string& column, const OmittedValue& value) {
  if (value.kind == OmittedValue::Kind::kNull) return !check.null_passes;
  ColumnConstants constants;
  add_constant(constants, column, value);
  const Outcomes outcomes = outcomes_of(check.check, constants);
  return value.is_new && check.only_not_null.empty() ? outcomes.may_be_false : outcomes.is_always_false();
}

}  // namespace

bool rejects_new_duplicates(const LeavingKey& key, const Schema& after) {
  const KnownTable* table = is_conflict_target(key.constraint.kind) ? table_with_columns(key, after) : nullptr;
  return table != nullptr && !has_key_as_strict(after, *table, key.index);
}

bool rejects_new_values(const LeavingKey& key, const Schema& after) {
  const KnownConstraint& dropped = key.constraint;
  const KnownTable* table = table_with_columns(key, after);
  if (table == nullptr || dropped.kind != ConstraintKind::kCheck || dropped.check.empty()) return false;
  if (const KnownColumn* column = table->column(dropped.only_not_null); column != nullptr && column->not_null)
    return false;
  return std::ranges::none_of(table->constraints, [&](const auto& named) {
    return named.second.kind == ConstraintKind::kCheck && implies(named.second.check, dropped.check);
  });
}

bool rejects_new_orphans(const LeavingKey& key, const Schema& after) {
  const KnownConstraint& dropped = key.constraint;
  const KnownTable* table = key.is_foreign() ? table_with_columns(key, after) : nullptr;
  return table != nullptr && !has_foreign_key(table, key, [&](const KnownConstraint& other) {
           return other.columns == dropped.columns &&
                  (same_object(other.other, dropped.other) || after.was_dropped(dropped.other));
         });
}

bool acts_differently(const LeavingKey& key, const Schema& after) {
  const KnownConstraint& dropped = key.constraint;
  const KnownTable* table = table_with_columns(key, after);
  if (table == nullptr || dropped.on_delete.empty() || !after.exists(dropped.other)) return false;
  return !has_foreign_key(table, key, [&](const KnownConstraint& other) {
    return other.columns == dropped.columns && same_object(other.other, dropped.other) && takes_over_action(other, key);
  });
}

std::optional<std::string> dropped_column_of(const LeavingKey& key, const LaterDrops& later) {
  if (later.has_table(key.table)) return std::nullopt;
  for (const auto& [column, value] : key.values) {
    if (is_dropped_column(key, column, later)) return column;
  }
  return std::nullopt;
}

RowChange change_to_kept_rows(const LeavingKey& key, const LaterDrops& later) {
  if (!joins_remaining_tables(key, later)) return RowChange::kNone;
  const KnownConstraint& dropped = key.constraint;
  if (!dropped_column_of(key, later)) {  // acts_differently() and rejects_new_orphans() cover the other actions
    const KnownTable* table = table_with_columns(key, later.schema());
    const bool is_replaced = has_foreign_key(table, key, [&](const KnownConstraint& other) {
      const bool is_restated = other.columns == dropped.columns && takes_over_action(other, key);
      return has_same_parent(other, key, later) && (is_restated || widens_with_action(*table, other, dropped));
    });
    return table != nullptr && !is_replaced && dropped.on_delete == "CASCADE" ? RowChange::kDeletes : RowChange::kNone;
  }
  if (dropped.on_delete == "CASCADE") return RowChange::kDeletes;
  for (const std::string& column : dropped.columns) {
    if (is_dropped_column(key, column, later)) continue;
    if (is_cleared_by(dropped, column)) return RowChange::kClears;
    if (key.has_natural_parent_key && has_update_action(dropped.definition.body)) return RowChange::kFollowsUpdate;
  }
  return RowChange::kNone;
}

bool blocks_deletes_for_table(const LeavingKey& key, const LaterDrops& later) {
  return key.is_foreign() && key.constraint.on_delete.empty() && !key.is_of_release &&
         !same_object(key.parent(), key.table) && later.has_table(key.table);
}

bool has_remaining_parent(const LeavingKey& key, const Schema& after) {
  return std::ranges::any_of(key.parents, [&](const ObjectName& parent) { return !after.was_dropped(parent); });
}

BlockedChange change_blocked_for_column(const LeavingKey& key, const LaterDrops& later) {
  if (!joins_remaining_tables(key, later) || !dropped_column_of(key, later)) return BlockedChange::kNone;
  const KnownConstraint& dropped = key.constraint;
  const bool cannot_clear = dropped.on_delete == "SET NULL" && key.has_required_column && key.values.size() == 1;
  if (dropped.on_delete.empty() || cannot_clear) return BlockedChange::kDelete;
  const bool may_change_key = key.has_natural_parent_key && !later.has_table(key.parent());
  return may_change_key && !has_update_action(dropped.definition.body) ? BlockedChange::kKeyUpdate
                                                                       : BlockedChange::kNone;
}

bool rejects_omitted_value(const LeavingKey& key, const LaterDrops& later) {
  if (!dropped_column_of(key, later)) return false;
  if (key.is_foreign()) return key.constraint.definition.order != 0 && omitted_values_lack_parent(key, later);
  const bool is_exclusive = is_conflict_target(key.constraint.kind) || key.constraint.kind == ConstraintKind::kExclude;
  return is_exclusive && omitted_values_collide(key, later);
}

bool rejects_rows_without(const LeavingKey& key, const std::string& column, const Schema& after) {
  const auto remains = [&](const std::string& one) { return after.column(key.table, one) != nullptr; };
  if (key.constraint.kind != ConstraintKind::kCheck || after.find_table(key.table) == nullptr || remains(column))
    return false;
  return std::ranges::any_of(key.constraint.columns, remains) ||
         check_rejects_value(key.constraint, column, key.values.at(column));
}

bool is_missing_for_upserts(const Action& action, const Schema& before) {
  if (!action.is<op::CreateIndex, op::AddConstraint>() || !is_conflict_target(constraint_kind(action))) return false;
  const auto* const constraint = action.as<op::AddConstraint>();
  if (constraint != nullptr && !constraint->using_index.empty()) return false;
  if (constraint == nullptr && action.if_exists && before.exists(action.object)) return false;
  if (before.kind_of(action.table()) != ObjectKind::kTable) return false;
  const KnownIndex key = key_added_by(action).value_or(KnownIndex{});
  const KnownTable* table = before.find_table(action.table());
  if (table == nullptr || key.columns.empty()) return true;
  const auto as_constraint = [&](const KnownConstraint* old) {
    return is_conflict_target(old->kind) && compare_keys(index_of_key(key.table, *old), key).serves_its_upserts;
  };
  const auto as_index = [&](const KnownIndex* old) {
    return old->unique && compare_keys(*old, key).serves_its_upserts;
  };
  return std::ranges::none_of(before.lived_with(action.table(), "", key.columns), as_constraint) &&
         std::ranges::none_of(indexes_of(before, *table), as_index);
}

bool is_missing_for_action(const Action& action, const Schema& before, std::size_t dropped_since) {
  const auto* const key = action.as<op::AddConstraint>();
  if (key == nullptr || !key->has_action) return false;
  const KnownTable* table = before.find_table(action.object);
  if (table == nullptr) return true;
  // If the old key has another ON DELETE action, acts_differently() reports that.
  const auto has_acted = [&](const auto& named) {
    const KnownConstraint& old = named.second;
    const auto is_renamed = [&](const std::string& column) { return table->whole && table->column(column) == nullptr; };
    const bool same_columns = old.columns == key->columns || std::ranges::any_of(old.columns, is_renamed);
    const bool same_parent = same_object(old.other, action.other) || before.was_dropped(old.other);
    const bool on_delete = key->on_delete.empty() || !old.on_delete.empty();
    const bool on_update = !has_update_action(key->body) || has_update_action(old.definition.body) ||
                           (old.cascade && old.definition.order == 0);
    return old.kind == ConstraintKind::kForeignKey && same_columns && same_parent && on_delete && on_update;
  };
  // A trigger copies the new column back to one whose key has the same action.
  const auto acts_through_copy = [&](const auto& named) {
    const KnownConstraint& old = named.second;
    if (key->on_delete.empty() || old.on_delete != key->on_delete || !same_object(old.other, action.other))
      return false;
    Action drop(op::DropConstraint{}, action.object);
    drop.part = old.name;
    const std::vector<LeavingKey> keys = keys_leaving_with(drop, before, dropped_since);
    return std::ranges::any_of(keys.front().values,
                               [](const auto& one) { return one.second.kind == OmittedValue::Kind::kComputed; });
  };
  return std::ranges::none_of(table->constraints, has_acted) &&
         std::ranges::none_of(table->constraints, acts_through_copy) &&
         (table->dropped_in < dropped_since || std::ranges::none_of(table->dropped, has_acted));
}

}  // namespace syzygy::migration
