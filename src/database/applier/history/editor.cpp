#include "applier/history/editor.h"

#include <algorithm>
#include <utility>

#include "applier/history/errors.h"
#include "base/kill_point.h"
#include "history/accepted_change.h"
#include "migration/source/step_identity.h"

namespace syzygy::applier {
namespace {

bool has_steps(const history::Snapshot& snapshot, const migration::StepsCorrection& correction) {
  std::vector<std::string> checksums;
  for (const history::AppliedRow& row : snapshot.applied) {
    if (migration::belongs_to(row.step.id, correction.id) && migration::read_step_checksum(row.step.content))
      checksums.push_back(row.step.content);
  }
  return checksums == correction.was;
}

Error history_changed(const StepId& id) {
  return history_error("HISTORY_CHANGED",
                       "Another run has just applied a step of migration " + id.value + ". Rerun this command.");
}

}  // namespace

Result<std::string> HistoryEditor::accept(const StepId& step, const std::string& content, std::string_view who,
                                          std::string_view reason) {
  auto outcome =
      session_.with_retries<Result<std::string>>("accept the changed file", [&]() -> db::Sql<Result<std::string>> {
        auto version = SYZYGY_TRY(ledger_.version());
        const auto unknown = [&] {
          return Result<std::string>{std::unexpected(history_error(
              "STEP_UNKNOWN", "Step " + step.value + " is not applied in " + db_.describe() +
                                  ": there is nothing to accept. Check the step ID with " +
                                  migration::suggest(migration::suggested::kHistory, options_.command_flags) + "."))};
        };
        if (version == 0) return unknown();
        SYZYGY_TRY(db_.begin_write());
        auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
        auto applied = SYZYGY_TRY(ledger_.applied());
        const auto row =
            std::ranges::find_if(applied, [&](const history::AppliedRow& one) { return same_id(one.step.id, step); });
        if (!fence.has_value() || row == applied.end()) {
          db_.rollback();
          return unknown();
        }
        std::string was = row->step.content;
        if (migration::read_step_checksum(was)) {
          db_.rollback();
          return Result<std::string>{std::unexpected(history_changed(step))};
        }
        SYZYGY_TRY(ledger_.write_content(step, content));
        SYZYGY_TRY(ledger_.write_audit({"accept", row->step.id, history::AcceptedChange{was, content}.detail(),
                                        std::string(who), std::string(reason), Instant{}, fence->claim.token}));
        SYZYGY_KILL_POINT("target_accept_before_commit");
        SYZYGY_TRY(db_.commit());
        SYZYGY_KILL_POINT("target_accept_after_commit");
        return Result<std::string>{std::move(was)};
      });
  return SYZYGY_TRY(std::move(outcome));
}

Result<void> HistoryEditor::correct_steps(const migration::StepsCorrection& correction,
                                          const std::vector<history::KnownStep>& directory, std::string_view who,
                                          std::string_view reason) {
  auto outcome = session_.with_retries<Result<void>>("record the corrected steps", [&]() -> db::Sql<Result<void>> {
    SYZYGY_TRY(db_.begin_write());
    SYZYGY_TRY(ledger_.lock_fence(false));
    const auto snapshot = SYZYGY_TRY(reader_.read_history({}));
    const auto kept = tool_history_.table();
    tool_history_.invalidate();
    Result<void> allowed = std::unexpected(history_changed(correction.id));
    if (has_steps(snapshot, correction)) allowed = SYZYGY_TRY(forget_removed_steps(correction, snapshot.begun));
    if (!allowed) {
      db_.rollback();
      return allowed;
    }
    SYZYGY_TRY(write_correction(
        correction, {"accept", {}, "", std::string(who), std::string(reason), Instant{}, snapshot.claim.token}));
    const db::RunOptions waits{};  // must outlive the deferred write
    db::ForeignWrite row;
    if (kept) {
      row.if_exists = kept->table;
      row.queries = history::queries_to_refresh(db_, *kept, correction.id, directory);
    }
    if (!row.queries.empty()) SYZYGY_TRY(db_.write_foreign(row, waits));
    SYZYGY_TRY(db_.commit());
    return Result<void>{};
  });
  return SYZYGY_TRY(std::move(outcome));
}

// If the correction finishes the migration, no run would ever remove the mark of a step that has failed.
db::Sql<Result<void>> HistoryEditor::forget_removed_steps(const migration::StepsCorrection& correction,
                                                          const std::vector<history::BegunStep>& begun) {
  const auto last = migration::read_step_checksum(correction.now.back());
  if (last && last->number < last->count) return Result<void>{};
  for (const history::BegunStep& mark : begun) {
    if (!migration::belongs_to(mark.id, correction.id)) continue;
    const auto idle = SYZYGY_TRY(db_.step_lock_free(db::StepLock::kExclusive));
    if (!idle) return Result<void>{std::unexpected(step_runs(db_.describe(), "accept " + correction.id.value))};
    if (mark.ended.empty()) {
      return Result<void>{
          std::unexpected(history_error("STEP_UNFINISHED", left_unfinished(mark, options_.command_flags)))};
    }
    SYZYGY_TRY(ledger_.forget_begun(mark.id));
  }
  return Result<void>{};
}

// Each step gets an entry of its own, by which a release that has the earlier text recognises it.
db::Sql<void> HistoryEditor::write_correction(const migration::StepsCorrection& correction, history::AuditEntry entry) {
  const auto& [id, was, now] = correction;
  for (std::size_t i = 0; i < now.size(); ++i) {
    entry.step = migration::step_id(id, i + 1);
    if (i >= was.size()) {
      SYZYGY_TRY(ledger_.write_adopted({entry.step, now[i]}, entry.who));
    } else if (was[i] != now[i]) {
      entry.detail = history::AcceptedChange{was[i], now[i]}.detail();
      SYZYGY_TRY(ledger_.write_content(entry.step, now[i]));
      SYZYGY_TRY(ledger_.write_audit(entry));
    }
  }
  for (std::size_t number = was.size(); number > now.size(); --number)
    SYZYGY_TRY(ledger_.write_adopted_revert(migration::step_id(id, number), entry.who));
  return {};
}

Result<std::vector<history::BegunStep>> HistoryEditor::settle_begun(const history::RunInfo& run,
                                                                    const std::vector<StepId>& steps,
                                                                    std::string_view reason) {
  using Outcome = Result<std::vector<history::BegunStep>>;
  auto outcome = session_.with_retries<Outcome>("resolve the interrupted step", [&]() -> db::Sql<Outcome> {
    SYZYGY_TRY(db_.begin_write());
    auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
    if (!fence.has_value() || fence->claim.token != run.token || fence->claim.incarnation != run.incarnation) {
      db_.rollback();
      return Outcome{std::unexpected(
          Error{ErrorCode::kAborted,
                "CLAIM_LOST",
                db_.describe() + " was claimed by another process; nothing was changed. Rerun this command.",
                {},
                std::nullopt})};
    }
    auto marks = SYZYGY_TRY(ledger_.begun());
    std::erase_if(marks, [&](const history::BegunStep& mark) {
      const bool asked =
          mark.round == run.round || std::ranges::any_of(steps, [&](const StepId& id) { return same_id(id, mark.id); });
      return !asked || !mark.ended.empty();
    });
    for (const history::BegunStep& mark : marks) SYZYGY_TRY(write_settled(mark, run.who, reason, run.token));
    SYZYGY_KILL_POINT("target_settle_before_commit");
    SYZYGY_TRY(db_.commit());
    SYZYGY_KILL_POINT("target_settle_after_commit");
    return Outcome{std::move(marks)};
  });
  return SYZYGY_TRY(std::move(outcome));
}

Result<history::BegunStep> HistoryEditor::repair(const StepId& step, std::string_view who, std::string_view reason) {
  using Outcome = Result<history::BegunStep>;
  auto outcome = session_.with_retries<Outcome>("repair the history", [&]() -> db::Sql<Outcome> {
    const auto refuse = [&](Error why) {
      db_.rollback();
      return Outcome{std::unexpected(std::move(why))};
    };
    const auto not_begun = [&] {
      return refuse(history_error(
          "STEP_NOT_BEGUN", "Step " + step.value + " is not marked as interrupted in " + db_.describe() +
                                ": there is nothing to repair. Check the step ID with " +
                                migration::suggest(migration::suggested::kHistory, options_.command_flags) + "."));
    };
    auto version = SYZYGY_TRY(ledger_.version());
    if (version == 0) return not_begun();
    SYZYGY_TRY(db_.begin_write());
    auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
    auto mark = SYZYGY_TRY(ledger_.begun(step));
    if (!fence.has_value() || !mark || !mark->ended.empty()) return not_begun();
    auto free = SYZYGY_TRY(db_.step_lock_free(db::StepLock::kExclusive));
    if (!free) return refuse(step_runs(db_.describe(), "repair " + step.value));
    SYZYGY_TRY(write_settled(*mark, who, reason, fence->claim.token));
    SYZYGY_TRY(db_.commit());
    return Outcome{std::move(*mark)};
  });
  return SYZYGY_TRY(std::move(outcome));
}

Result<void> HistoryEditor::forget_begun(const StepId& step, std::string_view who, std::string_view reason) {
  auto outcome = session_.with_retries<Result<void>>("forget step " + step.value, [&]() -> db::Sql<Result<void>> {
    const auto refuse = [&](Error why) {
      db_.rollback();
      return Result<void>{std::unexpected(std::move(why))};
    };
    SYZYGY_TRY(db_.begin_write());
    const auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
    const auto mark = SYZYGY_TRY(ledger_.begun(step));
    if (!fence || !mark) {
      return refuse(history_error("STEP_NOT_BEGUN", "Step " + step.value + " is no longer marked as begun in " +
                                                        db_.describe() + "; nothing was changed."));
    }
    const auto free = SYZYGY_TRY(db_.step_lock_free(db::StepLock::kExclusive));
    if (!free) return refuse(step_runs(db_.describe(), "accept " + step.value));
    auto written = ledger_.write_audit({"forget", mark->id, "it had begun, and was undone by hand", std::string(who),
                                        std::string(reason), Instant{}, fence->claim.token});
    if (written) written = ledger_.forget_begun(step);
    if (written) written = db_.commit();
    if (!written) return std::unexpected(written.error());
    return Result<void>{};
  });
  return SYZYGY_TRY(std::move(outcome));
}

Result<void> HistoryEditor::mark_applied(const history::RunInfo& run, const Step& step, std::string_view reason) {
  auto outcome = session_.with_retries<Result<void>>("record step " + step.id.value, [&]() -> db::Sql<Result<void>> {
    SYZYGY_TRY(db_.begin_write());
    const auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
    if (!fence) return std::unexpected(db::SqlError{db::SqlError::Kind::kRefused, "the fence row is missing", "", 0});
    const auto applied = SYZYGY_TRY(ledger_.is_applied(step.id));
    if (applied) {
      db_.rollback();
      return Result<void>{failure(ErrorCode::kAlreadyExists, "STEP_APPLIED",
                                  "Migration " + step.id.value + " is already applied in " + db_.describe() + ".")};
    }
    return record_by_hand(run, step, false,
                          {"mark-applied", step.id, "recorded without running it", run.who, std::string(reason),
                           Instant{}, fence->claim.token});
  });
  return SYZYGY_TRY(std::move(outcome));
}

Result<void> HistoryEditor::record_begun(const history::RunInfo& run, const Step& step, bool last,
                                         std::string_view reason) {
  using Recorded = Result<void>;
  auto outcome = session_.with_retries<Recorded>("record step " + step.id.value, [&]() -> db::Sql<Recorded> {
    const auto refuse = [&](ErrorCode code, std::string why, std::string message) {
      db_.rollback();
      return Recorded{failure(code, std::move(why), std::move(message))};
    };
    SYZYGY_TRY(db_.begin_write());
    const auto fence = SYZYGY_TRY(ledger_.lock_fence(false));
    const bool claimed =
        fence.has_value() && fence->claim.token == run.token && fence->claim.incarnation == run.incarnation;
    if (!run.incarnation.empty() && !claimed) {
      return refuse(ErrorCode::kAborted, "CLAIM_LOST",
                    db_.describe() + " was claimed by another process; nothing was recorded. Rerun this command.");
    }
    const auto mark = SYZYGY_TRY(ledger_.begun(step.id));
    if (!fence.has_value() || !mark || !mark->ended.empty() || mark->direction != step.direction) {
      return refuse(ErrorCode::kFailedPrecondition, "STEP_NOT_BEGUN",
                    "Step " + step.id.value + " is no longer marked as interrupted in " + db_.describe() +
                        "; nothing was recorded. Check " +
                        migration::suggest(migration::suggested::kHistory, options_.command_flags) + ".");
    }
    return record_by_hand(run, step, last,
                          {"adopt", step.id, "interrupted outside a transaction; verified as complete", run.who,
                           std::string(reason), Instant{}, fence->claim.token});
  });
  return SYZYGY_TRY(std::move(outcome));
}

Result<history::ListingChange> HistoryEditor::record_ahead(const std::vector<history::KnownStep>& directory,
                                                           const history::ListingGoal& goal, const std::string& who) {
  // Most callers find nothing to do, and some of them may only read.
  const auto seen = SYZYGY_TRY(reader_.snapshot({}));
  history::ListingChange change = plan_listing(seen, directory, goal, who);
  if (!change.empty()) change = SYZYGY_TRY(write_listing(directory, goal, who));
  const auto kept = std::ranges::find_if(seen.foreign, &history::ForeignHistory::kept);
  if (kept == seen.foreign.end() || !records_ahead(seen)) return change;
  for (const StepId& id : goal.unfinished) {
    if (std::ranges::count(change.recorded, id) > 0) continue;
    const bool has_changed = SYZYGY_TRY(rewrite_checksum({kept->tool, kept->table}, id, directory, who));
    if (!has_changed) continue;
    change.table = kept->table;
    change.rewritten.push_back(id);
  }
  return change;
}

// Each tool stores its checksum in its own way, so this writes the row, and commits only if that has changed it.
Result<bool> HistoryEditor::rewrite_checksum(const history::KeptTable& kept, const StepId& id,
                                             const std::vector<history::KnownStep>& directory, const std::string& who) {
  db::ForeignWrite update;
  update.queries = history::queries_to_refresh(db_, kept, id, directory);
  if (update.queries.empty() || session_.identity().standby) return false;
  const db::RunOptions waits{};  // must outlive the deferred write
  const auto rewrite = [&]() -> db::Sql<bool> {
    SYZYGY_TRY(db_.begin_write());
    SYZYGY_TRY(ledger_.lock_fence(false));
    const db::Rows before = SYZYGY_TRY(db_.query("select * from " + kept.table));
    SYZYGY_TRY(db_.write_foreign(update, waits));
    const db::Rows after = SYZYGY_TRY(db_.query("select * from " + kept.table));
    if (std::ranges::is_permutation(before, after)) return false;
    SYZYGY_TRY(ledger_.write_audit(
        {std::string(history::kRecordRewritten), id, "new checksum in " + kept.table, who, "", Instant{}, Token{}}));
    SYZYGY_TRY(db_.commit());
    return true;
  };
  return session_.with_retries<bool>("update the migration tool's history", [&]() -> db::Sql<bool> {
    auto rewritten = rewrite();
    if (!rewritten.value_or(false)) db_.rollback();
    using Kind = db::SqlError::Kind;
    // A region that may only read leaves the row to the others.
    const bool may_only_read =
        !rewritten && (rewritten.error().kind == Kind::kPermissionDenied || rewritten.error().kind == Kind::kReadOnly);
    return may_only_read ? db::Sql<bool>(false) : rewritten;
  });
}

bool HistoryEditor::records_ahead(const history::Snapshot& snapshot) const {
  return options_.records_ahead.value_or(snapshot.records_ahead_by_default);
}

Result<history::ListingChange> HistoryEditor::write_listing(const std::vector<history::KnownStep>& directory,
                                                            const history::ListingGoal& goal, const std::string& who) {
  using Change = history::ListingChange;
  return session_.with_retries<Change>("update the migration tool's history", [&]() -> db::Sql<Change> {
    SYZYGY_TRY(db_.begin_write());
    SYZYGY_TRY(ledger_.lock_fence(false));
    const auto snapshot = SYZYGY_TRY(reader_.read_history({}));
    tool_history_.invalidate();
    Change change = plan_listing(snapshot, directory, goal, who);
    const db::RunOptions waits{};  // must outlive the deferred writes
    SYZYGY_TRY(tool_history_.write_listing(change, who, snapshot.claim.token, waits));
    SYZYGY_TRY(db_.commit());
    return change;
  });
}

history::ListingChange HistoryEditor::plan_listing(const history::Snapshot& snapshot,
                                                   const std::vector<history::KnownStep>& directory,
                                                   const history::ListingGoal& goal, const std::string& who) {
  // A step that the tool has run must not pass for one that is recorded ahead.
  if (!snapshot.prepared || history::tool_drift(snapshot, directory)) return {};
  if (snapshot.captured) {
    if (!snapshot.captured->exists) return {};
    return history::plan_listing(*snapshot.captured, history::StepStates(snapshot), directory, goal);
  }
  const auto kept = std::ranges::find_if(snapshot.foreign, &history::ForeignHistory::kept);
  if (kept == snapshot.foreign.end()) return {};
  history::ListingChange change = history::plan_listing(db_, {kept->tool, kept->table}, snapshot, directory, goal, who);
  // A revert removes the rows that were recorded ahead, whatever the setting is now.
  if (goal.reverts || records_ahead(snapshot)) return change;
  history::ListingChange nothing{kept->table};
  if (!options_.records_ahead) nothing.exposed = std::move(change.recorded);
  return nothing;
}

db::Sql<void> HistoryEditor::write_settled(const history::BegunStep& mark, std::string_view who,
                                           std::string_view reason, Token token) {
  const std::string message = "settled by " + std::string(who) + ": " + std::string(reason);
  SYZYGY_TRY(ledger_.write_begun_ended(mark.id, message));
  // The operator has inspected the whole step, so the next run starts at its first statement.
  SYZYGY_TRY(ledger_.write_reached(history::RunInfo{}, mark.id, ""));
  return ledger_.write_audit({"settle", mark.id,
                              "begun by round " + mark.round.value + " under token " +
                                  std::to_string(mark.token.value) + ", outcome unknown; it may run again",
                              std::string(who), std::string(reason), Instant{}, token});
}

// Writes the history of a step that this process did not run, and commits. REQUIRES: the fence row is locked.
db::Sql<Result<void>> HistoryEditor::record_by_hand(const history::RunInfo& run, const Step& step, bool last,
                                                    const history::AuditEntry& entry) {
  // A non-transactional step holds no row lock while it runs, only the lock of its session.
  const auto idle = SYZYGY_TRY(db_.step_lock_free(db::StepLock::kExclusive));
  if (!idle) {
    db_.rollback();
    return Result<void>{
        failure(ErrorCode::kFailedPrecondition, "STEP_RUNS",
                "A migration is still running in " + db_.describe() + "; rerun this command when it has ended.")};
  }
  SYZYGY_TRY(reader_.read_history(run.round));
  const db::RunOptions waits{};  // must outlive the deferred writes
  auto written = writer_.write_done(run, step, last, Duration{0}, waits);
  tool_history_.invalidate();
  if (written) written = ledger_.write_audit(entry);
  if (written) written = db_.commit();
  if (!written) return std::unexpected(written.error());
  return Result<void>{};
}

}  // namespace syzygy::applier
