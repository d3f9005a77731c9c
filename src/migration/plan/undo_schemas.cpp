#include "migration/plan/undo_schemas.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "migration/schema/replay.h"
#include "migration/source/released_steps.h"

namespace syzygy::migration {
namespace {

std::vector<Statement> postgres_statements(std::string_view sql) {
  return split_statements(Dialect::kPostgres, sql, "").value_or(std::vector<Statement>{});
}

// By name, the schemas of the objects that a step uses: "" under the default search path, nullopt if it is not known.
using SchemasByName = std::map<std::string, std::set<std::optional<std::string>>>;

// "" for the default path.
std::optional<std::string> only_schema_of(const std::vector<std::string>& path) {
  if (path.empty() || path == std::vector<std::string>{"$user", "public"}) return "";
  return path.size() == 1 && path.front() != "$user" ? std::optional(path.front()) : std::nullopt;
}

// Empty if the step keeps the default search path.
SchemasByName schemas_in_step(std::string_view step, const Schema& before) {
  SchemasByName schemas;
  bool sets_path = false;
  std::optional<std::string> unresolved = "";  // what a name means that the analysis has left unqualified
  for (const Analysis& analysis : analyses_of(Dialect::kPostgres, postgres_statements(step), before)) {
    for (const Action& action : analysis.actions) {
      if (action.is<op::ResetAll>()) unresolved = "";
      if (sets(action, "search_path")) {
        sets_path = true;
        unresolved = only_schema_of(action.get<op::Set>().search_path);
      }
      const auto note = [&](const ObjectName& object) {
        schemas[object.name].insert(object.schema.empty() ? unresolved : object.schema);
      };
      note(action.object);
      note(action.on);
      if (action.is<op::RenameObject>()) note(name_after(action));
    }
  }
  return sets_path ? schemas : SchemasByName{};
}

// The statements of an undo name their object before anything else that could be mistaken for it, and only a
// validation names it again, after TABLE.
std::string with_schema(std::string statement, const ObjectName& object, const std::string& schema) {
  const std::string lead =
      object.kind == ObjectKind::kTable && statement.contains("ALTER TABLE ") ? "ALTER TABLE " : " ";
  const std::string name = lead + sql_name(object.name);
  for (std::size_t at = statement.find(name); at != std::string::npos; at = statement.find(name, at + name.size())) {
    const std::size_t end = at + name.size();
    if (end < statement.size() && statement[end] != ' ' && statement[end] != '(') continue;
    statement.insert(at + lead.size(), sql_name(schema) + ".");
    if (lead == " ") break;
  }
  return statement;
}

}  // namespace

Undo with_schemas(Undo undo, std::string_view step, const Schema& before) {
  if (undo.sql.empty()) return undo;
  const SchemasByName schemas = schemas_in_step(step, before);
  if (schemas.empty()) return undo;
  std::string sql;
  for (const Statement& statement : postgres_statements(undo.sql)) {
    const Actions actions = analyze_statement(Dialect::kPostgres, statement.text).actions;
    const auto action = std::ranges::find_if(actions, [](const Action& one) { return !one.table().name.empty(); });
    if (action == actions.end() || !action->table().schema.empty()) {
      sql += statement.text + ";\n";
      continue;
    }
    const ObjectName& object = action->table();
    const auto found = schemas.find(object.name);
    const auto schema = found != schemas.end() && found->second.size() == 1 ? *found->second.begin() : std::nullopt;
    if (!schema) return {.obstacle = "sets search_path, so the schema of " + describe(object) + " is not known"};
    sql += (schema->empty() ? statement.text : with_schema(statement.text, object, *schema)) + ";\n";
  }
  undo.sql = std::move(sql);
  return recognized_undo(std::move(undo));
}

std::optional<std::string> older_object_in(const Undo& undo, const Schema& before) {
  for (const Statement& statement : postgres_statements(undo.sql)) {
    const Analysis analysis = analyze_statement(Dialect::kPostgres, statement.text);
    const Action& action = analysis.actions.front();
    if (!action.object.schema.empty()) continue;
    if (action.is<op::Drop>() && action.object.kind == ObjectKind::kIndex && before.exists(action.object))
      return describe(action.object);
    if (action.is<op::DropConstraint>() && before.constraint(action.object, action.part) != nullptr)
      return "constraint " + action.part + " of " + describe(action.object);
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
