#include "migration/rules/installed_triggers.h"

#include "base/text.h"
#include "migration/schema/names.h"
#include "migration/sql/keywords.h"
#include "migration/sql/split_output.h"
#include "migration/sql/trigger_text.h"

namespace syzygy::migration {
namespace {

bool is_trigger_of(const Action& action, const InstalledTrigger& trigger) {
  return action.object.kind == ObjectKind::kTrigger && action.object.name == trigger.name &&
         same_object(action.on, trigger.table);
}

bool ends_trigger(const Action& action, const InstalledTrigger& trigger) {
  const ObjectName& object = action.object;
  if (action.is<op::DropColumn>()) {  // with UPDATE OF or WHEN
    return action.cascade && same_object(object, trigger.table) && has_any_name(trigger.definition, {&action.part, 1});
  }
  if (object.kind == ObjectKind::kFunction) return object.name == trigger.function;
  if (object.kind == ObjectKind::kSchema)
    return same_object(trigger.table, {trigger.table.kind, object.name, trigger.table.name});
  return is_trigger_of(action, trigger) || (is_relation(object.kind) && same_object(object, trigger.table));
}

}  // namespace

void InstalledTriggers::apply(std::span<const Statement> statements, std::span<const Analysis> analyses,
                              std::size_t migration) {
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const std::string& text = statements[i].text;
    for (const Action& action : analyses[i].actions) {
      if (action.is<op::HiddenCode>() && !is_split_block(text) && to_lower(text).contains("drop trigger"))
        triggers_.clear();
      if (action.is<op::RenameObject, op::SetSchema>()) rename(action);
      if (action.is<op::Drop, op::DropColumn, op::CreateTrigger>())
        std::erase_if(triggers_, [&](const InstalledTrigger& one) { return ends_trigger(action, one); });
      const std::string& name = action.object.name;
      if (action.is<op::CreateTrigger>() && !is_split_helper(name))
        triggers_.push_back({action.on, name, function_of_trigger(text, name), text, migration});
    }
  }
}

void InstalledTriggers::rename(const Action& action) {
  const ObjectName after = name_after(action);
  for (InstalledTrigger& trigger : triggers_) {
    if (is_trigger_of(action, trigger)) trigger.name = after.name;
    if (action.object.kind == ObjectKind::kFunction && action.object.name == trigger.function)
      trigger.function = after.name;
    if (is_relation(action.object.kind) && same_object(action.object, trigger.table)) trigger.table = after;
  }
}

}  // namespace syzygy::migration
