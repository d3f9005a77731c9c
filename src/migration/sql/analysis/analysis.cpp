#include "migration/sql/analysis.h"

#include <algorithm>

#include "migration/sql/analysis/clauses.h"
#include "migration/sql/analysis/readers.h"
#include "migration/sql/analysis/script_analysis.h"
#include "migration/sql/text/keywords.h"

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
    if (action->is<op::DropColumn, op::DropConstraint, op::DropNotNull, op::DropDefault>()) return 0;
    if (action->is<op::AlterColumnType>()) return 1;
    if (action->is<op::AddColumn>()) return 2;
    return action->is<op::ValidateConstraint>() ? 4 : 3;  // a validation runs under the strongest lock of the others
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
  return has_keyword_at(dialect, statement, 0, {"SET", "RESET"}) ||
         (has_keyword_at(dialect, statement, 0, {"SELECT"}) &&
          analysis.actions.back().is<op::Session>());  // set_config()
}

}  // namespace syzygy::migration
