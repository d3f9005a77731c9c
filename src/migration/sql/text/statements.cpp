#include "migration/sql/text/statements.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "base/escaping.h"
#include "base/text.h"
#include "base/utf8.h"
#include "migration/sql/text/copy_rows.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/text/place_counter.h"

namespace syzygy::migration {
namespace {

// Tracks a statement's tokens to decide whether a semicolon ends it.
class StatementBody {
 public:
  explicit StatementBody(Dialect dialect) : dialect_(dialect) {}

  void add(const Lexeme& token) {
    if (words_ < kHead) read_head(token);
    if (token.kind == LexemeKind::kOpen) ++parentheses_;
    if (token.kind == LexemeKind::kClose && parentheses_ > 0) --parentheses_;
    if (routine_) {
      // BEGIN ATOMIC ... END of a routine's body, in which CASE has an END of its own.
      if (blocks_ == 0 ? token.is("ATOMIC") && previous_.is("BEGIN") : token.is("CASE")) ++blocks_;
      if (blocks_ > 0 && token.is("END")) --blocks_;
    }
    before_previous_ = std::exchange(previous_, token);
  }

  // REQUIRES: the statement's next token is a semicolon, or the text is at its end.
  [[nodiscard]] bool may_end() const {
    // As in sqlite3_complete(): a trigger ends at "; END ;".
    if (trigger_) return previous_.is("END") && before_previous_.kind == LexemeKind::kSemicolon;
    return dialect_ == Dialect::kSqlite || (parentheses_ == 0 && blocks_ == 0);
  }

  // What is missing where may_end() is false at the end of the text.
  [[nodiscard]] std::string missing() const {
    if (trigger_) return "a trigger's body is never closed: it ends with \"; END;\"";
    return blocks_ > 0 ? "a BEGIN ATOMIC body is never closed: its END is missing"
                       : "a parenthesis is never closed: \")\" is missing";
  }

  [[nodiscard]] bool starts_with_copy() const { return copy_; }
  [[nodiscard]] const Lexeme& previous() const { return previous_; }

 private:
  static constexpr int kHead = 6;  // CREATE OR REPLACE FUNCTION; EXPLAIN QUERY PLAN CREATE TEMP TRIGGER

  void read_head(const Lexeme& token) {
    if (words_ == 0) copy_ = token.is("COPY");
    ++words_;
    if (dialect_ == Dialect::kSqlite) {
      if (!create_ && !token.is("EXPLAIN") && !token.is("QUERY") && !token.is("PLAN") && !token.is("CREATE")) {
        words_ = kHead;
      } else if (create_ && !token.is("TEMP") && !token.is("TEMPORARY")) {
        trigger_ = token.is("TRIGGER");
        words_ = kHead;
      }
      create_ = create_ || token.is("CREATE");
    } else {
      if (words_ == 1 && !token.is("CREATE")) words_ = kHead;
      if (token.is("FUNCTION") || token.is("PROCEDURE")) routine_ = true;
      if (words_ > 1 && !token.is("OR") && !token.is("REPLACE")) words_ = kHead;
    }
  }

  Dialect dialect_;
  int words_ = 0;
  bool create_ = false;
  bool copy_ = false;
  bool routine_ = false;
  bool trigger_ = false;
  std::size_t parentheses_ = 0;
  std::size_t blocks_ = 0;
  Lexeme previous_;
  Lexeme before_previous_;
};

std::string what_never_ends(const Lexeme& token) {
  if (token.text.starts_with("/*")) return "a comment that starts with /* is never closed";
  if (token.text.starts_with("$")) {
    return "a dollar-quoted text is never closed: " + std::string(token.text.substr(0, token.text.find('$', 1) + 1)) +
           " is missing";
  }
  const char quote = token.text[token.text.find_first_of("'\"`[")];
  return std::string("a ") + (quote == '\'' ? "string" : "quoted name") + " that starts with " + quote +
         " is never closed";
}

// "-- +goose StatementEnd", and sql-migrate's.
bool ends_marked_statement(std::string_view comment) {
  std::string squeezed;
  for (const char c : comment.substr(2, 60)) {
    if (c != ' ' && c != '\t') squeezed.push_back(to_lower(c));
  }
  return comment.starts_with("--") && (squeezed == "+goosestatementend" || squeezed == "+migratestatementend");
}

// Advice on replacing a psql command.
std::string instead_of(std::string_view command) {
  struct PsqlAdvice {
    std::string_view names;  // separated and surrounded by spaces
    std::string_view out;
  };
  static constexpr std::array kPsqlAdvice = {
      PsqlAdvice{" \\i \\ir \\include \\include_relative ",
                 "put that file's statements here, or make it a migration of its own"},
      PsqlAdvice{" \\copy ", "write INSERT statements (pg_dump --inserts), or COPY with a file on the server"},
      PsqlAdvice{" \\c \\connect ",
                 "a migration has one database: give the other one a directory of its own, with --database"},
      PsqlAdvice{" \\set \\unset \\gset \\getenv \\prompt ",
                 "write the values where they are used, or set_config() and current_setting()"},
      PsqlAdvice{" \\if \\elif \\else \\endif ", "write the condition in SQL: IF NOT EXISTS, or DO $$ ... $$"},
      PsqlAdvice{" \\restrict \\unrestrict ", "pg_dump writes it for psql: remove the line"},
      PsqlAdvice{" \\echo \\qecho \\warn \\timing \\pset \\x \\q \\quit \\! ", "remove the line"},
      PsqlAdvice{" \\. ", "it ends the data of a COPY FROM STDIN: write INSERT statements (pg_dump --inserts)"},
  };
  const std::string wanted = " " + std::string(command) + " ";
  for (const PsqlAdvice& advice : kPsqlAdvice) {
    if (advice.names.contains(wanted)) return std::string(advice.out);
  }
  return "write SQL instead, or remove the line";
}

// What runs instead of a statement of pg_dump whose error psql would skip; empty for any other statement.
std::string instead_of_dump_statement(const Statement& statement, const std::vector<Statement>& earlier) {
  // From version 17 on, even for a server without that setting.
  if (statement.text == "SET transaction_timeout = 0" && !earlier.empty() &&
      earlier.back().text == "SET idle_in_transaction_session_timeout = 0") {
    return "SELECT pg_catalog.set_config(name, '0', false) FROM pg_catalog.pg_settings "
           "WHERE name = 'transaction_timeout'";
  }
  // With --schema=public, although every new database has it.
  const auto is_heading = [](const Comment& one) { return one.text.starts_with("-- Name: public; Type: SCHEMA;"); };
  if (statement.text == "CREATE SCHEMA public" && std::ranges::any_of(statement.comments, is_heading)) {
    return "CREATE SCHEMA IF NOT EXISTS public";
  }
  return "";
}

// The rows of the COPY whose last word `lexer` has just read. The caller's lexer does not advance.
std::optional<Lexeme> rows_after(Lexer lexer) {
  const auto end = lexer.next();
  const auto rows = end && end->kind == LexemeKind::kSemicolon ? lexer.next() : std::nullopt;
  return rows && rows->kind == LexemeKind::kCopyRows ? rows : std::nullopt;
}

}  // namespace

Place place_in(const Statement& statement, std::size_t offset) {
  return PlaceCounter(statement.text, statement.place).advance(std::min(offset, statement.text.size()));
}

std::string at(std::string_view file, Place place) {
  constexpr std::size_t kNumbersMax = 42;
  std::string text;
  text.reserve(file.size() + kNumbersMax);
  text.append(file).append(1, ':').append(std::to_string(place.line));
  return text.append(1, ':').append(std::to_string(place.column));
}

Result<std::vector<Statement>> split_statements(Dialect dialect, std::string_view text, std::string_view name,
                                                std::size_t first_line) {
  const auto refuse = [&](Place place, std::string reason, std::string why) {
    return failure(
        ErrorCode::kInvalidArgument, std::move(reason), at(name, place) + ": " + std::move(why),
        {{"file", std::string(name)}, {"line", std::to_string(place.line)}, {"column", std::to_string(place.column)}});
  };
  constexpr std::ptrdiff_t kFirstMax = 1'000;  // semicolons may also be in strings
  std::vector<Statement> statements;
  statements.reserve(static_cast<std::size_t>(std::min(std::ranges::count(text, ';'), kFirstMax)));
  Lexer lexer(dialect, text);
  PlaceCounter places(text, {first_line, 1});
  std::optional<Statement> open;  // the statement that is being read; its text is set when it ends
  std::vector<Comment> comments;  // since the last statement ended
  std::size_t end = 0;            // of the open statement's last token
  StatementBody body(dialect);

  const auto close = [&] {
    open->text = text.substr(open->offset, end - open->offset);
    open->comments = std::move(comments);
    comments.clear();
    if (dialect == Dialect::kPostgres && open->runs_as.empty()) {
      open->runs_as = instead_of_dump_statement(*open, statements);
    }
    statements.push_back(std::move(*open));
    open.reset();
    body = StatementBody(dialect);
  };

  while (auto token = lexer.next()) {
    const auto place = [&] { return places.advance(token->offset); };
    if (token->kind == LexemeKind::kCopyRows) {
      if (!open && !statements.empty() && !statements.back().runs_as.empty() && token->offset == end + 1) continue;
      return refuse(place(), "SQL_COPY_STDIN",
                    "COPY FROM STDIN is part of an earlier statement here; end that statement with a semicolon");
    }
    if (token->kind == LexemeKind::kRestrictLine && !open) continue;
    if (token->is_comment() && token->kind != LexemeKind::kRestrictLine) {
      comments.push_back({std::string(token->text), place()});
      // goose's StatementEnd ends a statement without a semicolon. Other formats reject such a line.
      if (open && body.may_end() && ends_marked_statement(token->text)) close();
      continue;
    }
    if (token->kind == LexemeKind::kUnterminated)
      return refuse(place(), "SQL_UNTERMINATED", what_never_ends(*token) + "; add the closing delimiter");
    if (token->kind == LexemeKind::kSemicolon && (!open || body.may_end())) {
      if (open) close();
      continue;
    }
    if (token->text.starts_with('\\') && dialect == Dialect::kPostgres) {
      const auto end_of_word = std::min(text.find_first_of(" \t\r\n", token->offset), text.size());
      const std::string_view command = text.substr(token->offset, end_of_word - token->offset);
      return refuse(
          place(), "SQL_SHELL_COMMAND",
          "\"" + sanitize_line(command.substr(0, 40)) + "\" is a psql command, not SQL; " + instead_of(command));
    }
    if (dialect == Dialect::kSqlite && !open && token->text == ".") {
      return refuse(place(), "SQL_SHELL_COMMAND",
                    "a line that starts with \".\" is a command of the sqlite3 shell, not SQL; write SQL instead");
    }
    if (body.starts_with_copy() &&
        ((token->is("STDIN") && body.previous().is("FROM")) || (token->is("STDOUT") && body.previous().is("TO")))) {
      const auto rows = rows_after(lexer);
      if (rows && rows->text.size() > kCopyRowsBytesMax) {
        return refuse(place(), "SQL_COPY_STDIN",
                      "the rows of this COPY exceed " + std::to_string(kCopyRowsBytesMax >> 20) +
                          " MiB (the limit); load them with psql, and dump with pg_dump --exclude-table-data");
      }
      const std::string_view copy = text.substr(open->offset, token->end() - open->offset);
      auto insert = rows ? copy_as_insert(copy, rows->text) : std::nullopt;
      if (!insert) {
        return refuse(place(), "SQL_COPY_STDIN",
                      "COPY " + std::string(token->is("STDIN") ? "FROM STDIN" : "TO STDOUT") +
                          " needs a data stream, which a migration does not have; write INSERT statements (pg_dump "
                          "--inserts), or COPY with a file on the server");
      }
      open->runs_as = std::move(*insert);
    }
    if (!open) {
      if (statements.size() == kStatementsMax) {
        return refuse(place(), "SQL_TOO_MANY_STATEMENTS",
                      "more than " + std::to_string(kStatementsMax) +
                          " statements in one file (the limit); split the file into several migrations");
      }
      open = Statement{.text = {}, .offset = token->offset, .place = place(), .comments = {}};
    }
    body.add(*token);
    end = token->end();
  }
  if (open && !body.may_end())
    return refuse(open->place, "SQL_UNTERMINATED",
                  "in this statement " + body.missing() + "; add it where the statement needs it");
  if (open) close();
  return statements;
}

std::string excerpt(Dialect dialect, std::string_view statement, std::size_t bytes_max) {
  std::string line;
  Lexer lexer(dialect, statement);
  std::size_t end = 0;
  bool password = false;
  while (auto token = lexer.next_visible()) {
    if (!line.empty() && token->offset > end) line.push_back(' ');
    // An excerpt goes into messages and logs; a password in ALTER ROLE must not.
    if (password && token->kind == LexemeKind::kString) {
      line += "'...'";
    } else {
      line += token->text.substr(0, bytes_max + 1);
    }
    password = token->is("PASSWORD");
    end = token->end();
    if (line.size() > bytes_max) break;
  }
  if (line.size() > bytes_max) {
    line.resize(character_start(line, bytes_max));
    line += "...";
  }
  return sanitize_line(line);
}

}  // namespace syzygy::migration
