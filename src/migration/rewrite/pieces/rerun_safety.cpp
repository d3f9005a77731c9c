#include "migration/rewrite/pieces/rerun_safety.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <vector>

#include "migration/effects/operation_traits.h"
#include "migration/schema/indirect_writes.h"
#include "migration/schema/key_actions.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/own_conditions.h"
#include "migration/sql/uses/references.h"
#include "migration/sql/uses/second_run.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration::recipes {
namespace {

constexpr const char* kBuildsOnFirstRun = "it reads a column that it assigns, so a second run would build on the first";
constexpr int kIndirectionDepthMax = 8;  // of views and routines within each other

// What one run changes. Names are without their schemas.
struct FirstRun {
  std::set<std::string> tables;                        // its own, and all of those below
  std::set<std::string> own_partitions;                // see tables_sharing_rows()
  std::map<std::string, CascadingReference> cascades;  // see deletes_nothing_more()
  std::set<std::string> changed_indirectly;  // other tables that triggers write, and those that share changed rows
  std::set<std::string> derived_columns;     // those that triggers, keys or expressions set
  std::set<std::string> set_in_other_rows;   // those of them that may change in rows that it does not select
};

void add_changed_table(const ObjectName& table, const Schema& schema, FirstRun& run) {
  if (run.tables.insert(table.name).second) run.changed_indirectly.merge(tables_sharing_rows(schema, table));
}

void add_trigger_write(const WriteTarget& target, const Action& change, const Schema& schema, FirstRun& run) {
  const bool writes_own_table = target.table.name == change.object.name;
  if (target.table.name.empty()) run.derived_columns.insert(target.assigned.begin(), target.assigned.end());
  const bool reaches_own_rows = writes_own_table || run.own_partitions.contains(target.table.name);
  if (reaches_own_rows && !target.assigned.empty()) {
    run.set_in_other_rows.insert(target.assigned.begin(), target.assigned.end());
    run.set_in_other_rows.merge(generated_columns(schema, change.object));
  }
  const bool is_own_update = writes_own_table && !target.inserts && (change.is<op::Update>() || !target.deletes);
  if (target.table.name.empty() || is_own_update) return;
  run.changed_indirectly.insert(target.table.name);
  add_changed_table(target.table, schema, run);
}

void add_key_action(const KeyAction& action, const Action& change, const SqlReferences& references,
                    const Schema& schema, FirstRun& run) {
  const KnownConstraint& key = *action.key;
  const ObjectName& child = action.child->name;
  const bool has_own_rows = same_object(child, change.object) || run.own_partitions.contains(child.name);
  const bool clears = action.on_delete && key.on_delete == "SET NULL" && !has_own_rows;
  const std::vector<std::string>& referenced = key.definition.target_columns;
  const bool is_only_reference = same_object(key.other, change.object) && key.columns.size() == 1 &&
                                 referenced.size() == 1 && !run.cascades.contains(child.name);
  CascadingReference& reference = run.cascades[child.name];
  reference.column = is_only_reference ? key.columns.front() : "";
  reference.referenced = is_only_reference ? referenced.front() : "";
  if (clears) reference.cleared.insert(key.columns.begin(), key.columns.end());
  // The columns of a table that the statement does not read may have the names of those that it does.
  const bool is_visible = has_own_rows || std::ranges::count(references.read, child.name, &ObjectName::name) > 0;
  if (is_visible && !action.deletes_child()) {
    if (!clears) run.set_in_other_rows.insert(key.columns.begin(), key.columns.end());
    run.set_in_other_rows.merge(generated_columns(schema, child));
  }
  add_changed_table(child, schema, run);
}

FirstRun first_run_of(const std::string& statement, const Action& change, const Schema& schema) {
  FirstRun run;
  run.tables.insert(change.object.name);
  run.changed_indirectly = run.own_partitions = tables_sharing_rows(schema, change.object);
  const bool deletes = change.is<op::Delete>();
  const std::set<std::string> assigned(columns_of(change).begin(), columns_of(change).end());
  const SqlReferences references = references_of(Dialect::kPostgres, statement);
  const std::vector<KeyAction> actions =
      deletes ? actions_of_delete(schema, change.object) : actions_of_update(schema, change.object, assigned);
  for (const KeyAction& action : actions) add_key_action(action, change, references, schema, run);
  run.cascades.erase(change.object.name);
  const RowChangeFacts facts{change.object, deletes, assigned, references, actions};
  for (const IndirectWrite& write : indirect_writes(facts, schema, schema.triggers()))
    add_trigger_write(write.target, change, schema, run);
  run.tables.insert(run.changed_indirectly.begin(), run.changed_indirectly.end());
  run.derived_columns.insert(run.set_in_other_rows.begin(), run.set_in_other_rows.end());
  if (!deletes) run.derived_columns.merge(generated_columns(schema, change.object));
  return run;
}

// Whether a view or a routine of the migrations may read one of the changed tables.
bool hides_changed_table(const ObjectName& object, const FirstRun& run, const Schema& schema, int depth = 0) {
  const auto leads_to_one = [&](const ObjectName& used) {
    return (is_relation(used.kind) && run.tables.contains(used.name)) || depth == kIndirectionDepthMax ||
           hides_changed_table(used, run, schema, depth + 1);
  };
  if (object.kind == ObjectKind::kFunction) {
    const std::vector<Action>* const body = schema.body_of(object);
    const auto may_read_one = [&](const Action& inner) {
      return (runs_unknown_code(inner) && !inner.is<op::Call>()) || leads_to_one(inner.object);
    };
    return body != nullptr && std::ranges::any_of(*body, may_read_one);
  }
  const std::vector<ObjectName>* const read =
      schema.kind_of(object) == ObjectKind::kView ? schema.read_by(object) : nullptr;
  return read != nullptr && std::ranges::any_of(*read, leads_to_one);
}

// Describes an object through which the statement may read what it changes, in a way that its text does not show.
std::string indirect_reader(const std::string& statement, const FirstRun& run, const Schema& schema) {
  const std::vector<ObjectName> read = references_of(Dialect::kPostgres, statement).read;
  const Analysis analysis = analyze_statement(Dialect::kPostgres, statement);
  for (const ObjectName& name : analysis.names) {
    const bool is_read = std::ranges::count(read, name.name, &ObjectName::name) > 0;
    const bool is_written = is_read && run.changed_indirectly.contains(name.name);
    if (is_written || ((is_read || name.kind == ObjectKind::kFunction) && hides_changed_table(name, run, schema)))
      return describe(ObjectName{schema.kind_of(name), name.schema, name.name});
  }
  return {};
}

// As in SET n = map.new FROM map WHERE n = map.old, where one row's result may be another's input.
bool maps_own_values(const std::string& statement, const UpdateText& update) {
  if (!update.condition_reads_assigned || !migration::begins_with(Dialect::kPostgres, update.tail, {"FROM"}))
    return false;
  // A test that the row lacks its new value is the only one that is known to be harmless.
  const bool skips_finished = find_keyword(Dialect::kPostgres, update.condition, "DISTINCT") != std::string::npos ||
                              update.condition.contains("<>") || update.condition.contains("!=");
  return std::ranges::any_of(update.assignments, [&](const UpdateText::Assignment& assignment) {
    const bool is_literal = names_in(Dialect::kPostgres, assignment.value).empty();
    return !is_literal && (!skips_finished || !equated_columns(statement, assignment.column).empty());
  });
}

bool updates_nothing_more(const std::string& statement, const Action& change, const UpdateText& update,
                          const FirstRun& run) {
  static constexpr std::array<std::string_view, 9> kIdempotent = {"abs",   "btrim",  "coalesce", "greatest", "least",
                                                                  "lower", "nullif", "trim",     "upper"};
  const std::vector<std::string> derived(run.derived_columns.begin(), run.derived_columns.end());
  // The second run of an UPDATE with WHERE c IS NULL skips the rows that the first has filled.
  const auto settles = [&](const UpdateText::Assignment& assignment) {
    if (assignment.reads_assigned) return std::ranges::count(kIdempotent, assignment.wrapper) > 0;
    return !update.null_columns.empty() || !has_any_name(assignment.value, derived);
  };
  std::set<std::string> changed = run.derived_columns;
  changed.insert(columns_of(change).begin(), columns_of(change).end());
  const SqlReferences references = references_of(Dialect::kPostgres, statement);
  // As in snapshot = to_jsonb(t).
  const bool reads_whole_rows =
      !references.changed_row.empty() ||
      (references.whole_rows && std::ranges::count(references.read, change.object.name, &ObjectName::name) > 0);
  return std::ranges::all_of(update.assignments, settles) && !reads_whole_rows &&
         !reads_in_other_rows(statement, changed) && !maps_own_values(statement, update);
}

}  // namespace

std::string why_not_rerunnable(const std::string& statement, const Action& change,
                               const std::optional<UpdateText>& update, const Schema& schema) {
  const FirstRun run = first_run_of(statement, change, schema);
  if (const std::string reader = indirect_reader(statement, run, schema); !reader.empty())
    return "it may change the result of " + reader + ", which it uses, so a second run could change further rows";
  const std::vector<std::string> set_elsewhere(run.set_in_other_rows.begin(), run.set_in_other_rows.end());
  if (!change.is<op::Delete>()) {
    if (!update || !updates_nothing_more(statement, change, *update, run)) return kBuildsOnFirstRun;
    if (!has_any_name(update->tail, set_elsewhere)) return {};
    return "its triggers or foreign keys change what its condition reads, so a second run could change further rows";
  }
  if (deletes_nothing_more(statement, run.cascades) && !has_any_name(statement, set_elsewhere)) return {};
  return "the rows that it selects depend on rows that it deletes, so a second run could delete further rows";
}

}  // namespace syzygy::migration::recipes
