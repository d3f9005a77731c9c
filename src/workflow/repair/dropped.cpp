#include "workflow/repair/dropped.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/byte_size.h"
#include "base/duration.h"
#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "dropped/copies.h"
#include "migration/source/step_identity.h"
#include "workflow/pending/migrations.h"
#include "workflow/repair/django_step.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

template <class T>
Attempt<T> from_copies(const Context& context, Result<T> result) {
  if (!result && result.error().reason == "STOPPED")
    return exit_with(kExitSignalBase + context.stop.signal(), result.error());
  return from_plan(std::move(result));
}

Attempt<dropped::CopySession> open_copies(const Context& context) {
  return from_copies(context, dropped::CopySession::open(context.config.database, target_options(context)));
}

// Tenants have tables of the same names, so a name alone could select another one's copy.
Attempt<std::vector<dropped::Copy>> copies_in_scope(const Context& context, dropped::CopySession& session) {
  const Config& config = context.config;
  return from_copies(context, dropped::list_copies(session, config.application_given ? config.application : ""));
}

std::string forecast_text(const dropped::RestoreForecast& forecast, bool is_column, bool dry_run) {
  std::string text = fmt::format("{}: {} {} be restored", escape_controls(forecast.destination),
                                 quantity(forecast.changed, is_column ? "value" : "row"), dry_run ? "would" : "will");
  if (forecast.resumes) text += ", continuing an earlier run";
  const auto add = [&](std::uint64_t count, const char* what) {
    if (count > 0) text += fmt::format("\n  {}: {}", what, count);
  };
  add(forecast.occupied, "rows that keep a different value, which is neither NULL nor the default");
  add(forecast.deleted, "rows that have been deleted since the copy");
  add(forecast.added, "rows that are newer than the copy");
  add(forecast.orphans, "left out, because they refer to a row that has been deleted");
  add(forecast.detached, "rows that lose their reference to a deleted row, by its ON DELETE action");
  if (!forecast.together.empty())
    text += "\n  restored with them, because they refer to it: " + escape_controls(join_text(forecast.together, ", "));
  return text;
}

// What the database's history says about the migration that made a copy.
struct CopyOrigin {
  std::optional<bool> is_applied;  // nullopt if Syzygy's history does not say, as for Django without a daemon
  bool is_of_django = false;
};

CopyOrigin origin_of_copy(const Context& context, const dropped::Copy& copy) {
  db::TargetOptions options = target_options(context);
  options.application = copy.application;
  const auto target = applier::open_target(context.config.database, options);
  const auto snapshot = target ? (*target)->snapshot() : std::unexpected(target.error());
  if (!snapshot) return {};
  const StepId id{copy.migration};
  const bool is_listed =
      std::ranges::any_of(snapshot->applied, [&](const history::AppliedRow& row) { return same_id(row.step.id, id); });
  return {snapshot->prepared ? std::optional(is_listed) : std::nullopt, is_django_step(*snapshot, id)};
}

std::vector<std::string> advice_after(const Context& context, const dropped::Copy& copy,
                                      const DroppedOptions& options) {
  if (copy.by_revert || copy.is_of_overwrite() || !options.as.empty()) return {};
  const std::string id = escape_controls(migration::migration_id(StepId{copy.migration}).value);
  const auto [applied, is_of_django] = origin_of_copy(context, copy);
  const migration::CommandFlags flags = command_flags(context.config);
  const std::string take_back = "put the field or model back, and run: python manage.py makemigrations --take-back";
  if (is_of_django && copy.loss == "drop" && options.into_existing && applied != false) {
    return {"If you have not yet taken back the removal in " + id + ", or have only reverted it, " + take_back,
            std::string("Deploy the release that takes the removal back, and then run: python manage.py migrate") +
                (applied.has_value() ? " --deployed" : "")};
  }
  if (applied == false || (!applied && options.into_existing)) {
    return {"Migration " + id +
                " is pending again if it was reverted, and would destroy these values once more. Keep the gate paused, "
                "and run the previous release's pipeline in every region.",
            "Then withdraw or correct the migration. Once that is deployed, run: " +
                migration::suggest(migration::suggested::kPresence, flags, {"gate", "--resume", "--reason", "..."})};
  }
  if (copy.loss != "drop") return {};
  return {"The history still lists migration " + id +
              " as applied, so other databases lack what was restored here. To keep it, " +
              (is_of_django ? "leave that migration in the next release, " + take_back
                            : "add a migration that creates it with IF NOT EXISTS."),
          "syzygy run and can-deploy refuse a release from before " + id +
              ". Once it can use this schema, declare that: " +
              migration::suggest(migration::suggested::kPresence, flags,
                                 {"compatible", "RELEASE", "--applied", "--reason", "..."})};
}

// A first --overwrite of a column has more to do than the restore before it.
bool repeats_completed_restore(const dropped::Chosen& chosen, const DroppedOptions& options) {
  const dropped::Copy& copy = *chosen.copy;
  const std::string column = chosen.column == nullptr ? "" : chosen.column->name;
  const std::string& original = column.empty() ? copy.table : column;
  const std::string& name = options.as.empty() ? original : options.as;
  const auto is_same = [&](const auto& restore) { return restore.column == column && restore.name == name; };
  if (copy.restore && is_same(*copy.restore)) return false;
  const bool overwrites = options.overwrite && !column.empty();
  return std::ranges::any_of(copy.completed, [&](const dropped::CompletedRestore& completed) {
    return is_same(completed) && (completed.overwrote || !overwrites);
  });
}

RestoreReport report_of_repetition(const dropped::Chosen& chosen, const DroppedOptions& options) {
  const bool is_column = chosen.column != nullptr;
  const std::string original = is_column ? chosen.column->name : chosen.copy->table;
  RestoreReport report{.restored = {}, .advice = {}, .is_repetition = true};
  report.restored.forecast.destination = chosen.copy->name_of(is_column ? original : "");
  std::string advice = "Another run would undo what the application has written since.";
  if (is_column && !options.overwrite) advice += " To replace those values anyway, add --overwrite.";
  report.advice.push_back(advice + " To see the copy's values, replace --into-existing with --as " +
                          for_shell(escape_controls(original + "_before")));
  return report;
}

bool copies_share_table(const dropped::Copy& first, const dropped::Copy& second) {
  const auto tables_in = [](const dropped::Copy& copy) {
    return copy.is_change_log() ? copy.changed_tables : std::vector<std::string>{copy.name_of("")};
  };
  const std::vector<std::string> tables = tables_in(first);
  return std::ranges::find_first_of(tables, tables_in(second)) != tables.end();
}

void diagnose_states(const Config& config, const std::vector<dropped::Copy>& copies, CopyFindings& found) {
  const auto command = [&](const migration::suggested::Command& which, const dropped::Copy& copy) {
    return migration::suggest(which, command_flags(config), {copy.name});
  };
  for (const dropped::Copy& copy : copies) {
    const std::string name = escape_controls("copy of " + join_text(copy.objects(), ", "));
    if (copy.state == dropped::Copy::State::kLost) {
      found.findings.push_back({name, false, "it is unlogged, and a crash or a failover has emptied it",
                                command(migration::suggested::kDroppedPurge, copy)});
    } else if (copy.is_awaited && copy.state == dropped::Copy::State::kKept) {
      found.cautions.push_back(
          {name, true, "a Django release has taken this back, so the copy stays until it is restored or purged",
           command(migration::suggested::kDroppedRestore, copy) + " --into-existing"});
    } else if (copy.restore && copy.is_change_log()) {
      found.cautions.push_back({name, true, "its restore is unfinished, so no copy expires",
                                migration::suggest(migration::suggested::kDroppedRestore, command_flags(config),
                                                   {escape_controls(dropped::shortest_name(copies, copy))})});
    } else if (copy.restore) {
      std::string resume = command(migration::suggested::kDroppedRestore, copy);
      if (!copy.restore->column.empty() && copy.only_column() == nullptr) {
        resume = migration::suggest(migration::suggested::kDroppedRestore, command_flags(config),
                                    {escape_controls(copy.name + "." + copy.restore->column)});
      }
      found.cautions.push_back({name, true, "its restore is unfinished, so no copy expires",
                                resume + " --as " + migration::shell_argument(escape_controls(copy.restore->name)) +
                                    (copy.restore->into_existing ? " --into-existing" : "")});
    }
  }
}

}  // namespace

Attempt<std::vector<dropped::Copy>> list_dropped(const Context& context) {
  auto session = SYZYGY_TRY(open_copies(context));
  return copies_in_scope(context, session);
}

Attempt<AnyRestoreReport> restore_dropped(const Context& context, const DroppedOptions& options, bool only_once) {
  auto session = SYZYGY_TRY(open_copies(context));
  const auto copies = SYZYGY_TRY(copies_in_scope(context, session));
  const auto logs = SYZYGY_TRY(from_plan(dropped::choose_logs(copies, options.name, dropped::Purpose::kRestore)));
  if (!logs.empty()) {
    if (options.into_existing || options.same_key || options.allow_outdated) {
      return exit_with(kExitUsage,
                       "--into-existing, --same-key and --allow-outdated apply only to a dropped table or "
                       "column; omit them for a migration");
    }
    auto changes = SYZYGY_TRY(from_copies(context, restore_changed_rows(context, session, copies, logs, options)));
    return AnyRestoreReport(std::move(changes));
  }
  const auto chosen = SYZYGY_TRY(from_plan(dropped::choose_copy(copies, options.name, dropped::Purpose::kRestore)));
  if (options.partial)
    return exit_with(kExitUsage, "--partial applies only to a migration; omit it for a table or column");
  const bool is_done = repeats_completed_restore(chosen, options);
  const Error already_restored = dropped::refusal("COPY_RESTORED", "it has been restored already").error();
  if (is_done && options.into_existing) {
    if (only_once) return exit_with(kExitPlan, already_restored);
    return AnyRestoreReport(report_of_repetition(chosen, options));
  }
  const dropped::RestoreObserver observer{
      .on_forecast =
          [&](const dropped::RestoreForecast& forecast) {
            context.reporter.info(forecast_text(forecast, chosen.column != nullptr, options.dry_run));
          },
      .on_batch = [&](double done) { context.reporter.show(fmt::format("restoring: {:.0f} %", done * 100)); }};
  auto restored = dropped::restore(session, copies, chosen,
                                   {.as = options.as,
                                    .into_existing = options.into_existing,
                                    .allows_triggers = options.allow_triggers,
                                    .has_same_key = options.same_key,
                                    .dry_run = options.dry_run,
                                    .overwrites = options.overwrite,
                                    .allows_outdated = options.allow_outdated},
                                   observer);
  context.reporter.show("");
  // A destination that has been dropped since is created again, which overwrites nothing.
  if (only_once && is_done && !restored && restored.error().reason == "RESTORE_EXISTS")
    return exit_with(kExitPlan, already_restored);
  RestoreReport report{SYZYGY_TRY(from_copies(context, std::move(restored))), {}};
  if (!options.dry_run) report.advice = advice_after(context, *chosen.copy, options);
  return AnyRestoreReport(std::move(report));
}

Attempt<PurgeReport> purge_dropped(const Context& context, const DroppedOptions& options) {
  auto session = SYZYGY_TRY(open_copies(context));
  const auto copies = SYZYGY_TRY(copies_in_scope(context, session));
  PurgeReport report;
  report.removed = SYZYGY_TRY(from_plan(dropped::choose_logs(copies, options.name, dropped::Purpose::kPurge)));
  dropped::Chosen chosen;
  if (report.removed.empty()) {
    chosen = SYZYGY_TRY(from_plan(dropped::choose_copy(copies, options.name, dropped::Purpose::kPurge)));
    report.removed.push_back(*chosen.copy);
  }
  for (const dropped::Copy& copy : report.removed) SYZYGY_TRY(from_copies(context, dropped::purge(session, copy)));
  for (const dropped::Copy& other : copies) {
    const bool remains = std::ranges::count(report.removed, other.name, &dropped::Copy::name) == 0;
    const bool may_have_column =
        chosen.column == nullptr || other.is_change_log() || other.column(chosen.column->name) != nullptr;
    const auto has_same_table = [&](const dropped::Copy& copy) { return copies_share_table(copy, other); };
    if (remains && may_have_column && std::ranges::any_of(report.removed, has_same_table))
      report.others.push_back(other.name);
  }
  return report;
}

CopyFindings diagnose_copies(const Context& context) {
  const Config& config = context.config;
  CopyFindings found;
  auto session = open_copies(context);
  const auto copies = session ? copies_in_scope(context, *session) : std::unexpected(session.error());
  if (!copies) return found;
  if (config.keep_dropped.count() == 0) {
    found.cautions.push_back(
        {"dropped data", true,
         copies->empty() ? "no copies are kept, so a drop cannot be undone"
                         : fmt::format("this configuration keeps no new copies; there are {} now", copies->size()),
         "remove the setting keep_dropped, to keep copies for seven days"});
  } else {
    std::uint64_t bytes = 0;
    for (const dropped::Copy& copy : *copies) bytes += copy.bytes;
    found.findings.push_back({"dropped data", true,
                              fmt::format("copies are kept for {}; there are {} now, of {}",
                                          readable_duration(config.keep_dropped), copies->size(), readable_size(bytes)),
                              ""});
  }
  diagnose_states(config, *copies, found);
  const auto exports = dropped::list_exports(*session).value_or(std::vector<std::string>{});
  if (copies->empty() && exports.empty()) return found;
  if (const auto roles = dropped::roles_that_cannot_dump(*session); roles && !roles->empty()) {
    // A keeping trigger needs the functions of that schema, so a dump without the schema may not load.
    std::string command = "pg_dump --exclude-table='syzygy_dropped.*'";
    for (const std::string& table : exports) command += " --exclude-table=" + for_shell(escape_controls(table));
    found.cautions.push_back({"backups", true,
                              "pg_dump fails for these roles, which can read every table except a copy: " +
                                  escape_controls(join_text(*roles, ", ")),
                              std::move(command)});
  }
  return found;
}

}  // namespace syzygy::workflow
