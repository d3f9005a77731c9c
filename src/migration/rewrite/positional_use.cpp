#include "migration/rewrite/positional_use.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <vector>

#include "base/text.h"
#include "migration/rewrite/deparse.h"
#include "migration/source/formats.h"
#include "migration/sql/lexer.h"

namespace syzygy::migration {
namespace {

using Tokens = std::span<const Lexeme>;

// An empty token for a position outside the range, including one that has wrapped around.
Lexeme token_at(Tokens tokens, std::size_t i) { return i < tokens.size() ? tokens[i] : Lexeme{}; }

bool has_keyword(Tokens tokens, std::string_view keyword) {
  return std::ranges::any_of(tokens, [&](const Lexeme& token) { return token.is(keyword); });
}

// The position after `table` or `schema.table`, if that is at position i; otherwise 0.
std::size_t after_table(Tokens tokens, std::size_t i, const std::string& table) {
  if (token_at(tokens, i + 1).text == ".") i += 2;
  return spells(Dialect::kPostgres, token_at(tokens, i), table) ? i + 1 : 0;
}

// Whether the token is a * that expands to a list of columns, unlike those in count(*), to_jsonb(t.*) and EXISTS.
bool is_column_list(Tokens tokens, std::size_t i) {
  if (tokens[i].text != "*") return false;
  if (token_at(tokens, i - 1).text == ".") i -= 2;
  const Lexeme before = token_at(tokens, i - 1);
  if (before.is("SELECT")) return !token_at(tokens, i - 3).is("EXISTS");
  return before.is("DISTINCT") || before.text == "," || (before.text == "(" && token_at(tokens, i - 2).is("VALUES"));
}

bool statement_uses_by_position(Tokens tokens, const LayoutChange& change, bool returns_record) {
  bool lists_columns = false;
  bool selects_from_table = false;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const Lexeme next = token_at(tokens, i + 1);
    if (is_column_list(tokens, i)) {
      lists_columns = true;
      selects_from_table = selects_from_table || (next.is("FROM") && after_table(tokens, i + 2, change.table) != 0);
    }
    if (!change.moves || !next.is("INTO")) continue;
    const std::size_t target = token_at(tokens, i + 2).is("STRICT") ? i + 3 : i + 2;
    if (tokens[i].text == "*" && token_at(tokens, target + 1).text == ",") return true;  // into several variables
    const std::size_t rest = tokens[i].is("INSERT") ? after_table(tokens, target, change.table) : 0;
    if (rest != 0 && (token_at(tokens, rest).is("VALUES") || token_at(tokens, rest).is("SELECT"))) return true;
  }
  return (lists_columns && (has_keyword(tokens, "INSERT") || has_keyword(tokens, "UNION"))) ||
         (selects_from_table && returns_record);
}

// Matches the name in a regular expression of PostgreSQL, whatever characters it has.
std::string name_pattern(const std::string& name) {
  std::string pattern;
  for (const char c : to_lower(name)) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || (c & 0x80) != 0;
    pattern += plain ? std::string(1, c) : ".{1,2}";
  }
  return pattern;
}

}  // namespace

bool uses_by_position(std::string_view definition, const LayoutChange& change) {
  const std::vector<Lexeme> head = visible_tokens(Dialect::kPostgres, definition);
  std::string text;
  bool returns_record = has_keyword(head, "OUT");
  bool returns_rows = false;
  for (std::size_t i = 0; i < head.size(); ++i) {
    if (head[i].is("AS")) text += string_value(token_at(head, i + 1)).value_or("");
    if (!head[i].is("RETURNS")) continue;
    const std::size_t type = token_at(head, i + 1).is("SETOF") ? i + 2 : i + 1;
    returns_record = returns_record || token_at(head, type).is("TABLE") || token_at(head, type).is("RECORD");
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

std::string positional_routine(const LayoutChange& change, const Schema& schema, std::span<const Migration> earlier,
                               std::span<const Statement> own) {
  std::set<std::string> defined;  // only the last definition of a routine counts
  const auto find_among = [&](std::span<const Statement> statements) {
    for (const Statement& statement : statements | std::views::reverse) {
      if (!Lexer(Dialect::kPostgres, statement.text).next_visible().value_or(Lexeme{}).is("CREATE")) continue;
      const Action made = analyze_statement(Dialect::kPostgres, statement.text).actions.back();
      if (made.object.kind != ObjectKind::kFunction || schema.was_dropped(made.object)) continue;
      if (defined.insert(key_of(made.object) + signature_of(made)).second && uses_by_position(statement.text, change)) {
        return made.object.name;
      }
    }
    return std::string();
  };
  std::string found = find_among(own);
  for (const Migration& migration : earlier | std::views::reverse) {
    if (!found.empty()) break;
    const std::string text = to_lower(migration.up.text);
    if (!text.contains("function") && !text.contains("procedure")) continue;
    if (const auto statements = statements_of(Dialect::kPostgres, migration.up)) found = find_among(*statements);
  }
  return found;
}

std::string positional_routines_query(const LayoutChange& change, const std::string& table_sql) {
  const std::string name = name_pattern(change.table);
  const std::string table = "([^ ]+[.])?\"?" + name + "\"?";
  const std::string list = "(select|distinct|values ?[(]|,) ?([[:alnum:]_\"]+[.])?[*]";
  std::string copies = fmt::format("([[:<:]](insert|union)[[:>:]][^;]*{0}|{0}[^;]* union )", list);
  if (change.moves) copies += "|[*] into (strict )?[^ ,]+ ?,|insert into " + table + " (values|select)";
  return fmt::format(
      R"(SELECT format('function %I uses the table''s columns by position; name the columns in its body', proname)
      FROM pg_proc, regexp_replace(lower(prosrc), '([[:space:]]|--[^[:cntrl:]]*|exists *[(][[:space:]]*select *[*])+', ' ', 'g') AS body
      WHERE pronamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema', 'syzygy') AND proname !~ '^syzygy_'
        AND body ~ {0} AND (body ~ {1}
          OR (prorettype = 'record'::regtype AND body ~ {2})
          OR (prorettype = (SELECT reltype FROM pg_class WHERE oid = {3}::regclass) AND body ~ '^[^*]*select[^*]*$')))",
      as_sql_text("(^|[^[:alnum:]_'])" + name + "($|[^[:alnum:]_])"), as_sql_text(copies),
      as_sql_text(list + " from " + table + "($|[ ;)])"), as_sql_text(table_sql));
}

}  // namespace syzygy::migration
