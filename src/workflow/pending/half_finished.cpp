#include "workflow/pending/half_finished.h"

#include <utility>

#include "applier/repeat.h"
#include "history/undo_record.h"
#include "migration/plan/applied_steps.h"
#include "migration/source/step_identity.h"

namespace syzygy::workflow {

Result<migration::MigrationPlan> plan_abandonment(migration::Abandonment abandonment,
                                                  const std::vector<migration::Migration>& directory,
                                                  const history::Snapshot& snapshot, applier::Target& target,
                                                  const migration::PlanRequest& request) {
  for (const history::BegunStep& mark : snapshot.begun) {
    if (!same_id(migration::migration_id(mark.id), abandonment.id)) continue;
    if (mark.ended.empty() && !abandonment.by_hand) {
      return failure(ErrorCode::kFailedPrecondition, "STEP_UNFINISHED",
                     applier::left_unfinished(mark, request.command_flags) + ". Then rerun this command.");
    }
    abandonment.begun.push_back(mark.id);
    if (mark.reached.starts_with(applier::kIndexBegun) || mark.reached.starts_with(applier::kKeyAdded))
      abandonment.building.push_back(mark.id);
  }
  const auto audit = SYZYGY_TRY(target.audit());
  abandonment.undos = history::undos_in(audit);
  return migration::make_abandon_plan(directory, history::applied_steps(snapshot), abandonment, request);
}

Error with_way_out(Error error, const std::vector<migration::Migration>& directory, const history::Snapshot& snapshot,
                   applier::Target& target, const migration::PlanRequest& request, bool local) {
  const auto key = error.metadata.find(migration::kHalfFinishedKey);
  if (key == error.metadata.end()) return error;
  const StepId id{key->second};
  const migration::CommandFlags& flags = request.command_flags;
  const auto abandon = [&](bool ignore_gate) {
    return plan_abandonment({.id = id, .undos = {}, .begun = {}, .ignore_gate = ignore_gate}, directory, snapshot,
                            target, request);
  };
  const auto possible = abandon(true);
  if (possible && (local || abandon(false))) {
    error.message +=
        "\nTo take back the applied steps, run: " + suggest(migration::suggested::kAbandon, flags, {id.value});
  } else if (possible) {
    error.message +=
        "\nTo take back the applied steps, first stop every instance of a release that has them, which may use what "
        "they "
        "added. Then run: " +
        suggest(migration::suggested::kAbandon, flags, {id.value, "--ignore-gate"});
  } else if (const auto obstacle = possible.error().metadata.find("obstacle");
             obstacle == possible.error().metadata.end()) {
    error.message += "\n" + possible.error().message;
  } else {
    error.message += "\nThe applied steps cannot be taken back: " + obstacle->second + ".";
    if (error.reason == "HALF_FINISHED") return error;
    error.message += migration::accepted_steps(directory, history::applied_steps(snapshot), id)
                         ? " If the database matches the whole of the new file, or once you have changed it by hand to "
                           "match, run: " +
                               suggest(migration::suggested::kHistoryAccept, flags, {id.value})
                         : " Keep them in the migration, remove from it what must not run, and split it again. Make "
                           "other changes in "
                           "a new migration.";
  }
  return error;
}

}  // namespace syzygy::workflow
