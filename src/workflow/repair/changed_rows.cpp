#include "workflow/repair/changed_rows.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// Writes the notes of a report: what is left, and how to go on.
class RestoreAdviser {
 public:
  RestoreAdviser(const Config& config, const DroppedOptions& options, const std::vector<dropped::Copy>& copies,
                 ChangesReport& report)
      : flags_(command_flags(config)),
        options_(options),
        copies_(copies),
        restored_(report.restored),
        has_gaps_(!report.gaps.empty()),
        notes_(report.notes) {}

  void advise(const dropped::Copy& last_log) {
    note_triggers();
    if (!restored_.is_refused) {
      note_what_remains(last_log);
      note_unfinished_step(last_log);
    }
    name_newer_copies();
    name_missing_sources();
    name_lost_sources();
    name_left_out_columns();
    name_conflicts();
    // The last message of a run that has overwritten values says where those are.
    if (restored_.is_refused) offer_export();
    if (!holds_moved_values() || partial_returns_sources()) offer_partial();
    if (holds_moved_values()) offer_overwrite();
    if (!restored_.is_refused) offer_export();
  }

 private:
  [[nodiscard]] std::string restore_command(const std::vector<std::string>& arguments) const {
    return migration::suggest(migration::suggested::kDroppedRestore, flags_, arguments);
  }

  [[nodiscard]] std::string again_with(const std::string& name, std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), escape_controls(name));
    if (options_.allow_triggers) arguments.emplace_back("--allow-triggers");
    return restore_command(arguments);
  }

  [[nodiscard]] const dropped::Copy& copy_named(const std::string& name) const {
    return *std::ranges::find(copies_, name, &dropped::Copy::name);
  }

  [[nodiscard]] bool holds_moved_values() const { return restored_.rows_with(dropped::kSourceMissing) > 0; }

  [[nodiscard]] bool partial_returns_sources() const {
    return std::ranges::all_of(restored_.found.missing, &dropped::MissingSource::needs_partial);
  }

  [[nodiscard]] bool has_overwritten() const { return restored_.overwritten > 0 || restored_.kept_until; }

  // Why it cannot return, and what would bring it back.
  [[nodiscard]] std::string fate_of(const dropped::MissingSource& source) const {
    const std::string rows = quantity(source.rows, "row");
    if (source.copy.empty())
      return "whose old values cannot return in " + rows + (source.needs_partial ? " without --partial." : ".");
    const dropped::Copy& copy = copy_named(source.copy);
    if (!copy.is_change_log())
      return "which was restored only in part, or has changed since: it lacks the values of " + rows + " of its copy.";
    const std::string cause =
        fmt::format("where {} {} has since changed or deleted {}", copy.by_revert ? "the revert of" : "migration",
                    escape_controls(copy.migration), rows);
    if (copy.state == dropped::Copy::State::kRestored) return cause + " that its restore has not returned.";
    return cause +
           (holds_moved_values() ? ". Restore that first, and then rerun this command: "
                                 : ". To undo that too, run: ") +
           again_with(copy.name, {});
  }

  void note_triggers() {
    if (!restored_.silenced.empty()) {
      notes_.push_back(
          "These triggers did not fire for the restored rows, because they insert into a table that was "
          "being restored: " +
          escape_controls(join_text(restored_.silenced, ", ")) + ".");
    }
    if (restored_.rows_with(dropped::kLeftToTrigger) > 0) {
      notes_.emplace_back(
          "A value that a trigger maintains, such as a counter, is left to that trigger. It differs from the kept one "
          "if rows were skipped or written since.");
    }
  }

  void note_what_remains(const dropped::Copy& last_log) {
    if (restored_.has_updates) {
      notes_.emplace_back(
          "Later writes are kept, with one exception: a write of the same value that the migration wrote is undone "
          "too.");
    }
    for (const dropped::Copy& copy : copies_) {
      if (copy.is_change_log() || copy.state != dropped::Copy::State::kKept || !is_of_same_migration(copy, last_log))
        continue;
      notes_.push_back("The migration's copy of " + escape_controls(join_text(copy.objects(), ", ")) +
                       " must be restored separately.");
    }
    if (restored_.found.inserted.empty()) return;
    const std::string counts = join_text(restored_.found.inserted, ", ", [](const dropped::NamedCount& table) {
      return quantity(table.rows, "row") + " into " + escape_controls(table.name);
    });
    notes_.push_back("The migration also inserted " + counts + ". Inserted rows stay; --as lists them.");
  }

  void note_unfinished_step(const dropped::Copy& last_log) {
    const bool is_incomplete = restored_.skipped() > 0 || !last_log.gaps.empty();
    const std::string repeats =
        is_incomplete ? " That also changes the rows again that were not restored, unless its condition excludes them."
                      : "";
    if (!restored_.stopped_backfill.empty()) {
      const std::string id = escape_controls(restored_.stopped_backfill);
      notes_.push_back(fmt::format(
          "Backfill {} was unfinished, and is now cancelled. After a restore, it starts again at the first row.{} "
          "Correct its statement and run migrate. To repeat the same statement, first run: {}",
          id, repeats, migration::suggest(migration::suggested::kBackfillResume, flags_, {id})));
    } else if (restored_.has_stopped_loop) {
      notes_.push_back(
          "The migration is unfinished. Correct it; the next migrate asks whether to start again at the first row." +
          repeats);
    } else {
      notes_.emplace_back(
          last_log.is_finished
              ? "The history and the rows that the migration inserted are unchanged."
              : "The migration may be unfinished. If so, cancel or correct it, or the next migrate will continue it.");
    }
  }

  void name_newer_copies() {
    for (const dropped::NamedCount& newer : restored_.newer) {
      const dropped::Copy& log = copy_named(newer.name);
      if (log.state == dropped::Copy::State::kRestored) continue;
      notes_.push_back(
          fmt::format("{} {} has changed {} of these rows again. To undo that too, restore its newer copy and then "
                      "rerun this command, which "
                      "judges those rows again: {}",
                      log.by_revert ? "The revert of" : "Migration", escape_controls(log.migration), newer.rows,
                      again_with(log.name, {})));
    }
  }

  void name_missing_sources() {
    if (!holds_moved_values() && !has_overwritten() && restored_.skipped() == 0) return;
    for (const dropped::MissingSource& source : restored_.found.missing) {
      notes_.push_back(fmt::format("The values of {} may have come from {}, {}", escape_controls(source.destinations),
                                   escape_controls(source.object), fate_of(source)));
    }
  }

  void name_left_out_columns() {
    for (const auto& [column, rows] : restored_.left_out) {
      notes_.push_back(fmt::format(
          "{} has been dropped, so {} {} back without its value. A later restore of that column does not fill them. {}",
          escape_controls(column), quantity(rows, "deleted row"), options_.dry_run ? "would come" : "came",
          options_.dry_run ? "If you need it, restore it first."
                           : "If you need those values, take them from the table of --as."));
    }
  }

  void name_lost_sources() {
    for (const dropped::LostSource& source : restored_.found.lost) {
      const std::string risk = "The migration's values may have come from " + escape_controls(source.object);
      if (!source.copy.empty()) {
        const dropped::Copy& copy = copy_named(source.copy);
        std::vector<std::string> arguments{escape_controls(dropped::shortest_name(copies_, copy))};
        if (source.is_present) arguments.emplace_back("--into-existing");
        notes_.push_back(
            fmt::format("{}, which migration {} has {}. Restore that first, and then rerun this command: {}", risk,
                        escape_controls(copy.migration), copy.loss == "truncate" ? "emptied" : "dropped",
                        restore_command(arguments)));
      } else if (!source.addition.empty()) {
        notes_.push_back(risk +
                         ", which has been dropped. To let its old values return, run this SQL, and then rerun " +
                         "this command:\n  " + escape_controls(source.addition));
      } else {
        const char* loss = source.is_unkept ? ", where it has also deleted or changed rows that were not kept."
                                            : ", which has been dropped or replaced, and has no copy.";
        notes_.push_back(risk + loss +
                         " Those values were not overwritten; take the old ones that you want from the table of --as.");
      }
    }
  }

  void name_conflicts() {
    const dropped::Findings& found = restored_.found;
    if (found.conflicts.empty()) return;
    for (const dropped::Conflict& conflict : found.conflicts) {
      notes_.push_back(escape_controls(fmt::format("Values of the unique key {} have been taken by {} of {}{}.",
                                                   conflict.index, quantity(conflict.rows, "other row"), conflict.table,
                                                   conflict.keys.empty() ? "" : " (" + conflict.keys + ")")));
    }
    notes_.emplace_back(
        "To restore the rows that had those values, change or remove the other rows, and rerun this command. The "
        "table of --as has their keys in blocked_by.");
    if (found.removals.empty()) return;
    notes_.push_back(
        "This SQL removes only those that the migration inserted or that duplicate a missing row, and that no other "
        "row needs:\n  " +
        join_text(found.removals, "\n  ", [](const std::string& sql) { return escape_controls(sql); }));
  }

  void offer_partial() {
    std::vector<std::string> gains;
    if (restored_.rows_with(dropped::kWrittenLater) > 0)
      gains.emplace_back("the other values of rows that were written later");
    if (restored_.found.can_detach)
      gains.emplace_back("the rows that refer to a deleted row, with NULL in that reference");
    if (options_.partial || gains.empty()) return;
    const auto is_torn = [](const dropped::MissingSource& source) { return source.is_in_row && source.copy.empty(); };
    if (!options_.overwrite && std::ranges::any_of(restored_.found.missing, is_torn)) {
      notes_.emplace_back("--partial would erase the moved values of those rows, so it refuses without --overwrite.");
      return;
    }
    std::vector<std::string> flags{"--partial"};
    if (options_.overwrite) flags.emplace_back("--overwrite");
    notes_.push_back("To restore " + join_text(gains, ", and ") + ", run: " + again_with(options_.name, flags));
  }

  void offer_overwrite() {
    std::vector<std::string> flags{"--overwrite"};
    if (options_.partial) flags.emplace_back("--partial");
    notes_.push_back(
        "If nothing was moved, or if the moved values may leave the tables and stay only in the copy until it expires, "
        "run: " +
        again_with(options_.name, flags));
  }

  // No analysis finds every move, so any old value that is missing counts.
  [[nodiscard]] std::string overwritten_values() const {
    const bool lacks_old_values = restored_.skipped() > 0 || restored_.rows_with(dropped::kPartial) > 0 || has_gaps_ ||
                                  !restored_.found.missing.empty();
    const std::string values = quantity(restored_.overwritten, "value") + " that the migration wrote";
    if (!restored_.kept_until) {
      return fmt::format("The restore would overwrite {}, and restart the copy's retention.{}", values,
                         lacks_old_values
                             ? " Not all old values would return, so moved values might then exist only in the copy."
                             : "");
    }
    return fmt::format(
        "The restore overwrote {}{}.{} The copy keeps the overwritten values until {:%Y-%m-%d %H:%M} UTC.", values,
        restored_.resumes ? ", besides those of an earlier run" : "",
        lacks_old_values ? " Not all old values have returned, so moved values may now exist only in the copy." : "",
        fmt::gmtime(static_cast<std::time_t>(restored_.kept_until->ms / 1'000)));
  }

  void offer_export() {
    const std::string command = again_with(options_.name, {"--as", "changed_rows"});
    if (has_overwritten()) {
      notes_.push_back(overwritten_values() + " To see each row's old and new values and its outcome, run: " + command);
    } else if (restored_.skipped() > 0 || !restored_.found.inserted.empty() || !restored_.left_out.empty()) {
      notes_.push_back("To see each row's old values and outcome, run: " + command);
    }
  }

  const migration::CommandFlags flags_;
  const DroppedOptions& options_;
  const std::vector<dropped::Copy>& copies_;
  const dropped::ChangesRestored& restored_;
  const bool has_gaps_;
  std::vector<std::string>& notes_;
};

// The refusal to fire triggers ends with every flag that the restore needs, which takes a forecast.
Error with_whole_command(Error refusal, const Config& config, dropped::CopySession& session,
                         const std::vector<dropped::Copy>& copies, const std::vector<dropped::Copy>& logs,
                         const DroppedOptions& options) {
  std::vector<std::string> arguments{escape_controls(options.name), "--allow-triggers"};
  bool needs_partial = false;
  if (!options.partial) {
    const auto forecast = dropped::restore_changes(
        session, copies, logs,
        {.as = "", .allows_triggers = true, .dry_run = true, .overwrites = options.overwrite, .is_partial = true}, {});
    needs_partial = forecast && forecast->rows_with(dropped::kPartial) > 0;
  }
  if (options.partial || needs_partial) arguments.emplace_back("--partial");
  if (options.overwrite) arguments.emplace_back("--overwrite");
  if (options.dry_run) arguments.emplace_back("--dry-run");
  refusal.message +=
      fmt::format("\nTo let them fire{}, run: {}",
                  needs_partial ? ", and to restore the other values of rows that were written later" : "",
                  migration::suggest(migration::suggested::kDroppedRestore, command_flags(config), arguments));
  return refusal;
}

}  // namespace

bool ChangesReport::has_failed() const {
  if (restored.rows_with(dropped::kSourceMissing) > 0) return true;
  if (restored.returned() > 0) return false;
  const auto is_obstacle = [](const dropped::OutcomeCount& count) { return count.outcome.is_obstacle; };
  return std::ranges::any_of(restored.counts, is_obstacle) ||
         (!restored.resumes && (restored.skipped() > 0 || !gaps.empty()));
}

Result<ChangesReport> restore_changed_rows(const Context& context, dropped::CopySession& session,
                                           const std::vector<dropped::Copy>& copies,
                                           const std::vector<dropped::Copy>& logs, const DroppedOptions& options) {
  context.reporter.show("reading the copy");
  auto restored = dropped::restore_changes(
      session, copies, logs,
      {.as = options.as,
       .allows_triggers = options.allow_triggers,
       .dry_run = options.dry_run,
       .overwrites = options.overwrite,
       .is_partial = options.partial},
      [&](double done) { context.reporter.show(fmt::format("restoring: {:.0f} %", done * 100)); });
  if (!restored && restored.error().reason == "RESTORE_FIRES_TRIGGERS")
    restored = std::unexpected(with_whole_command(restored.error(), context.config, session, copies, logs, options));
  context.reporter.show("");
  if (!restored) return std::unexpected(restored.error());
  ChangesReport report{dropped::migration_of(logs.front()), std::move(*restored), {}, {}};
  for (const dropped::Copy& log : logs) {
    report.gaps.insert(report.gaps.end(), log.gaps.begin(), log.gaps.end());
    if (log.state == dropped::Copy::State::kLost)
      report.gaps.push_back({"", "a crash or failover emptied the unlogged copy " + log.name});
  }
  if (options.as.empty()) RestoreAdviser(context.config, options, copies, report).advise(logs.back());
  return report;
}

}  // namespace syzygy::workflow
