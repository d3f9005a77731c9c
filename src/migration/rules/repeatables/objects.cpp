#include "migration/rules/repeatables/objects.h"

#include <algorithm>

#include "base/text.h"

namespace syzygy::migration::repeatables {
namespace {

std::string identity(const ObjectName& object, const ObjectName& table) {
  return key_of(object) + (belongs_to_table(object.kind) ? '\n' + key_of(table) : "");
}

std::string identity(const Action& action) { return identity(action.object, action.on) + signature_of(action); }

// A statement may leave out a routine's signature.
bool is_target(const Object& object, const Action& action) {
  const Action& creation = object.creation;
  return identity(action) == identity(creation) || identity(action) == identity(creation.object, creation.on);
}

bool needs(const Object& object, const ObjectName& name) {
  return std::ranges::any_of(object.needs, [&](const ObjectName& one) { return same_object(one, name); });
}

// Also through the views of versioned migrations.
bool reaches(const Object& object, const ObjectName& name, const Schema& schema) {
  std::set<std::string> seen;
  for (std::vector<ObjectName> open = object.needs; !open.empty();) {
    const ObjectName next = std::move(open.back());
    open.pop_back();
    if (same_object(next, name) || (name.kind == ObjectKind::kSchema && next.schema == name.name)) return true;
    if (const auto* read = schema.read_by(next); read != nullptr && seen.insert(key_of(next)).second)
      open.insert(open.end(), read->begin(), read->end());
  }
  return name.kind == ObjectKind::kSchema && object.creation.object.schema == name.name;
}

// A call does not show which overload it uses.
bool has_known_dependents(const Action& drop, const Schema& schema) {
  if (drop.object.kind != ObjectKind::kFunction) return !belongs_to_table(drop.object.kind);
  return schema.overloads_of(drop.object).size() == 1 && schema.routine(drop) != nullptr;
}

// Those of its arguments and result. Each may be the row type of a table or view.
std::vector<ObjectName> types_of(const op::CreateRoutine& routine) {
  std::vector<ObjectName> types;
  const std::string all = std::string(trim(routine.signature, "()")) + "," + routine.returns + ",";
  for (std::string_view rest = all; !rest.empty(); rest.remove_prefix(rest.find(',') + 1)) {
    const std::string_view item = rest.substr(0, rest.find(','));
    const ObjectName type = type_named(item.substr(item.rfind(' ') + 1));
    if (!type.name.empty()) types.insert(types.end(), {type, {ObjectKind::kTable, type.schema, type.name}});
  }
  return types;
}

bool goes_with(const Object& object, const Action& drop) {
  return drop.is<op::Drop>() && !drop.object.name.empty() &&
         (is_target(object, drop) || same_object(object.creation.on, drop.object));
}

}  // namespace

bool creates_lasting(const Action& action) {
  return action.is<op::Create, op::CreateRestrictivePolicy, op::CreateRule>() && !action.object.name.empty() &&
         !is_temporary(action);
}

void Objects::apply(const Action& action, const Analysis& analysis, const Site& by, const Schema& schema) {
  if (creates_lasting(action)) create(action, analysis, *by.migration);
  if (action.is<op::RenameObject, op::SetSchema, op::RenameColumn>()) rename(action, by);
  if (action.is<op::Drop, op::DropColumn>()) drop(action, by, schema);
}

void Objects::create(const Action& action, const Analysis& analysis, const Migration& by) {
  const Object* old = find(action);
  if (old == nullptr ? !by.repeatable : action.if_exists && !old->removed_by) return;
  Object object{action, old == nullptr || by.repeatable ? &by : old->file};
  // The server records no dependency for a routine's body, and a block's names belong to all of its statements.
  if (!analysis.is_block && (action.is<op::View>() || !action.on.name.empty())) object.needs = analysis.names;
  if (!action.on.name.empty()) object.needs.push_back(action.on);
  if (const auto* trigger = action.as<op::CreateTrigger>()) object.needs.push_back(trigger->function);
  if (const auto* routine = action.as<op::CreateRoutine>()) object.needs = types_of(*routine);
  std::erase_if(object.needs, [&](const ObjectName& one) { return same_object(one, action.object); });
  if (const auto* view = action.as<op::View>()) object.columns = view->columns;
  objects_.insert_or_assign(identity(action), std::move(object));
}

void Objects::rename(const Action& action, const Site& by) {
  const auto is_renamed = [&](const ObjectName& one) { return same_object(one, action.object); };
  for (auto& [key, object] : objects_) {
    if (action.is<op::RenameColumn>()) {
      if (is_target(object, action)) std::ranges::replace(object.columns, action.part, new_name_of(action));
      continue;
    }
    std::ranges::replace_if(object.needs, is_renamed, name_after(action));
    if (is_renamed(object.creation.on)) object.creation.on = name_after(action);
    if (is_target(object, action)) object.removed_by = by;
    if (key == identity(name_after(action), action.on)) object = {object.creation, object.file};
  }
}

void Objects::drop(const Action& action, const Site& by, const Schema& schema) {
  const bool of_column = action.is<op::DropColumn>();
  const auto users = of_column && action.cascade ? users_of(action, schema) : std::vector<const Object*>{};
  for (auto& [key, object] : objects_) {
    const bool indexes_column = of_column && same_object(object.creation.on, action.object) &&
                                std::ranges::count(columns_of(object.creation), action.part) > 0;
    if (!object.removed_by && (goes_with(object, action) || indexes_column || std::ranges::count(users, &object) > 0))
      object.removed_by = by;
  }
  if (!action.cascade) return;
  if (!of_column && has_known_dependents(action, schema)) return remove_dependents(action.object, by, schema);
  for (const ColumnUser& user : schema.attachments().users_of(action.object, action.part))
    remove_dependents(user.object, by, schema);
}

void Objects::remove_dependents(const ObjectName& dropped, const Site& by, const Schema& schema) {
  for (auto& [key, object] : objects_) {
    if (object.removed_by || !reaches(object, dropped, schema)) continue;
    object.removed_by = by;
    remove_dependents(object.creation.object, by, schema);
  }
}

const Object* Objects::find(const Action& creation) const {
  const auto found = objects_.find(identity(creation));
  return found == objects_.end() ? nullptr : &found->second;
}

std::vector<const Object*> Objects::users_of(const Action& on_column, const Schema& schema) const {
  std::vector<const Object*> users;
  for (const ColumnUser& user : schema.attachments().users_of(on_column.object, on_column.part)) {
    for (const auto& [key, object] : objects_) {
      if (identity(user.object, user.table) == identity(object.creation.object, object.creation.on))
        users.push_back(&object);
    }
  }
  return users;
}

std::vector<const Object*> Objects::blocking(const Action& action, const Analysis& analysis,
                                             const Schema& schema) const {
  std::vector<const Object*> found;
  if (action.cascade) return found;
  if (action.is<op::DropColumn, op::AlterColumnType>()) found = users_of(action, schema);
  if (action.is<op::Drop>() && has_known_dependents(action, schema)) {
    for (const auto& [key, object] : objects_) {
      if (needs(object, action.object)) found.push_back(&object);
    }
  }
  std::erase_if(found, [&](const Object* object) {
    return object->removed_by ||
           std::ranges::any_of(analysis.actions, [&](const Action& one) { return goes_with(*object, one); });
  });
  return found;
}

std::vector<const Object*> Objects::needed_by(const Object& object) const {
  std::vector<const Object*> found{&object};
  for (std::size_t i = 0; i < found.size(); ++i) {
    for (const auto& [key, other] : objects_) {
      if (needs(*found[i], other.creation.object) && std::ranges::count(found, &other) == 0) found.push_back(&other);
    }
  }
  found.erase(found.begin());
  return found;
}

}  // namespace syzygy::migration::repeatables
