// key_actions.h - the rows that foreign keys delete or change when a statement deletes or updates their parents. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/schema/schema.h"

namespace syzygy::migration {

// Points into the schema.
struct KeyAction {
  const KnownTable* child;
  const KnownConstraint* key;
  bool on_delete;  // otherwise it is the key's ON UPDATE action

  // Otherwise it sets the key's columns.
  [[nodiscard]] bool deletes_child() const { return on_delete && key->on_delete == "CASCADE"; }
};

// `body` is that of a foreign key's definition.
bool has_update_action(const std::optional<std::string>& body);

// The table, its partitions and the tables that it is a partition of, at any depth. The foreign keys and the triggers
// of each apply to some of its rows.
std::vector<ObjectName> tables_with_rows_of(const Schema& schema, const ObjectName& table);

// These include the actions that other actions set off, each once.
std::vector<KeyAction> actions_of_delete(const Schema& schema, const ObjectName& table);
std::vector<KeyAction> actions_of_update(const Schema& schema, const ObjectName& table,
                                         const std::set<std::string>& assigned);

}  // namespace syzygy::migration
