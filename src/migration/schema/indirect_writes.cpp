#include "migration/schema/indirect_writes.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/trigger_text.h"

namespace syzygy::migration {
namespace {

// The bodies of the routines that the caller calls, at any depth.
std::vector<std::string> called_bodies(const SqlReferences& caller, const KnownTriggers& triggers) {
  std::vector<std::string> bodies;
  std::set<std::string> seen;
  const auto add_calls_of = [&](const SqlReferences& references) {
    for (const std::string& routine : references.functions) {
      if (seen.insert(routine).second) bodies.push_back(triggers.body_of(routine));
    }
  };
  add_calls_of(caller);
  for (std::size_t read = 0; read < bodies.size();) add_calls_of(references_of(Dialect::kPostgres, bodies[read++]));
  return bodies;
}

// As in WHERE id = OLD.cart_id or WHERE c.id = coalesce(NEW.cart_id, OLD.cart_id), in a trigger of the key's table.
bool writes_only_own_parent(const std::string& code, const WriteTarget& write, const KnownConstraint& key) {
  const std::vector<std::string>& referenced = key.definition.target_columns;
  if (write.inserts || key.on_delete == "SET DEFAULT" || key.columns.size() != 1 || referenced.size() != 1)
    return false;
  return names_equated_by(code, write) ==
         EquatedNames{.of_trigger_row = {key.columns.front()}, .others = {referenced.front()}};
}

bool may_read_tables(const std::string& body) {
  return !references_of(Dialect::kPostgres, with_implied_selects(body)).read.empty() ||
         find_keyword(Dialect::kPostgres, body, "EXECUTE") != std::string::npos;
}

// Whether the statement reads tables through a view or a routine, which may use any of their columns.
bool hides_reads(const SqlReferences& references, const Schema& schema, const KnownTriggers& triggers) {
  const auto is_view = [&](const ObjectName& relation) { return schema.kind_of(relation) == ObjectKind::kView; };
  return std::ranges::any_of(references.read, is_view) ||
         std::ranges::any_of(called_bodies(references, triggers), may_read_tables);
}

WriteTarget write_of(const KeyAction& action) {
  if (action.deletes_child()) return {.table = action.child->name, .deletes = true};
  return {.table = action.child->name, .updates = true, .assigned = action.key->columns};
}

class IndirectWriteSearch {
 public:
  IndirectWriteSearch(const RowChangeFacts& change, const Schema& schema, const KnownTriggers& triggers)
      : change_(change),
        schema_(schema),
        triggers_(triggers),
        hides_reads_(hides_reads(change.references, schema, triggers)) {}

  // `own` changes only rows that the statement selects.
  void add_own_triggers(const WriteTarget& own) {
    for (const KnownTrigger* trigger : fired_by(own)) {
      if (!own_triggers_.insert(trigger).second) continue;
      for (const WriteTarget& write : write_targets(Dialect::kPostgres, trigger->code)) {
        writes_.push_back({.trigger = trigger->name, .target = write, .is_direct = true});
        if (updates_own_row(*trigger, write)) {
          writes_.back().target.table = change_.table;  // it may name the partitioned table
          add_own_triggers(write);
          add_key_actions(*trigger, write);
        } else if (!write.table.name.empty()) {
          if (!write.assigned.empty()) note(*trigger, write);  // it may change a generated column of another row
          follow(*trigger, write);
        }
      }
      add_called_routines(*trigger);
    }
  }

  void add_triggers_of(const KeyAction& action) {
    add_triggers_fired_by(write_of(action), action.on_delete ? action.key : nullptr);
  }

  std::vector<IndirectWrite> writes() && { return std::move(writes_); }

 private:
  // Whether it is the statement's table, or the parent of that partition.
  [[nodiscard]] bool has_own_rows(const ObjectName& table) const {
    const KnownTable* const own = schema_.find_table(change_.table);
    return same_object(table, change_.table) || (own != nullptr && same_object(table, own->parent));
  }

  // As in UPDATE posts SET search = ... WHERE id = NEW.id, in an update trigger of posts.
  [[nodiscard]] bool updates_own_row(const KnownTrigger& trigger, const WriteTarget& write) const {
    if (change_.deletes || write.inserts || write.deletes || !has_own_rows(write.table)) return false;
    const KnownConstraint* const key = schema_.primary_key_of(write.table);
    if (key == nullptr || key->columns.size() != 1) return false;
    const std::set<std::string> column = {key->columns.front()};
    return names_equated_by(trigger.code, write) == EquatedNames{.of_trigger_row = column, .others = column};
  }

  [[nodiscard]] bool fires(const op::CreateTrigger& trigger, const WriteTarget& write) const {
    if ((write.inserts && trigger.fires_on_insert) || (write.deletes && trigger.fires_on_delete)) return true;
    if (!write.updates || !trigger.fires_on_update) return false;
    if (trigger.fires_on_update->empty() || write.assigned.empty()) return true;
    const std::set<std::string> generated = generated_columns(schema_, write.table);
    return std::ranges::any_of(*trigger.fires_on_update, [&](const std::string& column) {
      return std::ranges::count(write.assigned, column) > 0 || generated.contains(column);
    });
  }

  [[nodiscard]] std::vector<const KnownTrigger*> fired_by(const WriteTarget& write) const {
    std::vector<const KnownTrigger*> fired = triggers_in_effect(schema_, triggers_, write.table);
    std::erase_if(fired, [&](const KnownTrigger* trigger) { return !fires(trigger->definition, write); });
    return fired;
  }

  // `to_deleted_row` is the key by which the trigger's row refers to one that is being deleted, or null.
  void add_trigger(const KnownTrigger& trigger, const KnownConstraint* to_deleted_row) {
    if (!seen_.emplace(&trigger, to_deleted_row).second) return;
    for (WriteTarget& write : write_targets(Dialect::kPostgres, trigger.code)) {
      const bool finds_no_row = to_deleted_row != nullptr && write.table.name == to_deleted_row->other.name &&
                                writes_only_own_parent(trigger.code, write, *to_deleted_row);
      if (write.form == WriteTarget::Form::kTriggerRow) write.table = trigger.table;
      if (!finds_no_row) add(trigger, write);
    }
    add_called_routines(trigger);
  }

  void add_called_routines(const KnownTrigger& trigger) {
    for (const std::string& body : called_bodies(references_of(Dialect::kPostgres, trigger.code), triggers_)) {
      for (const WriteTarget& write : write_targets(Dialect::kPostgres, body)) add(trigger, write);
    }
  }

  void add(const KnownTrigger& trigger, const WriteTarget& write) {
    if (write.table.name.empty()) return;
    note(trigger, write);
    if (write.form != WriteTarget::Form::kTriggerRow) follow(trigger, write);
  }

  // Adds the triggers and the key actions that a write of `writer` sets off.
  void follow(const KnownTrigger& writer, const WriteTarget& write) {
    if (!followed_.emplace(write.table, write.inserts, write.updates, write.deletes, write.assigned).second) return;
    add_triggers_fired_by(write);
    add_key_actions(writer, write);
  }

  void add_key_actions(const KnownTrigger& writer, const WriteTarget& write) {
    const std::vector<KeyAction> actions =
        write.deletes ? actions_of_delete(schema_, write.table)
                      : actions_of_update(schema_, write.table, {write.assigned.begin(), write.assigned.end()});
    for (const KeyAction& action : actions) {
      note(writer, write_of(action));
      add_triggers_of(action);
    }
  }

  void add_triggers_fired_by(const WriteTarget& write, const KnownConstraint* to_deleted_row = nullptr) {
    for (const KnownTrigger* trigger : fired_by(write)) add_trigger(*trigger, to_deleted_row);
  }

  void note(const KnownTrigger& trigger, const WriteTarget& write) {
    if (may_notice(write)) writes_.push_back({.trigger = trigger.name, .target = write});
  }

  [[nodiscard]] bool may_notice(const WriteTarget& write) const {
    const SqlReferences& references = change_.references;
    const bool names_table = write.table.name == change_.table.name ||
                             std::ranges::count(references.read, write.table.name, &ObjectName::name) > 0;
    const bool shows_columns = names_table && !hides_reads_ && !references.whole_rows && references.changed_row.empty();
    const auto is_used = [&](const std::string& column) { return references.words.contains(column); };
    return !shows_columns || write.inserts || write.deletes || std::ranges::any_of(write.assigned, is_used) ||
           std::ranges::any_of(generated_columns(schema_, write.table), is_used);
  }

  const RowChangeFacts& change_;
  const Schema& schema_;
  const KnownTriggers& triggers_;
  bool hides_reads_;
  std::set<const KnownTrigger*> own_triggers_;
  std::set<std::pair<const KnownTrigger*, const KnownConstraint*>> seen_;
  std::set<std::tuple<ObjectName, bool, bool, bool, std::vector<std::string>>> followed_;
  std::vector<IndirectWrite> writes_;
};

}  // namespace

std::vector<IndirectWrite> indirect_writes(const RowChangeFacts& change, const Schema& schema,
                                           const KnownTriggers& triggers) {
  IndirectWriteSearch search(change, schema, triggers);
  search.add_own_triggers({.table = change.table,
                           .updates = !change.deletes,
                           .deletes = change.deletes,
                           .assigned = {change.assigned.begin(), change.assigned.end()}});
  for (const KeyAction& action : change.key_actions) search.add_triggers_of(action);
  return std::move(search).writes();
}

std::vector<const KnownTrigger*> triggers_in_effect(const Schema& schema, const KnownTriggers& triggers,
                                                    const ObjectName& table) {
  std::vector<const KnownTrigger*> found;
  for (const ObjectName& part : tables_with_rows_of(schema, table)) {
    for (const KnownTrigger* trigger : triggers.of(part)) {
      // A statement trigger fires only for the table that the statement names.
      const bool is_reached = trigger->definition.for_each_row || part == table;
      if (is_reached && trigger->fires_for_application() && !is_split_helper(trigger->name)) found.push_back(trigger);
    }
  }
  return found;
}

std::set<std::string> generated_columns(const Schema& schema, const ObjectName& table) {
  std::set<std::string> generated;
  if (const KnownTable* const known = schema.find_table(table)) {
    for (const auto& [name, column] : known->columns) {
      if (column.generated) generated.insert(name);
    }
  }
  return generated;
}

std::set<std::string> tables_sharing_rows(const Schema& schema, const ObjectName& table) {
  std::set<std::string> names;
  for (const ObjectName& other : tables_with_rows_of(schema, table)) {
    if (other != table) names.insert(other.name);
  }
  return names;
}

}  // namespace syzygy::migration
