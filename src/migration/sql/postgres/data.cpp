// Statements that read and write rows, and calls of arbitrary code.
#include <algorithm>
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
void read_query(const JsonValue& node, Reading& analysis) {
  if (const auto& into = child(node, "intoClause"); !into.empty()) {
    op::SelectInto copy;
    copy.repeated_column = given_twice(node, list(into, "colNames"));
    take_rows(node, RowUse::kStored, copy);
    add(analysis, std::move(copy), relation(child(into, "rel"))).temporary = is_temporary(child(into, "rel"));
  }
  add_inner_changes(node, analysis);
  const bool writes = !analysis.actions.empty();
  std::set<std::string> called;
  op::Select select;
  node.walk([&](std::string_view key, const JsonValue& found) {
    if (key != "FuncCall") return true;
    const ObjectName function = qualified(list(found, "funcname"), ObjectKind::kFunction);
    if (function.name == "pg_advisory_unlock_all") analysis.frees_session_locks = true;
    if (function.name == "nextval" || function.name == "setval") select.moves_sequence = true;
    if (!writes && is_harmless_function(found) && is_rare_builtin(function.name))
      analysis.rare_builtins.push_back(function.name);
    if (!writes && !is_harmless_function(found) && called.insert(function.schema + '\n' + function.name).second) {
      add(analysis, op::Call{}, function);
    }
    return true;
  });
  if (!analysis.actions.empty()) return;
  take_rows(node, RowUse::kReturned, select);
  add(analysis, std::move(select));
  for (const auto& target : list(node, "targetList")) {
    add_setting(child(child(child(target, "ResTarget"), "val"), "FuncCall"), analysis);
  }
}

// See op::Update::inputs.
std::vector<std::string> inputs_of_update(const JsonValue& update) {
  std::set<std::string> columns;
  update.walk([&](std::string_view key, const JsonValue& found) {
    if (key == "RangeVar" || (key == "FuncCall" && !is_harmless_function(found))) columns.insert("");
    if (key == "ColumnRef" && !list(found, "fields").empty()) columns.insert(string_of(list(found, "fields").back()));
    return true;
  });
  return {columns.begin(), columns.end()};
}

// `targets` is the key of the statement's own list of assigned columns.
std::string first_assigned_twice(const JsonValue& node, std::string_view targets) {
  std::string column = assigned_twice(list(node, targets));
  if (column.empty()) column = assigned_twice(list(child(node, "onConflictClause"), "targetList"));
  for (const auto& when : list(node, "mergeWhenClauses")) {
    if (column.empty()) column = assigned_twice(list(child(when, "MergeWhenClause"), "targetList"));
  }
  return column;
}

// Sets `adds_constants` and `skips_existing`.
void read_constants(const JsonValue& node, const ObjectName& table, op::Insert& insert) {
  const std::string_view on_conflict = view(child(node, "onConflictClause"), "action");
  insert.adds_constants = node.contains("selectStmt") && on_conflict != "ONCONFLICT_UPDATE";
  insert.skips_existing = on_conflict == "ONCONFLICT_NOTHING";
  std::set<std::string> queries;  // of its WITH
  for (const JsonValue& query : list(child(node, "withClause"), "ctes"))
    queries.insert(text(child(query, "CommonTableExpr"), "ctename"));
  const auto tests_absence = [&](const JsonValue& condition) {
    if (view(condition, "boolop") != "NOT_EXPR") return false;
    const JsonValue& link = child(list(condition, "args").front(), "SubLink");
    const JsonValue& from = list(child(child(link, "subselect"), "SelectStmt"), "fromClause");
    return view(link, "subLinkType") == "EXISTS_SUBLINK" && from.size() == 1 &&
           relation(child(from.front(), "RangeVar")) == table;
  };
  node.walk([&](std::string_view key, const JsonValue& found) {
    const bool is_test = tests_absence(found);
    insert.skips_existing = insert.skips_existing || is_test;
    if (key == "RangeFunction" || (key == "RangeVar" && !queries.contains(text(found, "relname"))))
      insert.adds_constants = false;
    return !is_test;
  });
}

void read_insert(const JsonValue& node, Reading& analysis) {
  const ObjectName table = relation(child(node, "relation"));
  const auto& select = child(child(node, "selectStmt"), "SelectStmt");
  op::Insert insert;
  insert.repeated_column = first_assigned_twice(node, "cols");
  take_rows(select, RowUse::kStored, insert);
  insert.from_itself = std::ranges::any_of(
      list(select, "fromClause"), [&](const JsonValue& from) { return relation(child(from, "RangeVar")) == table; });
  const bool overwrites = view(child(node, "onConflictClause"), "action") == "ONCONFLICT_UPDATE";
  insert.only_values = select.contains("valuesLists") && !insert.reads_rows && !overwrites;
  read_constants(node, table, insert);
  add(analysis, std::move(insert), table);
  add_inner_changes(node, analysis);
}

op::ChangeRows changed_rows(const JsonValue& node) {
  op::ChangeRows change;
  change.repeated_column = first_assigned_twice(node, "targetList");
  change.reads_rows = node.contains("fromClause") || node.contains("usingClause") || node.contains("joinCondition");
  if (!change.reads_rows) change.found_by = found_by(child(node, "whereClause"));
  change.whole_table = !change.reads_rows && !node.contains("whereClause");
  change.filtered_by = filtered_by(node);
  return change;
}

void read_update(const JsonValue& node, Reading& analysis) {
  op::Update update{changed_rows(node), {}, inputs_of_update(node), null_filled_by(node)};
  for (const auto& target : list(node, "targetList"))
    update.assigned.push_back(text(child(target, "ResTarget"), "name"));
  add(analysis, std::move(update), relation(child(node, "relation")));
  add_inner_changes(node, analysis);
}

void read_delete(const JsonValue& node, Reading& analysis) {
  add(analysis, op::Delete{changed_rows(node)}, relation(child(node, "relation")));
  add_inner_changes(node, analysis);
}

void read_truncate(const JsonValue& node, Reading& analysis) {
  for (const auto& item : list(node, "relations")) {
    Action& action = add(analysis, op::Truncate{}, relation(child(item, "RangeVar")));
    action.cascade = text(node, "behavior") == "DROP_CASCADE";
    action.only = is_only(child(item, "RangeVar"));
    action.position = analysis.actions.size() - 1;
  }
}

void read_copy(const JsonValue& node, Reading& analysis) {
  add(analysis, flag(node, "is_from") ? Operation(op::Insert{}) : op::Select{}, relation(child(node, "relation")));
  add_inner_changes(node, analysis);
}

void read_explain(const JsonValue& node, Reading& analysis) {
  if (has_option(list(node, "options"), "analyze")) {
    read_statement(child(node, "query"), analysis);
  } else {
    add(analysis, op::OtherSession{});
  }
}

void read_call(const JsonValue& node, Reading& analysis) {
  add(analysis, op::Call{{}, true}, qualified(list(child(node, "funccall"), "funcname"), ObjectKind::kFunction));
}

}  // namespace

void add_inner_changes(const JsonValue& node, Reading& analysis) {
  node.walk([&](std::string_view key, const JsonValue& found) {
    if (!key.ends_with("Stmt")) return true;
    const ObjectName table = relation(child(found, "relation"));
    if (key == "InsertStmt") add(analysis, op::Insert{}, table);
    if (key == "UpdateStmt" || key == "MergeStmt") add(analysis, op::Update{}, table);
    if (key == "DeleteStmt") {
      op::Delete deletion;
      deletion.whole_table = !found.contains("whereClause") && !found.contains("usingClause");
      add(analysis, std::move(deletion), table);
    }
    return true;
  });
}

Family data() {
  return {
      {"InsertStmt", read_insert},       {"UpdateStmt", read_update},     {"DeleteStmt", read_delete},
      {"MergeStmt", read_update},        {"TruncateStmt", read_truncate}, {"CopyStmt", read_copy},
      {"SelectStmt", read_query},        {"ReturnStmt", read_query},      {"ExplainStmt", read_explain},
      {"DoStmt", plain<op::HiddenCode>}, {"CallStmt", read_call},         {"ExecuteStmt", plain<op::HiddenCode>},
  };
}

}  // namespace syzygy::migration::postgres
