#include "capture/successor.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include "capture/recording.h"
#include "migration/source/markers.h"
#include "migration/source/recorded_reads.h"
#include "migration/source/text.h"
#include "migration/sql/analysis.h"
#include "migration/sql/editing/edits.h"
#include "migration/sql/text/white_space.h"

namespace syzygy::capture {
namespace {

constexpr auto kCapturedDialect = migration::Dialect::kPostgres;

migration::Script script_in(const std::string& text) {
  auto marked = migration::read_markers(kCapturedDialect, text, "");
  return marked ? std::move(marked->up) : migration::Script{};
}

std::vector<migration::Statement> statements_of_file(const std::string& text) {
  return migration::split_statements(kCapturedDialect, text, "").value_or(std::vector<migration::Statement>{});
}

bool is_binding(std::string_view line) {
  return line.starts_with("-- syzygy:record ") || line.starts_with("-- source ");
}

// The markers that only an author writes.
bool is_about_file(std::string_view line) {
  constexpr std::array kMarkers{"stage ",  "ignore-file ",        "backfill",    "depends ",
                                "no-copy", "allow-filtered-rows", "allow-shared"};
  return std::ranges::any_of(kMarkers, [&](const char* marker) {
    return migration::trimmed(line).starts_with(std::string("-- syzygy:") + marker);
  });
}

bool is_tool_marker(std::string_view line) { return migration::trimmed(line).starts_with("-- syzygy:tool"); }

template <class Chosen>
std::string lines_where(const std::string& text, Chosen chosen) {
  std::string lines;
  for (const migration::Line& line : migration::lines_of(text)) {
    if (chosen(line.text)) lines.append(line.text).append("\n");
  }
  return lines;
}

// Nullopt if they were edited. The digest does not cover the session's settings, which come first.
std::optional<RecordedMigration> captured_statements(const std::string& text) {
  RecordedMigration recorded{.record = {}, .transactions = {{}}};
  std::vector<std::string>& changes = recorded.transactions.front();
  for (const migration::Statement& one : statements_of_file(text)) {
    if (is_recorded_read(one)) continue;
    if (!analyze_statement(kCapturedDialect, one.text)
             .actions.front()
             .is<migration::op::Begin, migration::op::Commit>())
      changes.push_back(one.text);
  }
  const std::string digest = script_in(text).captured.digest;
  while (!matches_shapes(recorded, digest)) {
    if (changes.empty() ||
        !is_setting(kCapturedDialect, changes.front(), analyze_statement(kCapturedDialect, changes.front())))
      return std::nullopt;
    changes.erase(changes.begin());
  }
  return recorded;
}

std::vector<std::string> shapes_of_reads(const std::string& text) {
  std::vector<std::string> shapes;
  for (const migration::Statement& statement : statements_of_file(text)) {
    if (is_recorded_read(statement)) shapes.push_back(migration::without_constants(statement.text));
  }
  return shapes;
}

std::string with_new_binding(const std::string& old, const std::string& captured) {
  std::string text;
  std::string binding = lines_where(captured, is_binding);
  for (const migration::Line& line : migration::lines_of(old))
    text += is_binding(line.text) ? std::exchange(binding, "") : std::string(line.text) + "\n";
  return text;
}

std::string with_old_comments(const std::string& old, const std::string& captured) {
  const auto old_lines = migration::lines_of(old);
  std::map<std::string, std::string> comments;  // by statement
  for (const migration::Statement& one : statements_of_file(old)) {
    std::string& above = comments[migration::token_text(kCapturedDialect, one.text)];
    for (std::size_t i = one.place.line - 1; i > 0; --i) {
      const std::string_view line = old_lines[i - 1].text;
      if (!line.starts_with("--") || is_binding(line)) break;
      if (!is_about_file(line) && !is_tool_marker(line)) above.insert(0, std::string(line) + "\n");
    }
  }
  std::map<std::size_t, std::string> by_line;
  for (const migration::Statement& one : statements_of_file(captured))
    by_line[one.place.line] += std::exchange(comments[migration::token_text(kCapturedDialect, one.text)], "");
  std::string text = lines_where(old, is_about_file);
  std::size_t number = 0;
  for (const migration::Line& line : migration::lines_of(captured))
    text.append(by_line[++number]).append(line.text).append("\n");
  return text;
}

}  // namespace

std::string tool_id_of(const migration::SourceFile& file) {
  const migration::Captured captured = script_in(file.text).captured;
  return captured.records.size() == 1 && !captured.digest.empty() ? captured.records.front().id : "";
}

std::optional<std::string> successor_of(const migration::SourceFile& old, const std::string& captured) {
  const migration::Captured before = script_in(old.text).captured;
  const migration::Captured now = script_in(captured).captured;
  const auto statements = captured_statements(old.text);
  const bool has_other_reads =
      statements && before.tool_reason && shapes_of_reads(old.text) != shapes_of_reads(captured);
  if (before.digest == now.digest && !has_other_reads) return with_new_binding(old.text, captured);
  // A tool step's constants are only examples.
  if (!statements || (!before.tool_reason && !matches_digest(*statements, before.digest))) return std::nullopt;
  // If the old file was captured as plain SQL, its tool marker is the author's.
  const bool keeps_tool = digest_of(*statements) == before.digest && !now.tool_reason;
  std::string text = with_old_comments(old.text, captured);
  if (keeps_tool) return lines_where(old.text, is_tool_marker) + text;
  if (!before.tool_reason || now.tool_reason) return text;
  // Only the program needed that marker, which would now answer the questions of `split`.
  return lines_where(text,
                     [](std::string_view line) { return migration::trimmed(line) != "-- syzygy:stage pre_deploy"; });
}

}  // namespace syzygy::capture
