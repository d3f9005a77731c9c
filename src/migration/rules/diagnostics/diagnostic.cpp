#include "migration/rules/diagnostics/diagnostic.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"
#include "base/utf8.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kQuotedBytesMax = 72;  // of a statement without an underline
constexpr std::size_t kColumnsOfLog = 120;
constexpr std::array<std::string_view, 7> kFixKindNames = {"split",   "command", "edit",  "model",
                                                           "setting", "marker",  "ignore"};

// Indents every line but the first.
std::string wrapped_prose(const std::string& text, std::size_t columns) {
  if (columns == 0) return text;
  std::string result;
  std::size_t used = 0;
  for (const auto word : std::views::split(text, ' ')) {
    const std::string_view next(word.begin(), word.end());
    const std::size_t width = character_count(next);
    const bool fits = used <= 2 || used + 1 + width <= columns;
    if (!fits) result += "\n   ";
    if (word.begin() != text.begin()) result += ' ';
    result += next;
    used = (fits ? used + 1 : 4) + width;
  }
  return result;
}

std::string heading_of(const Diagnostic& one, std::string_view severity) {
  std::string text = one.file.empty() ? "" : (one.place ? at(one.file, *one.place) : one.file) + ": ";
  if (!severity.empty()) text.append(severity).append(": ");
  return sanitize_line(text + one.problem + (one.rule.empty() ? "" : " [" + one.rule + "]"));
}

std::string quoted_statement(const Diagnostic& one) {
  if (one.statement.empty()) return {};
  const std::string number = std::to_string(one.place.value_or(Place{}).line);
  std::string text = sanitize_line(one.statement);
  if (!one.underline.empty()) {
    text += "\n  " + std::string(number.size(), ' ') + " | " + one.underline;
  } else if (text.size() > kQuotedBytesMax) {
    text = text.substr(0, std::min(text.rfind(' ', kQuotedBytesMax), character_start(text, kQuotedBytesMax))) + " ...";
  }
  return "\n  " + number + " | " + text;
}

std::string indented_as_code(const std::string& text) {
  std::string indented;
  for (const char c : sanitize_text(text)) indented += c == '\n' ? "\n      " : std::string(1, c);
  return indented;
}

// A finding's safe form is one string, as in lint's JSON: "replace both with: ALTER TABLE ...;".
Fix with_sql_apart(Fix fix) {
  if (!fix.code.empty() || fix.kind == Fix::Kind::kSplit) return fix;
  std::size_t colon = std::string::npos;
  for (const char* start : {": ALTER ", ": CREATE ", ": DROP ", ": UPDATE "})
    colon = std::min(colon, fix.words.find(start));
  if (colon == std::string::npos) return fix;
  const std::string rest = fix.words.substr(colon + 2);
  const std::size_t end = rest.contains(';') ? rest.rfind(';') + 1 : rest.size();  // "(in schema.prisma)" may follow
  return {fix.kind, fix.words.substr(0, colon) + rest.substr(end), rest.substr(0, end)};
}

// The command or SQL gets its own lines, and is never wrapped, so that it can be copied.
std::string text_of_fix(const Diagnostic& diagnostic, const Fix& fix, const std::string& label, std::size_t columns) {
  const std::string code = diagnostic.code_of(fix);
  if (fix.words.empty()) return label + indented_as_code((code.contains('\n') ? "\n" : " ") + code);
  // Other words may contain a command or SQL.
  const bool is_answer = !diagnostic.question.empty() || fix.words.starts_with("if ");
  const bool is_prose = !fix.words.contains('\n') && (is_answer || !code.empty());
  const std::string words = label + " " + indented_as_code(fix.words) + (code.empty() ? "" : ":");
  return wrapped_prose(words, is_prose ? columns : 0) + (code.empty() ? "" : indented_as_code("\n" + code));
}

// `error` was not made by error_with().
Diagnostic diagnostic_from_message(const Error& error, Diagnostic one) {
  std::string_view text = error.message;
  if (!one.file.empty() && text.starts_with(one.file + ":")) {
    text.remove_prefix(one.file.size());
    text.remove_prefix(std::min(text.find_first_not_of(":0123456789 "), text.size()));
  }
  for (const auto line : std::views::split(text, '\n')) {
    const std::string_view note(line.begin(), line.end());
    one.notes.emplace_back(note.substr(note.starts_with("  ") ? 2 : 0));  // the printer indents it
  }
  if (one.notes.empty()) return one;
  one.problem = std::move(one.notes.front());
  one.notes.erase(one.notes.begin());
  return one;
}

}  // namespace

Fix edit_fix(std::string words, std::string code) { return {Fix::Kind::kEdit, std::move(words), std::move(code)}; }
Fix model_fix(std::string words, std::string code) { return {Fix::Kind::kModel, std::move(words), std::move(code)}; }
Fix split_fix(std::string words, std::string flags) { return {Fix::Kind::kSplit, std::move(words), std::move(flags)}; }
Fix several_releases_fix() {
  return model_fix(
      "if each release needs its own values, take three releases: read both forms; write the new form, and convert the "
      "rest post-deploy; read only the new form");
}

Fix stage_fix(std::string words, Stage stage) {
  return split_fix(std::move(words), "--stage " + std::string(to_string(stage)));
}

Fix with_condition(std::string_view condition, Fix fix) {
  if (!condition.empty()) fix.words.insert(0, std::string(condition) + (fix.words.empty() ? "" : ", "));
  return fix;
}

std::string Diagnostic::code_of(const Fix& fix) const {
  if (fix.kind != Fix::Kind::kSplit) return fix.code;
  return (split_command.empty() ? "syzygy split " + for_shell(file) : split_command) + (fix.code.empty() ? "" : " ") +
         fix.code;
}

std::string describe(const Diagnostic& diagnostic, const DiagnosticStyle& style) {
  const std::size_t columns = diagnostic.fixes.empty() ? 0 : style.columns;  // its problem may then name a command
  std::string text = wrapped_prose(heading_of(diagnostic, style.severity), columns) + quoted_statement(diagnostic);
  const std::size_t width = columns == 0 && style.wraps_answers ? kColumnsOfLog : columns;
  if (!diagnostic.question.empty()) text += "\n" + wrapped_prose("  " + sanitize_line(diagnostic.question), width);
  for (std::size_t i = 0; i < diagnostic.fixes.size(); ++i) {
    const std::string label = style.numbered ? std::to_string(i + 1) + ")" : i == 0 ? "fix:" : "or:";
    text += "\n" + text_of_fix(diagnostic, with_sql_apart(diagnostic.fixes[i]), "  " + label, width);
  }
  for (const std::string& note : diagnostic.notes) text += "\n  " + sanitize_line(note);
  return text;
}

std::string_view to_string(Fix::Kind kind) { return kFixKindNames.at(std::to_underlying(kind)); }

Error error_with(std::string reason, const Diagnostic& diagnostic, std::map<std::string, std::string> metadata) {
  std::erase_if(metadata, [](const auto& entry) { return entry.first.starts_with("diagnostic."); });
  metadata["file"] = diagnostic.file;
  if (diagnostic.place) {
    metadata["line"] = std::to_string(diagnostic.place->line);
    metadata["diagnostic.column"] = std::to_string(diagnostic.place->column);
  }
  metadata["diagnostic.problem"] = diagnostic.problem;
  metadata["diagnostic.rule"] = diagnostic.rule;
  metadata["diagnostic.statement"] = diagnostic.statement;
  metadata["diagnostic.question"] = diagnostic.question;
  for (std::size_t i = 0; i < diagnostic.fixes.size(); ++i) {
    const std::string key = "diagnostic.fix" + std::to_string(i);
    metadata[key] = to_string(diagnostic.fixes[i].kind);
    metadata[key + ".words"] = diagnostic.fixes[i].words;
    metadata[key + ".code"] = diagnostic.fixes[i].code;
  }
  for (std::size_t i = 0; i < diagnostic.notes.size(); ++i)
    metadata["diagnostic.note" + std::to_string(i)] = diagnostic.notes[i];
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), describe(diagnostic), std::move(metadata)).error();
}

Diagnostic diagnostic_of(const Error& error) {
  const auto number = [&](const std::string& key) -> std::size_t {
    const std::string digits = metadata_of(error, key);
    return digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos ? 0 : std::stoul(digits);
  };
  const auto field = [&](const std::string& name) { return metadata_of(error, "diagnostic." + name); };
  Diagnostic one{.file = metadata_of(error, error.metadata.contains("file") ? "file" : "path")};
  if (number("line") > 0)
    one.place = Place{number("line"), std::max<std::size_t>({1, number("diagnostic.column"), number("column")})};
  one.problem = field("problem");
  if (one.problem.empty()) return diagnostic_from_message(error, std::move(one));
  one.rule = field("rule");
  one.statement = field("statement");
  one.question = field("question");
  for (std::string key = "fix0"; !field(key).empty(); key = "fix" + std::to_string(one.fixes.size())) {
    const auto kind = std::ranges::find(kFixKindNames, field(key)) - kFixKindNames.begin();
    one.fixes.push_back({static_cast<Fix::Kind>(kind), field(key + ".words"), field(key + ".code")});
  }
  for (std::string key = "note0"; !field(key).empty(); key = "note" + std::to_string(one.notes.size()))
    one.notes.push_back(field(key));
  return one;
}

}  // namespace syzygy::migration
