#include "migration/sql/uses/trigger_text.h"

#include <cstddef>
#include <functional>

#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

using TokenTest = std::function<bool(const TokenList&, std::size_t)>;

// Whether the test holds at any token. Strings, such as messages, are not searched.
bool holds_in_code(std::string_view code, const TokenTest& test) {
  const TokenList tokens(Dialect::kPostgres, code);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (test(tokens, i)) return true;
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

bool uses_row_field(std::string_view body, const std::string& field) {
  return holds_in_code(body, [&](const TokenList& tokens, std::size_t i) {
    return tokens[i - 2].is_any({"NEW", "OLD"}) && tokens[i - 1].text == "." && tokens.is_name(i) &&
           tokens.name(i) == field;
  });
}

bool can_raise(std::string_view body) {
  return holds_in_code(body, [](const TokenList& tokens, std::size_t i) {
    const bool begins_statement =
        tokens[i - 1].kind == LexemeKind::kSemicolon || tokens.is_any(i - 1, {"BEGIN", "THEN", "ELSE", "LOOP"});
    if (!begins_statement) return false;
    return tokens[i].is("ASSERT") || (tokens[i].is("RAISE") && tokens[i + 1].kind != LexemeKind::kSemicolon &&
                                      !tokens[i + 1].is_any({"DEBUG", "LOG", "INFO", "NOTICE", "WARNING"}));
  });
}

bool writes_column(std::string_view body, const std::string& table, const std::string& column) {
  return holds_in_code(body, [&](const TokenList& tokens, std::size_t i) {
    const bool inserts = tokens[i - 2].is("INSERT") && tokens[i - 1].is("INTO");
    if (!inserts && !tokens[i - 1].is("UPDATE")) return false;
    if (!tokens.is_name(i) || tokens.qualified_name(i).name != table) return false;
    return inserts ? inserts_into(tokens, i + 1, column) : assigns_to(tokens, i + 1, column);
  });
}

bool may_insert_column(std::string_view body, const std::string& table, const std::string& column) {
  return holds_in_code(body, [&](const TokenList& tokens, std::size_t i) {
    if (!tokens[i - 1].is("INTO") || !tokens.is_name(i) || tokens.qualified_name(i).name != table) return false;
    return tokens[i + 1].text != "(" || inserts_into(tokens, i + 1, column) || assigns_to(tokens, i + 1, column);
  });
}

}  // namespace syzygy::migration
