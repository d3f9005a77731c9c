#include "migration/rules/common/later_drops.h"

#include "migration/rules/common/messages.h"
#include "migration/schema/names.h"

namespace syzygy::migration {

void Drops::note(const Action& action, const Schema& before, std::size_t migration) {
  const std::size_t number = migration + 1;
  const ObjectName& object = action.object;
  if (drops(action, ObjectKind::kTable)) {
    tables_[key_of(object)] = number;
    if (before.exists(object) && !before.is_new(object)) in_use_[object] = number;
  }
  if (action.is<op::DropColumn>()) columns_[key_of(object) + '\n' + action.part] = number;
  if (drops(action, ObjectKind::kSchema)) tables_[key_of({ObjectKind::kTable, object.name, ""})] = number;
}

void Drops::add(const Drops& later) {
  for (const auto& [key, number] : later.tables_) tables_[key] = number;
  for (const auto& [key, number] : later.columns_) columns_[key] = number;
  for (const auto& [name, number] : later.in_use_) in_use_[name] = number;
}

bool LaterDrops::has_column(const ObjectName& table, const std::string& column) const {
  const auto found = drops_.columns_.find(key_of(table) + '\n' + column);
  return found != drops_.columns_.end() && found->second > migration_;
}

bool LaterDrops::has_table(const ObjectName& table) const {
  const auto is_dropped = [&](const ObjectName& name) {
    const auto found = drops_.tables_.find(key_of(name));
    return found != drops_.tables_.end() && found->second > migration_;
  };
  return is_dropped(table) || is_dropped({ObjectKind::kTable, table.schema, ""});
}

const ObjectName* LaterDrops::table_in(const std::string& schema) const {
  for (const auto& [table, dropped_by] : drops_.in_use_) {
    if (dropped_by > migration_ && same_object(table, {table.kind, schema, table.name})) return &table;
  }
  return nullptr;
}

}  // namespace syzygy::migration
