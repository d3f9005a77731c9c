#include "migration/sql/editing/column_substitution.h"

#include <algorithm>
#include <utility>

#include "migration/sql/analysis.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

// The columns of an index or constraint begin at its first parenthesis.
std::string substitute_in_definition(std::string_view statement, const std::string& from, const std::string& to) {
  std::string text;
  std::size_t copied = 0;
  bool begun = false;
  Lexer lexer(Dialect::kPostgres, statement);
  Lexeme before;
  for (auto token = lexer.next_visible(); token && !token->is("REFERENCES");) {
    const auto next = lexer.next_visible();
    begun = begun || token->kind == LexemeKind::kOpen;
    const bool is_type = before.text == ":" || before.is("AS") || before.is("COLLATE");
    const bool is_prefix = next && (next->text == "(" || next->text == "." || next->kind == LexemeKind::kString);
    if (begun && !is_type && !is_prefix && spells(Dialect::kPostgres, *token, from)) {
      text.append(statement.substr(copied, token->offset - copied)).append(sql_name(to));
      copied = token->end();
    }
    before = *token;
    token = next;
  }
  return text.append(statement.substr(copied));
}

std::string substitute_subject(std::string_view statement, const Action& action, const std::string& to) {
  const std::size_t begin = offset_of(Dialect::kPostgres, statement, action);
  Lexer lexer(Dialect::kPostgres, statement.substr(begin));
  std::string text(statement);
  while (const auto token = lexer.next_visible()) {
    if (spells(Dialect::kPostgres, *token, action.part))
      return text.replace(begin + token->offset, token->text.size(), sql_name(to));
  }
  return text;
}

bool is_renamed_copy(op::Constraint expected, const op::Constraint& found, const std::string& from,
                     const std::string& to) {
  for (auto* columns : {&expected.columns, &expected.included, &expected.computed_from})
    std::ranges::replace(*columns, from, to);
  return std::ranges::is_permutation(expected.columns, found.columns) && expected.included == found.included &&
         std::ranges::is_permutation(expected.computed_from, found.computed_from) &&
         with_column_renamed(expected.check, from, to) == found.check;
}

}  // namespace

std::optional<std::string> substitute_column(std::string_view statement, const std::string& from,
                                             const std::string& to) {
  const Action original = analyze_statement(Dialect::kPostgres, statement).actions.front();
  const auto* const definition = original.as<op::Constraint>();
  if (definition == nullptr && original.part != from) return std::string(statement);
  std::string text = definition != nullptr ? substitute_in_definition(statement, from, to)
                                           : substitute_subject(statement, original, to);
  const Action result = analyze_statement(Dialect::kPostgres, text).actions.front();
  if (result.operation.index() != original.operation.index() || result.object != original.object) return std::nullopt;
  const bool confirmed =
      definition != nullptr ? is_renamed_copy(*definition, result.get<op::Constraint>(), from, to) : result.part == to;
  return confirmed ? std::optional(std::move(text)) : std::nullopt;
}

std::optional<std::string> substitute_in_body(ConstraintKind kind, const std::optional<std::string>& body,
                                              const std::string& from, const std::string& to) {
  if (!body || kind == ConstraintKind::kForeignKey) return body;
  const std::string head = kind == ConstraintKind::kCheck ? "ALTER TABLE t ADD CHECK " : "CREATE INDEX ON t ";
  auto statement = substitute_column(head + *body, from, to);
  if (statement) statement->erase(0, head.size());
  return statement;
}

std::optional<std::string> without_table_name(const std::optional<std::string>& body, const std::string& table) {
  if (!body || !body->contains('.')) return body;
  std::string text;
  std::size_t copied = 0;
  Lexer lexer(Dialect::kPostgres, *body);
  Lexeme before;
  Lexeme name;
  while (const auto token = lexer.next_visible()) {
    if (token->text == "." && before.text != "." && before.text != ":" && spells(Dialect::kPostgres, name, table)) {
      text.append(*body, copied, name.offset - copied);
      copied = token->end();
    }
    before = std::exchange(name, *token);
  }
  return text.append(*body, copied);
}

}  // namespace syzygy::migration
