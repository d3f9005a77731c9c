#include "workload/removal_uses.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "migration/sql/graph/code.h"

namespace syzygy::workload {
namespace {

using migration::DependencyGraph;
using migration::graph::Definition;
using migration::graph::lookup;
using migration::graph::Uses;

std::optional<std::string> first_route(const std::map<std::string, std::string>& routes, const Mentions::Names& names) {
  for (const std::string& name : names) {
    if (const auto route = routes.find(name); route != routes.end()) return route->second;
  }
  return std::nullopt;
}

bool uses_column(const Uses& statement, const std::string& relation, const std::string& column) {
  const auto names = [&](const std::string& name) {
    return statement.columns.contains({relation, name}) || statement.columns.contains({"", name});
  };
  return names(column) || names("");
}

bool is_own_routine(const Definition& one) { return one.kind == Definition::Kind::kRoutine && !one.from_extension; }

// The words of the routine's new body, if the plan replaces it. A change to one overload says nothing about the others.
std::optional<Uses> new_body(const std::string& name, const Redefinitions& redefined, const DependencyGraph& catalog) {
  const auto changed = redefined.find({NameKind::kRoutine, name});
  if (changed == redefined.end() || std::ranges::count_if(lookup(catalog.definitions, name), is_own_routine) > 1)
    return std::nullopt;
  Uses words;
  migration::graph::add_words(changed->second, migration::graph::kStringDepthMax, words);
  return words;
}

template <class Visit>
void for_each_of(const DependencyGraph& catalog, Definition::Kind kind, const Visit& visit) {
  for (const auto& [object, definitions] : catalog.definitions) {
    for (const Definition& definition : definitions) {
      if (definition.kind == kind) visit(object, definition);
    }
  }
}

}  // namespace

RemovalUses::RemovalUses(Removal removal, const Redefinitions& redefined, const DependencyGraph& catalog)
    : removal_(std::move(removal)) {
  if (removal_.kind == NameKind::kRelation) relations_[removal_.name] = "";
  if (removal_.kind == NameKind::kColumn) with_column_[removal_.name] = "";
  if (removal_.kind == NameKind::kRoutine) routines_[removal_.name] = "";
  add_members(catalog);
  while (add_definitions(redefined, catalog)) {
  }
}

void RemovalUses::add_members(const DependencyGraph& catalog) {
  if (removal_.kind == NameKind::kSchema || removal_.kind == NameKind::kExtension) {
    const Uses& members =
        lookup(removal_.kind == NameKind::kSchema ? catalog.schemas : catalog.extensions, removal_.name);
    for (const std::string& name : members.relations) relations_.emplace(name, name);
    for (const std::string& name : members.routines) routines_.emplace(name, name);
    return;
  }
  if (removal_.kind == NameKind::kRelation && removal_.renamed) return;
  Routes& parents = removal_.kind == NameKind::kColumn ? with_column_ : relations_;
  for (std::size_t known = 0; known != parents.size();) {
    known = parents.size();
    for (const auto& [parent, route] : parents) {  // inserting into a map keeps its iterators valid
      for (const std::string& child : lookup(catalog.children, parent)) parents.emplace(child, "table " + child);
    }
  }
}

// PostgreSQL drops a column, domain or range together with its type, its collation or what generates it. It also
// contains the attributes of its type.
void RemovalUses::add_derived(const std::string& object, const Definition& part) {
  const bool dropped = removal_.cascade || (part.drops_with_inputs && !removal_.renamed);
  Uses source = dropped ? part.bound : Uses{};
  if (dropped || removal_.kind == NameKind::kColumn) {
    source.relations.insert(part.bound.types.begin(), part.bound.types.end());
    for (const std::string& type : part.bound.types) source.columns.insert({type, ""});
  }
  if (!used_by(source)) return;
  if (part.name.empty()) {
    relations_.emplace(object, "type " + object);
  } else {
    derived_[object].insert(part.name);
  }
}

// A definition that PostgreSQL has resolved survives a rename, unless it reaches a body that does not.
bool RemovalUses::breaks_bound(const Uses& bound) const {
  if (!removal_.renamed) return used_by(bound) || first_route(relations_, bound.types);
  const auto fails = [this](const std::string& name) { return failing_.contains(name); };
  return std::ranges::any_of(bound.routines, fails) || std::ranges::any_of(bound.relations, fails) ||
         std::ranges::any_of(bound.types, fails);
}

// NEW.column, in the function of a trigger, does not name the table.
bool RemovalUses::names_lost_column(const std::string& table, const Uses& body) const {
  const auto is_named = [&](const std::string& column) { return body.columns.contains({"", column}); };
  return (with_column_.contains(table) && is_named(removal_.column)) ||
         std::ranges::any_of(lookup(derived_, table), is_named);
}

bool RemovalUses::add_definitions(const Redefinitions& redefined, const DependencyGraph& catalog) {
  const auto size = [this] {
    std::size_t names = failing_.size() + relations_.size() + with_column_.size() + triggered_.size();
    for (const auto& entry : derived_) names += entry.second.size();
    return names;
  };
  const std::size_t before = size();
  using enum Definition::Kind;
  for (const Definition::Kind kind : {kType, kColumn, kGeneratedColumn}) {
    for_each_of(catalog, kind, std::bind_front(&RemovalUses::add_derived, this));
  }
  for_each_of(catalog, kView, [&](const std::string& name, const Definition& view) {
    if (!breaks_bound(view.bound)) return;
    if (!redefined.contains({NameKind::kRelation, name})) {
      relations_.emplace(name, "view " + name);
      failing_.insert(name);
    } else if (removal_.kind == NameKind::kColumn) {  // the new view probably lacks the column as well
      with_column_.emplace(name, "view " + name);
    }
  });
  for_each_of(catalog, kRoutine, [&](const std::string& name, const Definition& routine) {
    const auto replaced = new_body(name, redefined, catalog);
    if (used_by(replaced ? *replaced : lookup(catalog.body_words, name)) ||
        (!replaced && breaks_bound(routine.bound))) {
      routines_.emplace(name, "function " + name);
      failing_.insert(name);
    }
  });
  for_each_of(catalog, kTrigger, [&](const std::string& table, const Definition& trigger) {
    const std::string name = trigger_name(table, trigger.name);
    if (trigger.secondary || redefined.contains({NameKind::kTrigger, name})) return;
    const auto replaced = new_body(trigger.function, redefined, catalog);
    if (failing_.contains(trigger.function) ||
        names_lost_column(table, replaced ? *replaced : lookup(catalog.body_words, trigger.function))) {
      triggered_.emplace(table, "trigger " + name);
    }
  });
  return size() != before;
}

std::optional<std::string> RemovalUses::used_by(const Uses& statement) const {
  for (const std::string& relation : statement.relations) {
    const auto route = with_column_.find(relation);
    if (route != with_column_.end() && uses_column(statement, relation, removal_.column)) return route->second;
  }
  if (removal_.kind == NameKind::kSchema && statement.schemas.contains(removal_.name)) return "";
  if (auto route = first_route(relations_, statement.relations)) return route;
  if (auto route = first_route(routines_, statement.routines)) return route;
  for (const std::string& relation : statement.relations) {
    for (const std::string& column : lookup(derived_, relation)) {
      if (uses_column(statement, relation, column)) return "column " + relation + "." + column;
    }
  }
  return statement.writes ? first_route(triggered_, statement.relations) : std::nullopt;
}

bool RemovalUses::may_be_renamed_in(const Mentions& statement, const DependencyGraph& catalog,
                                    const std::set<std::string>& temporary) const {
  if (relations_.empty() && with_column_.empty()) return false;
  bool columns_known = !statement.computed;
  for (const std::string& table : statement.tables) {
    if (!catalog.columns.contains(table) && !table.starts_with("pg_") && !temporary.contains(table)) return true;
    columns_known = columns_known && !lookup(catalog.columns, table).empty();
  }
  if (!first_route(with_column_, statement.tables)) return false;
  const auto lacks = [&](const std::string& table, const std::string& column) {
    const Uses::Names& columns = lookup(catalog.columns, table);
    return !columns.empty() && !columns.contains(column);
  };
  return std::ranges::any_of(statement.columns, [&](const migration::graph::ColumnUse& mention) {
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
