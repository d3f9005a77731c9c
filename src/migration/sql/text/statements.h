// statements.h - splits a text into statements with their exact locations.
//
// Splitting needs no database or grammar, only the dialect's tokens (lexer.h): strings, comments, dollar quotes,
// parentheses, BEGIN ATOMIC bodies and SQLite's trigger bodies. So even statements that the parser rejects are split
// correctly. Commands of psql and the sqlite3 shell (\connect, .read) are rejected here, except for what pg_dump
// writes: \restrict, \unrestrict, and COPY ... FROM stdin with its rows.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/sql/dialect.h"

namespace syzygy::migration {

// A location. Lines and columns count from 1; columns count characters, not bytes.
struct Place {
  std::size_t line = 1;
  std::size_t column = 1;

  friend auto operator<=>(const Place&, const Place&) = default;
};

struct Comment {
  std::string text;  // as written, with its -- or /* */
  Place place;

  friend bool operator==(const Comment&, const Comment&) = default;
};

struct Statement {
  std::string text;               // from its first token to its last; without the semicolon that ends it
  std::size_t offset = 0;         // of `text` in the input, in bytes
  Place place;                    // of its first token
  std::vector<Comment> comments;  // those before it (after the previous statement) and inside it, in order
  std::string runs_as = {};       // replaces a COPY ... FROM stdin (copy_rows.h); it holds row data, so never show it
  bool implied = false;           // a BEGIN or COMMIT that is not in the text (stage/transaction.h)

  // What to send to the database.
  [[nodiscard]] const std::string& sql() const { return runs_as.empty() ? text : runs_as; }

  friend bool operator==(const Statement&, const Statement&) = default;
};

inline constexpr std::size_t kStatementsMax = 1'000'000;  // per text; more is an error

// `name` is the file's path for messages ("migrations/0004_add.sql"); `first_line` is the line of the file at which
// `text` begins. Empty statements (";;") are dropped. Errors (kInvalidArgument, metadata "file", "line", "column"):
// reasons SQL_UNTERMINATED (a string, comment, parenthesis or body), SQL_SHELL_COMMAND, SQL_COPY_STDIN,
// SQL_TOO_MANY_STATEMENTS. They are also lint findings: see rules/linter/fingerprint.h before rewording one.
Result<std::vector<Statement>> split_statements(Dialect dialect, std::string_view text, std::string_view name,
                                                std::size_t first_line = 1);

// The location of the byte at `offset` in the statement's text, for errors from the parser or the database.
Place place_in(const Statement& statement, std::size_t offset);

// "migrations/0004_add.sql:12:3"
std::string at(std::string_view file, Place place);

// The statement on one line, comments and runs of spaces squeezed, cut to `bytes_max` for messages.
std::string excerpt(Dialect dialect, std::string_view statement, std::size_t bytes_max = 80);

}  // namespace syzygy::migration
