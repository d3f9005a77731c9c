#include "migration/sql/uses/positional_use.h"

#include <algorithm>
#include <span>

#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

using TokenSpan = std::span<const Lexeme>;

// An empty token for a position outside the range, including one that has wrapped around.
Lexeme token_in(TokenSpan tokens, std::size_t i) { return i < tokens.size() ? tokens[i] : Lexeme{}; }

bool has_keyword(TokenSpan tokens, std::string_view keyword) {
  return std::ranges::any_of(tokens, [&](const Lexeme& token) { return token.is(keyword); });
}

// The position after `table` or `schema.table`, if that is at position i; otherwise 0.
std::size_t after_table(TokenSpan tokens, std::size_t i, const std::string& table) {
  if (token_in(tokens, i + 1).text == ".") i += 2;
  return spells(Dialect::kPostgres, token_in(tokens, i), table) ? i + 1 : 0;
}

// Whether the token is a * that expands to a list of columns, unlike those in count(*), to_jsonb(t.*) and EXISTS.
bool is_column_list(TokenSpan tokens, std::size_t i) {
  if (tokens[i].text != "*") return false;
  if (token_in(tokens, i - 1).text == ".") i -= 2;
  const Lexeme before = token_in(tokens, i - 1);
  if (before.is("SELECT")) return !token_in(tokens, i - 3).is("EXISTS");
  return before.is("DISTINCT") || before.text == "," || (before.text == "(" && token_in(tokens, i - 2).is("VALUES"));
}

bool statement_uses_by_position(TokenSpan tokens, const LayoutChange& change, bool returns_record) {
  bool lists_columns = false;
  bool selects_from_table = false;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const Lexeme next = token_in(tokens, i + 1);
    if (is_column_list(tokens, i)) {
      lists_columns = true;
      selects_from_table = selects_from_table || (next.is("FROM") && after_table(tokens, i + 2, change.table) != 0);
    }
    if (!change.moves || !next.is("INTO")) continue;
    const std::size_t target = token_in(tokens, i + 2).is("STRICT") ? i + 3 : i + 2;
    if (tokens[i].text == "*" && token_in(tokens, target + 1).text == ",") return true;  // into several variables
    const std::size_t rest = tokens[i].is("INSERT") ? after_table(tokens, target, change.table) : 0;
    if (rest != 0 && (token_in(tokens, rest).is("VALUES") || token_in(tokens, rest).is("SELECT"))) return true;
  }
  return (lists_columns && (has_keyword(tokens, "INSERT") || has_keyword(tokens, "UNION"))) ||
         (selects_from_table && returns_record);
}

}  // namespace

bool uses_by_position(std::string_view definition, const LayoutChange& change) {
  const std::vector<Lexeme> head = visible_tokens(Dialect::kPostgres, definition);
  std::string text;
  bool returns_record = has_keyword(head, "OUT");
  bool returns_rows = false;
  for (std::size_t i = 0; i < head.size(); ++i) {
    if (head[i].is("AS")) text += string_value(token_in(head, i + 1)).value_or("");
    if (!head[i].is("RETURNS")) continue;
    const std::size_t type = token_in(head, i + 1).is("SETOF") ? i + 2 : i + 1;
    returns_record = returns_record || token_in(head, type).is("TABLE") || token_in(head, type).is("RECORD");
    returns_rows = after_table(head, type, change.table) != 0;
  }
  const std::vector<Lexeme> body = visible_tokens(Dialect::kPostgres, text);
  if (std::ranges::none_of(body, [&](const Lexeme& token) { return spells(Dialect::kPostgres, token, change.table); }))
    return false;
  // It builds rows of the table's type from a list of values.
  if (returns_rows && !text.contains('*') && has_keyword(body, "SELECT")) return true;
  for (auto first = body.begin(); first != body.end();) {
    const auto last = std::ranges::find(first, body.end(), LexemeKind::kSemicolon, &Lexeme::kind);
    if (statement_uses_by_position({first, last}, change, returns_record)) return true;
    first = last == body.end() ? last : last + 1;
  }
  return false;
}

}  // namespace syzygy::migration
