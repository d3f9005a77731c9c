#include "migration/schema/indirect_writes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

// The bodies of the routines that the code calls, at any depth.
std::vector<std::string> called_bodies(const std::string& code, const KnownTriggers& triggers) {
  std::vector<std::string> bodies;
  std::set<std::string> seen;
  const auto add_calls_of = [&](const std::string& caller) {
    const std::set<std::string> called = references_of(Dialect::kPostgres, caller).functions;
    for (const std::string& routine : called) {
      if (seen.insert(routine).second) bodies.push_back(triggers.body_of(routine));
    }
  };
  add_calls_of(code);
  for (std::size_t read = 0; read < bodies.size();) add_calls_of(bodies[read++]);
  return bodies;
}

// As in WHERE id = OLD.cart_id or WHERE c.id = coalesce(NEW.cart_id, OLD.cart_id), in a trigger of the key's table.
bool writes_only_own_parent(const std::string& code, const WriteTarget& write, const KnownConstraint& key) {
  if (write.inserts || key.columns.size() != 1 || key.definition.target_columns.size() != 1) return false;
  const TokenList tokens(Dialect::kPostgres, code);
  std::set<std::string> compared;  // the names in the statement's own WHERE, without their qualifiers
  std::string signs;
  bool in_condition = false;
  int depth = 0;
  for (std::size_t i = write.token; i < tokens.size() && tokens[i].text != ";"; ++i) {
    depth += tokens.nesting(i);
    if (!in_condition) {
      in_condition = depth == 0 && tokens.is_any(i, {"WHERE"});
    } else if (!tokens.is_name(i)) {
      if (tokens[i].text.find_first_not_of("(),.") != std::string_view::npos) signs += tokens[i].text;
    } else if (tokens[i + 1].text != "." && !tokens.is_any(i, {"COALESCE"})) {
      compared.insert(tokens.name(i));
    }
  }
  return signs == "=" && compared == std::set{key.columns.front(), key.definition.target_columns.front()};
}

bool may_notice(const RowChangeFacts& change, const WriteTarget& write) {
  if (write.table.name.empty()) return false;
  const SqlReferences& references = change.references;
  const bool names_table = write.table.name == change.table.name ||
                           std::ranges::count(references.read, write.table.name, &ObjectName::name) > 0;
  const auto is_used = [&](const std::string& column) { return references.words.contains(column); };
  return !names_table || write.inserts || write.deletes || references.whole_rows || !references.changed_row.empty() ||
         std::ranges::any_of(write.assigned, is_used);
}

class IndirectWriteSearch {
 public:
  IndirectWriteSearch(const RowChangeFacts& change, const KnownTriggers& triggers)
      : change_(change), triggers_(triggers) {}

  void add_own_triggers() {
    for (const KnownTrigger* trigger : fired_on(change_.table, change_.deletes)) add_called_routines(*trigger);
  }

  void add_triggers_of(const KeyAction& action) {
    const bool parent_is_deleted = action.on_delete && same_object(action.key->other, change_.table);
    for (const KnownTrigger* trigger : fired_on(action.child->name, action.deletes_child())) {
      for (WriteTarget& write : write_targets(Dialect::kPostgres, trigger->code)) {
        const bool finds_no_row = parent_is_deleted && write.table.name == change_.table.name &&
                                  writes_only_own_parent(trigger->code, write, *action.key);
        if (!finds_no_row) add(*trigger, std::move(write));
      }
      add_called_routines(*trigger);
    }
  }

  std::vector<IndirectWrite> writes() && { return std::move(writes_); }

 private:
  [[nodiscard]] std::vector<const KnownTrigger*> fired_on(const ObjectName& table, bool deletes) const {
    std::vector<const KnownTrigger*> fired = triggers_.of(table);
    std::erase_if(fired, [&](const KnownTrigger* trigger) {
      const op::CreateTrigger& events = trigger->definition;
      const bool has_event = deletes ? events.fires_on_delete : events.fires_on_update.has_value();
      return !has_event || !trigger->fires_for_application() || is_split_helper(trigger->name);
    });
    return fired;
  }

  void add_called_routines(const KnownTrigger& trigger) {
    for (const std::string& body : called_bodies(trigger.code, triggers_)) {
      for (WriteTarget& write : write_targets(Dialect::kPostgres, body)) add(trigger, std::move(write));
    }
  }

  void add(const KnownTrigger& trigger, WriteTarget write) {
    if (may_notice(change_, write)) writes_.push_back({.trigger = trigger.name, .target = std::move(write)});
  }

  const RowChangeFacts& change_;
  const KnownTriggers& triggers_;
  std::vector<IndirectWrite> writes_;
};

}  // namespace

std::vector<IndirectWrite> indirect_writes(const RowChangeFacts& change, const KnownTriggers& triggers) {
  IndirectWriteSearch search(change, triggers);
  search.add_own_triggers();
  for (const KeyAction& action : change.key_actions) search.add_triggers_of(action);
  return std::move(search).writes();
}

}  // namespace syzygy::migration
