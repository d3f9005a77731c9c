#include "applier/target.h"

#include <algorithm>
#include <utility>

#include "address/address.h"
#include "applier/guarded_target.h"
#include "base/name.h"
#include "base/shell.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "history/captured_table.h"
#include "history/foreign.h"
#include "migration/plan/applied_steps.h"
#include "migration/source/step_identity.h"

namespace syzygy::applier {
namespace {

Result<void> check_options(const db::TargetOptions& options) {
  const std::string& name = options.schema;
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  if (name.empty() || name.size() > 40 || !std::ranges::all_of(name, plain) || (name[0] >= '0' && name[0] <= '9')) {
    return failure(ErrorCode::kInvalidArgument, "SCHEMA_NAME_INVALID",
                   "\"" + ascii_excerpt(name) +
                       "\" is not a valid schema name for Syzygy's tables. Use 1 to 40 lowercase letters, digits and "
                       "underscores, not starting with a digit.");
  }
  return check_name("application", options.application);
}

Result<std::unique_ptr<db::Driver>> make_driver(const std::string& url, const db::TargetOptions& options) {
  SYZYGY_TRY(check_options(options));
  const address::Kind kind = address::kind_of(url);
  if (kind == address::Kind::kPostgres) return db::postgres_driver(url, options);
  if (kind == address::Kind::kSqlite) return db::sqlite_driver(url, options);
  // The value is not shown, because it may be a password.
  return failure(ErrorCode::kInvalidArgument, "DATABASE_URL_INVALID",
                 "--database is not a supported database URL. Use postgresql://user@host:5432/database "
                 "or sqlite:///path/to/file.db.");
}

std::string rebind_command(const db::TargetOptions& options) {
  if (!options.rebind_command.empty()) return options.rebind_command;
  return "syzygy target rebind " + for_shell(escape_controls(options.target)) + " --database URL --reason \"...\"";
}

// Retries transient errors for up to options.reach_within.
Result<void> reach(db::Driver& driver, const db::TargetOptions& options) {
  const db::Deadline deadline(options.reach_within);
  for (bool reported = false;;) {
    auto connected = driver.connect();
    if (connected || !connected.error().retry_after || deadline.over() || options.quit.stop_requested()) {
      return connected;
    }
    if (options.on_unreachable && !std::exchange(reported, true)) options.on_unreachable(connected.error().message);
    static_cast<void>(db::pause(std::min(*connected.error().retry_after, deadline.left() + Duration{1}), options.quit));
  }
}

Error foreign_table_error(const history::ForeignHistory& table, std::string reason, std::string message) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message),
                 {{"tool", table.tool}, {"table", table.table}})
      .error();
}

std::string first_ids(const std::vector<StepId>& ids) {
  constexpr std::size_t kListedMax = 6;
  std::string text;
  for (std::size_t i = 0; i < ids.size() && i < kListedMax; ++i) text += (i > 0 ? ", " : "") + ids[i].value;
  return ids.size() > kListedMax ? text + ", ..." : text;
}

// If the other tool has run since its table was adopted.
std::optional<Error> refuses_changed_table(const history::Snapshot& snapshot,
                                           const std::vector<history::KnownStep>& directory,
                                           const migration::CommandFlags& flags) {
  const auto found = history::tool_drift(snapshot, directory);
  if (!found) return std::nullopt;
  const history::Drift& drift = found->drift;
  const std::string adopt = migration::suggest(migration::suggested::kHistoryAdopt, flags);
  const auto half_finished = migration::whole_migrations({}, history::applied_steps(snapshot)).half_finished;
  for (const StepId& id : drift.reverted) {
    if (!half_finished.contains(id)) continue;
    return foreign_table_error(
        {found->tool, found->table}, "HISTORY_NOT_ADOPTED",
        found->tool + " has reverted " + id.value + " outside Syzygy (" + found->table +
            ") while that migration was half finished. Nothing was applied. Its down migration was written for the "
            "finished change, so it may have damaged rows, and a column that the steps added may hold the only correct "
            "values.\nCheck the rows and repair them. Remove what the applied steps have left, which the steps file "
            "lists. Then, to make the migration pending again, run: " +
            adopt + ".");
  }
  std::vector<StepId> added;
  for (const history::KnownStep& step : drift.applied) added.push_back(step.id);
  std::string what = added.empty() ? "" : "has applied " + first_ids(added);
  if (!drift.reverted.empty())
    what += (what.empty() ? "has reverted " : " and has reverted ") + first_ids(drift.reverted);
  return foreign_table_error({found->tool, found->table}, "HISTORY_NOT_ADOPTED",
                             found->tool + " " + what + " outside Syzygy (" + found->table +
                                 "). To record that in Syzygy's history, run: " + adopt + ".");
}

// Other tools' tables are ignored here: the records say which one belongs to the directory.
std::optional<Error> refuses_captured_table(const history::Snapshot& snapshot,
                                            const std::vector<history::KnownStep>& directory,
                                            const migration::CommandFlags& flags) {
  const history::CapturedTable& captured = *snapshot.captured;
  if (snapshot.applied.empty() && snapshot.begun.empty() && !snapshot.adopted && captured.exists) {
    const std::string table = to_string(captured.table);
    return foreign_table_error({"The migration tool", table}, "HISTORY_NOT_ADOPTED",
                               "This database has the history of its migration tool (" + table +
                                   "), and Syzygy's history is empty, so every migration would be applied again. To "
                                   "import it, run: " +
                                   migration::suggest(migration::suggested::kHistoryAdopt, flags) + ".");
  }
  if (auto refusal = refuses_changed_table(snapshot, directory, flags)) return refusal;
  return history::refuses_unknown_head(snapshot, directory);
}

std::string unadopted_message(const history::ForeignHistory& table, const migration::CommandFlags& flags) {
  const auto adopt_at = [&](const char* id) {
    return migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", id});
  };
  const std::string found = "This database has the history of " + table.tool + " (" + table.table + "), ";
  if (!history::may_be_of_sql_files(table)) {
    return found + "which does not run SQL files, and Syzygy's history is empty. To ignore that table, run: " +
           adopt_at("zero") +
           " (if some of these migrations are already applied, name the last one: " + adopt_at("ID") + ").";
  }
  const std::string adopt = migration::suggest(migration::suggested::kHistoryAdopt, flags);
  const std::string or_ignore = " (if that table belongs to another application: " + adopt_at("zero") + ").";
  if (history::records_nothing(table)) {
    return found +
           "which lists no migration, and Syzygy's history is empty too. If the database was loaded from a dump, name "
           "the last migration that it has: " +
           adopt_at("ID") + "\nIf no migration is applied, run: " + adopt + or_ignore;
  }
  return found + "and Syzygy's history is empty, so every migration would be applied again. To import it, run: " +
         (table.readable ? adopt : adopt_at("ID")) + or_ignore;
}

}  // namespace

Result<std::unique_ptr<Target>> open_target(const std::string& url, const db::TargetOptions& options) {
  auto driver = SYZYGY_TRY(make_driver(url, options));
  SYZYGY_TRY(reach(*driver, options));
  auto replicas = SYZYGY_TRY(Replicas::open(options));
  SYZYGY_TRY(replicas.check(*driver));
  return make_guarded_target(std::move(driver), std::move(replicas), options);
}

std::vector<db::Finding> diagnose_target(const std::string& url, const db::TargetOptions& options) {
  auto driver = make_driver(url, options);
  if (!driver) return {{"database", false, driver.error().message, "syzygy doctor --database postgresql://…"}};
  auto replicas = Replicas::open(options);
  if (!replicas) return {{"replica", false, replicas.error().message, ""}};
  return make_guarded_target(std::move(*driver), std::move(*replicas), options)->diagnose();
}

std::optional<Error> refuses_unadopted(const history::Snapshot& snapshot,
                                       const std::vector<history::KnownStep>& directory,
                                       const migration::CommandFlags& flags) {
  if (snapshot.captured) return refuses_captured_table(snapshot, directory, flags);
  for (const history::ForeignHistory& kept : snapshot.foreign) {
    if (!kept.kept || !kept.readable || !kept.dirty || directory.empty()) continue;
    return foreign_table_error(kept, "FOREIGN_DIRTY",
                               history::dirty_history_message(kept) + ", then rerun this command.");
  }
  if (auto refusal = refuses_changed_table(snapshot, directory, flags)) return refusal;
  const bool created_here = std::ranges::any_of(snapshot.foreign, &history::ForeignHistory::kept);
  if (!snapshot.applied.empty() || snapshot.adopted || created_here) return std::nullopt;
  auto table = std::ranges::find_if(snapshot.foreign, [](const history::ForeignHistory& one) {
    return one.refuses && history::may_be_of_sql_files(one);
  });
  if (table == snapshot.foreign.end())
    table = std::ranges::find_if(snapshot.foreign, &history::ForeignHistory::refuses);
  if (table == snapshot.foreign.end()) return std::nullopt;
  return foreign_table_error(*table, "HISTORY_NOT_ADOPTED", unadopted_message(*table, flags));
}

std::optional<Error> refuses_other_schema(const std::string& place, const db::TargetOptions& options,
                                          const history::Snapshot& snapshot) {
  // For a history that records no schema, see emptied_schema.h.
  if (!snapshot.other_schema || snapshot.other_schema->recorded.empty()) return std::nullopt;
  const std::string recorded = escape_controls(snapshot.other_schema->recorded);
  const std::string current = escape_controls(snapshot.other_schema->current);
  if (snapshot.other_schema->restored) {
    const auto adopt_at = [&](const std::string& id) {
      return migration::suggest(migration::suggested::kHistoryAdopt, options.command_flags, {"--at", id});
    };
    return Error{ErrorCode::kFailedPrecondition,
                 "SCHEMA_RESTORED",
                 "The tables of schema " + recorded + " in " + place +
                     " were replaced, as by a restore from a dump, but the history of application " +
                     options.application +
                     " was not. It may list migrations that these tables lack. Nothing was applied.\nFind the last "
                     "migration or step that was applied before the dump was taken; the times are in the output of " +
                     migration::suggest(migration::suggested::kHistory, options.command_flags) +
                     "\nThen make the later ones pending again: " + adopt_at("ID"),
                 {{"recorded", recorded}},
                 std::nullopt};
  }
  if (const std::string& ours = snapshot.other_schema->surviving_history; !ours.empty()) {
    // A kept table in a schema of its own has survived too, and would be offered for adoption.
    const auto kept = std::ranges::find_if(snapshot.foreign, &history::ForeignHistory::kept);
    return Error{ErrorCode::kFailedPrecondition,
                 "SCHEMA_EMPTIED",
                 "The history of application " + options.application + " in " + place +
                     " lists applied migrations, but their tables in schema " + recorded +
                     " are gone. Nothing was applied. If the tables have moved, put their schema first in search_path. "
                     "If they were dropped by mistake, restore them. To start again from the first migration, delete "
                     "the history, for every application in this database, with: DROP SCHEMA " +
                     ours + " CASCADE;" + (kept == snapshot.foreign.end() ? "" : " DROP TABLE " + kept->table + ";"),
                 {{"recorded", recorded}},
                 std::nullopt};
  }
  std::string message = "The history of application " + options.application + " in " + place + " describes schema " +
                        recorded + ", but " +
                        (current.empty() ? "no schema in this connection's search_path exists"
                                         : "this connection would migrate schema " + current) +
                        ". Nothing was applied. To migrate " + recorded + ", put it first in search_path.";
  if (!current.empty()) {
    message += " If " + current +
               " is another tenant, give it its own --app and --target. If the tables have moved to " + current +
               ", run: " + rebind_command(options);
  }
  return Error{ErrorCode::kFailedPrecondition,
               "SCHEMA_DIFFERS",
               std::move(message),
               {{"recorded", recorded}, {"current", current}},
               std::nullopt};
}

std::string left_unfinished(const history::BegunStep& mark, const migration::CommandFlags& flags) {
  const std::string& id = mark.id.value;
  return "step " + id + " may be partly applied: round " + mark.round.value +
         " started it outside a transaction (token " + std::to_string(mark.token.value) +
         "), and its outcome is unknown. Inspect the database. If the migration is complete, run " +
         migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", id}) +
         "; if it is safe to repeat, run " + migration::suggest(migration::suggested::kHistoryRepair, flags, {id});
}

std::string kept_table_stays(const history::Snapshot& snapshot) {
  const history::AppliedRow* last = nullptr;
  for (const history::AppliedRow& row : snapshot.applied) {
    if (migration::is_later_step(row.step.id)) continue;
    if (last == nullptr || compare_ids(row.step.id.value, last->step.id.value) > 0) last = &row;
  }
  for (const history::ForeignHistory& kept : snapshot.foreign) {
    if (!kept.kept || !kept.cumulative || last == nullptr) continue;
    const std::string recorded = kept.versions.empty() ? "none" : kept.versions.back();
    if (same_id(StepId{recorded}, last->step.id)) continue;
    return kept.tool + "'s " + kept.table + " stays at " + recorded + " until the migrations before " +
           last->step.id.value + " are applied too, because its single row cannot record a gap";
  }
  return "";
}

std::optional<Error> refuses_other_name(const std::string& place, const db::TargetOptions& options,
                                        const std::string& recorded_name) {
  if (recorded_name.empty() || options.target.empty() || recorded_name == options.target) return std::nullopt;
  const std::string theirs = escape_controls(recorded_name);
  const std::string ours = escape_controls(options.target);
  return Error{
      ErrorCode::kFailedPrecondition,
      "TARGET_NAME_DIFFERS",
      "The application " + options.application + " in " + place + " is the target " + theirs + ", not " + ours +
          ". Nothing was applied. If this database is a copy, or the target was renamed, run: " +
          rebind_command(options) +
          "\nIf this is another application in the same database, pass --app NAME. Pass --target " + for_shell(theirs) +
          " only if this is the original: the daemon would take a copy's migrations for those of " + theirs + ".",
      {{"bears", recorded_name}, {"given", options.target}},
      std::nullopt};
}

}  // namespace syzygy::applier
