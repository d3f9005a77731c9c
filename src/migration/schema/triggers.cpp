#include "migration/schema/triggers.h"

#include <algorithm>
#include <set>
#include <utility>

#include "migration/schema/schema.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/uses/trigger_text.h"

namespace syzygy::migration {
namespace {

// Whether the action's object is that table or routine, or its schema.
bool concerns(const Action& action, const ObjectName& object) {
  const bool is_of_schema = action.object.kind == ObjectKind::kSchema;
  return same_object(object, is_of_schema ? ObjectName{object.kind, action.object.name, object.name} : action.object);
}

bool concerns_overload(const Action& action, const ObjectName& routine, std::string_view signature = "()") {
  return concerns(action, routine) && (signature_of(action).empty() || signature_of(action) == signature);
}

ObjectName after_rename(const Action& action, const ObjectName& object) {
  if (!concerns(action, object)) return object;
  if (action.object.kind == ObjectKind::kSchema) return {object.kind, new_name_of(action), object.name};
  const ObjectName after = name_after(action);
  return {object.kind, after.schema, after.name};
}

KnownTrigger::Mode mode_after(const op::ToggleTriggers& toggle) {
  using Mode = KnownTrigger::Mode;
  if (!toggle.enable) return Mode::kDisabled;
  return toggle.always ? Mode::kAlways : toggle.replica ? Mode::kReplica : Mode::kOrigin;
}

}  // namespace

bool KnownTrigger::depends_on(const std::string& column) const {
  return std::ranges::count(definition.condition, column) > 0 ||
         (definition.fires_on_update && std::ranges::count(*definition.fires_on_update, column) > 0);
}

// ---- updates

void KnownTriggers::apply(const Action& action, const Schema& before, std::size_t migration) {
  if (action.is<op::CreateTrigger>()) create(action, migration);
  if (action.is<op::CreateRoutine>()) define(action);
  if (action.is<op::Drop>()) drop(action, before);
  if (action.is<op::RenameObject, op::SetSchema>()) rename(action);
  if (action.is<op::RenameColumn, op::DropColumn, op::ToggleTriggers>()) change_table(action);
}

void KnownTriggers::add(KnownTrigger trigger) {
  auto& by_name = tables_[key_of(trigger.table)];
  if (const auto replaced = by_name.find(trigger.name); replaced != by_name.end()) end(replaced->second);
  by_name[trigger.name] = changes_.emplace_back(triggers_.size());
  triggers_.push_back(std::move(trigger));
}

void KnownTriggers::end(Id id) {
  KnownTrigger& trigger = triggers_[id];
  if (std::exchange(trigger.is_dropped, true)) return;
  tables_[key_of(trigger.table)].erase(trigger.name);
  changes_.push_back(id);
}

void KnownTriggers::move(Id id, ObjectName table, std::string name) {
  KnownTrigger& trigger = triggers_[id];
  tables_[key_of(trigger.table)].erase(trigger.name);
  tables_[key_of(table)][name] = id;
  trigger.table = std::move(table);
  trigger.name = std::move(name);
}

void KnownTriggers::create(const Action& action, std::size_t migration) {
  const auto& definition = action.get<op::CreateTrigger>();
  KnownTrigger trigger{.table = action.on, .name = action.object.name, .definition = definition, .since = migration};
  // The role's own search path may lead to a function of another schema.
  for (const Body& body : bodies_[definition.function.name]) {
    const bool is_exact = same_object(body.routine, definition.function);
    if (body.signature != "()" || (!is_exact && !definition.function.schema.empty())) continue;
    trigger.definition.function = body.routine;
    trigger.code = body.text;
    if (is_exact) break;
  }
  add(std::move(trigger));
}

void KnownTriggers::define(const Action& action) {
  const auto& routine = action.get<op::CreateRoutine>();
  std::vector<Body>& bodies = bodies_[action.object.name];
  std::erase_if(bodies, [&](const Body& one) { return concerns_overload(action, one.routine, one.signature); });
  bodies.push_back({action.object, routine.signature, routine.body});
  if (!routine.for_triggers || !routine.or_replace) return;
  for (Id id = 0; id < triggers_.size(); ++id) {
    KnownTrigger& trigger = triggers_[id];
    if (trigger.is_dropped || !same_object(trigger.definition.function, action.object)) continue;
    trigger.code = routine.body;
    changes_.push_back(id);
  }
}

void KnownTriggers::drop(const Action& action, const Schema& before) {
  const ObjectName& object = action.object;
  if (is_relation(object.kind)) return drop_table(object, before);
  if (object.kind == ObjectKind::kTrigger && !action.on.name.empty()) {
    for (const Id id : ids_of(action.on)) {
      if (triggers_[id].name == object.name) end(id);
    }
  } else if (object.kind == ObjectKind::kTrigger) {  // SQLite does not name the table
    for (Id id = 0; id < triggers_.size(); ++id) {
      if (triggers_[id].name == object.name) end(id);
    }
  } else if (object.kind == ObjectKind::kFunction || object.kind == ObjectKind::kSchema) {
    std::erase_if(bodies_[object.name],
                  [&](const Body& one) { return concerns_overload(action, one.routine, one.signature); });
    for (Id id = 0; id < triggers_.size(); ++id) {
      if (concerns(action, triggers_[id].table) || concerns_overload(action, triggers_[id].definition.function))
        end(id);
    }
  }
}

// With its partitions and the tables that inherit from it.
void KnownTriggers::drop_table(const ObjectName& table, const Schema& before) {
  std::set<std::string> seen;
  for (std::vector<ObjectName> waiting{table}; !waiting.empty();) {
    const ObjectName next = std::move(waiting.back());
    waiting.pop_back();
    if (!seen.insert(key_of(next)).second) continue;
    for (const Id id : ids_of(next)) end(id);
    for (const KnownTable* partition : before.partitions_of(next)) waiting.push_back(partition->name);
    if (const KnownTable* known = before.find_table(next))
      waiting.insert(waiting.end(), known->children.begin(), known->children.end());
  }
}

void KnownTriggers::rename(const Action& action) {
  const ObjectName& object = action.object;
  for (const Id id : ids_of(action.table())) {
    const KnownTrigger& trigger = triggers_[id];
    const bool is_it = object.kind == ObjectKind::kTrigger && object.name == trigger.name;
    move(id, after_rename(action, trigger.table), is_it ? new_name_of(action) : trigger.name);
  }
  if (object.kind != ObjectKind::kFunction && object.kind != ObjectKind::kSchema) return;
  for (Id id = 0; id < triggers_.size(); ++id) {
    KnownTrigger& trigger = triggers_[id];
    if (trigger.is_dropped) continue;
    trigger.definition.function = after_rename(action, trigger.definition.function);
    move(id, after_rename(action, trigger.table), trigger.name);
  }
  for (auto& [name, bodies] : bodies_) {
    for (Body& body : bodies) body.routine = after_rename(action, body.routine);
  }
  for (Body& body : std::exchange(bodies_[object.name], {})) bodies_[body.routine.name].push_back(std::move(body));
}

void KnownTriggers::change_table(const Action& action) {
  const std::string& part = action.part;
  for (const Id id : ids_of(action.table())) {
    KnownTrigger& trigger = triggers_[id];
    if (const auto* const toggle = action.as<op::ToggleTriggers>()) {
      if (toggle->of_rule || (part != trigger.name && part != "ALL" && part != "USER")) continue;
      trigger.mode = mode_after(*toggle);
      changes_.push_back(id);
    } else if (action.is<op::RenameColumn>()) {
      std::ranges::replace(trigger.definition.condition, part, new_name_of(action));
      if (auto& columns = trigger.definition.fires_on_update) std::ranges::replace(*columns, part, new_name_of(action));
    } else if (action.cascade && trigger.depends_on(part)) {
      end(id);
    }
  }
}

// ---- queries

std::vector<KnownTriggers::Id> KnownTriggers::ids_of(const ObjectName& table) const {
  std::vector<Id> ids;
  if (const auto found = tables_.find(key_of(table)); found != tables_.end()) {
    for (const auto& [name, id] : found->second) ids.push_back(id);
  }
  return ids;
}

std::vector<const KnownTrigger*> KnownTriggers::of(const ObjectName& table) const {
  std::vector<const KnownTrigger*> found;
  for (const Id id : ids_of(table)) found.push_back(&triggers_[id]);
  return found;
}

const KnownTrigger* KnownTriggers::find(const ObjectName& table, const std::string& name) const {
  const auto found = tables_.find(key_of(table));
  return found != tables_.end() && found->second.contains(name) ? &triggers_[found->second.at(name)] : nullptr;
}

std::vector<const KnownTrigger*> KnownTriggers::of_application() const {
  std::vector<const KnownTrigger*> found;
  for (const KnownTrigger& trigger : triggers_) {
    if (!trigger.is_dropped && !is_split_helper(trigger.name)) found.push_back(&trigger);
  }
  return found;
}

std::string KnownTriggers::body_of(const std::string& routine) const {
  const auto found = bodies_.find(routine);
  return found != bodies_.end() && !found->second.empty() ? found->second.back().text : "";
}

// A function that also serves another table may mean that table's column.
std::string KnownTriggers::function_ahead_of_rename(const ObjectName& table, const std::string& from,
                                                    const std::string& to) const {
  for (const KnownTrigger* trigger : of(table)) {
    if (is_split_helper(trigger->name) || !uses_row_field(trigger->code, to) || uses_row_field(trigger->code, from))
      continue;
    const ObjectName& function = trigger->definition.function;
    const auto shares_it = [&](const KnownTrigger* other) {
      return same_object(other->definition.function, function) && !same_object(other->table, table);
    };
    if (std::ranges::none_of(of_application(), shares_it)) return function.name;
  }
  return {};
}

}  // namespace syzygy::migration
