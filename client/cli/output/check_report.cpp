#include "client/cli/output/check_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <ranges>
#include <set>
#include <span>

#include "base/escaping.h"
#include "base/join.h"
#include "base/name.h"
#include "client/cli/lint/output.h"
#include "client/cli/output/markdown.h"
#include "client/cli/output/row_report.h"
#include "migration/rules/rules.h"
#include "workflow/check/git.h"
#include "workflow/text/row_check_text.h"

namespace syzygy::cli {
namespace {

using workflow::CheckedFile;
using workflow::CheckProblem;
using workflow::CheckReport;

// They keep a comment below GitHub's limit of 65,536 characters.
constexpr std::size_t kCommentFilesMax = 25;  // of each stage
constexpr std::size_t kCommentNotesMax = 10;  // problems, and findings

// Prisma and Diesel give each migration a folder, and every file the same name.
std::string base_name(const std::filesystem::path& path) {
  const bool in_folder = path.filename() == "migration.sql" || path.filename() == "up.sql";
  return sanitize_line((in_folder ? path.parent_path() : path).filename().string());
}

std::string file_names(const std::vector<CheckedFile>& files) {
  std::string text;
  const CheckedFile* previous = nullptr;
  for (const CheckedFile& file : files) {
    if (previous != nullptr && previous->path == file.path) {
      text += "\n                 " + file.summary;
    } else {
      const char* separator = previous != nullptr && previous->is_step ? "\n               " : ", ";
      text += (previous == nullptr ? "" : separator) + base_name(file.path) + file.note;
      if (file.is_step) text += ":\n                 " + file.summary;
    }
    previous = &file;
  }
  return text.empty() ? "nothing" : text;
}

// Empty if there is none.
std::string start_condition(const CheckReport& report) {
  if (!report.extends_tool_history) return {};
  return "only if the previous release can start with newer migrations in its tool's history; a migration command or a "
         "version check at start-up may refuse them, also on a restart";
}

// Of the objects that the rule's caveats are about; empty if there is none.
std::string caveat_names(const CheckReport& report, const migration::Rule& rule) {
  constexpr std::size_t kNamedMax = 5;
  std::set<std::string> all;
  for (const migration::Finding& finding : report.lint.findings) {
    if (workflow::is_caveat(finding) && finding.rule == &rule) all.insert(sanitize_line(finding.about.name));
  }
  std::string names;
  for (const std::string& name : all | std::views::take(kNamedMax)) append_item(names, ", ", name);
  return all.size() > kNamedMax ? fmt::format("{} and {} more", names, all.size() - kNamedMax) : names;
}

// New foreign keys and enum values are too common for a finding each. These two return nothing if there is none.
std::string blocked_deletes(const CheckReport& report) {
  const std::string names = caveat_names(report, migration::kNewKeyBlocksDeletes);
  if (names.empty()) return {};
  return "old code cannot delete a row of " + names + " once new code has referred to it with a new foreign key";
}

std::string new_enum_values(const CheckReport& report) {
  const std::string names = caveat_names(report, migration::kNewEnumValue);
  return names.empty() ? "" : "old code may read a new value of enum " + names + " once new code has written it";
}

std::vector<std::string> late_data_changes(const CheckReport& report) {
  std::set<std::string> all;
  for (const migration::Finding& finding : report.lint.findings) {
    if (workflow::is_caveat(finding) && finding.rule == &migration::kLateDataChange) all.insert(finding.message);
  }
  std::vector<std::string> notes(all.begin(), all.end());
  if (notes.size() <= kCommentNotesMax) return notes;
  notes.resize(kCommentNotesMax);
  notes.push_back(fmt::format("and {} more, which --output json lists", all.size() - kCommentNotesMax));
  return notes;
}

std::vector<std::string> caveats(const CheckReport& report) {
  std::vector<std::string> all = late_data_changes(report);
  all.insert(all.end(), {blocked_deletes(report), new_enum_values(report), report.wait_during_hold});
  all.insert(all.end(), report.tool_step_order.begin(), report.tool_step_order.end());
  std::erase(all, "");
  return all;
}

// `file` is first_irreversible, as the format shows it.
std::string rollback_window(const CheckReport& report, const std::string& file) {
  const std::string condition = start_condition(report);
  std::string lasting = blocked_deletes(report).empty() ? "" : "those deletes keep failing";
  if (!new_enum_values(report).empty()) append_item(lasting, " and ", "the new values stay in their rows");
  const std::string exception = lasting.empty() ? "" : ". After a rollback, " + lasting;
  if (report.first_irreversible.empty()) {
    if (!condition.empty()) return condition + exception;
    return lasting.empty() ? "at any time: the previous release is compatible with every migration"
                           : "at any time, but " + lasting + " afterwards";
  }
  const auto is_its_step = [&](const CheckedFile& one) { return one.is_step && one.path == report.first_irreversible; };
  const std::string start = std::ranges::any_of(report.after, is_its_step)
                                ? "the post-deploy steps of " + file + " start: they"
                                : file + " starts: it";
  return "until " + start + " and the later files assume that the previous release is gone" +
         (condition.empty() ? "" : ". Before that, " + condition) + exception;
}

std::string strict_verdict(const CheckReport& report) {
  const std::size_t failures = strict_failures(report);
  return failures == 0 ? "" : "--strict fails on " + quantity(failures, "finding") + " above\n";
}

// Violations are listed as problems.
std::vector<std::string> row_notes(const CheckReport& report) {
  std::vector<std::string> notes;
  for (const auto outcome : {rows::RowCheck::Outcome::kUnknown, rows::RowCheck::Outcome::kSatisfied}) {
    for (const rows::RowCheck& check : report.rows.value_or(std::vector<rows::RowCheck>{})) {
      if (check.outcome == outcome) notes.push_back(workflow::row_check_text(check));
    }
  }
  return notes;
}

std::string rendered_findings(const CheckReport& report, std::string_view format) {
  Presentation presentation;
  presentation.format = report.advice_format;
  presentation.has_summary = format != "text";
  LintView view{report.lint, std::vector<bool>(report.lint.findings.size(), true), {}, presentation};
  std::size_t index = 0;
  for (const migration::Finding& finding : report.lint.findings) {
    const bool is_listed = format == "json" || !workflow::is_caveat(finding);
    view.shown[index++] = is_listed;
    if (!is_listed) continue;
    if (finding.severity == migration::Severity::kError) ++view.counts.errors;
    if (finding.severity == migration::Severity::kWarning) ++view.counts.warnings;
    if (finding.severity == migration::Severity::kNote) ++view.counts.notes;
  }
  std::string text;
  render(view, format, [&](std::string_view piece) { text += piece; });
  return text;
}

migration::Place place_of(const CheckProblem& problem) { return problem.diagnostic.place.value_or(migration::Place{}); }

std::string stopped_file_text(const workflow::StoppedFile& file) {
  std::string all;
  std::string own;
  for (const workflow::StoppingRule& rule : file.rules) {
    append_item(all, ", ", rule.id);
    if (rule.needs_own_answer) append_item(own, ", ", fmt::format("{} (line {})", rule.id, rule.line));
  }
  std::string text = fmt::format("{}: note: to run as written, this file needs an answer to each of these rules: {}",
                                 sanitize_line(file.path), all);
  if (!file.comment.empty()) {
    text += "\n  Only if the application is stopped while the file runs, add this comment to the file:\n      " +
            sanitize_line(file.comment);
  }
  return own.empty() ? text : text + "\n  Stopping the application does not answer: " + own;
}

// ---- text and github

std::string verdict_lines(const CheckReport& report) {
  if (!report.problems.empty()) {
    return "this branch cannot ship in one release (pre-deploy, deploy, post-deploy): " +
           quantity(report.problems.size(), "problem") + "\n";
  }
  if (report.before.empty() && report.after.empty()) {
    if (!report.has_sources_elsewhere) return "no new migrations since " + sanitize_line(report.base) + "\n";
    return "no new captured files since " + sanitize_line(report.base) +
           ". The tool has migrations outside this work tree, which may be uncaptured. To find those, run: syzygy "
           "capture --check\n";
  }
  std::string notes;
  for (const std::string& caveat : caveats(report)) notes += "\n  note         " + caveat;
  return "this branch can ship in one release (pre-deploy, deploy, post-deploy)\n  pre-deploy   " +
         file_names(report.before) + "\n  post-deploy  " + file_names(report.after) + notes + "\n  rollback     " +
         rollback_window(report, base_name(report.first_irreversible)) + "\n" + strict_verdict(report);
}

std::string annotation_of(const CheckProblem& problem, const std::string& directory) {
  const std::string& path = problem.diagnostic.file;
  const std::string file =
      path.empty() ? "" : "file=" + for_workflow_command(workflow::path_in_repository(path, directory), true) + ",";
  return fmt::format("::error {}line={},title={}::{}\n", file, place_of(problem).line,
                     for_workflow_command(problem.reason, true),
                     for_workflow_command(describe(problem.diagnostic, {.severity = ""}), false));
}

std::string check_as_lines(const CheckReport& report, std::string_view format, std::size_t columns = 0) {
  std::string text = std::ranges::all_of(report.lint.findings, workflow::is_caveat)
                         ? ""
                         : rendered_findings(report, format) + (format == "text" ? "" : "\n");
  for (const std::string& note : row_notes(report)) text += note + "\n\n";
  if (report.rows) text += row_summary(*report.rows) + "\n\n";
  for (const workflow::SkippedCheck& skipped : report.skipped) text += "not checked: " + skipped.message + "\n\n";
  for (const CheckProblem& problem : report.problems) {
    text += format == "github" ? annotation_of(problem, report.directory)
                               : describe(problem.diagnostic, {.columns = columns, .wraps_answers = true}) + "\n\n";
  }
  for (const workflow::StoppedFile& file : report.stopped) text += stopped_file_text(file) + "\n\n";
  return text + verdict_lines(report);
}

// ---- json

boost::json::object stopped_file_json(const workflow::StoppedFile& file) {
  boost::json::array rules;
  for (const workflow::StoppingRule& rule : file.rules)
    rules.push_back(
        boost::json::object{{"rule", rule.id}, {"line", rule.line}, {"needs_own_answer", rule.needs_own_answer}});
  return {{"file", file.path}, {"rules", std::move(rules)}, {"comment", file.comment}};
}

std::string check_as_json(const CheckReport& report) {
  namespace json = boost::json;
  const auto paths = [](const std::vector<CheckedFile>& files) {
    json::array list;
    for (const CheckedFile& file : files) {
      if (list.empty() || list.back().as_string() != file.path) list.emplace_back(file.path);
    }
    return list;
  };
  json::array problems;
  for (const CheckProblem& problem : report.problems) {
    const migration::Diagnostic& one = problem.diagnostic;
    json::array fixes;
    for (const migration::Fix& fix : one.fixes)
      fixes.push_back(json::object{{"kind", to_string(fix.kind)}, {"text", fix.words}, {"code", one.code_of(fix)}});
    problems.push_back(json::object{{"reason", problem.reason},
                                    {"file", one.file},
                                    {"line", place_of(problem).line},
                                    {"column", place_of(problem).column},
                                    {"message", describe(one, {.severity = ""})},
                                    {"rule", one.rule},
                                    {"question", one.question},
                                    {"fixes", std::move(fixes)}});
  }
  json::parse_options lenient;
  lenient.allow_invalid_utf8 = true;  // as in a file name
  const json::value linted = json::parse(rendered_findings(report, "json"), {}, lenient);
  json::object result{{"base", report.base},
                      {"ships", report.problems.empty()},
                      {"pre_deploy", paths(report.before)},
                      {"post_deploy", paths(report.after)},
                      {"no_rollback_after", report.first_irreversible},
                      {"rollback_condition", start_condition(report)},
                      {"blocked_deletes", blocked_deletes(report)},
                      {"new_enum_values", new_enum_values(report)},
                      {"assumptions", linted.at("assumptions")},
                      {"problems", problems},
                      {"findings", linted.at("findings")},
                      {"strict_failures", strict_failures(report)}};
  if (report.rows) result["rows"] = row_checks_json(*report.rows);
  if (!report.wait_during_hold.empty()) result["wait_during_hold"] = report.wait_during_hold;
  if (!report.tool_step_order.empty())
    result["tool_step_order"] = json::array(report.tool_step_order.begin(), report.tool_step_order.end());
  json::array stopped;
  for (const workflow::StoppedFile& file : report.stopped) stopped.push_back(stopped_file_json(file));
  if (!stopped.empty()) result["stopping_rules"] = std::move(stopped);
  json::array skipped;
  for (const workflow::SkippedCheck& one : report.skipped)
    skipped.push_back(json::object{{"part", one.part}, {"message", one.message}});
  if (!skipped.empty()) result["skipped"] = std::move(skipped);
  return json::serialize(result) + "\n";
}

// ---- markdown: all text from the repository is code, so it cannot add markup, links or mentions

std::string stage_section(std::string_view title, const std::vector<CheckedFile>& files) {
  std::string text = fmt::format("**{}**\n\n", title);
  for (const CheckedFile& file : std::span(files).first(std::min(files.size(), kCommentFilesMax))) {
    text +=
        "- " + code_span(file.path) + file.note + (file.summary.empty() ? "" : ": " + code_span(file.summary)) + "\n";
  }
  if (files.size() > kCommentFilesMax) text += fmt::format("- and {} more\n", files.size() - kCommentFilesMax);
  return text + (files.empty() ? "Nothing.\n\n" : "\n");
}

std::string notes_section(const std::string& title, const std::vector<std::string>& notes) {
  if (notes.empty()) return {};
  std::string text = "**" + title + "**\n\n";
  for (const std::string& note : std::span(notes).first(std::min(notes.size(), kCommentNotesMax)))
    text += code_block(note);
  if (notes.size() <= kCommentNotesMax) return text;
  return text + fmt::format("Run `syzygy check` to see the other {}.\n\n", notes.size() - kCommentNotesMax);
}

// The most severe first, because a comment shows only a few.
std::vector<std::string> finding_notes(const CheckReport& report) {
  std::vector<std::string> notes;
  for (const migration::Severity severity :
       {migration::Severity::kError, migration::Severity::kWarning, migration::Severity::kNote}) {
    for (const migration::Finding& one : report.lint.findings) {
      if (one.severity != severity || workflow::is_caveat(one)) continue;
      notes.push_back(describe(cli::diagnostic_of(one), {.severity = to_string(severity)}));
    }
  }
  return notes;
}

std::string comment_title(const CheckReport& report) {
  if (!report.problems.empty()) return "This branch cannot ship in one release";
  if (report.before.empty() && report.after.empty()) return "No new migrations since " + code_span(report.base);
  if (strict_failures(report) > 0) return "This branch can ship in one release, but fails `--strict`";
  return "This branch can ship in one release";
}

std::string check_as_markdown(const CheckReport& report) {
  std::vector<std::string> problems;
  problems.reserve(report.problems.size());
  for (const CheckProblem& problem : report.problems) problems.push_back(describe(problem.diagnostic));
  const std::vector<std::string> findings = finding_notes(report);
  std::string text =
      "### " + comment_title(report) + "\n\n" + notes_section(quantity(problems.size(), "problem"), problems);
  if (problems.empty() && !(report.before.empty() && report.after.empty())) {
    text += stage_section("Before the deployment", report.before) + stage_section("After the deployment", report.after);
    for (const std::string& caveat : caveats(report)) text += "**Note**: " + code_span(caveat) + "\n\n";
    text += "**Rollback** is possible " + rollback_window(report, code_span(report.first_irreversible)) + ".\n\n";
  }
  for (const workflow::StoppedFile& file : report.stopped | std::views::take(kCommentNotesMax))
    text += code_block(stopped_file_text(file));
  text += notes_section(quantity(findings.size(), "lint finding"), findings);
  if (report.rows) text += notes_section(row_summary(*report.rows), row_notes(report));
  for (const workflow::SkippedCheck& skipped : report.skipped) text += notes_section("Not checked", {skipped.message});
  text.pop_back();
  return text;
}

}  // namespace

std::string render_check(CheckReport report, std::string_view format, std::size_t columns) {
  if (format == "json") return check_as_json(report);
  if (format == "text") return check_as_lines(report, format, columns);
  for (migration::Finding& finding : report.lint.findings) {
    finding.file = workflow::path_in_repository(finding.file, report.directory);
    // An annotation must not be an error in a check that passes.
    if (format == "github" && !report.strict)
      finding.severity = std::min(finding.severity, migration::Severity::kWarning);
  }
  return format == "github" ? check_as_lines(report, format) : check_as_markdown(report);
}

}  // namespace syzygy::cli
