// chunks.h - cuts a script into chunks that preserve its bytes: each statement with the comments and blank lines before
// it, and the rest of its last line.
//
// `split` moves these chunks, so statements that it does not rewrite keep their formatting. Directives (our markers and
// those of other tools) are omitted, because the code that writes the new files regenerates them. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

struct Chunk {
  std::string before;  // comments and blank lines; whole lines, unless the statement shares its line
  std::string body;    // the statement, with its semicolon
  std::string after;   // the rest of its line: spaces, a comment, the line break

  [[nodiscard]] std::string text() const { return before + body + after; }
};

struct Chunks {
  std::string header;  // the comments at the very top that a blank line sets apart
  std::vector<Chunk> statements;
  std::string rest;  // after the last statement
};

// REQUIRES: `statements` are those of `text`.
Chunks cut_chunks(Dialect dialect, std::string_view text, const std::vector<Statement>& statements);

// The text without the lines that are directives of ours or of another tool, and without the header of split.
std::string without_directives(std::string_view text);

// With a line break at its end, unless it is empty.
inline std::string ended(std::string text) {
  if (!text.empty() && !text.ends_with('\n')) text += "\n";
  return text;
}

}  // namespace syzygy::migration
