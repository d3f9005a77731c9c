#include "workflow/repair/recording_checks.h"

#include <utility>

#include "base/escaping.h"
#include "history/captured_table.h"
#include "migration/plan/applied_steps.h"
#include "schema/unfinished_change.h"

namespace syzygy::workflow {
namespace {

// What the history is about to say.
struct Recording {
  schema::MigrationIds finished;  // and not known to be so before
  schema::MigrationIds reverted;
  schema::MigrationIds applied;  // all that will have begun
  std::string advice;            // if the database contradicts it
};

schema::MigrationIds applied_ids(const history::Snapshot& snapshot) {
  schema::MigrationIds ids;
  for (const history::AppliedRow& row : snapshot.applied) ids.insert(row.step.id);
  return ids;
}

db::Sql<std::optional<schema::UnfinishedChange>> find_contradiction(db::Driver& database,
                                                                    const std::vector<migration::Migration>& directory,
                                                                    const Recording& recording) {
  schema::MigrationIds settled = recording.finished;
  settled.insert(recording.reverted.begin(), recording.reverted.end());
  auto helper = SYZYGY_TRY(schema::find_helper(database, directory, settled));
  if (helper) return helper;
  // A migration that runs as a whole cannot be half finished.
  schema::MigrationIds in_steps;
  for (const migration::Migration& one : directory) {
    const bool has_begun = recording.applied.contains(one.id);
    if (recording.finished.contains(one.id) && (one.step == 1 || has_begun)) in_steps.insert(one.id);
  }
  schema::MigrationIds applied = recording.applied;
  applied.insert(recording.finished.begin(), recording.finished.end());
  return schema::find_missing_change(database, directory, in_steps, applied);
}

Result<void> check_catalog(const Config& config, Migrations& migrations, const Recording& recording) {
  const bool changes = !recording.finished.empty() || !recording.reverted.empty();
  if (!changes || dialect_of(config.database) != migration::Dialect::kPostgres) return {};
  const auto database = SYZYGY_TRY(db::postgres_driver(config.database, migrations.options()));
  SYZYGY_TRY(database->connect());
  const auto found = find_contradiction(*database, migrations.directory(), recording);
  if (!found) return std::unexpected(db::to_error(found.error(), *database, "look for a half-finished migration"));
  if (!*found) return {};
  const migration::Migration* which = (*found)->migration;
  std::string message = (which == nullptr ? "a migration" : "migration " + which->id.value) + " is half finished in " +
                        migrations.describe() + ": " + sanitize_line((*found)->sign) + ". Nothing was recorded.\n" +
                        recording.advice;
  if (which != nullptr && which->steps_file && !recording.applied.contains(which->id)) {
    message += " If the difference is intended, move " + sanitize_line(which->steps_file->path) +
               " away while you run this command.";
  }
  return failure(ErrorCode::kFailedPrecondition, "HALF_FINISHED", std::move(message));
}

constexpr const char* kAdviceForCopy =
    "If this database is a copy, copy it again with the schema syzygy, or after the source has finished the migration. "
    "Otherwise run the remaining steps by hand, and rerun this command.";

// The history goes back to the time of a dump, which may have been taken between the steps of a migration.
Recording recording_of_restore(const std::vector<migration::Migration>& directory, const history::Snapshot& snapshot,
                               const std::optional<StepId>& at) {
  std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  applied.resize(at ? history::rows_up_to(snapshot, *at).value_or(0) : 0);
  const migration::WholeMigrations whole = migration::whole_migrations(directory, applied);
  Recording recording;
  recording.advice = "Name the last step that the dump contains, as in --at 0042+step1 for the first step of 0042.";
  for (const migration::AppliedStep& row : whole.applied)
    (whole.half_finished.contains(row.id) ? recording.applied : recording.finished).insert(row.id);
  return recording;
}

}  // namespace

Result<void> check_adoption(const Config& config, Migrations& migrations, const history::Snapshot& snapshot,
                            const std::optional<StepId>& at) {
  if (snapshot.other_schema && snapshot.other_schema->restored)
    return check_catalog(config, migrations, recording_of_restore(migrations.directory(), snapshot, at));
  const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  SYZYGY_TRY(migration::check_has_half_finished(migrations.directory(), applied));
  const std::vector<history::KnownStep> known = migrations.known();
  Recording recording{{}, {}, applied_ids(snapshot), kAdviceForCopy};
  std::vector<history::KnownStep> adopted;
  if (snapshot.applied.empty()) {
    auto planned = snapshot.captured && !at ? history::plan_captured_adoption(*snapshot.captured, known, {})
                                            : history::plan_adoption(snapshot.foreign, known, at);
    if (planned) adopted = std::move(*planned);
  } else if (auto found = at ? std::nullopt : history::tool_drift(snapshot, known)) {
    adopted = std::move(found->drift.applied);
    recording.reverted.insert(found->drift.reverted.begin(), found->drift.reverted.end());
    if (!recording.reverted.empty()) {
      recording.advice =
          "A column that its steps added may hold the only correct values. Check the rows and repair them, remove what "
          "the steps have left, and rerun this command.";
    }
  }
  for (const history::KnownStep& step : adopted) recording.finished.insert(step.id);
  return check_catalog(config, migrations, recording);
}

Result<void> check_recording(const Config& config, Migrations& migrations, const history::Snapshot& snapshot,
                             const StepId& id) {
  if (migration::is_later_step(id)) return {};  // the operator names one step, and the others remain
  Recording recording{{id}, {}, applied_ids(snapshot), kAdviceForCopy};
  if (recording.applied.contains(id))
    recording.advice = "Change the database by hand to match the file, and rerun this command.";
  return check_catalog(config, migrations, recording);
}

}  // namespace syzygy::workflow
