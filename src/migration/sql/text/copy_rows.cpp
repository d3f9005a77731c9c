#include "migration/sql/text/copy_rows.h"

#include <fmt/format.h>

#include <algorithm>

#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

struct CopyHead {
  std::string table;
  std::string columns;  // with their parentheses; empty if there is no list
};

// COPY name[.name] [(name, ...)] FROM STDIN
std::optional<CopyHead> read_copy_head(std::string_view copy) {
  Lexer lexer(Dialect::kPostgres, copy);
  Lexeme token;
  const auto advance = [&] { token = lexer.next_visible().value_or(Lexeme{}); };
  // Reads names with that separator, starting at the next token.
  const auto read_names = [&](std::string_view separator, std::string& names) {
    for (;; names += separator) {
      advance();
      if (token.kind != LexemeKind::kWord && token.kind != LexemeKind::kQuotedName) return false;
      names += token.text;
      advance();
      if (token.text != separator) return true;
    }
  };
  CopyHead head;
  advance();
  if (!token.is("COPY") || !read_names(".", head.table)) return std::nullopt;
  if (token.kind == LexemeKind::kOpen) {
    if (!read_names(",", head.columns) || token.kind != LexemeKind::kClose) return std::nullopt;
    head.columns = "(" + head.columns + ")";
    advance();
  }
  if (!token.is("FROM")) return std::nullopt;
  advance();
  return token.is("STDIN") && !lexer.next_visible() ? std::optional(head) : std::nullopt;
}

// An escape string has COPY's escapes, except for \v, \u and \U.
void append_copy_escape(char escaped, std::string& sql) {
  const auto byte = static_cast<unsigned char>(escaped == 'v' ? '\v' : escaped);
  if (std::string_view("bfnrtx01234567\\").contains(escaped)) {
    sql.append(1, '\\').append(1, escaped);
  } else if (byte < 0x80) {
    sql += fmt::format("\\{:03o}", byte);
  } else {
    sql += escaped;
  }
}

// Appends the first field of `rows` as a literal, and removes it. The tab or line break after it remains.
void take_copy_field(std::string_view& rows, std::string& sql) {
  if (rows.starts_with("\\N\t") || rows.starts_with("\\N\n")) {
    sql += "NULL";
    rows.remove_prefix(2);
    return;
  }
  sql += "E'";
  std::size_t i = 0;
  for (; i < rows.size() && rows[i] != '\t' && rows[i] != '\n'; ++i) {
    if (rows[i] == '\\' && i + 1 < rows.size()) {
      append_copy_escape(rows[++i], sql);
    } else {
      sql.append(rows[i] == '\'' ? 2 : 1, rows[i]);
    }
  }
  sql += '\'';
  rows.remove_prefix(i);
}

}  // namespace

std::optional<std::string> copy_as_insert(std::string_view copy, std::string_view rows) {
  const auto head = read_copy_head(copy);
  if (!head) return std::nullopt;
  rows = rows.substr(1, rows.size() - std::string_view("\n\\.").size());  // each row now ends with a line break
  if (rows.empty()) return "SELECT FROM " + head->table + " LIMIT 0";
  // Without a list, INSERT would fill in the fields that a row lacks, where COPY fails.
  if (head->columns.empty()) return std::nullopt;
  std::string sql = "INSERT INTO " + head->table + " " + head->columns + " OVERRIDING SYSTEM VALUE VALUES\n(";
  for (;;) {
    take_copy_field(rows, sql);
    const bool same_row = rows.starts_with('\t');
    rows.remove_prefix(std::min<std::size_t>(1, rows.size()));
    if (rows.empty()) return sql + ")";
    sql += same_row ? "," : "),\n(";
  }
}

bool has_copy_rows(std::string_view script) {
  Lexer lexer(Dialect::kPostgres, script);
  while (const auto token = lexer.next()) {
    if (token->kind == LexemeKind::kCopyRows) return true;
  }
  return false;
}

}  // namespace syzygy::migration
