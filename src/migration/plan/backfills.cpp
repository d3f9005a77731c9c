#include "migration/plan/backfills.h"

#include "migration/sql/uses/references.h"

namespace syzygy::migration {

BackfillStart where_to_start(Dialect dialect, const IncompleteBackfill& earlier, const Step& step,
                             std::string_view statement) {
  if (earlier.step.direction != step.direction) return BackfillStart::kFromStart;
  if (same_tokens(dialect, earlier.statement, statement)) {
    return earlier.started || earlier.cancelled ? BackfillStart::kAtCursor : BackfillStart::kFromStart;
  }
  if (!earlier.started || earlier.cancelled) return BackfillStart::kFromStart;
  return earlier.edit_accepted && !statement.empty() ? BackfillStart::kAtCursor : BackfillStart::kRefused;
}

std::string edited_backfill_text(const StepId& id, const CommandFlags& flags) {
  return "backfill " + id.value +
         " has already changed some rows, and its statement or marker was edited since. Restore the file, or choose "
         "what the new statement applies to and rerun this command. For the remaining rows only: " +
         suggest(suggested::kBackfillResume, flags, {id.value, "--edited"}) + "\nFor all rows, including those: " +
         suggest(suggested::kBackfillCancel, flags, {id.value, "--reason", "..."});
}

Error cannot_revert_backfill(const StepId& id, const CommandFlags& flags) {
  return failure(ErrorCode::kFailedPrecondition, "BACKFILL_INCOMPLETE",
                 "backfill " + id.value +
                     " is incomplete, so its down migration does not fit the table. Let it finish, and then revert it. "
                     "To revert without undoing the rows that it has changed, first run: " +
                     suggest(suggested::kBackfillCancel, flags, {id.value, "--reason", "..."}),
                 {{"id", id.value}})
      .error();
}

}  // namespace syzygy::migration
