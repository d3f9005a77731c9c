#include "migration/sql/trigger_text.h"

#include <cstddef>
#include <functional>

#include "migration/sql/tokens.h"

namespace syzygy::migration {
namespace {

using TokenTest = std::function<bool(const TokenList&, std::size_t)>;

// Whether the test holds at a token of the statement or of a body in it. Other strings, such as messages, are skipped.
bool holds_in_code(std::string_view code, const TokenTest& test, int depth = 2) {
  const TokenList tokens(Dialect::kPostgres, code);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (test(tokens, i)) return true;
    const bool may_be_body = tokens[i - 1].is_any({"AS", "DO"}) || tokens[i - 2].is("LANGUAGE");
    const auto body = depth > 0 && may_be_body ? string_value(tokens[i]) : std::nullopt;
    if (body && holds_in_code(*body, test, depth - 1)) return true;
  }
  return false;
}

// `i` follows the table of an INSERT.
bool inserts_into(const TokenList& tokens, std::size_t i, const std::string& column) {
  for (; (tokens[i].text == "(" || tokens[i].text == ",") && tokens.is_name(i + 1); i += 2) {
    if (tokens.name(i + 1) == column) return true;
  }
  return false;
}

// `i` follows the table of an UPDATE.
bool assigns_to(const TokenList& tokens, std::size_t i, const std::string& column) {
  for (int depth = 0; i < tokens.size() && tokens[i].kind != LexemeKind::kSemicolon && depth >= 0; ++i) {
    depth += tokens.nesting(i);
    const bool is_target = depth == 0 && (tokens[i - 1].is("SET") || tokens[i - 1].text == ",");
    if (is_target && tokens.is_name(i) && tokens.name(i) == column && tokens[i + 1].text == "=") return true;
  }
  return false;
}

}  // namespace

std::string function_of_trigger(std::string_view statement, const std::string& trigger) {
  std::string function;
  holds_in_code(statement, [&](const TokenList& tokens, std::size_t i) {
    if (!tokens[i].is("TRIGGER") || !tokens.is_name(i + 1) || tokens.name(i + 1) != trigger) return false;
    for (; i < tokens.size() && tokens[i].kind != LexemeKind::kSemicolon; ++i) {
      if (!tokens[i - 2].is("EXECUTE") || !tokens[i - 1].is_any({"FUNCTION", "PROCEDURE"})) continue;
      if (tokens.is_name(i)) function = tokens.qualified_name(i).name;
      return true;
    }
    return false;
  });
  return function;
}

bool can_raise(std::string_view definition) {
  return holds_in_code(definition, [](const TokenList& tokens, std::size_t i) {
    const bool begins_statement =
        tokens[i - 1].kind == LexemeKind::kSemicolon || tokens.is_any(i - 1, {"BEGIN", "THEN", "ELSE", "LOOP"});
    if (!begins_statement) return false;
    return tokens[i].is("ASSERT") || (tokens[i].is("RAISE") && tokens[i + 1].kind != LexemeKind::kSemicolon &&
                                      !tokens[i + 1].is_any({"DEBUG", "LOG", "INFO", "NOTICE", "WARNING"}));
  });
}

bool writes_column(std::string_view definition, const std::string& table, const std::string& column) {
  return holds_in_code(definition, [&](const TokenList& tokens, std::size_t i) {
    const bool inserts = tokens[i - 2].is("INSERT") && tokens[i - 1].is("INTO");
    if (!inserts && !tokens[i - 1].is("UPDATE")) return false;
    if (!tokens.is_name(i) || tokens.qualified_name(i).name != table) return false;
    return inserts ? inserts_into(tokens, i + 1, column) : assigns_to(tokens, i + 1, column);
  });
}

}  // namespace syzygy::migration
