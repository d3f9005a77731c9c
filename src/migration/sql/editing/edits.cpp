#include "migration/sql/editing/edits.h"

#include <charconv>
#include <utility>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {

std::string without_constants(std::string_view sql) {
  std::string shape;
  Lexer lexer(Dialect::kPostgres, sql);
  while (const auto token = lexer.next_visible()) {
    const bool constant = token->kind == LexemeKind::kString || token->kind == LexemeKind::kNumber;
    shape.append(constant ? "?" : token->text).append(" ");
  }
  return shape;
}

std::string with_literals(std::string_view sql, const std::vector<std::string>& literals) {
  std::string text;
  std::size_t copied = 0;
  Lexer lexer(Dialect::kPostgres, sql);
  while (const auto token = lexer.next_visible()) {
    if (token->text != "$") continue;
    std::size_t number = 0;
    const char* end = std::from_chars(sql.data() + token->end(), sql.data() + sql.size(), number).ptr;
    if (number == 0 || number > literals.size()) continue;
    text.append(sql.substr(copied, token->offset - copied)).append(literals[number - 1]);
    copied = static_cast<std::size_t>(end - sql.data());
  }
  return text.append(sql.substr(copied));
}

std::string with_no_data(const std::string& text) {
  Lexer lexer(Dialect::kPostgres, text);
  Lexeme previous;
  Lexeme last;
  while (const auto token = lexer.next_visible()) previous = std::exchange(last, *token);
  const bool with_data = previous.is("WITH") && last.is("DATA");
  return text.substr(0, with_data ? previous.offset : last.end()) + " WITH NO DATA";
}

std::string in_default_tablespace(std::string_view text) {
  std::string changed;
  std::size_t copied = 0;
  Lexer lexer(Dialect::kPostgres, text);
  while (const auto token = lexer.next_visible()) {
    const auto name = token->is("TABLESPACE") ? lexer.next_visible() : std::nullopt;
    if (!name) continue;
    changed.append(text.substr(copied, name->offset - copied)).append("pg_default");
    copied = name->end();
  }
  return changed.append(text.substr(copied));
}

std::string with_type_name(std::string_view expression, const std::string& from, const std::string& to) {
  std::string text;
  std::size_t copied = 0;
  bool in_type = false;
  Lexer lexer(Dialect::kPostgres, expression);
  for (auto token = lexer.next_visible(); token;) {
    const auto next = lexer.next_visible();
    const bool is_schema = next && next->text == ".";
    if (in_type && !is_schema && token->kind != LexemeKind::kSymbol && name_of(Dialect::kPostgres, *token) == from) {
      text.append(expression.substr(copied, token->offset - copied)).append(sql_name(to));
      copied = token->end();
    }
    in_type = token->text == ":" || token->is("AS") || (in_type && (is_schema || token->text == "."));
    token = next;
  }
  return text.append(expression.substr(copied));
}

std::string with_concurrently(Dialect dialect, const std::string& statement) {
  const TokenList tokens(dialect, statement);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens[i].is("INDEX")) continue;
    const std::size_t last = tokens[i + 1].is("IF") && tokens[i + 2].is("NOT") ? i + 3 : i;
    return statement.substr(0, tokens[i].end()) + " CONCURRENTLY" + statement.substr(tokens[last].end());
  }
  return statement;
}

std::string with_restriction(const std::string& statement, const std::string& restriction) {
  Lexer lexer(Dialect::kPostgres, statement);
  int depth = 0;
  while (const auto token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen) ++depth;
    if (token->kind == LexemeKind::kClose) --depth;
    if (depth != 0 || !token->is("WHERE")) continue;
    const std::size_t condition = lexer.next_visible().value_or(*token).offset;
    return statement.substr(0, condition) + restriction + " AND (" + statement.substr(condition) + ")";
  }
  return statement + " WHERE " + restriction;
}

}  // namespace syzygy::migration
