#include "migration/rules/drops/handovers.h"

#include <algorithm>
#include <utility>

namespace syzygy::migration::drop_rule {

bool Handovers::give_up_name(HolderId table) {
  if (trace_.is_new(table) || !moved_.insert(table).second) return false;
  const ObjectName name = trace_.holders[table].name;
  vacancies_.try_emplace(key_of(name), Vacancy{table, {.name = name, .left = dependents_of(table)}});
  return true;
}

void Handovers::take_name(HolderId table) {
  const auto vacancy = vacancies_.find(key_of(trace_.holders[table].name));
  if (vacancy == vacancies_.end()) return;
  const auto& [previous, handover] = vacancy->second;
  trace_.handovers.erase(previous);
  if (previous != table) trace_.handovers.emplace(previous, Handover{handover.name, table, handover.left});
}

// A view of nothing but the renamed table is how a rename keeps the old name, and leaves nothing behind.
void Handovers::add_view(const ObjectName& name, Reading reading) {
  if (const auto vacancy = vacancies_.find(key_of(name)); vacancy != vacancies_.end()) {
    const HolderId previous = vacancy->second.table;
    const Reading own = holders_.resolve({}, previous, reading.order);
    const auto is_own = [&](HolderId id) { return own.named.contains(trace_.holders[id].table); };
    if (!reading.named.contains(previous) || !std::ranges::all_of(reading.named, is_own))
      trace_.handovers.insert_or_assign(previous, vacancy->second.handover);
  }
  dependents_.views.insert_or_assign(key_of(name), View{name, std::move(reading)});
}

void Handovers::follow_dependent(const Action& action) {
  const bool is_drop = action.is<op::Drop>();
  if (action.object.kind == ObjectKind::kPolicy && !action.object.name.empty()) {
    std::set<std::string>& policies = dependents_.policies[holders_.table(action.on)];
    policies.erase(action.object.name);
    if (!is_drop) policies.insert(name_after(action).name);
  } else if (is_drop || action.is<op::RenameObject, op::SetSchema>()) {
    const auto view = dependents_.views.extract(key_of(action.object));
    if (view && !is_drop) add_view(name_after(action), std::move(view.mapped().reading));
  } else if (action.is<op::CreateMaterializedView>()) {
    add_view(action.object, {});
  }
}

void Handovers::end_release() {
  trace_.handovers.clear();
  vacancies_.clear();
  moved_.clear();
}

// A CASCADE has removed the views that read a dropped table.
std::vector<const Handovers::View*> Handovers::views_of(HolderId table) const {
  const auto is_dropped = [&](HolderId id) { return trace_.holders[id].table == id && trace_.holders[id].dropped; };
  std::vector<const View*> found;
  for (const auto& [key, view] : dependents_.views) {
    if (view.reading.named.contains(table) && std::ranges::none_of(view.reading.named, is_dropped))
      found.push_back(&view);
  }
  return found;
}

void Handovers::add_shown_by_views(HolderId table, Reading& shown) const {
  for (const View* view : views_of(table)) {
    shown.named.insert(view->reading.named.begin(), view->reading.named.end());
    shown.whole.insert(view->reading.whole.begin(), view->reading.whole.end());
    shown.order = std::max(shown.order, view->reading.order);
  }
}

std::vector<std::string> Handovers::dependents_of(HolderId table) {
  const ObjectName& name = trace_.holders[table].name;
  const KnownTable* known = schema_.find_table(name);
  std::vector<std::string> found;
  for (const View* view : views_of(table)) found.push_back("view " + view->name.name);
  for (const std::string& policy : dependents_.policies[table]) found.push_back("policy " + policy);
  if (known == nullptr) return found;
  if (known->row_security) found.emplace_back("row-level security");
  std::set<std::string> keys;
  for (const auto& [column_name, column] : known->columns) {
    if (column.owns_sequence) found.push_back("the sequence of column " + column_name);
    for (const Dependent& one : schema_.dependents_of(name, column_name)) {
      if (one.is_unique()) keys.insert("key " + one.name);
      if (one.kind == ConstraintKind::kForeignKey) keys.insert(one.description());
    }
  }
  found.insert(found.end(), keys.begin(), keys.end());
  for (const KnownTrigger* trigger : schema_.triggers().of(name)) found.push_back("trigger " + trigger->name);
  return found;
}

}  // namespace syzygy::migration::drop_rule
