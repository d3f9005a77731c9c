#include "workflow/edit/chosen_fix.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>

#include "base/text_decoding.h"
#include "base/utf8.h"
#include "migration/source/steps.h"
#include "workflow/edit/split_directory.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

// Of the statement that contains `place`.
migration::Place statement_start(migration::Dialect dialect, const migration::Script& script, migration::Place place) {
  migration::Place start{script.first_line, 1};
  const auto statements = statements_of(dialect, script).value_or(std::vector<migration::Statement>{});
  for (const migration::Statement& one : statements) {
    const bool precedes = std::pair(one.place.line, one.place.column) <= std::pair(place.line, place.column);
    if (precedes || &one == &statements.front()) start = one.place;
  }
  return start;
}

// Returns the number of lines that it adds.
std::size_t insert_comment(std::string& bytes, migration::Place place, const std::string& comments) {
  std::size_t begin = bytes.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  for (std::size_t line = 1; line < place.line; ++line) begin = bytes.find('\n', begin) + 1;
  const std::string before = bytes.substr(begin, character_offset(std::string_view(bytes).substr(begin), place.column));
  const std::string line_break = bytes.contains("\r\n") ? "\r\n" : "\n";
  const bool begins_line = before.find_first_not_of(" \t") == std::string::npos;
  std::string text = begins_line ? "" : line_break;
  for (const auto line : std::views::split(comments, '\n'))
    text.append(line.begin(), line.end()).append(line_break).append(begins_line ? before : "");
  bytes.insert(begin + before.size(), text);
  return static_cast<std::size_t>(std::ranges::count(text, '\n'));
}

}  // namespace

bool is_automatic(const migration::Fix& fix) {
  using Kind = migration::Fix::Kind;
  return fix.kind == Kind::kIgnore || fix.kind == Kind::kMarker ||
         (fix.kind == Kind::kSplit && !fix.code.empty() && !fix.code.starts_with("--database"));
}

Result<std::vector<migration::LaidFile>> apply_fix(const Config& config, const migration::Diagnostic& question,
                                                   const migration::Fix& fix, AnswersByFile& answers) {
  auto listing = SYZYGY_TRY(migration::list_directory(config.dir, source_options(config)));
  auto read = SYZYGY_TRY(migration::read_listing(listing, source_options(config)));
  const auto migrations = migration::as_written(std::move(read));
  const auto subject = std::ranges::find_if(migrations, [&](const migration::Migration& one) {
    return std::ranges::count(files_of(one), question.file) > 0;
  });
  if (subject == migrations.end())
    return failure(ErrorCode::kNotFound, "SPLIT_REFUSED",
                   question.file + " is no longer a migration; rerun the command");
  const std::string& path = subject->up.path;
  if (fix.kind == migration::Fix::Kind::kSplit) {
    answers[path] = overridden(answers[path], answers_in(fix.code));
    return std::vector<migration::LaidFile>{};
  }
  const auto file =
      std::ranges::find_if(listing.files, [&](const migration::SourceFile& one) { return one.path == path; });
  const bool has_place = question.file == path && question.place && fix.kind == migration::Fix::Kind::kIgnore;
  const auto start = statement_start(dialect_of(config), subject->up, has_place ? *question.place : migration::Place{});
  std::vector<migration::LaidFile> files{{file->name, file->raw(), true, file->raw()}};
  const std::size_t added = insert_comment(files.front().bytes, start, fix.code);
  if (const auto own = answers.find(path); own != answers.end()) {
    for (SplitAnswer& one : own->second) {
      if (one.line() >= start.line) one.value.replace(0, one.value.find('='), std::to_string(one.line() + added));
    }
  }
  if (listing.others.contains("atlas.sum")) {
    add_to_listing(files.front(), listing);
    files.push_back({"atlas.sum", migration::atlas_sum(listing), true, {}});
  }
  return files;
}

}  // namespace syzygy::workflow
