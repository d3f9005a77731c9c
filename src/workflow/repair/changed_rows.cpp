#include "workflow/repair/changed_rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

void advise_on_skipped_rows(const Config& config, const DroppedOptions& options, ChangesReport& report) {
  const auto again_with = [&](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), escape_controls(options.name));
    if (options.allow_triggers) arguments.emplace_back("--allow-triggers");
    return migration::suggest(migration::suggested::kDroppedRestore, command_flags(config), arguments);
  };
  const auto is_written_later = [](const dropped::OutcomeCount& count) {
    return count.outcome.name == dropped::kWrittenLater.name;
  };
  if (!options.partial && std::ranges::any_of(report.restored.counts, is_written_later)) {
    report.notes.push_back("To restore the other values of rows that were written later, run: " +
                           again_with({"--partial"}));
  }
  if (report.restored.skipped() > 0)
    report.notes.push_back("To see each row's old values and outcome, run: " + again_with({"--as", "changed_rows"}));
}

void note_what_remains(const std::vector<dropped::Copy>& copies, const dropped::Copy& last_log, ChangesReport& report) {
  if (report.restored.has_updates) {
    report.notes.emplace_back(
        "Later writes are kept, with one exception: a write of the same value that the migration wrote is undone too.");
  }
  for (const dropped::Copy& copy : copies) {
    if (copy.is_change_log() || copy.state != dropped::Copy::State::kKept || !is_of_same_migration(copy, last_log))
      continue;
    report.notes.push_back("The migration's copy of " + escape_controls(join_text(copy.objects(), ", ")) +
                           " must be restored separately.");
  }
  report.notes.emplace_back(
      last_log.is_finished
          ? "The history and the rows that the migration inserted are unchanged."
          : "The migration may be unfinished. If so, cancel or correct it, or the next migrate will continue it.");
}

}  // namespace

Result<ChangesReport> restore_changed_rows(const Context& context, dropped::CopySession& session,
                                           const std::vector<dropped::Copy>& copies,
                                           const std::vector<dropped::Copy>& logs, const DroppedOptions& options) {
  context.reporter.show("reading the copy");
  auto restored = dropped::restore_changes(
      session, logs,
      {.as = options.as,
       .allows_triggers = options.allow_triggers,
       .dry_run = options.dry_run,
       .is_partial = options.partial},
      [&](double done) { context.reporter.show(fmt::format("restoring: {:.0f} %", done * 100)); });
  context.reporter.show("");
  if (!restored) return std::unexpected(restored.error());
  ChangesReport report{dropped::migration_of(logs.front()), std::move(*restored), {}, {}};
  for (const dropped::Copy& log : logs) {
    report.gaps.insert(report.gaps.end(), log.gaps.begin(), log.gaps.end());
    if (log.state == dropped::Copy::State::kLost)
      report.gaps.push_back({"", "a crash or failover emptied the unlogged copy " + log.name});
  }
  if (!options.as.empty()) return report;
  note_what_remains(copies, logs.back(), report);
  advise_on_skipped_rows(context.config, options, report);
  return report;
}

}  // namespace syzygy::workflow
