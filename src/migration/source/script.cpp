#include <algorithm>

#include "migration/source/source.h"

namespace syzygy::migration {

std::size_t Script::line_in_file(std::size_t line_in_text) const {
  return lines.empty() ? line_in_text : lines[std::min(line_in_text - first_line, lines.size() - 1)];
}

std::size_t Script::line_in_text(std::size_t line_in_file) const {
  if (lines.empty()) return line_in_file;
  return first_line + static_cast<std::size_t>(std::ranges::lower_bound(lines, line_in_file) - lines.begin());
}

Result<std::vector<Statement>> statements_of(Dialect dialect, const Script& script) {
  if (script.cannot_run) return std::unexpected(*script.cannot_run);
  auto statements = split_statements(dialect, script.text, script.path, script.first_line);
  if (!statements || script.lines.empty()) return statements;
  for (Statement& statement : *statements) {
    statement.place.line = script.line_in_file(statement.place.line);
    for (Comment& comment : statement.comments) comment.place.line = script.line_in_file(comment.place.line);
  }
  return statements;
}

}  // namespace syzygy::migration
