#include "workload/dependents.h"

#include <algorithm>
#include <utility>

namespace syzygy::workload {
namespace {

std::optional<std::string> first_route(const std::map<std::string, std::string>& routes, const Mentions::Names& names) {
  for (const std::string& name : names) {
    if (const auto route = routes.find(name); route != routes.end()) return route->second;
  }
  return std::nullopt;
}

bool uses_column(const Mentions& statement, const std::string& relation, const std::string& column) {
  const auto names = [&](const std::string& name) {
    return statement.columns.contains({relation, name}) || statement.columns.contains({"", name});
  };
  return names(column) || names("");
}

// The body that a routine has after the plan's changes. A change to one overload says nothing about the others.
Mentions body_after(const std::string& name, const ObjectCatalog::Routine& routine, const Redefinitions& redefined) {
  const auto changed = redefined.find({NameKind::kRoutine, name});
  return changed == redefined.end() || routine.overloaded ? routine.body : words_of(changed->second);
}

}  // namespace

Dependents::Dependents(Removal removal, const Redefinitions& redefined, const ObjectCatalog& catalog)
    : removal_(std::move(removal)) {
  if (removal_.kind == NameKind::kRelation) relations_[removal_.name] = "";
  if (removal_.kind == NameKind::kColumn) with_column_[removal_.name] = "";
  if (removal_.kind == NameKind::kRoutine) routines_[removal_.name] = "";
  add_members(catalog);
  while (add_definitions(redefined, catalog)) {
  }
}

void Dependents::add_members(const ObjectCatalog& catalog) {
  if (removal_.kind == NameKind::kSchema || removal_.kind == NameKind::kExtension) {
    for (const ObjectCatalog::Member& member : catalog.members) {
      if (member.container_kind != removal_.kind || member.container != removal_.name) continue;
      (member.kind == NameKind::kRoutine ? routines_ : relations_).emplace(member.name, member.name);
    }
    return;
  }
  if (removal_.kind == NameKind::kRelation && removal_.renamed) return;
  Routes& parents = removal_.kind == NameKind::kColumn ? with_column_ : relations_;
  for (std::size_t known = 0; known != parents.size();) {
    known = parents.size();
    for (const ObjectCatalog::Member& member : catalog.members) {
      if (member.container_kind == NameKind::kRelation && parents.contains(member.container)) {
        parents.emplace(member.name, "table " + member.name);
      }
    }
  }
}

void Dependents::add_derived(const ObjectCatalog& catalog) {
  using Link = ObjectCatalog::Derived::Link;
  for (const ObjectCatalog::Derived& derived : catalog.derived) {
    const bool dropped = removal_.cascade || (derived.link == Link::kAutomatic && !removal_.renamed);
    const bool changed = derived.link == Link::kType && removal_.kind == NameKind::kColumn;
    if ((!dropped && !changed) || !used_by(derived.source)) continue;
    if (derived.column.empty()) {
      relations_.emplace(derived.relation, "type " + derived.relation);
    } else {
      derived_[derived.relation].insert(derived.column);
    }
  }
}

// A definition that PostgreSQL has resolved survives a rename, unless it reaches a body that does not.
bool Dependents::breaks_bound(const Mentions& definition) const {
  if (!removal_.renamed) return used_by(definition).has_value();
  const auto fails = [this](const std::string& name) { return failing_.contains(name); };
  return std::ranges::any_of(definition.routines, fails) || std::ranges::any_of(definition.relations, fails);
}

bool Dependents::add_definitions(const Redefinitions& redefined, const ObjectCatalog& catalog) {
  const auto size = [this] {
    std::size_t names = failing_.size() + relations_.size() + with_column_.size() + triggered_.size();
    for (const auto& entry : derived_) names += entry.second.size();
    return names;
  };
  const std::size_t before = size();
  add_derived(catalog);
  for (const auto& [name, view] : catalog.views) {
    if (!breaks_bound(view)) continue;
    if (!redefined.contains({NameKind::kRelation, name})) {
      relations_.emplace(name, "view " + name);
      failing_.insert(name);
    } else if (removal_.kind == NameKind::kColumn) {  // the new view probably lacks the column as well
      with_column_.emplace(name, "view " + name);
    }
  }
  for (const auto& [name, routine] : catalog.routines) {
    const bool replaced = !routine.overloaded && redefined.contains({NameKind::kRoutine, name});
    if (replaced ? used_by(body_after(name, routine, redefined)).has_value()
                 : used_by(routine.body).has_value() || breaks_bound(routine.bound)) {
      routines_.emplace(name, "function " + name);
      failing_.insert(name);
    }
  }
  for (const ObjectCatalog::Trigger& trigger : catalog.triggers) {
    const std::string name = trigger_name(trigger.table, trigger.name);
    const auto routine = catalog.routines.find(trigger.routine);
    if (routine == catalog.routines.end() || redefined.contains({NameKind::kTrigger, name})) continue;
    bool fails = failing_.contains(trigger.routine);
    if (!fails && with_column_.contains(trigger.table)) {  // NEW.column does not name the table
      fails = body_after(trigger.routine, routine->second, redefined).columns.contains({"", removal_.column});
    }
    if (const auto derived = derived_.find(trigger.table); !fails && derived != derived_.end()) {
      const Mentions body = body_after(trigger.routine, routine->second, redefined);
      fails = std::ranges::any_of(derived->second,
                                  [&](const std::string& column) { return body.columns.contains({"", column}); });
    }
    if (fails) triggered_.emplace(trigger.table, "trigger " + name);
  }
  return size() != before;
}

std::optional<std::string> Dependents::used_by(const Mentions& statement) const {
  for (const std::string& relation : statement.relations) {
    const auto route = with_column_.find(relation);
    if (route != with_column_.end() && uses_column(statement, relation, removal_.column)) return route->second;
  }
  if (removal_.kind == NameKind::kSchema && statement.schemas.contains(removal_.name)) return "";
  if (auto route = first_route(relations_, statement.relations)) return route;
  if (auto route = first_route(routines_, statement.routines)) return route;
  for (const std::string& relation : statement.relations) {
    const auto derived = derived_.find(relation);
    if (derived == derived_.end()) continue;
    const auto used = std::ranges::find_if(
        derived->second, [&](const std::string& column) { return uses_column(statement, relation, column); });
    if (used != derived->second.end()) return "column " + relation + "." + *used;
  }
  return statement.writes ? first_route(triggered_, statement.relations) : std::nullopt;
}

bool Dependents::may_be_renamed_in(const Mentions& statement, const ObjectCatalog& catalog,
                                   const std::set<std::string>& temporary) const {
  if (relations_.empty() && with_column_.empty()) return false;
  bool columns_known = !statement.computed;
  for (const std::string& table : statement.tables) {
    const auto found = catalog.columns.find(table);
    if (found == catalog.columns.end() && !table.starts_with("pg_") && !temporary.contains(table)) return true;
    columns_known = columns_known && found != catalog.columns.end() && !found->second.empty();
  }
  if (!first_route(with_column_, statement.tables)) return false;
  const auto lacks = [&](const std::string& table, const std::string& column) {
    const auto found = catalog.columns.find(table);
    return found != catalog.columns.end() && !found->second.empty() && !found->second.contains(column);
  };
  return std::ranges::any_of(statement.columns, [&](const ColumnMention& mention) {
    if (mention.column.empty() || statement.ambiguous.contains(mention.column)) return false;
    if (!mention.relation.empty()) {
      return with_column_.contains(mention.relation) && lacks(mention.relation, mention.column);
    }
    return columns_known && !statement.labels.contains(mention.column) &&
           !statement.routines.contains(mention.column) &&
           std::ranges::all_of(statement.tables,
                               [&](const std::string& table) { return lacks(table, mention.column); });
  });
}

}  // namespace syzygy::workload
