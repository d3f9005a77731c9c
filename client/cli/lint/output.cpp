#include "client/cli/lint/output.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <functional>
#include <map>
#include <unordered_map>

#include "base/escaping.h"
#include "base/join.h"
#include "base/percent.h"
#include "base/utf8.h"
#include "base/version.h"
#include "migration/rules/diagnostics/tool_syntax.h"

namespace syzygy::cli {
namespace {

namespace json = boost::json;

std::size_t end_column(const migration::Finding& finding) {
  const std::size_t start = character_offset(finding.line, finding.place.column - finding.line_column + 1);
  return finding.place.column + character_count(std::string_view(finding.line).substr(start, finding.length));
}

// Adds the source line and a caret below it. Long lines are cut around the caret, since a file may be one huge line.
// Control characters are escaped.
void quote_line(const migration::Finding& finding, migration::Diagnostic& diagnostic) {
  if (finding.line.empty()) return;  // a finding on the whole file, or invalid text
  constexpr std::size_t kBytesMax = 240;
  constexpr std::size_t kBefore = 60;  // bytes kept before the caret
  const std::string_view line = finding.line;
  const std::size_t start =
      std::min(character_offset(line, finding.place.column - finding.line_column + 1), line.size());
  std::size_t from = line.size() <= kBytesMax || start <= kBefore ? 0 : start - kBefore;
  from = character_start(line, from);
  std::size_t to = std::min(from + kBytesMax, line.size());
  while (inside_character(line, to)) --to;
  const std::string before = (from > 0 ? "..." : "") + sanitize_line(line.substr(from, start - from));
  const std::string after = sanitize_line(line.substr(start, to - start)) + (to < line.size() ? "..." : "");
  const std::size_t marked = character_count(line.substr(start, std::min(finding.length, to - start)));
  diagnostic.statement = before + after;
  diagnostic.underline =
      std::string(character_count(before), ' ') + "^" + std::string(std::max<std::size_t>(marked, 1) - 1, '~');
}

std::string summary(const LintView& view) {
  const LintCounts& counts = view.counts;
  const std::string& coverage = view.presentation.coverage;
  std::string text = quantity(view.report.migrations, "migration") + ", " +
                     (coverage.empty() ? quantity(view.report.statements, "statement") : coverage) + ": " +
                     quantity(counts.errors, "error") + ", " + quantity(counts.warnings, "warning");
  if (counts.notes > 0) text += ", " + quantity(counts.notes, "note");
  if (counts.ignored > 0) text += "; " + std::to_string(counts.ignored) + " ignored in the files";
  if (counts.known > 0) text += "; " + std::to_string(counts.known) + " in the baseline";
  return text;
}

template <class Each>
void each_shown(const LintView& view, const Each& each) {
  for (std::size_t i = 0; i < view.report.findings.size(); ++i) {
    if (view.shown[i]) each(view.report.findings[i]);
  }
}

constexpr std::size_t kPiece = 64 << 10;

// Flushes the buffer once it is large enough.
void flush_to(std::string& out, const Sink& sink) {
  if (out.size() < kPiece) return;
  sink(out);
  out.clear();
}

std::string text(const LintView& view, const Sink& sink) {
  std::string out;
  out.reserve(2 * kPiece);
  std::unordered_map<const migration::Rule*, std::string> examples;
  each_shown(view, [&](const migration::Finding& finding) {
    const auto [example, first] = examples.try_emplace(finding.rule);
    if (first) example->second = migration::in_words_of(view.presentation.format, finding.rule->safe);
    migration::Diagnostic diagnostic = cli::diagnostic_of(finding);
    if (finding.safe == example->second && finding.safe.contains(";\n"))
      diagnostic.fixes.front() = migration::edit_fix("for example", finding.safe);
    out.append(describe(diagnostic, {.severity = to_string(finding.severity)})).append("\n\n");
    flush_to(out, sink);
  });
  if (!view.presentation.has_summary) return out;
  for (const std::string& assumption : view.report.assumptions) out += "assumed: " + assumption + "\n";
  if (view.report.inferred_post_deploy > 0) {
    out += quantity(view.report.inferred_post_deploy, "migration") +
           (view.report.inferred_post_deploy == 1 ? " is" : " are") +
           " inferred to be post-deploy and deferred by syzygy migrate --pre-deploy; if another tool applies "
           "everything at once, use --one-phase to see what would break\n";
  }
  return out + summary(view) + "\n";
}

const char* name_of_cause(migration::BatchObstacle::Cause cause) {
  switch (cause) {
    case migration::BatchObstacle::Cause::kTable:
      return "table";
    case migration::BatchObstacle::Cause::kKey:
      return "key";
    case migration::BatchObstacle::Cause::kDependency:
      break;
  }
  return "dependency";
}

json::object as_json(const migration::Finding& finding) {
  json::object object;
  object["rule"] = std::string(finding.rule->id);
  object["group"] = std::string(to_string(finding.rule->group));
  object["severity"] = std::string(to_string(finding.severity));
  object["migration"] = finding.id.value;
  object["file"] = finding.file;
  object["line"] = finding.place.line;
  object["column"] = finding.place.column;
  object["endColumn"] = end_column(finding);
  object["message"] = finding.message;
  object["why"] = std::string(finding.rule->why);
  object["safe"] = finding.safe;
  object["fingerprint"] = finding.fingerprint;
  if (finding.ignored_because) object["ignoredBecause"] = *finding.ignored_because;
  if (const auto& obstacle = finding.obstacle)
    object["obstacle"] = json::object{{"cause", name_of_cause(obstacle->cause)}, {"reason", obstacle->reason}};
  return object;
}

std::string as_json(const LintView& view) {
  json::array findings;
  for (std::size_t i = 0; i < view.report.findings.size(); ++i) {
    const migration::Finding& finding = view.report.findings[i];
    if (!view.shown[i] && !finding.ignored_because) continue;
    json::object object = as_json(finding);
    if (const auto& more = view.presentation.finding_fields; !more.empty())
      object.insert(more[i].begin(), more[i].end());
    findings.push_back(std::move(object));
  }
  json::object root;
  root["migrations"] = view.report.migrations;
  root["statements"] = view.report.statements;
  root["errors"] = view.counts.errors;
  root["warnings"] = view.counts.warnings;
  root["notes"] = view.counts.notes;
  root["ignored"] = view.counts.ignored;
  root["inBaseline"] = view.counts.known;
  json::array assumptions;
  for (const auto& assumption : view.report.assumptions) assumptions.emplace_back(assumption);
  root["assumptions"] = std::move(assumptions);
  root.insert(view.presentation.fields.begin(), view.presentation.fields.end());
  root["findings"] = std::move(findings);
  return json::serialize(root) + "\n";
}

std::string_view sarif_level(migration::Severity severity) {
  return severity == migration::Severity::kError     ? "error"
         : severity == migration::Severity::kWarning ? "warning"
                                                     : "note";
}

std::string sarif(const LintView& view) {
  json::array rules;
  const std::span<const migration::Rule* const> known = view.presentation.rules;
  for (const migration::Rule* rule : known) {
    rules.push_back(json::object{
        {"id", std::string(rule->id)},
        {"shortDescription", {{"text", std::string(rule->title)}}},
        {"fullDescription", {{"text", std::string(rule->why)}}},
        {"help", {{"text", std::string(rule->safe)}}},
        {"defaultConfiguration",
         {{"enabled", rule->severity != migration::Severity::kOff && rule->group != migration::HazardGroup::kQuality},
          {"level", std::string(sarif_level(rule->severity))}}},
        {"properties", {{"group", std::string(to_string(rule->group))}}}});
  }
  json::array results;
  // Ignored findings are omitted: GitHub disregards suppressions and would open an alert for each.
  std::vector<const migration::Finding*> shown;
  each_shown(view, [&](const migration::Finding& finding) { shown.push_back(&finding); });
  if (shown.size() > kCodeScanningMax) {
    std::ranges::sort(shown, [](const migration::Finding* a, const migration::Finding* b) {  // stable within a severity
      return a->severity != b->severity ? a->severity > b->severity : a < b;
    });
    shown.resize(kCodeScanningMax);
  }
  for (const migration::Finding* const one : shown) {
    const migration::Finding& finding = *one;
    const auto index = std::ranges::find(known, finding.rule) - known.begin();
    const std::string uri = percent_encode(finding.file, "/");
    json::object result{{"ruleId", std::string(finding.rule->id)},
                        {"ruleIndex", index},
                        {"level", std::string(sarif_level(finding.severity))},
                        {"message", {{"text", finding.message + "\nInstead: " + finding.safe}}},
                        {"locations", json::array{json::object{{"physicalLocation",
                                                                {{"artifactLocation", {{"uri", uri}}},
                                                                 {"region",
                                                                  {{"startLine", finding.place.line},
                                                                   {"startColumn", finding.place.column},
                                                                   {"endLine", finding.place.line},
                                                                   {"endColumn", end_column(finding)}}}}}}}},
                        {"partialFingerprints", {{"syzygy/v1", finding.fingerprint}}}};
    results.push_back(std::move(result));
  }
  json::object driver{{"name", "syzygy"}, {"semanticVersion", std::string(kVersion)}, {"rules", std::move(rules)}};
  json::object run{
      {"tool", {{"driver", std::move(driver)}}}, {"columnKind", "unicodeCodePoints"}, {"results", std::move(results)}};
  const json::object root{{"$schema", "https://json.schemastore.org/sarif-2.1.0.json"},
                          {"version", "2.1.0"},
                          {"runs", json::array{std::move(run)}}};
  return json::serialize(root) + "\n";
}

// GitHub shows only the first ten annotations of each level. The tenth therefore counts the rest, which go to the log.
std::string github(const LintView& view, const Sink& sink) {
  constexpr std::size_t kShownMax = 10;
  const std::map<migration::Severity, std::size_t> all = {{migration::Severity::kError, view.counts.errors},
                                                          {migration::Severity::kWarning, view.counts.warnings},
                                                          {migration::Severity::kNote, view.counts.notes}};
  std::map<migration::Severity, std::size_t> so_far;
  std::string out;
  each_shown(view, [&](const migration::Finding& finding) {
    const std::string_view level =
        finding.severity == migration::Severity::kNote ? "notice" : to_string(finding.severity);
    const std::size_t count = all.at(finding.severity);
    const std::size_t number = ++so_far[finding.severity];
    if (count > kShownMax && number >= kShownMax) {
      if (number == kShownMax) {
        out += "::" + std::string(level) + " title=syzygy " + view.presentation.command +
               "::" + quantity(count - kShownMax + 1, std::string("more ") + std::string(to_string(finding.severity))) +
               " in this step's log: GitHub shows at most " + std::to_string(kShownMax) + " annotations per level\n";
      }
      out.append(migration::at(finding.file, finding.place))
          .append(": ")
          .append(to_string(finding.severity))
          .append(": ");
      out.append(finding.message).append(" [").append(finding.rule->id).append("]\n");
      return flush_to(out, sink);
    }
    out += "::" + std::string(level) + " file=" + for_workflow_command(finding.file, true) +
           ",line=" + std::to_string(finding.place.line) + ",col=" + std::to_string(finding.place.column) +
           ",endColumn=" + std::to_string(end_column(finding)) +
           ",title=" + for_workflow_command(finding.rule->id, true) +
           "::" + for_workflow_command(finding.message + "\nInstead: " + finding.safe, false) + "\n";
    flush_to(out, sink);
  });
  return out + summary(view) + "\n";
}

std::string gitlab(const LintView& view) {
  json::array issues;
  each_shown(view, [&](const migration::Finding& finding) {
    const char* severity = finding.severity == migration::Severity::kError     ? "major"
                           : finding.severity == migration::Severity::kWarning ? "minor"
                                                                               : "info";
    issues.push_back(json::object{{"description", finding.message},
                                  {"check_name", std::string(finding.rule->id)},
                                  {"fingerprint", finding.fingerprint},
                                  {"severity", severity},
                                  {"location", {{"path", finding.file}, {"lines", {{"begin", finding.place.line}}}}}});
  });
  return json::serialize(issues) + "\n";
}

std::string xml(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '<':
        out += "&lt;";
        break;
      case '>':
        out += "&gt;";
        break;
      case '&':
        out += "&amp;";
        break;
      case '"':
        out += "&quot;";
        break;
      default:
        // XML has no way to write most control characters.
        out.push_back(static_cast<unsigned char>(c) < 0x20 && c != '\n' && c != '\t' ? '?' : c);
    }
  }
  return out;
}

std::string junit(const LintView& view) {
  std::string cases;
  each_shown(view, [&](const migration::Finding& finding) {
    const std::string where = migration::at(finding.file, finding.place);
    cases += "    <testcase classname=\"" + xml(finding.file) + "\" name=\"" +
             xml(where + " " + std::string(finding.rule->id)) + "\">";
    if (finding.severity == migration::Severity::kNote) {
      cases += "<system-out>" + xml(finding.message) + "</system-out></testcase>\n";
      return;
    }
    cases += "<failure type=\"" + std::string(to_string(finding.severity)) + "\" message=\"" + xml(finding.message) +
             "\">" + xml(where + "\n" + finding.line + "\nInstead: " + finding.safe) + "</failure></testcase>\n";
  });
  const std::size_t failures = view.counts.errors + view.counts.warnings;
  const std::string& command = view.presentation.command;
  if (failures + view.counts.notes == 0) cases = "    <testcase classname=\"syzygy\" name=\"" + command + "\"/>\n";
  const std::string counts = " tests=\"" + std::to_string(std::max<std::size_t>(failures + view.counts.notes, 1)) +
                             "\" failures=\"" + std::to_string(failures) + "\" errors=\"0\"";
  return "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites" + counts + ">\n  <testsuite name=\"syzygy " +
         command + "\"" + counts + ">\n" + cases + "  </testsuite>\n</testsuites>\n";
}

}  // namespace

migration::Diagnostic diagnostic_of(const migration::Finding& finding) {
  migration::Diagnostic diagnostic{.file = finding.file,
                                   .place = finding.place,
                                   .problem = finding.message,
                                   .rule = std::string(finding.rule->id),
                                   .fixes = {migration::edit_fix("", finding.safe)}};
  quote_line(finding, diagnostic);
  return diagnostic;
}

void render(const LintView& view, std::string_view format, const Sink& sink) {
  if (format == "json") return sink(as_json(view));
  if (format == "sarif") return sink(sarif(view));
  if (format == "github") return sink(github(view, sink));
  if (format == "gitlab") return sink(gitlab(view));
  if (format == "junit") return sink(junit(view));
  sink(text(view, sink));
}

// GitHub decodes only these characters, so all others must stay as they are.
std::string for_workflow_command(std::string_view text, bool property) {
  const std::string_view special = property ? "%\n\r:," : "%\n\r";
  std::string escaped;
  for (const char c : text) escaped += special.contains(c) ? percent_encode({&c, 1}) : std::string(1, c);
  return escaped;
}

}  // namespace syzygy::cli
