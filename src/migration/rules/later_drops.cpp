#include "migration/rules/later_drops.h"

#include <algorithm>

#include "migration/rules/messages.h"
#include "migration/schema/names.h"

namespace syzygy::migration {

void Drops::note(const Action& action, const Schema& before, std::size_t migration) {
  const std::size_t number = migration + 1;
  const ObjectName& object = action.object;
  if (drops(action, ObjectKind::kTable)) {
    tables_[key_of(object)].whole = number;
    if (before.exists(object) && !before.is_new(object)) in_use_[object] = number;
  }
  if (drops(action, ObjectKind::kSchema)) tables_[key_of({ObjectKind::kTable, object.name, ""})].whole = number;
  if (action.is<op::DropColumn>()) tables_[key_of(object)].columns[action.part] = number;
  if (action.cascade && (drops(action, ObjectKind::kType) || drops(action, ObjectKind::kDomain))) {
    for (const auto& [table, column] : before.columns_of_type(object))
      tables_[key_of(table->name)].columns[column->name] = number;
  }
}

void Drops::add(const Drops& later) {
  for (const auto& [key, dropped] : later.tables_) {
    Table& table = tables_[key];
    table.whole = std::max(table.whole, dropped.whole);
    for (const auto& [name, number] : dropped.columns) table.columns[name] = number;
  }
  for (const auto& [name, number] : later.in_use_) in_use_[name] = number;
}

bool LaterDrops::has_table(const ObjectName& table) const {
  const auto is_dropped = [&](const ObjectName& name) {
    const auto found = drops_.tables_.find(key_of(name));
    return found != drops_.tables_.end() && found->second.whole > migration_;
  };
  return is_dropped(table) || is_dropped({ObjectKind::kTable, table.schema, ""});
}

const ObjectName* LaterDrops::table_in(const std::string& schema) const {
  for (const auto& [table, dropped_by] : drops_.in_use_) {
    if (dropped_by > migration_ && same_object(table, {table.kind, schema, table.name})) return &table;
  }
  return nullptr;
}

std::string LaterDrops::column(const ObjectName& table, const std::function<bool(const std::string&)>& matches) const {
  const auto found = drops_.tables_.find(key_of(table));
  if (found == drops_.tables_.end()) return {};
  for (const auto& [name, dropped_by] : found->second.columns) {
    if (dropped_by > migration_ && matches(name)) return name;
  }
  return {};
}

}  // namespace syzygy::migration
