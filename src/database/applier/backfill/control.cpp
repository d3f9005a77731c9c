#include "applier/backfill/control.h"

#include "base/name.h"

namespace syzygy::applier {

Result<std::vector<history::BackfillRecord>> BackfillController::backfills() {
  return session_.with_retries<std::vector<history::BackfillRecord>>(
      "read the backfills", [&]() -> db::Sql<std::vector<history::BackfillRecord>> {
        const auto exists = SYZYGY_TRY(backfills_.exists());
        return exists ? backfills_.all() : std::vector<history::BackfillRecord>{};
      });
}

Result<void> BackfillController::control_backfill(const StepId& id, const BackfillDecision& decision) {
  const auto found = session_.with_retries<bool>("change backfill " + ascii_excerpt(id.value), [&]() -> db::Sql<bool> {
    const auto exists = backfills_.exists();
    if (!exists || !*exists) return exists;
    auto seen = SYZYGY_TRY(backfills_.incomplete(id));
    if (!seen) return false;
    history::BackfillRecord& record = *seen;
    // Until a round has stored the edited statement, a worker would continue with the old one.
    record.control = decision.accept_edit ? history::BackfillControl::kPause : decision.control;
    record.edit_accepted = decision.accept_edit;
    record.changed_by = decision.who;
    record.reason = decision.reason;
    const std::string_view verb =
        decision.control == history::BackfillControl::kRun ? "resume" : to_string(decision.control);
    auto done = db_.begin_write();
    if (done) done = backfills_.write_control(record);
    if (done) {
      done = ledger_.write_audit({"backfill " + std::string(verb), record.step.id,
                                  "at " + std::string(record.unit()) + " " + std::to_string(record.done) + " of " +
                                      std::to_string(record.total) +
                                      (decision.accept_edit ? "; an edited statement may continue there" : ""),
                                  decision.who, decision.reason, Instant{}, record.token});
    }
    if (done) done = db_.commit();
    if (!done) return std::unexpected(done.error());
    return true;
  });
  if (!found) return std::unexpected(found.error());
  if (*found) return {};
  return failure(ErrorCode::kNotFound, "BACKFILL_UNKNOWN",
                 db_.describe() + " has no incomplete backfill " + ascii_excerpt(id.value) +
                     ". To list the backfills, run: " +
                     migration::suggest(migration::suggested::kBackfillStatus, options_.command_flags));
}

}  // namespace syzygy::applier
