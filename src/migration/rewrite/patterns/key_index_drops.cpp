// Removes DROP INDEX IF EXISTS k after DROP CONSTRAINT k, as `supabase db diff` writes them. The index has gone with
// its key, so the drop does nothing in its place. The steps may move it to where the key or its replacement exists,
// and it would fail there, or drop the replacement.
#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rules/common/messages.h"

namespace syzygy::migration {
namespace {

bool drops_index_if_exists(const Action& action) { return action.if_exists && drops(action, ObjectKind::kIndex); }

// `before` is the schema before the action's statement.
bool drops_key(const Action& action, const Schema& before) {
  if (!action.is<op::DropConstraint>()) return false;
  const auto dropped = before.dependent(action.object, action.part);
  return dropped && dropped->is_constraint && dropped->is_unique();
}

// Whether the schema may be wrong about the indexes afterwards: the code is not read, or a DO block may skip it.
bool obscures_indexes(const Action& action, const Analysis& statement) {
  return runs_unknown_code(action) || (statement.is_block && is_relation(action.object.kind));
}

// Follows a file's statements, and knows which indexes have gone with their keys so far.
class GoneIndexes {
 public:
  explicit GoneIndexes(Schema before) : schema_(std::move(before)) {}

  void apply(const Analysis& statement) {
    for (const Action& action : statement.actions) {
      if (drops_key(action, schema_))
        tables_.insert_or_assign(key_of({ObjectKind::kIndex, action.object.schema, action.part}), action.object);
      if (obscures_indexes(action, statement)) tables_.clear();
      if (action.is<op::ResetAll>() || sets(action, "search_path"))
        path_ = action.is<op::Set>() ? action.get<op::Set>().search_path : std::vector<std::string>();
    }
    schema_.apply(statement);
  }

  [[nodiscard]] bool contains(const ObjectName& index) const {
    if (!index.schema.empty() || path_.empty()) return has_gone(index);
    // The history does not list the index of a key, so a search path of several schemas leaves its name unqualified.
    return std::ranges::any_of(path_,
                               [&](const std::string& schema) { return has_gone({index.kind, schema, index.name}); });
  }

  [[nodiscard]] bool may_name_another_schema(const ObjectName& index) const {
    return index.schema.empty() && path_.size() > 1;
  }

 private:
  [[nodiscard]] bool has_gone(const ObjectName& index) const {
    const auto table = tables_.find(key_of(index));
    return table != tables_.end() && !schema_.exists(index) && !schema_.dependent(table->second, index.name);
  }

  Schema schema_;
  std::map<std::string, ObjectName> tables_;  // of the dropped keys, by key_of() their indexes
  std::vector<std::string> path_;             // empty: the default search path
};

// The statement would have dropped an index of that name which no migration shows, such as one from dynamic SQL.
void report_assumptions(const Analysis& drop, const GoneIndexes& gone, PatternReport& report) {
  for (const Action& action : drop.actions) {
    if (!gone.contains(action.object) || !gone.may_name_another_schema(action.object)) continue;
    std::string decision = "index " + action.object.name +
                           " is dropped with its key, so the steps leave out DROP INDEX; they do not drop an index of "
                           "that name in another schema on the search path";
    if (std::ranges::count(report.decisions, decision) == 0) report.decisions.push_back(std::move(decision));
  }
}

Result<bool> remove_key_index_drops(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  if (!any_action(statements, drops_index_if_exists)) return false;
  GoneIndexes gone(draft.schema);
  const auto drops_gone_index = [&](const Restated& statement) {
    return !statement.analysis.is_block && std::ranges::any_of(statement.analysis.actions, [&](const Action& action) {
      return drops_index_if_exists(action) && gone.contains(action.object);
    });
  };
  std::vector<Restated> kept;
  bool changed = false;
  for (const Restated& statement : statements) {
    if (drops_gone_index(statement)) {
      changed = true;
      report_assumptions(statement.analysis, gone, report);
      std::vector<Restated> parts = divided(draft, statement);
      std::erase_if(parts, drops_gone_index);
      if (!parts.empty()) parts.front().chunk.before = statement.chunk.before;  // the comments above the list
      kept.insert(kept.end(), parts.begin(), parts.end());
    } else {
      kept.push_back(statement);
    }
    gone.apply(statement.analysis);
  }
  statements = std::move(kept);
  return changed;
}

}  // namespace

const Pattern kKeyIndexDrops{.purpose = "leave out the drop", .apply = remove_key_index_drops, .removes = true};

}  // namespace syzygy::migration
