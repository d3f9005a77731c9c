#include "migration/plan/reach.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/graph/code.h"

namespace syzygy::migration {
namespace {

using graph::Definition;
using graph::lookup;
using graph::RowChanges;

// What the code names, and what the database has bound the definition to.
SqlReferences references_with(Dialect dialect, std::string_view code, const Definition& definition) {
  SqlReferences found = references_of(dialect, code);
  const graph::Uses& bound = definition.bound;
  for (const std::string& relation : bound.relations) found.read.push_back({ObjectKind::kTable, "", relation});
  for (const graph::ColumnUse& use : bound.columns) found.words.insert(use.column);
  found.words.insert(bound.types.begin(), bound.types.end());
  found.functions.insert(bound.routines.begin(), bound.routines.end());
  found.all_columns = found.all_columns || definition.whole_row;
  // In the plan hash of 0.8.0, a catalog's definitions are read as SQL: a column called old or new counts as a whole
  // row, and the keywords below count as columns.
  for (const graph::ColumnUse& use : bound.columns) found.all_columns |= use.column == "old" || use.column == "new";
  if (!definition.text.empty()) return found;
  if (definition.kind == Definition::Kind::kRoutine) found.words.insert({"language", definition.language, "return"});
  if (definition.kind == Definition::Kind::kGeneratedColumn) found.words.insert({"generated", "always"});
  return found;
}

// Applies every definition that concerns what is reached so far, until nothing is added.
class ReachFinder {
 public:
  explicit ReachFinder(const DependencyGraph& definitions) : graph_(definitions), dialect_(definitions.dialect) {}

  Reach find(std::string_view statement) && {
    const bool is_block = begins_with(dialect_, statement, {"DO"});
    read_code(is_block ? graph::strings_in(dialect_, statement) : std::string(statement), {}, false);
    for (std::size_t known = 0; known != size();) {
      known = size();
      // Inserting into a set keeps its iterators valid.
      for (const std::string& name : reach_.routines) follow_name(name, Definition::Kind::kRoutine, reach_.routines);
      for (const std::string& name : reach_.columns) follow_name(name, Definition::Kind::kType, reach_.objects);
      for (const std::string& name : reach_.objects) follow_name(name, Definition::Kind::kType, reach_.objects);
      for (const std::string& name : reach_.relations) follow_relation(name);
    }
    return std::move(reach_);
  }

 private:
  [[nodiscard]] std::size_t size() const {
    return 1 + followed_.size() + verbs_ + reach_.relations.size() + reach_.routines.size() + reach_.columns.size() +
           reach_.objects.size() + reach_.assigned.size();
  }
  bool is_new(const void* definition) { return followed_.insert(definition).second; }

  void note_unknown(std::string what) {
    if (reach_.unknown.empty()) reach_.unknown = std::move(what);
  }

  void change(const std::string& table, RowChanges how) {
    reach_.relations.insert(table);
    RowChanges& known = reach_.changed[table];
    for (const auto verb : {&RowChanges::inserts, &RowChanges::updates, &RowChanges::deletes}) {
      if (how.*verb && !std::exchange(known.*verb, true)) ++verbs_;
    }
    reach_.uses_defaults = reach_.uses_defaults || how.inserts;
  }

  void assign(const std::set<std::string>& columns) {
    reach_.assigned.insert(columns.begin(), columns.end());
    reach_.columns.insert(columns.begin(), columns.end());
  }

  void add_objects(std::string_view code) {
    for (std::string& name : names_in(dialect_, code)) reach_.objects.insert(std::move(name));
  }

  // Returns the words of the code.
  std::set<std::string> read_names(const std::string& code, const Definition& definition) {
    SqlReferences references = references_with(dialect_, code, definition);
    for (const ObjectName& relation : references.read) reach_.relations.insert(relation.name);
    reach_.routines.insert(references.functions.begin(), references.functions.end());
    add_objects(graph::strings_in(dialect_, code));
    reach_.all_columns =
        reach_.all_columns || references.all_columns || graph::reads_whole_row(dialect_, code, references);
    return std::move(references.words);
  }

  // `executed`: the code is the constant of an EXECUTE, which bounds the recursion.
  void read_code(const std::string& code, const Definition& definition, bool in_routine, bool executed = false) {
    reach_.columns.merge(read_names(code, definition));
    const graph::Writes writes = graph::writes_of(dialect_, code);
    assign(writes.assigned);
    for (const auto& [table, how] : writes.tables) change(table, how);
    reach_.uses_defaults = reach_.uses_defaults || writes.uses_defaults;
    reach_.runs_ddl = reach_.runs_ddl || (in_routine && writes.has_ddl);
    if (writes.dynamic || (executed && !writes.executed.empty())) note_unknown("dynamic SQL");
    if (executed) return;
    for (const std::string& constant : writes.executed) read_code(constant, {}, in_routine, true);
  }

  void follow_name(const std::string& name, Definition::Kind kind, std::set<std::string>& others) {
    using enum Definition::Kind;
    for (const std::string& relative : lookup(graph_.relatives, name)) others.insert(relative);
    for (const Definition& definition : lookup(graph_.definitions, name)) {
      const bool of_kind = definition.kind == kind || (kind == kType && definition.kind == kDomainCheck);
      if (!of_kind || definition.temporary || !is_new(&definition)) continue;
      if (kind == kRoutine) follow_routine(name, definition);
      if (kind == kView) read_code(definition.text, definition, false);
      if (kind != kType) continue;
      reach_.objects.insert(definition.name);
      reach_.objects.merge(read_names(definition.text, definition));
    }
  }

  void follow_routine(const std::string& name, const Definition& routine) {
    if (routine.from_extension && !routine.returns_trigger) return;  // it does not know the application's tables
    if (routine.language != "sql" && routine.language != "plpgsql")
      return note_unknown("function " + escape_controls(name));
    add_objects(routine.body);
    const std::string unknown = reach_.unknown;
    read_code(routine.text + ";" + routine.body + "\n;", routine, true);
    // The trigger of a rename executes only its column's default, for a statement that says DEFAULT itself.
    if (is_split_helper(name)) reach_.unknown = unknown;
  }

  void follow_relation(const std::string& table) {
    follow_name(table, Definition::Kind::kView, reach_.relations);
    const RowChanges how = lookup(reach_.changed, table);
    for (const Definition& part : lookup(graph_.definitions, table)) {
      if (!part.temporary) follow_part(part, how);
    }
    if (!reach_.changed.contains(table)) return;
    for (const std::string& relative : lookup(graph_.relatives, table)) change(relative, how);
    for (const graph::ForeignKey& key : lookup(graph_.keys, table)) {
      if (key.parent == table) follow_to_child(key, how);
      if (key.child == table && (how.inserts || (how.updates && intersects(key.columns, reach_.assigned)))) {
        reach_.relations.insert(key.parent);
        reach_.columns.insert(key.referenced.begin(), key.referenced.end());
      }
    }
  }

  // Which column of a base table a view's column stands for is not known.
  void follow_to_base_tables(const Definition& view, RowChanges how) {
    const SqlReferences references = references_with(dialect_, view.text, view);
    if (how.updates) assign(references.words);
    for (const ObjectName& base : references.read) change(base.name, how);
  }

  void follow_part(const Definition& part, RowChanges how) {
    const bool stores = how.inserts || how.updates;
    switch (part.kind) {
      case Definition::Kind::kGeneratedColumn:
        if (how.updates && has_assigned_input(part)) assign({part.name});
        if (uses(part, how) && is_new(&part)) reach_.columns.merge(read_names(part.text, part));
        return;
      case Definition::Kind::kColumn:
      case Definition::Kind::kDefault:
        if (uses(part, how) && is_new(&part)) reach_.objects.merge(read_names(part.text, part));
        return;
      case Definition::Kind::kConstraint:
        if (!stores || !is_new(&part)) return;
        reach_.objects.insert(part.name);
        reach_.routines.merge(references_with(dialect_, part.text, part).functions);
        return;
      case Definition::Kind::kTrigger:
        if ((how.inserts && part.fires_on.inserts) || (how.updates && part.fires_on.updates) ||
            (how.deletes && part.fires_on.deletes)) {
          follow_trigger(part);
        }
        return;
      case Definition::Kind::kRule:
        if (stores || how.deletes) note_unknown("rule " + escape_controls(part.name));
        return;
      case Definition::Kind::kView:
        if (stores || how.deletes) follow_to_base_tables(part, how);
        return;
      case Definition::Kind::kRoutine:
      case Definition::Kind::kType:
      case Definition::Kind::kDomainCheck:
        return;  // follow_name() reads them
    }
  }

  [[nodiscard]] bool has_assigned_input(const Definition& column) const {
    const auto is_assigned = [this](const std::string& name) { return reach_.assigned.contains(name); };
    return std::ranges::any_of(names_in(dialect_, column.text), is_assigned) ||
           intersects(references_with(dialect_, "", column).words, reach_.assigned);
  }

  [[nodiscard]] bool uses(const Definition& column, RowChanges how) const {
    return how.inserts || reach_.all_columns || reach_.columns.contains(column.name);
  }

  void follow_trigger(const Definition& trigger) {
    if (!is_new(&trigger)) return;
    reach_.objects.insert(trigger.name);
    read_code(trigger.text, trigger, true);
    if (trigger.function.empty()) return;
    reach_.routines.insert(trigger.function);
    const auto is_routine = [](const Definition& one) { return one.kind == Definition::Kind::kRoutine; };
    if (std::ranges::any_of(lookup(graph_.definitions, trigger.function), is_routine)) return;
    note_unknown("trigger " + escape_controls(trigger.name));
  }

  // Without an action, the key only searches the child for rows that forbid the change.
  void follow_to_child(const graph::ForeignKey& key, RowChanges how) {
    using Effect = graph::ForeignKey::Effect;
    const bool rekeys = how.updates && (key.referenced.empty() ? key.on_update != Effect::kNone
                                                               : intersects(key.referenced, reach_.assigned));
    if (!how.deletes && !rekeys) return;
    reach_.relations.insert(key.child);
    reach_.columns.insert(key.columns.begin(), key.columns.end());
    if (how.deletes && key.on_delete == Effect::kDeletes) change(key.child, {.deletes = true});
    if ((how.deletes && key.on_delete == Effect::kSets) || (rekeys && key.on_update == Effect::kSets)) {
      change(key.child, {.updates = true});
      assign(key.columns);
    }
  }

  const DependencyGraph& graph_;
  Dialect dialect_;
  Reach reach_;
  std::set<const void*> followed_;  // of graph_
  std::size_t verbs_ = 0;           // the flags that are set in reach_.changed
};

}  // namespace

Reach reach_of(std::string_view statement, const DependencyGraph& definitions) {
  return ReachFinder(definitions).find(statement);
}

bool intersects(const std::set<std::string>& one, const std::set<std::string>& other) {
  return std::ranges::any_of(one, [&](const std::string& name) { return other.contains(name); });
}

}  // namespace syzygy::migration
