// lexer.h - tokenises SQL just enough to recognise strings, comments, quoted names and statement ends.
//
// Accepts any bytes, in one pass and without copying: tokens point into the text, which must outlive them. An
// unterminated string or comment is one kUnterminated token. Assumes that standard_conforming_strings is on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

enum class LexemeKind : std::uint8_t {
  kWord,        // keyword or bare identifier
  kQuotedName,  // "name"; SQLite also `name` and [name]
  kString,      // 'text', E'text', $tag$text$tag$, x'00'
  kNumber,
  kSymbol,  // one byte: operators, punctuation, anything else
  kSemicolon,
  kOpen,         // (
  kClose,        // )
  kBackslash,    // outside strings, a psql command
  kLineComment,  // without the line break
  kBlockComment,
  kRestrictLine,  // pg_dump's `\restrict KEY` or `\unrestrict KEY`, which only concerns psql
  kCopyRows,      // after a line `COPY ... FROM stdin;`: from its line break up to and including the line `\.`
  kUnterminated,
};

struct Lexeme {
  LexemeKind kind = LexemeKind::kSymbol;
  std::size_t offset = 0;
  std::string_view text;

  [[nodiscard]] std::size_t end() const { return offset + text.size(); }
  // Also true for the parts of a dump that are not SQL.
  [[nodiscard]] bool is_comment() const {
    return kind == LexemeKind::kLineComment || kind == LexemeKind::kBlockComment || kind == LexemeKind::kRestrictLine ||
           kind == LexemeKind::kCopyRows;
  }
  // Case-insensitive comparison with `word`, which must be uppercase.
  [[nodiscard]] bool is(std::string_view word) const;
  [[nodiscard]] bool is_any(std::initializer_list<std::string_view> words) const;
};

class Lexer {
 public:
  Lexer(Dialect dialect, std::string_view text) : dialect_(dialect), text_(text) {}

  std::optional<Lexeme> next();          // comments included
  std::optional<Lexeme> next_visible();  // comments skipped

 private:
  [[nodiscard]] char at(std::size_t offset) const { return offset < text_.size() ? text_[offset] : '\0'; }
  Lexeme make(LexemeKind kind, std::size_t end);
  Lexeme line_comment();
  Lexeme block_comment();
  Lexeme quoted(LexemeKind kind, std::size_t open, char close, bool doubling);
  Lexeme escape_string(std::size_t open);
  std::optional<Lexeme> dollar_string();
  Lexeme semicolon();
  Lexeme backslash();

  Dialect dialect_;
  std::string_view text_;
  std::size_t position_ = 0;
  std::size_t rows_end_ = 0;  // of the last COPY rows that were found; npos: no line `\.` is left
};

std::vector<Lexeme> visible_tokens(Dialect dialect, std::string_view text);

// The name as the database stores it: a quoted one without its quotes and doublings, a bare one folded to lower case
// (PostgreSQL folds, SQLite compares without case).
std::string name_of(Dialect dialect, const Lexeme& token);

// Whether the token is that name, bare or quoted.
bool spells(Dialect dialect, const Lexeme& token, std::string_view name);

// A string literal's value; nullopt for forms whose value depends on escapes that we do not decode (E'', x'').
std::optional<std::string> string_value(const Lexeme& token);

}  // namespace syzygy::migration
