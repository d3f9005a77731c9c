#include "migration/source/steps_file.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/escaping.h"
#include "base/sha256.h"
#include "base/shell.h"
#include "base/text.h"
#include "migration/source/formats.h"
#include "migration/source/markers.h"
#include "migration/source/step_identity.h"
#include "migration/source/text.h"
#include "migration/sql/lexer.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kStepsHeader = "-- syzygy:steps ";
constexpr std::string_view kStepsSource = "-- syzygy:steps 1 source ";
constexpr std::string_view kStepsSum = " sum ";
constexpr std::string_view kStepsAnswers = "-- Answers:";
constexpr std::string_view kStepMarker = "-- syzygy:step ";
constexpr std::string_view kUndoMarker = "-- syzygy:undo";
constexpr std::string_view kUndoInUse = "in-use";
constexpr std::string_view kIrreversibleMarker = "-- syzygy:irreversible ";
constexpr std::size_t kStepsSourceDigits = 32;
constexpr std::size_t kStepsSumDigits = 16;

// Editors and hooks that only remove blank lines and trailing blanks do not count as editing the file.
std::string sum_of_steps_file(std::string_view text) {
  std::string lines;
  for (const Line& line : lines_of(text)) {
    if (!line.text.starts_with(kStepsHeader) && !trimmed(line.text).empty())
      lines.append(trimmed(line.text)).push_back('\n');
  }
  return sha256_hex(lines).substr(0, kStepsSumDigits);
}

// The rest of the first line that begins with `prefix`.
std::string_view rest_of_line(std::string_view text, std::string_view prefix) {
  const std::size_t at = text.find("\n" + std::string(prefix));
  if (at == std::string_view::npos) return {};
  const std::string_view rest = text.substr(at + 1 + prefix.size());
  return rest.substr(0, rest.find_first_of("\r\n"));
}

// A marker of the file's own, and the text up to the next one.
struct StepsSection {
  std::string_view marker;
  std::size_t first_line = 0;  // of `text`
  std::string_view text;
};

std::vector<StepsSection> sections_of_steps(Dialect dialect, std::string_view text) {
  std::vector<StepsSection> sections;
  std::size_t line = 1;
  std::size_t counted = 0;
  Lexer lexer(dialect, text);
  while (const auto token = lexer.next()) {
    const std::string_view comment = token->kind == LexemeKind::kLineComment ? token->text : std::string_view();
    if (!comment.starts_with(kStepMarker) && !comment.starts_with(kUndoMarker) &&
        !comment.starts_with(kIrreversibleMarker))
      continue;
    line += static_cast<std::size_t>(std::ranges::count(text.substr(counted, token->offset - counted), '\n'));
    counted = token->offset;
    if (!sections.empty()) sections.back().text.remove_suffix(text.size() - token->offset);
    sections.push_back({trimmed(comment), line + 1, text.substr(std::min(token->end() + 1, text.size()))});
  }
  return sections;
}

std::string without_blank_end(std::string_view text) {
  const std::size_t last = text.find_last_not_of(" \t\n");
  return last == std::string_view::npos ? "" : std::string(text.substr(0, last + 1)) + "\n";
}

Undo undo_in(const StepsSection& section) {
  if (section.marker.starts_with(kIrreversibleMarker))
    return {.obstacle = std::string(section.marker.substr(kIrreversibleMarker.size()))};
  return {.sql = without_blank_end(section.text), .in_use = section.marker.ends_with(kUndoInUse)};
}

// The error is a clause.
std::expected<std::vector<GeneratedStep>, std::string> steps_in(Dialect dialect, std::string_view text,
                                                                const std::string& path, const std::string& source) {
  const std::vector<StepsSection> sections = sections_of_steps(dialect, text);
  const std::size_t count = sections.size() / 2;
  if (count == 0 || count > kStepsMax || sections.size() % 2 != 0) return std::unexpected("a step is incomplete");
  if (text.contains("\n<<<<<<< ")) return std::unexpected("it has a merge conflict");
  std::vector<GeneratedStep> steps;
  for (std::size_t number = 1; number <= count; ++number) {
    const StepsSection& up = sections[2 * number - 2];
    const StepsSection& undo = sections[2 * number - 1];
    if (up.marker != std::string(kStepMarker) + std::to_string(number) || undo.marker.starts_with(kStepMarker))
      return std::unexpected("step " + std::to_string(number) + " is missing or incomplete");
    auto marked = read_markers(dialect, without_blank_end(up.text), path, {.tool = {}, .first_line = up.first_line});
    if (!marked) return std::unexpected(marked.error().message);
    if (marked->down || !marked->up.stage)
      return std::unexpected("the markers of step " + std::to_string(number) + " are not those that split writes");
    marked->up.content = step_checksum(marked->up.text, {source, number, count});
    steps.push_back({std::move(marked->up), undo_in(undo)});
  }
  return steps;
}

Error steps_refusal(const StepsFile& file, std::string reason, const std::string& what) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason),
                 what + ". To write the steps again, run: " + file.split_command(),
                 {{"id", file.original.id.value}, {"file", file.original.up.path}, {"steps", file.path}})
      .error();
}

std::string undo_text(const Undo& undo) {
  if (!undo.obstacle.empty()) return std::string(kIrreversibleMarker) + shown(undo.obstacle) + "\n";
  return std::string(kUndoMarker) + (undo.in_use ? " " + std::string(kUndoInUse) : "") + "\n" + undo.sql;
}

// Prisma and Diesel give every file the same name.
std::string name_for_reader(const std::filesystem::path& path) {
  const bool in_folder = path.filename() == "migration.sql" || path.filename() == "up.sql";
  return shown((in_folder ? path.parent_path() : path).filename().string());
}

}  // namespace

std::string StepsFile::split_command() const {
  return "syzygy split " + for_shell(shown(original.up.path)) + shown(answers);
}

std::string steps_file_name(std::string_view migration_file, bool hidden) {
  for (const std::string_view ending : {".sql", ".up"}) {
    if (migration_file.ends_with(ending)) migration_file.remove_suffix(ending.size());
  }
  std::string name = std::string(migration_file) + std::string(kStepsExtension);
  if (hidden) name.insert(name.rfind('/') + 1, ".");
  return name;
}

bool may_be_steps_file(std::string_view name) {
  name.remove_prefix(name.rfind('/') + 1);
  return name.ends_with(kStepsExtension) && !name.starts_with("._") && !name.starts_with(".#");  // macOS, Emacs
}

bool has_steps_header(std::string_view bytes) { return !rest_of_line(bytes, kStepsHeader).empty(); }

std::string source_of_steps(std::string_view bytes) {
  const std::string_view source = rest_of_line(bytes, kStepsSource).substr(0, kStepsSourceDigits);
  const bool valid = source.size() == kStepsSourceDigits && source.find_first_not_of("0123456789abcdef") == source.npos;
  return valid ? std::string(source) : "";
}

StepsFile read_steps_file(Dialect dialect, const std::string& bytes, const std::string& path, Migration original) {
  StepsFile file{path, std::move(original)};
  const std::string_view header = std::string_view(bytes).substr(0, bytes.find(kStepsHeader));
  file.answers = rest_of_line(header, kStepsAnswers);
  const std::string source = source_of_steps(bytes);
  const auto text = clean_text(bytes, path);
  std::expected<std::vector<GeneratedStep>, std::string> steps = std::unexpected("it is not valid text");
  if (source.empty()) {
    steps = std::unexpected("it is damaged, or needs a newer version of syzygy");
  } else if (text) {
    steps = steps_in(dialect, *text, path, source);
    const std::string_view line = trimmed(rest_of_line(*text, kStepsSource));
    file.edited = !line.ends_with(std::string(kStepsSum) + sum_of_steps_file(*text));
  }
  if (!steps) {
    file.refusal = steps_refusal(file, "STEPS_UNREADABLE", path + ": the steps file cannot be read: " + steps.error());
    return file;
  }
  file.steps = std::move(*steps);
  if (!file.original.up.content.starts_with(source)) {
    file.refusal = steps_refusal(file, "STEPS_OUTDATED",
                                 file.original.up.path + ": the migration has changed since " + path + " was written");
  }
  return file;
}

std::string steps_file_text(const Migration& original, const std::vector<GeneratedStep>& steps,
                            std::string_view answers) {
  std::string list = "-- Code generated by syzygy split. DO NOT EDIT. @generated\n-- Instead of " +
                     name_for_reader(original.up.path) + ", syzygy migrate runs:\n";
  std::string body;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const std::string number = std::to_string(i + 1);
    const char* stage = steps[i].up.stage == Stage::kPreDeploy ? "pre-deploy   " : "post-deploy  ";
    list += "-- " + std::string(3 - number.size(), ' ') + number + "  " + stage + words_of(steps[i]) + "\n";
    body += "\n" + std::string(kStepMarker) + number + "\n" + without_blank_end(steps[i].up.text) +
            undo_text(steps[i].undo);
  }
  if (!answers.empty()) list += std::string(kStepsAnswers) + shown(answers) + "\n";
  return list + std::string(kStepsSource) + original.up.content.substr(0, kStepsSourceDigits) + std::string(kStepsSum) +
         sum_of_steps_file(list + body) + "\n" + body;
}

std::string edit_advice(const StepsFile& file) {
  return "This file is generated. Make the change in " + shown(file.original.up.path) +
         ", and then run: " + file.split_command();
}

std::string words_of(const GeneratedStep& step) {
  const std::string_view text = step.up.text;
  std::string words(trim(text.substr(0, text.find('\n')), "-. "));
  if (!words.empty()) words.front() = to_lower(words.front());
  return words;
}

}  // namespace syzygy::migration
