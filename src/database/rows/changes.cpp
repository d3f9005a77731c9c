#include "rows/changes.h"

#include <algorithm>

#include "migration/effects/effects.h"
#include "migration/sql/editing/clause_text.h"

namespace syzygy::rows {

namespace op = migration::op;
using migration::ObjectKind;

void Changes::lose_track(const std::string& where) {
  if (all_changed_by_.empty()) all_changed_by_ = where;
}

void Changes::follow(const migration::Action& action, bool any_column, const std::string& where) {
  const migration::Prediction prediction = migration::effects(action, migration::Dialect::kPostgres);
  const bool moves_names = migration::sets(action, "search_path") ||
                           (action.object.kind == ObjectKind::kSchema && action.is<op::Drop, op::RenameObject>());
  if (!prediction || moves_names) return lose_track(where);
  for (const migration::Effects::Written& written : prediction->writes) {
    follow_write(tables_.find(written.table), action, any_column, where);
  }
  if (action.is<op::Refresh, op::Attach, op::DetachPartition>()) change_rows(action.object, where);
  if (action.is<op::Attach, op::NoInherit>()) change_rows(action.other, where);
  follow_definition(action, where);
}

void Changes::change_rows(const migration::ObjectName& name, const std::string& where) {
  Table* table = tables_.find(name);
  if (table == nullptr) return;
  table->changed_by = where;
  tables_.change_relatives(*table, where);
}

void Changes::follow_write(Table* table, const migration::Action& action, bool any_column, const std::string& where) {
  const auto* update = action.as<op::Update>();
  const bool only_assigns = update != nullptr && !update->assigned.empty() && !any_column;
  // An INSERT can update, by ON CONFLICT.
  const auto* insert = action.as<op::Insert>();
  const bool only_adds = insert != nullptr && insert->only_values;
  const bool may_delete = insert == nullptr && !only_assigns;
  if (table == nullptr || table->has_side_effects || action.cascade || (may_delete && table->deletes_cascade)) {
    return lose_track(where);
  }
  if (!only_assigns) table->changed_by = where;
  if (only_adds || action.is<op::Delete, op::Truncate>()) return;
  for (auto& [name, column] : table->columns) {
    const migration::KnownColumn* known = tables_.schema().column(table->name, name);
    const bool is_generated = known != nullptr && known->generated;
    if (only_assigns && !is_generated && std::ranges::count(update->assigned, name) == 0) continue;
    column.changed_by = where;
    if (column.cascades) lose_track(where);
  }
}

void Changes::follow_definition(const migration::Action& action, const std::string& where) {
  const migration::ObjectName& object = action.object;
  const bool is_code =
      object.kind == ObjectKind::kFunction || object.kind == ObjectKind::kType || object.kind == ObjectKind::kDomain;
  if (!is_code || action.is<op::Grant, op::Revoke>()) return;
  enums_.erase(object.name);
  const std::string name_after = migration::name_after(action).name;
  redefined_[object.name] = redefined_[name_after] = where;
  if (const auto* created = action.as<op::CreateEnum>()) enums_[object.name] = created->values;
  if (object.kind == ObjectKind::kDomain) domains_.insert(name_after);
}

std::vector<std::string> Changes::new_enum_values(const std::string& name) const {
  return enums_.contains(name) ? enums_.at(name) : std::vector<std::string>{};
}

bool Changes::is_domain(const std::string& type) {
  const auto is_pending = [&](const std::string& name) { return domains_.contains(name); };
  return std::ranges::any_of(migration::references_in(type).names, is_pending) || tables_.is_domain(type);
}

std::string Changes::obstacle_in(const std::string& sql) {
  const migration::ExpressionNames references = migration::references_in(sql);
  if (references.is_opaque) return "it has a subquery or an escaped name";
  for (const std::string& name : references.code) {
    if (const auto by = redefined_.find(name); by != redefined_.end())
      return by->second + " defines " + name + " first";
  }
  const std::string function = tables_.volatile_among(references.code);
  return function.empty() ? "" : "it calls the volatile function " + function;
}

}  // namespace syzygy::rows
