#include "migration/schema/known_table.h"

#include <algorithm>
#include <utility>

namespace syzygy::migration {
namespace {

bool is_unique(ConstraintKind kind) {
  return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey || kind == ConstraintKind::kExclude;
}

KnownIndex index_of(const KnownConstraint& constraint) {
  return {.columns = constraint.columns, .unique = constraint.kind != ConstraintKind::kExclude};
}

}  // namespace

ConstraintKind constraint_kind_of(char type) {
  switch (type) {
    case 'c':
      return ConstraintKind::kCheck;
    case 'f':
      return ConstraintKind::kForeignKey;
    case 'u':
      return ConstraintKind::kUnique;
    case 'p':
      return ConstraintKind::kPrimaryKey;
    case 'x':
      return ConstraintKind::kExclude;
    default:
      return ConstraintKind::kTrigger;
  }
}

const KnownColumn* KnownTable::column(std::string_view wanted) const { return look_up(columns, wanted); }

void KnownTable::add(KnownColumn added) {
  // A column that is renamed, or copied from another table, has its order already.
  if (added.order == 0) added.order = last_column_order + 1;
  last_column_order = std::max(last_column_order, added.order);
  std::string key = added.name;
  columns.insert_or_assign(std::move(key), std::move(added));
}

KnownConstraint& KnownTable::add(KnownConstraint constraint) {
  // Add a suffix, as the server does when a generated name is taken.
  if (const std::string made = constraint.name; constraints.contains(made)) {
    for (int i = 1; constraints.contains(constraint.name) && i < 100; ++i) constraint.name = made + std::to_string(i);
  }
  remove_constraint(constraint.name);
  for (const std::string& column : constraint.columns) on_column[column].insert(constraint.name);
  if (is_unique(constraint.kind)) count_index(index_of(constraint), 1);
  std::string key = constraint.name;
  return constraints.emplace(std::move(key), std::move(constraint)).first->second;
}

const KnownConstraint* KnownTable::defined(std::string_view wanted) const {
  const std::string* listed = look_up(listed_as, wanted);
  const KnownConstraint* found = look_up(constraints, listed != nullptr ? *listed : wanted);
  return found != nullptr && found->definition.name == wanted ? found : nullptr;
}

void KnownTable::count_index(const KnownIndex& index, int by) {
  if (index.guessed) return;
  const bool computed = !index.computed_from.empty();
  for (const std::string& column : index.columns) {
    Indexes& its = indexed[column];
    its.all += by;
    if (computed) its.computed += by;
    if (index.unique && !computed && index.columns.size() == 1) its.unique += by;
  }
  for (const std::string& column : index.computed_from) indexed[column].computed += by;
}

KnownTable::ColumnUses KnownTable::column_uses() const {
  ColumnUses uses;
  for (const auto& [key, its] : indexed) {
    const bool any = key.empty() ? its.all > its.computed : its.all > 0 || its.computed > 0;
    if (any) uses[key] = {.indexed = 1, .computed = its.computed > 0 ? 1 : 0, .checked = 0};
  }
  for (const auto& [key, constraint] : constraints) {
    if (constraint.kind != ConstraintKind::kCheck || !constraint.valid) continue;
    for (const std::string& checked : constraint.columns) uses[checked].checked = 1;
  }
  return uses;
}

void KnownTable::remove_constraint(std::string_view its_name) {
  const auto found = constraints.find(its_name);
  if (found == constraints.end()) return;
  for (const std::string& column : found->second.columns) on_column[column].erase(found->first);
  if (is_unique(found->second.kind)) count_index(index_of(found->second), -1);
  constraints.erase(found);
}

void KnownTable::remove_column(std::string_view its_name) {
  if (const auto found = columns.find(its_name); found != columns.end()) {
    if (KnownColumn* copy = look_up(columns, found->first + "_syzygy_new"))
      copy->took_default = found->second.has_default || found->second.took_default;
    columns.erase(found);
  }
  const auto on = on_column.find(its_name);
  if (on == on_column.end()) return;
  const std::set<std::string> theirs = std::move(on->second);
  on_column.erase(on);
  for (const std::string& constraint : theirs) remove_constraint(constraint);
}

void KnownTable::note_dropped(KnownConstraint constraint, std::size_t migration) {
  if (dropped_in != migration) dropped.clear();
  dropped_in = migration;
  std::string key = constraint.name;
  dropped.insert_or_assign(std::move(key), std::move(constraint));
}

}  // namespace syzygy::migration
