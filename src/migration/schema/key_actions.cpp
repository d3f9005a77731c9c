#include "migration/schema/key_actions.h"

#include <algorithm>
#include <utility>

namespace syzygy::migration {
namespace {

class KeyActionWalk {
 public:
  explicit KeyActionWalk(const Schema& schema) : schema_(schema) {}

  void follow_delete(const ObjectName& parent) {
    for (const auto& [child, key] : keys_to(parent)) {
      if (!key->on_delete.empty()) add({.child = child, .key = key, .on_delete = true});
    }
  }

  void follow_update(const ObjectName& parent, const std::set<std::string>& assigned) {
    if (assigned.empty()) return;
    const auto is_assigned = [&](const std::string& column) { return assigned.contains(column); };
    for (const auto& [child, key] : keys_to(parent)) {
      if (has_update_action(key->definition.body) && std::ranges::any_of(key->definition.target_columns, is_assigned))
        add({.child = child, .key = key, .on_delete = false});
    }
  }

  std::vector<KeyAction> actions() && { return std::move(actions_); }

 private:
  using Keys = std::vector<std::pair<const KnownTable*, const KnownConstraint*>>;

  [[nodiscard]] Keys keys_to(const ObjectName& parent) const {
    return schema_.foreign_keys_to_any(tables_with_rows_of(schema_, parent));
  }

  void add(const KeyAction& action) {
    if (!seen_.emplace(action.key, action.on_delete).second) return;
    actions_.push_back(action);
    if (action.deletes_child()) {
      follow_delete(action.child->name);
    } else {
      follow_update(action.child->name, {action.key->columns.begin(), action.key->columns.end()});
    }
  }

  const Schema& schema_;
  std::set<std::pair<const KnownConstraint*, bool>> seen_;
  std::vector<KeyAction> actions_;
};

}  // namespace

bool has_update_action(const std::optional<std::string>& body) {
  return body && (body->contains("ON UPDATE CASCADE") || body->contains("ON UPDATE SET"));
}

std::vector<ObjectName> tables_with_rows_of(const Schema& schema, const ObjectName& table) {
  std::vector<ObjectName> tables = {table};
  std::set<const KnownTable*> seen = {schema.find_table(table)};  // invalid migrations can describe a cycle
  for (std::size_t next = 0; next < tables.size(); ++next) {
    for (const KnownTable* partition : schema.partitions_of(tables[next])) {
      if (seen.insert(partition).second) tables.push_back(partition->name);
    }
  }
  const KnownTable* above = schema.find_table(table);
  while (above != nullptr && !above->parent.name.empty()) {
    tables.push_back(above->parent);
    above = schema.find_table(above->parent);
    if (!seen.insert(above).second) break;
  }
  return tables;
}

std::vector<KeyAction> actions_of_delete(const Schema& schema, const ObjectName& table) {
  KeyActionWalk walk(schema);
  walk.follow_delete(table);
  return std::move(walk).actions();
}

std::vector<KeyAction> actions_of_update(const Schema& schema, const ObjectName& table,
                                         const std::set<std::string>& assigned) {
  KeyActionWalk walk(schema);
  walk.follow_update(table, assigned);
  return std::move(walk).actions();
}

}  // namespace syzygy::migration
