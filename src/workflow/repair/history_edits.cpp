#include "workflow/repair/history_edits.h"

#include <algorithm>

#include "applier/compare.h"
#include "history/foreign.h"
#include "history/ledger.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/single_step.h"
#include "migration/source/amendment.h"
#include "workflow/repair/recording_checks.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// If `at` is an interrupted migration, records it with its stage. Target::adopt() records none, and a post-deploy
// migration that is still pending below it would then be refused as out of order. False: it is not such a migration.
Result<bool> adopt_interrupted(const Config& config, Migrations& migrations, const history::Snapshot& snapshot,
                               const StepId& at) {
  // Target::adopt() would record the whole migration for its first step.
  const migration::Migration* file = migration::find_migration(migrations.directory(), at);
  const bool is_step = file != nullptr && file->step > 0 && applier::unfinished(snapshot, at) != nullptr;
  const auto current = migrations.read_plan();
  if (!current && is_step) return std::unexpected(current.error());
  if (!current || (current->snapshot.applied.empty() && !is_step)) return false;
  const history::BegunStep* mark = applier::unfinished(current->snapshot, at);
  const std::vector<Step>& pending = current->plan.plan.steps;
  const auto step = std::ranges::find_if(pending, [&](const Step& one) { return same_id(one.id, at); });
  if (mark == nullptr || step == pending.end() || mark->direction != step->direction) return false;
  history::RunInfo run;
  run.round = mark->round;
  run.token = mark->token;
  run.who = actor_of(config);
  run.directory = migrations.known();
  SYZYGY_TRY(migrations.target().record_begun(run, *step, false, config.reason));
  return true;
}

// Best effort, because the adoption is committed.
void warn_of_empty_tables(const Context& context, applier::Target& target) {
  const auto snapshot = target.snapshot();
  if (!snapshot) return;
  for (const history::ForeignHistory& theirs : snapshot->foreign) {
    if (theirs.kept || !theirs.refuses || !history::records_nothing(theirs)) continue;
    context.reporter.warn(theirs.tool + "'s " + theirs.table + " stays empty. Do not run " + theirs.tool +
                          " with these migrations on this database, because it would apply them again");
  }
}

// The history tells migrations with one number apart by their checksums. After an edit it cannot, and accepting the
// wrong one would skip it and run the applied one again.
Result<void> check_unambiguous(Migrations& migrations, const migration::Migration& edited) {
  if (edited.number.empty() || edited.id.value != edited.number) return {};
  const auto shares = [&](const migration::Migration& one) {
    return &one != &edited && !one.number.empty() && same_id(StepId{one.number}, edited.id);
  };
  if (std::ranges::none_of(migrations.directory(), shares)) return {};
  const auto snapshot = SYZYGY_TRY(migrations.target().snapshot());
  const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  const auto row_of = [&](const StepId& id) {
    return std::ranges::find_if(applied, [&](const migration::AppliedStep& step) { return same_id(step.id, id); });
  };
  if (const auto row = row_of(edited.id); row == applied.end() || row->content == edited.up.content) return {};
  for (const migration::Migration& other : migrations.directory()) {
    if (!shares(other) || row_of(other.id) != applied.end()) continue;
    return failure(ErrorCode::kFailedPrecondition, "STEP_AMBIGUOUS",
                   edited.up.path + " and " + other.up.path + " share the number " + edited.number +
                       ", and neither has the applied checksum, so it is not known which one was applied. Move the "
                       "migrations with that number that are not applied out of the directory, rerun this command, and "
                       "move them back.");
  }
  return {};
}

// A withdrawn or corrected migration has no checksum in a database in which its earlier text has only begun.
bool is_amended_after_begun(Migrations& migrations, const migration::Migration& file) {
  if (!migration::is_amended(file.up)) return false;
  const auto snapshot = migrations.target().snapshot();
  return snapshot && std::ranges::any_of(snapshot->begun, [&](const history::BegunStep& mark) {
           return same_id(mark.id, file.id) && mark.direction == Direction::kUp && !history::is_of_keyed_backfill(mark);
         });
}

// nullopt: the migration has not run in steps.
Result<std::optional<AcceptedFile>> accept_steps(const Config& config, Migrations& migrations, const StepId& id) {
  const auto snapshot = SYZYGY_TRY(migrations.target().snapshot());
  const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  SYZYGY_TRY(migration::check_has_half_finished(migrations.directory(), applied));
  const auto accepted = migration::accepted_steps(migrations.directory(), applied, id);
  if (!accepted) return std::unexpected(migrations.with_way_out(accepted.error(), snapshot, command_flags(config)));
  if (!*accepted) return std::nullopt;
  const migration::StepsCorrection& correction = **accepted;
  if (migration::whole_migrations(migrations.directory(), applied).half_finished.contains(id))
    SYZYGY_TRY(check_recording(config, migrations, snapshot, id));
  SYZYGY_TRY(migrations.target().correct_steps(correction, migrations.known(), actor_of(config), config.reason));
  return AcceptedFile{correction.id, correction.now.front(), correction.was.front()};
}

}  // namespace

Attempt<applier::Adoption> adopt_history(const Context& context, Migrations& migrations, const std::string& at) {
  SYZYGY_TRY(or_exit(kExitDatabase, migrations.target().prepare()));
  const std::optional<StepId> last = at.empty() ? std::nullopt : std::optional(StepId{at});
  const auto snapshot = SYZYGY_TRY(or_exit(kExitDatabase, migrations.target().snapshot()));
  if (last && !(snapshot.other_schema && snapshot.other_schema->restored)) {
    const bool recorded = SYZYGY_TRY(from_plan(adopt_interrupted(context.config, migrations, snapshot, *last)));
    if (recorded) return applier::Adoption{{*last}, {}, "--at " + at, false};
  }
  SYZYGY_TRY(from_plan(check_adoption(context.config, migrations, snapshot, last)));
  auto adopted = SYZYGY_TRY(from_plan(migrations.target().adopt(migrations.known(), last, actor_of(context.config))));
  if (!adopted.kept && !adopted.adopted.empty()) warn_of_empty_tables(context, migrations.target());
  return adopted;
}

Attempt<AcceptedFile> accept_file(const Config& config, Migrations& migrations, const std::string& id) {
  const auto file = std::ranges::find_if(
      migrations.directory(), [&](const auto& one) { return same_id(one.id, migration::migration_id(StepId{id})); });
  if (file == migrations.directory().end()) {
    return exit_with(kExitPlan, "the directory " + config.dir + " has no migration " + id + "; check the ID and --dir");
  }
  if (file->up.cannot_run) return exit_with(kExitPlan, file->up.cannot_run->message);
  SYZYGY_TRY(from_plan(check_unambiguous(migrations, *file)));
  applier::Target& target = migrations.target();
  SYZYGY_TRY(or_exit(kExitDatabase, target.prepare()));
  auto steps = SYZYGY_TRY(from_plan(accept_steps(config, migrations, file->id)));
  if (steps) return std::move(*steps);
  if (is_amended_after_begun(migrations, *file)) {
    SYZYGY_TRY(from_plan(target.forget_begun(file->id, actor_of(config), config.reason)));
    return AcceptedFile{file->id, file->up.content, std::nullopt};
  }
  auto previous = SYZYGY_TRY(from_plan(target.accept(file->id, file->up.content, actor_of(config), config.reason)));
  return AcceptedFile{file->id, file->up.content, std::move(previous)};
}

Attempt<Step> mark_applied(const Config& config, Migrations& migrations, const std::string& id,
                           const std::string& required) {
  const auto snapshot = SYZYGY_TRY(from_plan(migrations.read_history()));
  std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  for (const history::BackfillRecord& backfill : snapshot.backfills) {  // a queued one can be marked as complete
    if (!same_id(backfill.step.id, StepId{id})) continue;
    std::erase_if(applied, [&](const migration::AppliedStep& one) { return same_id(one.id, backfill.step.id); });
  }
  SYZYGY_TRY(from_plan(migration::check_has_half_finished(migrations.directory(), applied)));
  SYZYGY_TRY(
      from_plan(migration::check_finished(migrations.directory(), applied, StepId{required}, id + " was not marked")));
  const auto is_required = [&](const migration::AppliedStep& step) { return same_id(step.id, StepId{required}); };
  if (!required.empty() && std::ranges::none_of(applied, is_required)) {
    return exit_with(kExitPlan, "migration " + required + " is not applied in " + migrations.describe() + ", so " + id +
                                    " was not marked. Migrate this database from a release that contains " + required +
                                    ", then rerun this command");
  }
  auto step =
      SYZYGY_TRY(from_plan(migration::step_to_mark(migrations.directory(), applied, StepId{id}, plan_request(config))));
  SYZYGY_TRY(from_plan(check_recording(config, migrations, snapshot, step.id)));
  SYZYGY_TRY(or_exit(kExitDatabase, migrations.target().prepare()));
  history::RunInfo run;
  run.who = actor_of(config);
  run.directory = migrations.known();
  SYZYGY_TRY(from_plan(migrations.target().mark_applied(run, step, config.reason)));
  return step;
}

}  // namespace syzygy::workflow
