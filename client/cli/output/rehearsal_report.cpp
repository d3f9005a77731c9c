#include "client/cli/output/rehearsal_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/output/markdown.h"
#include "workflow/text/duration_text.h"
#include "workflow/text/row_count_text.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kRehearsalColumns = 6;
constexpr std::size_t kTimeColumn = 2;
using RehearsalLine = std::array<std::string, kRehearsalColumns>;
using ShowName = std::string (*)(const std::string&);

std::string plain_name_cell(const std::string& name) { return sanitize_line(name); }

// A pipe ends the cell even inside a code span. Some renderers let a backslash before it cancel the escape.
std::string markdown_name_cell(const std::string& name) {
  std::string cell;
  for (const char c : code_span(name)) {
    if (c == '|') cell += cell.ends_with('\\') ? " \\" : "\\";
    cell += c;
  }
  return cell;
}

std::string rehearsed_stage_cell(const Step& step) {
  if (step.direction == Direction::kDown) return "revert";
  if (step.stage == Stage::kUnknown) return "";
  return step.stage == Stage::kPreDeploy ? "pre" : "post";
}

std::string blocked_cell(const std::optional<db::BlockingLock>& lock) {
  if (!lock) return "";
  const std::string blocked = lock->blocks_reads() ? "reads, writes" : "writes";
  return lock->held ? blocked + " (" + workflow::duration_text(*lock->held) + ")" : blocked;
}

std::string table_fate_text(applier::TableReport::Fate fate) {
  using Fate = applier::TableReport::Fate;
  switch (fate) {
    case Fate::kKept:
      break;
    case Fate::kRewritten:
      return "rewritten";
    case Fate::kEmptied:
      return "emptied";
    case Fate::kDropped:
      return "dropped";
  }
  return "";
}

std::string written_rows_cell(const applier::TableReport& table) {
  std::string cell;
  for (const auto& [count, verb] :
       {std::pair(table.rows.inserted, " inserted"), std::pair(table.rows.updated, " updated"),
        std::pair(table.rows.deleted, " deleted")}) {
    if (count > 0) append_item(cell, ", ", workflow::with_separators(count) + verb);
  }
  if (const std::string fate = table_fate_text(table.fate); !fate.empty()) append_item(cell, ", ", fate);
  if (table.estimated_rows) cell += " (about " + workflow::row_quantity(*table.estimated_rows) + ")";
  return cell;
}

std::vector<RehearsalLine> rehearsal_lines(const std::vector<applier::StepReport>& reports, ShowName show) {
  std::vector<RehearsalLine> lines;
  for (const applier::StepReport& report : reports) {
    const std::size_t first = lines.size();
    for (const auto& [name, table] : report.tables)
      lines.push_back(
          {"", "", "", show(workflow::short_table_name(name)), blocked_cell(table.lock), written_rows_cell(table)});
    if (!report.applied) lines.push_back({"", "", "", "", "", "failed"});
    if (lines.size() == first) lines.emplace_back();
    lines[first][0] = show(report.step.id.value);
    lines[first][1] = rehearsed_stage_cell(report.step);
    lines[first][kTimeColumn] = workflow::duration_text(report.took);
  }
  return lines;
}

std::string rehearsal_caveats(const std::vector<applier::StepReport>& reports, std::string_view bullet, ShowName show) {
  std::string text;
  for (const applier::StepReport& report : reports) {
    for (const applier::Caveat caveat : report.caveats)
      text += fmt::format("{}{}: {}\n", bullet, show(report.step.id.value), workflow::caveat_text(caveat).sentence);
  }
  return text.empty() ? "" : "\n" + text;
}

std::string rehearsal_as_text(const std::vector<applier::StepReport>& reports) {
  if (reports.empty()) return "";
  std::vector<RehearsalLine> lines = rehearsal_lines(reports, plain_name_cell);
  lines.insert(lines.begin(), RehearsalLine{"STEP", "STAGE", "TIME", "TABLE", "BLOCKED", "ROWS"});
  // The columns with times have room for "999 ms", so that the reports of two runs line up.
  std::array<std::size_t, kRehearsalColumns> widths{0, 0, 6, 0, 22, 0};
  for (const RehearsalLine& line : lines) {
    for (std::size_t i = 0; i < kRehearsalColumns; ++i) widths[i] = std::max(widths[i], line[i].size());
  }
  std::string text;
  for (const RehearsalLine& line : lines) {
    for (std::size_t i = 0; i < kRehearsalColumns; ++i)
      text += fmt::format(fmt::runtime(i == kTimeColumn ? "{:>{}}  " : "{:<{}}  "), line[i], widths[i]);
    text.erase(text.find_last_not_of(' ') + 1).push_back('\n');
  }
  return text + rehearsal_caveats(reports, "", plain_name_cell);
}

// A job's summary is read without its log, so it also has the error.
std::string rehearsal_as_markdown(const workflow::Ended& ended) {
  const bool failed = ended.exit_code != workflow::kExitOk;
  std::string text = failed ? "### The rehearsal failed\n\n" : "### Rehearsal\n\n";
  if (failed || ended.steps.empty()) text += code_block(ended.message);
  if (ended.steps.empty()) return text;
  text += "| Step | Stage | Time | Table | Blocked | Rows |\n|---|---|---|---|---|---|\n";
  for (const RehearsalLine& line : rehearsal_lines(ended.steps, markdown_name_cell))
    text += "| " + join_text(line, " | ") + " |\n";
  return text + rehearsal_caveats(ended.steps, "- ", code_span);
}

}  // namespace

void print_rehearsal(const Settings& settings, const workflow::Ended& ended) {
  if (settings.output == "json") return;
  const std::string text =
      settings.output == "markdown" ? rehearsal_as_markdown(ended) : rehearsal_as_text(ended.steps);
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);  // before the last message, on standard error
}

}  // namespace syzygy::cli
