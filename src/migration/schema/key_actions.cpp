#include "migration/schema/key_actions.h"

#include <algorithm>
#include <utility>

namespace syzygy::migration {
namespace {

class KeyActionWalk {
 public:
  explicit KeyActionWalk(const Schema& schema) : schema_(schema) {}

  void follow_delete(const ObjectName& parent) {
    for (const auto& [child, key] : schema_.foreign_keys_to(parent)) {
      if (!key->on_delete.empty()) add({.child = child, .key = key, .on_delete = true});
    }
  }

  void follow_update(const ObjectName& parent, const std::set<std::string>& assigned) {
    const auto is_assigned = [&](const std::string& column) { return assigned.contains(column); };
    for (const auto& [child, key] : schema_.foreign_keys_to(parent)) {
      if (has_update_action(key->definition.body) && std::ranges::any_of(key->definition.target_columns, is_assigned))
        add({.child = child, .key = key, .on_delete = false});
    }
  }

  std::vector<KeyAction> actions() && { return std::move(actions_); }

 private:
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
