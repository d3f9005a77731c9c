#include "migration/sql/analysis.h"

#include <algorithm>

#include "base/escaping.h"
#include "migration/sql/clauses.h"
#include "migration/sql/lexer.h"
#include "migration/sql/readers.h"
#include "migration/sql/script_analysis.h"

namespace syzygy::migration {

Analysis analyze_statement(Dialect dialect, std::string_view statement) {
  return dialect == Dialect::kPostgres ? read_postgres(statement) : read_sqlite(statement);
}

std::vector<Analysis> analyze_statements(Dialect dialect, const std::vector<Statement>& statements) {
  if (dialect == Dialect::kPostgres) return read_postgres(statements);
  std::vector<Analysis> analyses;
  analyses.reserve(statements.size());
  for (const Statement& statement : statements) analyses.push_back(read_sqlite(statement.text));
  return analyses;
}

std::vector<const Action*> in_order(const Analysis& analysis) {
  std::vector<const Action*> actions;
  actions.reserve(analysis.actions.size());
  for (const Action& action : analysis.actions) actions.push_back(&action);
  if (!analysis.alters_table || actions.size() < 2) return actions;
  const auto pass = [](const Action* action) {
    switch (action->kind) {
      case ActionKind::kDropColumn:
      case ActionKind::kDropConstraint:
      case ActionKind::kDropNotNull:
      case ActionKind::kDropDefault:
        return 0;
      case ActionKind::kAlterColumnType:
        return 1;
      case ActionKind::kAddColumn:
        return 2;
      case ActionKind::kValidateConstraint:  // under the strongest lock of all the others
        return 4;
      default:
        return 3;
    }
  };
  std::ranges::sort(actions, [&](const Action* a, const Action* b) {
    return pass(a) != pass(b) ? pass(a) < pass(b) : a->position < b->position;
  });
  return actions;
}

std::size_t offset_of(Dialect dialect, std::string_view statement, const Action& action) {
  return Clauses(dialect, statement).begin_of(action);
}

bool is_setting(Dialect dialect, std::string_view statement, const Analysis& analysis) {
  Lexer lexer(dialect, statement);
  const auto word = lexer.next_visible();
  return word && (word->is("SET") || word->is("RESET") ||
                  (word->is("SELECT") && analysis.actions.back().kind == ActionKind::kSession));  // set_config()
}

bool is_temporary(const Action& action) {
  const bool creates = action.kind == ActionKind::kCreate || action.kind == ActionKind::kReplace;
  return creates &&
         (action.temporary || (action.object.kind == ObjectKind::kFunction && action.object.schema == "pg_temp"));
}

bool is_of_catalogue(const ObjectName& relation) {
  return relation.schema == "information_schema" || relation.name.starts_with("pg_");
}

std::string_view to_string(ObjectKind kind) {
  switch (kind) {
    case ObjectKind::kTable:
      return "table";
    case ObjectKind::kView:
      return "view";
    case ObjectKind::kMaterializedView:
      return "materialized view";
    case ObjectKind::kIndex:
      return "index";
    case ObjectKind::kSequence:
      return "sequence";
    case ObjectKind::kSchema:
      return "schema";
    case ObjectKind::kType:
      return "type";
    case ObjectKind::kDomain:
      return "domain";
    case ObjectKind::kFunction:
      return "function";
    case ObjectKind::kTrigger:
      return "trigger";
    case ObjectKind::kPolicy:
      return "policy";
    case ObjectKind::kRule:
      return "rule";
    case ObjectKind::kExtension:
      return "extension";
    case ObjectKind::kDatabase:
      return "database";
    case ObjectKind::kRole:
      return "role";
    case ObjectKind::kNone:
    case ObjectKind::kOther:
      break;
  }
  return "object";
}

std::string describe(const ObjectName& object) {
  const std::string_view kind = to_string(object.kind);
  std::string text;
  text.reserve(kind.size() + object.schema.size() + object.name.size() + 2);
  text += kind;
  if (!object.name.empty()) {
    text += ' ';
    if (!object.schema.empty()) (text += object.schema) += '.';
    text += object.name;
  }
  return shown(text);
}

}  // namespace syzygy::migration
