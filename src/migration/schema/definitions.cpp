// Keeps the definitions of indexes and constraints, and answers the queries about them.
#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "migration/schema/schema.h"
#include "migration/sql/editing/column_substitution.h"

namespace syzygy::migration {
namespace {

std::string key_of_index(const ObjectName& table, const std::string& name) {
  return key_of({ObjectKind::kIndex, table.schema, name});
}

Dependent as_dependent(const KnownIndex& index) {
  Dependent one{.table = index.table,
                .name = index.name.name,
                .kind = index.unique ? ConstraintKind::kUnique : ConstraintKind::kNone,
                .key = index.columns,
                .body = index.body};
  // The catalog lists the INCLUDE columns among the others.
  for (const std::string& included : index.included) std::erase(one.key, included);
  for (const auto* columns : {&std::as_const(one.key), &index.included, &index.computed_from})
    std::ranges::remove_copy(*columns, std::back_inserter(one.columns), "");
  return one;
}

Dependent as_dependent(const KnownTable& table, const KnownConstraint& constraint) {
  const KnownConstraint::Definition& definition = constraint.definition;
  Dependent one{.table = {ObjectKind::kTable, definition.schema, table.name.name},
                .name = definition.name,
                .kind = constraint.kind,
                .is_constraint = true,
                .deferrable = constraint.deferrable,
                .key = constraint.columns,
                .columns = constraint.columns,
                .body = definition.body};
  if (constraint.kind == ConstraintKind::kForeignKey) {
    one.other = definition.target;
    one.referenced = definition.target_columns;
  } else {
    std::ranges::copy(definition.target_columns, std::back_inserter(one.columns));
  }
  return one;
}

bool is_on_same_columns(const Dependent& a, const Dependent& b) {
  return a.kind == b.kind && same_object(a.table, b.table) &&
         std::set(a.columns.begin(), a.columns.end()) == std::set(b.columns.begin(), b.columns.end());
}

// "" stands for columns that are not known.
bool has_target_column(const KnownConstraint::Definition& definition, const std::string& column) {
  return column.empty() ? definition.target_columns.empty() : std::ranges::count(definition.target_columns, column) > 0;
}

}  // namespace

bool Dependent::uses(const ObjectName& of, const std::string& column) const {
  return (same_object(table, of) && std::ranges::count(columns, column) > 0) ||
         (same_object(other, of) && std::ranges::count(referenced, column) > 0);
}

bool Dependent::is_called(const ObjectName& of, std::string_view wanted) const {
  return name == wanted && same_object(table, of);
}

std::string Dependent::description() const {
  return (kind == ConstraintKind::kForeignKey ? "foreign key " : is_constraint ? "constraint " : "index ") + name;
}

std::optional<std::string> Dependent::body_with(const std::string& from, const std::string& to) const {
  return substitute_in_body(kind, body, from, to);
}

// --- Queries

std::vector<Dependent> Schema::dependents_of(const ObjectName& name, const std::string& column) const {
  const std::string key = key_of(name);
  std::map<std::size_t, Dependent> by_order;
  const auto note = [&](std::size_t order, Dependent one) {
    if (order != 0 && one.uses(name, column)) by_order.emplace(order, std::move(one));
  };
  std::set<std::string> tables{key};
  if (const auto found = referrers_.find(key); found != nullptr) {
    if (const auto* const others = look_up(found->second, column)) tables.insert(others->begin(), others->end());
  }
  for (const std::string& one : tables) {
    const auto table = tables_.find(one);
    if (table == nullptr) continue;
    for (const auto& [listed, constraint] : table->second.constraints)
      note(constraint.definition.order, as_dependent(table->second, constraint));
  }
  const KnownTable* table = find_table(name);
  if (const auto* const indexes = table != nullptr ? look_up(table->indexed, column) : nullptr) {
    for (const std::string& one : indexes->keys) {
      if (const auto index = indexes_.find(one); index != nullptr)
        note(index->second.order, as_dependent(index->second));
    }
  }
  std::vector<Dependent> found;
  for (auto& [order, one] : by_order) found.push_back(std::move(one));
  return found;
}

bool Schema::is_index_of_key(const ObjectName& index) const {
  const auto key = key_tables_.find(key_of(index));
  if (index.kind != ObjectKind::kIndex || key == nullptr) return false;
  const auto table = tables_.find(key->second);
  if (table == nullptr) return false;
  // The entry outlives its key, whose name another kind of constraint may have taken since.
  const KnownConstraint* constraint = table->second.defined(index.name);
  return constraint != nullptr && as_dependent(table->second, *constraint).is_unique();
}

std::optional<Dependent> Schema::dependent(const ObjectName& name, const std::string& called) const {
  const KnownTable* table = find_table(name);
  if (table == nullptr) return std::nullopt;
  if (const KnownConstraint* constraint = table->defined(called)) return as_dependent(*table, *constraint);
  const auto index = indexes_.find(key_of_index(name, called));
  if (index == nullptr || index->second.order == 0 || !same_object(index->second.table, name)) return std::nullopt;
  return as_dependent(index->second);
}

// --- The catalog

void Schema::add_definition(const Action& action) {
  if (const auto* const created = action.as<op::CreateIndex>()) {
    const auto index = indexes_.find(key_of(action.object));
    if (index == nullptr) return;
    index->second.included = created->included;
    index->second.order = ++definitions_;
    index->second.body = created->body;
  } else if (const auto* const added = action.as<op::AddConstraint>()) {
    KnownTable& table = touch(action.object);
    KnownConstraint* const constraint = look_up(table.constraints, action.part);
    if (constraint == nullptr) return;
    constraint->deferrable = added->deferrable;
    define(table, *constraint, action, action.part);
  }
}

void Schema::prefer_definitions_of(const Schema& directory) {
  for (auto& [key, index] : indexes_.all()) {
    if (index.order == 0) continue;
    index.order += directory.definitions_;
    const auto found = directory.indexes_.find(key);
    if (found == nullptr) continue;
    const KnownIndex& written = found->second;
    if (written.order == 0 || !is_on_same_columns(as_dependent(written), as_dependent(index))) continue;
    std::tie(index.order, index.table, index.body) = std::tie(written.order, written.table, written.body);
  }
  for (auto& [key, table] : tables_.all()) {
    const KnownTable* theirs = directory.find_table(table.name);
    for (auto& [listed, constraint] : table.constraints) {
      KnownConstraint::Definition& own = constraint.definition;
      if (own.order == 0) continue;
      own.order += directory.definitions_;
      const KnownConstraint* found = theirs != nullptr ? theirs->defined(own.name) : nullptr;
      if (found == nullptr || !is_on_same_columns(as_dependent(*theirs, *found), as_dependent(table, constraint)))
        continue;
      const KnownConstraint::Definition& written = found->definition;
      std::tie(own.order, own.schema, own.body) = std::tie(written.order, written.schema, written.body);
      if (same_object(own.target, written.target)) own.target = written.target;
    }
  }
  definitions_ += directory.definitions_;
}

// --- Updates

// `name` is the given or generated one, before KnownTable::add() has numbered it.
void Schema::define(KnownTable& table, KnownConstraint& constraint, const Action& action, std::string name) {
  const auto& added = action.get<op::AddConstraint>();
  const bool is_key = added.kind == ConstraintKind::kUnique || added.kind == ConstraintKind::kPrimaryKey;
  const bool is_taken = table.defined(name) != nullptr;
  // A DO block may add a named constraint only if it is missing.
  if ((!is_key && !added.body) || (is_taken && !action.part.empty())) return;
  if (is_taken) name = constraint.name;
  KnownConstraint::Definition made{.order = ++definitions_,
                                   .name = std::move(name),
                                   .schema = action.object.schema,
                                   .body = without_table_name(added.body, table.name.name),
                                   .target = action.other,
                                   .target_columns = is_key ? added.included : added.referenced};
  if (!added.using_index.empty()) {
    const KnownIndex* taken = index_taken_by(action);
    if (taken == nullptr || taken->order == 0) return;
    made.order = std::exchange(indexes_.at(key_of(taken->name)).order, 0);
    made.body = taken->body;
    made.target_columns = taken->included;
  }
  if (is_key && !made.target_columns.empty()) made.target = table.name;
  if (added.kind == ConstraintKind::kForeignKey && made.target_columns.empty()) {
    if (const KnownConstraint* key = primary_key_of(made.target)) made.target_columns = key->columns;
  }
  constraint.definition = std::move(made);
  enlist(table, constraint);
  if (added.kind != ConstraintKind::kPrimaryKey) return;
  // A foreign key may precede the primary key of its own table.
  change_referrers(table.name, "", [&](KnownConstraint& one) { one.definition.target_columns = constraint.columns; });
}

void Schema::enlist(KnownTable& table, const KnownConstraint& constraint) {
  const KnownConstraint::Definition& definition = constraint.definition;
  if (definition.order == 0) return;
  table.listed_as.erase(definition.name);
  if (definition.name != constraint.name) table.listed_as.emplace(definition.name, constraint.name);
  if (constraint.kind == ConstraintKind::kUnique || constraint.kind == ConstraintKind::kPrimaryKey)
    key_tables_.insert_or_assign(key_of_index(table.name, definition.name), key_of(table.name));
  if (definition.target.name.empty()) return;
  auto& by_column = referrers_[key_of(definition.target)];
  if (definition.target_columns.empty()) by_column[""].insert(key_of(table.name));
  for (const std::string& column : definition.target_columns) by_column[column].insert(key_of(table.name));
}

void Schema::change_referrers(const ObjectName& target, const std::optional<std::string>& column,
                              const std::function<void(KnownConstraint&)>& change) {
  const auto found = referrers_.find(key_of(target));
  if (found == nullptr) return;
  std::set<std::string> tables;  // taken out, because enlist() enters those again that still refer to it
  for (auto& [its, keys] : found->second) {
    if (!column || its == *column) tables.merge(std::exchange(keys, {}));
  }
  for (const std::string& key : tables) {
    const auto table = tables_.find(key);
    if (table == nullptr) continue;
    for (auto& [listed, constraint] : table->second.constraints) {
      if (!same_object(constraint.definition.target, target)) continue;
      if (!column || has_target_column(constraint.definition, *column)) change(constraint);
      enlist(table->second, constraint);
    }
  }
}

void Schema::drop_referrers(const ObjectName& target, const std::optional<std::string>& column) {
  change_referrers(target, column, [](KnownConstraint& one) { one.definition = {}; });
}

void Schema::drop_foreign_keys_to(const ObjectName& table, const KnownConstraint& key) {
  if (key.kind != ConstraintKind::kPrimaryKey && key.kind != ConstraintKind::kUnique) return;
  change_referrers(table, std::nullopt, [&](KnownConstraint& referring) {
    if (referring.kind == ConstraintKind::kForeignKey &&
        std::ranges::is_permutation(referring.definition.target_columns, key.columns))
      referring.definition = {};
  });
}

void Schema::rename_definition(KnownTable& table, const std::string& from, const std::string& to) {
  const KnownConstraint* found = table.defined(from);
  if (found == nullptr) return;
  table.constraints.at(found->name).definition.name = to;
  enlist(table, *found);
}

// REQUIRES: a table has its new name already.
void Schema::rename_in_definitions(const ObjectName& from, const ObjectName& to) {
  if (const auto key = key_tables_.extract(key_of(from))) {
    if (const auto table = tables_.find(key.mapped()); table != nullptr)
      rename_definition(table->second, from.name, to.name);
  }
  if (const auto table = tables_.find(key_of(to)); table != nullptr) {
    for (auto& [listed, constraint] : table->second.constraints) {
      constraint.definition.schema = to.schema;
      enlist(table->second, constraint);
    }
  }
  change_referrers(from, std::nullopt, [&](KnownConstraint& one) { one.definition.target = to; });
}

}  // namespace syzygy::migration
