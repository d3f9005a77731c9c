// Finds the keys that an action removes. key_gaps.cpp compares them with the final schema.
#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "migration/rules/common/messages.h"
#include "migration/rules/keys/key_gaps.h"
#include "migration/schema/table_indexes.h"
#include "migration/schema/types.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/uses/row_writes.h"

namespace syzygy::migration {
namespace {

// The definition follows a rename of the referenced table.
const ObjectName& referenced_table(const KnownConstraint& key) {
  return key.definition.target.name.empty() ? key.other : key.definition.target;
}

// The table, and those whose deletes cascade to it.
std::vector<ObjectName> deleted_through(const Schema& schema, const ObjectName& table) {
  constexpr std::size_t kTablesMax = 50;
  std::vector<ObjectName> tables{table};
  for (std::size_t i = 0; i < tables.size() && tables.size() < kTablesMax; ++i) {
    const KnownTable* known = schema.find_table(tables[i]);
    if (known == nullptr) continue;
    for (const auto& [name, key] : known->constraints) {
      const ObjectName& parent = referenced_table(key);
      const auto is_parent = [&](const ObjectName& one) { return same_object(one, parent); };
      if (key.on_delete == "CASCADE" && !schema.was_dropped(parent) && std::ranges::none_of(tables, is_parent))
        tables.push_back(parent);
    }
  }
  return tables;
}

// Code does not change a number or a UUID that identifies a row, but it may change a name or a code.
bool is_natural_key_column(const KnownColumn* column) {
  static constexpr std::array kIdentifierTypes = {"int2", "int4", "int8", "uuid"};
  return column != nullptr && column->name != "id" && !column->has_default &&
         std::ranges::count(kIdentifierTypes, column->type) == 0;
}

class LeavingKeyFinder {
 public:
  LeavingKeyFinder(const Schema& schema, std::size_t release_since) : schema_(schema), release_since_(release_since) {}

  std::vector<LeavingKey> find(const Action& action) && {
    if (action.is<op::DropConstraint>()) {
      if (const KnownConstraint* named = schema_.constraint(action.object, action.part))
        add_constraint(action.object, *named).is_named = true;
    } else if (drops(action, ObjectKind::kIndex)) {
      if (const KnownIndex* named = schema_.index(action.object); named != nullptr && named->unique)
        add_index(*named).is_named = true;
    } else if (action.is<op::DropColumn>() || drops(action, ObjectKind::kTable)) {
      add_own_keys(action);
      if (action.cascade) add_referring_keys(action);
    }
    return std::move(keys_);
  }

 private:
  // Of a table, only the foreign keys matter, because new code no longer writes to it.
  void add_own_keys(const Action& drop) {
    const KnownTable* table = schema_.find_table(drop.object);
    if (table == nullptr) return;
    if (!drop.is<op::DropColumn>()) {
      for (const auto& [name, key] : table->constraints) {
        if (key.kind == ConstraintKind::kForeignKey) add_constraint(drop.object, key);
      }
      return;
    }
    std::set<std::string> seen;
    if (const auto* const names = look_up(table->on_column, drop.part)) seen = *names;
    for (const std::string& name : seen) add_constraint(drop.object, table->constraints.at(name));
    if (!table->indexed.contains(drop.part)) return;
    for (const KnownIndex* index : indexes_of(schema_, *table)) {
      const bool uses_column =
          std::ranges::count(index->columns, drop.part) > 0 || std::ranges::count(index->computed_from, drop.part) > 0;
      if (index->unique && uses_column && seen.insert(index->name.name).second) add_index(*index);
    }
  }

  void add_referring_keys(const Action& drop) {
    for (const auto& [table, key] : schema_.foreign_keys_to(drop.object)) {
      const bool goes = drop.is<op::DropColumn>() ? std::ranges::count(key->definition.target_columns, drop.part) > 0
                                                  : !same_object(table->name, drop.object);
      if (goes && key->definition.order != 0) add_constraint(table->name, *key);
    }
  }

  LeavingKey& add_constraint(const ObjectName& table, const KnownConstraint& constraint) {
    LeavingKey& key = keys_.emplace_back(LeavingKey{.table = table, .constraint = constraint});
    key.is_of_release = is_of_release(constraint.since);
    key.index = {.table = table,
                 .columns = constraint.columns,
                 .unique = true,
                 .null_passes = constraint.null_passes || constraint.kind != ConstraintKind::kUnique,
                 .body = constraint.deferrable ? std::nullopt : constraint.definition.body};
    for (const std::string& column : constraint.columns) add_value(key, column);
    if (key.is_foreign()) add_parents(key);
    return key;
  }

  LeavingKey& add_index(const KnownIndex& index) {
    LeavingKey& key = keys_.emplace_back(
        LeavingKey{.table = index.table,
                   .constraint = {.name = index.name.name, .kind = ConstraintKind::kUnique, .columns = index.columns},
                   .index = index,
                   .is_index = true});
    for (const auto* columns : {&index.columns, &index.computed_from}) {
      for (const std::string& column : *columns) add_value(key, column);
    }
    return key;
  }

  void add_parents(LeavingKey& key) const {
    key.parents = deleted_through(schema_, referenced_table(key.constraint));
    key.has_natural_parent_key = std::ranges::any_of(
        key.constraint.definition.target_columns,
        [&](const std::string& name) { return is_natural_key_column(schema_.column(key.parent(), name)); });
    key.has_required_column = std::ranges::any_of(key.constraint.columns, [&](const std::string& name) {
      const KnownColumn* column = schema_.column(key.table, name);
      return column != nullptr && column->not_null;
    });
    key.replaced_since = schema_.current_migration();
  }

  void add_value(LeavingKey& key, const std::string& name) const {
    if (name.empty()) return;  // an expression
    OmittedValue& value = key.values[name];
    const KnownColumn* column = schema_.column(key.table, name);
    if (column == nullptr) return;
    if (is_assigned_by_trigger(key.table, name)) {
      value.kind = OmittedValue::Kind::kComputed;
    } else if (column->generated) {
      value.kind = OmittedValue::Kind::kShared;
    } else if (column->has_default) {
      value = omitted_value_of(column->default_value);
      value.is_new = is_of_release(column->default_since);
    } else if (const DefaultKind of_domain = default_of_domain(schema_, column->type);
               of_domain != DefaultKind::kNone) {
      value = omitted_value_of({.default_kind = of_domain});
    }
  }

  // Split's triggers count although they are dropped just before the column.
  [[nodiscard]] bool is_assigned_by_trigger(const ObjectName& table, const std::string& column) const {
    const auto assigns = [&](const RowWrite& write) { return write.table.name.empty() && write.column == column; };
    return std::ranges::any_of(schema_.triggers().history(), [&](const KnownTrigger& trigger) {
      if (!same_object(trigger.table, table) || !trigger.definition.fires_on_insert) return false;
      const bool exists = !trigger.is_dropped || (is_split_helper(trigger.name) && is_of_release(trigger.since));
      return exists && trigger.fires_for_application() &&
             std::ranges::any_of(row_writes_of_body(Dialect::kPostgres, trigger.code).writes, assigns);
    });
  }

  [[nodiscard]] bool is_of_release(std::size_t since) const { return since != 0 && since >= release_since_; }

  const Schema& schema_;
  std::size_t release_since_;
  std::vector<LeavingKey> keys_;
};

}  // namespace

// A default without a kind is that of a sequence, or comes from the catalog, which does not describe it.
OmittedValue omitted_value_of(const op::Default& value) {
  const bool is_distinct = value.default_kind == DefaultKind::kNone || value.default_kind == DefaultKind::kVolatile;
  return {is_distinct ? OmittedValue::Kind::kDistinct : OmittedValue::Kind::kShared, value.constant};
}

std::vector<LeavingKey> keys_leaving_with(const Action& action, const Schema& before, std::size_t release_since) {
  return LeavingKeyFinder(before, release_since).find(action);
}

}  // namespace syzygy::migration
