#include "migration/source/steps_file.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <filesystem>
#include <ranges>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "base/sha256.h"
#include "base/shell.h"
#include "base/text.h"
#include "migration/source/formats.h"
#include "migration/source/markers.h"
#include "migration/source/released_steps.h"
#include "migration/source/step_identity.h"
#include "migration/source/steps_sections.h"
#include "migration/source/text.h"
#include "migration/sql/lexer.h"
#include "migration/sql/white_space.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kStepsHeader = "-- syzygy:steps ";
constexpr std::string_view kStepsSum = " sum ";
constexpr std::string_view kStepsAnswers = "-- Answers:";
constexpr std::string_view kStepsTables = "-- Tables: ";
constexpr std::string_view kStepsDigests = "-- Digests: ";
constexpr std::string_view kStepsStages = "-- Stages: ";
constexpr std::string_view kStepsReverse = "-- Reverse: ";
constexpr std::string_view kStepsDecided = "-- Decided: ";
constexpr std::string_view kStepsReleasedWith = "-- Released with: ";
constexpr std::string_view kTablesAfter = " after ";
constexpr std::string_view kTablesWith = " with ";
constexpr std::string_view kTablesOfDatabase = " and a database";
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

// Begins the line that has the checksums.
std::string source_prefix(StepsFormat format) {
  return std::string(kStepsHeader) + std::to_string(std::to_underlying(format)) + " source ";
}

// Also the first for a format that this version does not know, whose source_prefix() is then not found.
StepsFormat format_of_steps(std::string_view bytes) {
  return rest_of_line(bytes, kStepsHeader).starts_with("2 ") ? StepsFormat::kSecond : StepsFormat::kFirst;
}

std::optional<StepsBinding> binding_in(std::string_view header) {
  const std::string_view line = trimmed(rest_of_line(header, kStepsTables));
  if (line.find(kTablesAfter) != StepsBinding::kDigits) return std::nullopt;
  const auto digest_after = [&](std::string_view word) {
    const std::size_t at = line.find(word);
    return std::string(at == std::string_view::npos ? "" : line.substr(at + word.size(), StepsBinding::kDigits));
  };
  return StepsBinding{std::string(line.substr(0, StepsBinding::kDigits)), digest_after(kTablesAfter),
                      line.ends_with(kTablesOfDatabase), digest_after(kTablesWith)};
}

std::vector<std::string> words_in_header(std::string_view header, std::string_view prefix) {
  std::vector<std::string> words;
  for (const auto word : std::views::split(trimmed(rest_of_line(header, prefix)), ' '))
    words.emplace_back(word.begin(), word.end());
  return words;
}

std::string header_digest(std::string_view text) { return sha256_hex(text).substr(0, StepsBinding::kDigits); }

// Of everything below the header.
std::string digest_of_steps(std::string_view text) {
  return header_digest(text.substr(std::min(text.find('\n', text.find(kStepsHeader)), text.size())));
}

// The file as split wrote it, if only blanks were added since; otherwise `text`.
std::string without_added_blanks(Dialect dialect, std::string text, const std::string& digest) {
  if (digest_of_steps(text) == digest) return text;
  for (const std::string& earlier : {without_trailing_blanks(dialect, text), without_any_trailing_blanks(text)}) {
    if (digest_of_steps(earlier) == digest) return earlier;
  }
  return text;
}

// Without a digest, only a change of the last line break can be recognised.
bool differs_only_in_blanks(Dialect dialect, const StepsFile& file, const std::string& digest) {
  const std::string_view text = file.original.up.text;
  if (!digest.empty()) return header_digest(without_trailing_blanks(dialect, text)) == digest;
  const std::string bare(text.substr(0, text.find_last_not_of('\n') + 1));
  return sha256_hex(bare).starts_with(file.source) || sha256_hex(bare + '\n').starts_with(file.source);
}

bool is_utf16(std::string_view bytes) { return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF"); }

std::string with_new_sum(std::string text) {
  const std::size_t sum = text.find(kStepsSum, text.find("\n" + std::string(kStepsHeader)));
  if (sum == std::string::npos) return text;
  const std::string digits = sum_of_steps_file(text);
  return text.replace(sum + kStepsSum.size(), kStepsSumDigits, digits);
}

std::string with_header_line(std::string text, std::string_view prefix, const std::string& rest) {
  text.insert(text.find("\n" + std::string(kStepsHeader)) + 1, std::string(prefix) + rest + "\n");
  return with_new_sum(std::move(text));
}

std::string reverse_lines(const std::vector<GeneratedStep>& steps) {
  std::string lines;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    for (const Reverse& one : steps[i].up.reverses)
      lines += std::string(kStepsReverse) +
               boost::json::serialize(boost::json::array{i + 1, one.table, one.column, one.value}) + "\n";
  }
  return lines;
}

void read_reverse_lines(std::string_view header, std::vector<GeneratedStep>& steps) {
  for (const Line& line : lines_of(header)) {
    if (!line.text.starts_with(kStepsReverse)) continue;
    boost::system::error_code error;
    const boost::json::value value = boost::json::parse(line.text.substr(kStepsReverse.size()), error);
    const boost::json::array* fields = value.if_array();
    if (fields == nullptr || fields->size() != 4 || std::ranges::count_if(*fields, &boost::json::value::is_string) != 3)
      continue;
    const auto step = fields->front().to_number<std::size_t>(error);
    if (error || step == 0 || step > steps.size()) continue;
    const auto text = [&](std::size_t i) { return std::string((*fields)[i].get_string()); };
    steps[step - 1].up.reverses.push_back({text(1), text(2), text(3)});
  }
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
  return recognized_undo({.sql = without_blank_end(section.text), .in_use = section.marker.ends_with(kUndoInUse)});
}

// An answer that the correction of a later step needs is stamped on every step, and must not change those that have
// run.
std::string without_answer(std::string text) {
  constexpr std::string_view kStamp = "\n-- Generated by syzygy split";
  const std::size_t stamp = text.find(kStamp);
  if (stamp == std::string::npos) return text;
  const std::size_t answer = stamp + kStamp.size();
  return text.erase(answer, text.find('\n', answer) - answer);
}

// The error is a clause.
using ReadSteps = std::expected<std::vector<GeneratedStep>, std::string>;

ReadSteps steps_in_first_format(Dialect dialect, std::string_view text, const std::string& path) {
  const std::vector<StepsSection> sections = sections_of_steps(dialect, text);
  const std::size_t count = sections.size() / 2;
  if (count == 0 || count > kStepsMax || sections.size() % 2 != 0) return std::unexpected("a step is incomplete");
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
    steps.push_back({std::move(marked->up), undo_in(undo)});
  }
  return steps;
}

ReadSteps steps_in(Dialect dialect, std::string_view text, const std::string& path, const std::string& source) {
  if (text.contains("\n<<<<<<< ")) return std::unexpected("it has a merge conflict");
  ReadSteps steps = format_of_steps(text) == StepsFormat::kFirst ? steps_in_first_format(dialect, text, path)
                                                                 : steps_in_sections(dialect, text, path);
  for (std::size_t i = 0; steps && i < steps->size(); ++i) {
    Script& up = (*steps)[i].up;
    up.content = step_checksum(without_answer(up.text), {source, i + 1, steps->size()});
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
  if (!undo.obstacle.empty()) return std::string(kIrreversibleMarker) + sanitize_line(undo.obstacle) + "\n";
  return std::string(kUndoMarker) + (undo.in_use ? " " + std::string(kUndoInUse) : "") + "\n" + undo.sql;
}

std::string body_in_first_format(const std::vector<GeneratedStep>& steps) {
  std::string body;
  for (std::size_t number = 1; const GeneratedStep& step : steps) {
    body += "\n" + std::string(kStepMarker) + std::to_string(number++) + "\n" + without_blank_end(step.up.text) +
            undo_text(step.undo);
  }
  return body;
}

// Prisma and Diesel give every file the same name.
std::string name_for_reader(const std::filesystem::path& path) {
  const bool in_folder = path.filename() == "migration.sql" || path.filename() == "up.sql";
  return sanitize_line((in_folder ? path.parent_path() : path).filename().string());
}

}  // namespace

std::string StepsFile::split_command() const {
  return "syzygy split " + for_shell(sanitize_line(original.up.path)) + sanitize_line(answers);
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

bool has_steps_header(std::string_view bytes) { return is_utf16(bytes) || !rest_of_line(bytes, kStepsHeader).empty(); }

std::string source_of_steps(std::string_view bytes) {
  const std::string_view source =
      rest_of_line(bytes, source_prefix(format_of_steps(bytes))).substr(0, kStepsSourceDigits);
  const bool valid = source.size() == kStepsSourceDigits && source.find_first_not_of("0123456789abcdef") == source.npos;
  return valid ? std::string(source) : "";
}

StepsFile read_steps_file(Dialect dialect, const std::string& bytes, const std::string& path, Migration original) {
  StepsFile file{path, std::move(original)};
  const std::string_view header = std::string_view(bytes).substr(0, bytes.find(kStepsHeader));
  file.answers = rest_of_line(header, kStepsAnswers);
  file.answers.resize(file.answers.find_last_not_of(" \t") + 1);
  file.binding = binding_in(header);
  file.source = source_of_steps(bytes);
  file.stages = words_in_header(header, kStepsStages);
  std::vector<std::string> digests = words_in_header(header, kStepsDigests);
  digests.resize(3);
  const std::string& of_original = digests[0];
  const std::string& of_statements = digests[1];
  const std::string& of_steps = digests[2];
  auto text = clean_text(bytes, path);
  ReadSteps steps = std::unexpected("it is not valid text");
  if (file.source.empty()) {
    steps = std::unexpected(is_utf16(bytes) ? "it is UTF-16, and must be saved as UTF-8"
                                            : "it is damaged, or needs a newer version of syzygy");
  } else if (text) {
    if (!of_steps.empty()) text = without_added_blanks(dialect, std::move(*text), of_steps);
    steps = steps_in(dialect, *text, path, file.source);
    const std::string_view line = trimmed(rest_of_line(*text, kStepsHeader));
    file.edited = !line.ends_with(std::string(kStepsSum) + sum_of_steps_file(*text));
  }
  if (!steps) {
    file.refusal = steps_refusal(file, "STEPS_UNREADABLE", path + ": the steps file cannot be read: " + steps.error());
    return file;
  }
  file.steps = std::move(*steps);
  if (!file.edited) read_reverse_lines(header, file.steps);
  const std::string_view earlier = rest_of_line(header, kStepsReleasedWith);
  std::from_chars(earlier.data(), earlier.data() + earlier.size(), file.released_with);
  const Script& up = file.original.up;
  const bool is_current = up.content.starts_with(file.source) || differs_only_in_blanks(dialect, file, of_original);
  file.has_same_statements = is_current || header_digest(token_text(dialect, up.text)) == of_statements;
  if (up.cannot_run) {
    file.refusal = up.cannot_run;
  } else if (!is_current) {
    file.refusal =
        steps_refusal(file, "STEPS_OUTDATED", up.path + ": the migration has changed since " + path + " was written");
  }
  return file;
}

std::string steps_file_text(const Migration& original, const std::vector<GeneratedStep>& steps,
                            std::string_view answers, StepsFormat format) {
  const bool is_first = format == StepsFormat::kFirst;
  // The second format leaves out the name, which a renumbering would make wrong.
  std::string list = "-- Code generated by syzygy split. DO NOT EDIT. @generated\n-- Instead of " +
                     (is_first ? name_for_reader(original.up.path) : "the migration of this name") +
                     ", syzygy migrate runs:\n";
  const std::string body = is_first ? body_in_first_format(steps) : sections_text(steps);
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const std::string number = std::to_string(i + 1);
    const char* stage = steps[i].up.stage == Stage::kPreDeploy ? "pre-deploy   " : "post-deploy  ";
    list += "-- " + std::string(3 - number.size(), ' ') + number + "  " + stage + words_of(steps[i]) + "\n";
  }
  if (!answers.empty()) list += std::string(kStepsAnswers) + sanitize_line(answers) + "\n";
  list += reverse_lines(steps);
  return list + source_prefix(format) + original.up.content.substr(0, kStepsSourceDigits) + std::string(kStepsSum) +
         sum_of_steps_file(list + body) + "\n" + body;
}

std::string edit_advice(const StepsFile& file) {
  return "This file is generated. Make the change in " + sanitize_line(file.original.up.path) +
         ", and then run: " + file.split_command();
}

std::string words_of(const GeneratedStep& step) {
  const std::string_view text = step.up.text;
  std::string words(trim(text.substr(0, text.find('\n')), "-. "));
  if (!words.empty()) words.front() = to_lower(words.front());
  return words;
}

std::string with_binding(std::string text, const StepsBinding& binding) {
  return with_header_line(std::move(text), kStepsTables,
                          binding.tables + std::string(kTablesAfter) + binding.earlier +
                              (binding.companions.empty() ? "" : std::string(kTablesWith) + binding.companions) +
                              std::string(binding.used_database ? kTablesOfDatabase : ""));
}

std::string with_decisions(std::string text, const std::vector<std::string>& decisions, std::size_t released_with) {
  for (const std::string& one : decisions)
    text = with_header_line(std::move(text), kStepsDecided, sanitize_line(one) + ".");
  if (released_with == 0) return text;
  return with_header_line(std::move(text), kStepsReleasedWith, std::to_string(released_with) + " earlier");
}

std::string with_digests(std::string text, Dialect dialect, const Migration& original,
                         const std::vector<std::string>& stages) {
  const std::string digests = header_digest(without_trailing_blanks(dialect, original.up.text)) + " " +
                              header_digest(token_text(dialect, original.up.text)) + " " + digest_of_steps(text);
  if (!stages.empty()) text = with_header_line(std::move(text), kStepsStages, join_text(stages, " "));
  return with_header_line(std::move(text), kStepsDigests, digests);
}

std::string without_binding_and_digests(std::string text) {
  for (const std::string_view prefix : {kStepsTables, kStepsDigests, kStepsStages}) {
    const std::size_t line = text.find("\n" + std::string(prefix));
    if (line < text.find(kStepsHeader)) text.erase(line, text.find('\n', line + 1) - line);
  }
  return with_new_sum(std::move(text));
}

}  // namespace syzygy::migration
