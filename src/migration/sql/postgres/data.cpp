// Statements that read and write rows, and calls of arbitrary code.
#include <set>

#include "migration/sql/builtins.h"
#include "migration/sql/postgres/columns.h"
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/rows.h"

namespace syzygy::migration::postgres {
namespace {

// Whether the function only computes a value or affects a session or sequence. Any other function may do anything.
bool is_harmless_function(const JsonValue& call) {
  const JsonValue& names = list(call, "funcname");
  return is_builtin(names) && volatility_of(view_of(names.back())).has_value();
}

// SELECT or VALUES, including its WITH clause: records what it writes and any unknown functions that it calls.
void read_query(const JsonValue& node, Analysis& analysis) {
  if (const auto& into = child(node, "intoClause"); !into.empty()) {
    Action action = act(ActionKind::kCreate, relation(child(into, "rel")));
    action.temporary = is_temporary(child(into, "rel"));
    action.part = given_twice(node, list(into, "colNames"));
    take_rows(node, action);
    analysis.actions.push_back(std::move(action));
  }
  add_inner_changes(node, analysis);
  const bool writes = !analysis.actions.empty();
  std::set<std::string> called;
  ActionDetail detail = ActionDetail::kNone;
  node.walk([&](std::string_view key, const JsonValue& found) {
    if (key != "FuncCall") return true;
    const ObjectName function = qualified(list(found, "funcname"), ObjectKind::kFunction);
    if (function.name == "pg_advisory_unlock_all") analysis.frees_session_locks = true;
    if (function.name == "nextval" || function.name == "setval") detail = ActionDetail::kMovesSequence;
    if (!writes && !is_harmless_function(found) && called.insert(function.schema + '\n' + function.name).second) {
      analysis.actions.push_back(act(ActionKind::kOpaque, function, ActionDetail::kCallsFunction));
    }
    return true;
  });
  if (!analysis.actions.empty()) return;
  analysis.actions.push_back(act(ActionKind::kSelect, {}, detail));
  take_rows(node, analysis.actions.back());
  for (const auto& target : list(node, "targetList")) {
    add_setting(child(child(child(target, "ResTarget"), "val"), "FuncCall"), analysis);
  }
}

// Action::computed_from of an UPDATE: the columns that it reads, and "" for another relation or an unknown function.
std::vector<std::string> inputs_of_update(const JsonValue& update) {
  std::set<std::string> columns;
  update.walk([&](std::string_view key, const JsonValue& found) {
    if (key == "RangeVar" || (key == "FuncCall" && !is_harmless_function(found))) columns.insert("");
    if (key == "ColumnRef" && !list(found, "fields").empty()) columns.insert(string_of(list(found, "fields").back()));
    return true;
  });
  return {columns.begin(), columns.end()};
}

template <ActionKind kind>
void read_change(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(act(kind, relation(child(node, "relation"))));
  Action& change = analysis.actions.back();
  change.part = assigned_twice(list(node, kind == ActionKind::kInsert ? "cols" : "targetList"));
  if (change.part.empty()) change.part = assigned_twice(list(child(node, "onConflictClause"), "targetList"));
  for (const auto& when : list(node, "mergeWhenClauses")) {
    if (change.part.empty()) change.part = assigned_twice(list(child(when, "MergeWhenClause"), "targetList"));
  }
  if (kind == ActionKind::kInsert) take_rows(child(child(node, "selectStmt"), "SelectStmt"), change);
  for (const auto& from : list(child(child(node, "selectStmt"), "SelectStmt"), "fromClause")) {
    if (relation(child(from, "RangeVar")) == change.object) change.detail = ActionDetail::kInsertsFromItself;
  }
  const bool overwrites = view(child(node, "onConflictClause"), "action") == "ONCONFLICT_UPDATE";
  if (child(child(node, "selectStmt"), "SelectStmt").contains("valuesLists") && !change.reads_rows && !overwrites) {
    change.detail = ActionDetail::kInsertsValues;
  }
  const bool alone = !node.contains("fromClause") && !node.contains("usingClause") && !node.contains("joinCondition");
  if (!alone) change.reads_rows = true;
  if (kind != ActionKind::kInsert && alone) change.found_by = found_by(child(node, "whereClause"));
  change.whole_table =
      (kind == ActionKind::kUpdate || kind == ActionKind::kDelete) && !node.contains("whereClause") && alone;
  if (kind != ActionKind::kInsert) change.filtered_by = filtered_by(node);
  if (kind == ActionKind::kUpdate) {
    change.computed_from = inputs_of_update(node);
    change.fills_nulls = null_filled_by(node);
    for (const auto& target : list(node, "targetList")) {
      change.columns.push_back(text(child(target, "ResTarget"), "name"));
    }
  }
  add_inner_changes(node, analysis);
}

void read_truncate(const JsonValue& node, Analysis& analysis) {
  for (const auto& item : list(node, "relations")) {
    Action action = act(ActionKind::kTruncate, relation(child(item, "RangeVar")));
    action.cascade = text(node, "behavior") == "DROP_CASCADE";
    action.position = analysis.actions.size();
    analysis.actions.push_back(std::move(action));
  }
}

void read_copy(const JsonValue& node, Analysis& analysis) {
  analysis.actions.push_back(
      act(flag(node, "is_from") ? ActionKind::kInsert : ActionKind::kSelect, relation(child(node, "relation"))));
  add_inner_changes(node, analysis);
}

void read_explain(const JsonValue& node, Analysis& analysis) {
  if (has_option(list(node, "options"), "analyze")) {
    read_statement(child(node, "query"), analysis);
  } else {
    analysis.actions.push_back(act(ActionKind::kSession));
  }
}

void opaque(const JsonValue& node, Analysis& analysis) {
  ObjectName procedure = qualified(list(child(node, "funccall"), "funcname"), ObjectKind::kFunction);
  const std::string name = procedure.name;
  analysis.actions.push_back(act(ActionKind::kOpaque, name.empty() ? ObjectName{} : std::move(procedure),
                                 name.empty() ? ActionDetail::kRunsBlock : ActionDetail::kCallsProcedure));
}

}  // namespace

void add_inner_changes(const JsonValue& node, Analysis& analysis) {
  node.walk([&](std::string_view key, const JsonValue& found) {
    if (key != "InsertStmt" && key != "UpdateStmt" && key != "DeleteStmt" && key != "MergeStmt") return true;
    const ActionKind kind = key == "InsertStmt"   ? ActionKind::kInsert
                            : key == "DeleteStmt" ? ActionKind::kDelete
                                                  : ActionKind::kUpdate;
    analysis.actions.push_back(act(kind, relation(child(found, "relation"))));
    analysis.actions.back().whole_table =
        kind == ActionKind::kDelete && !found.contains("whereClause") && !found.contains("usingClause");
    return true;
  });
}

Family data() {
  using A = ActionKind;
  return {
      {"InsertStmt", read_change<A::kInsert>},
      {"UpdateStmt", read_change<A::kUpdate>},
      {"DeleteStmt", read_change<A::kDelete>},
      {"MergeStmt", read_change<A::kUpdate>},
      {"TruncateStmt", read_truncate},
      {"CopyStmt", read_copy},
      {"SelectStmt", read_query},
      {"ReturnStmt", read_query},
      {"ExplainStmt", read_explain},
      {"DoStmt", opaque},
      {"CallStmt", opaque},
      {"ExecuteStmt", opaque},
  };
}

}  // namespace syzygy::migration::postgres
