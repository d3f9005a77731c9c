#include "applier/steps/keyed_backfill.h"

#include <utility>

#include "applier/backfill/rematch.h"
#include "applier/progress.h"
#include "applier/row_access.h"
#include "db/change_log.h"
#include "history/undo_record.h"
#include "migration/source/steps_file.h"

namespace syzygy::applier {

ApplyResult KeyedBackfillOperation::apply() {
  db::Backfilling& backfilling = db_.backfilling();
  auto statement = migration::read_batched(backfilling.dialect(), record_.statement);
  if (!statement) return refuse(statement.error());
  record_.table = statement->table_sql;
  if (auto ended = run_.read_earlier()) return std::move(*ended);
  const migration::BackfillStart start =
      earlier_ && !earlier_->key.empty()
          ? migration::where_to_start(backfilling.dialect(), earlier_->for_planner(), step_.step, record_.statement)
          : migration::BackfillStart::kFromStart;
  if (start == migration::BackfillStart::kRefused)
    return run_.fail(migration::edited_backfill_text(step_.step.id, options_.command_flags));
  const bool from_start = start == migration::BackfillStart::kFromStart;

  std::expected<KeyedTable, std::string> table;
  if (auto ended = run_.read_with_retries([&] { return inspect(*statement, from_start, table); }))
    return std::move(*ended);
  if (!table) return refuse(table.error());
  if (!from_start && !migration::same_tokens(backfilling.dialect(), earlier_->table, record_.table)) {
    return refuse("it continues the backfill of another table, " + earlier_->table + ". Restore the table's name");
  }
  if (record_.last_key.empty() && !earlier_) return record_empty();
  if (auto ended = run_.create_table()) return std::move(*ended);
  backfills_.hide_cursor(record_);
  run_.warn_of_triggers(table->triggers);

  record_.background = step_.backfill->background;
  if (record_.background) {
    record_.incarnation = {};
    record_.settings = db::with_change_options(std::move(record_.settings), context_.options.keep.changes);
  }
  const auto mark = [&]() -> db::Sql<void> {
    // Otherwise `abandon` would forget the cursor, and the next run would change the same rows again.
    if (const auto undo = history::undo_entry(context_.run, step_.step)) SYZYGY_TRY(ledger_.write_audit(*undo));
    return ledger_.write_keyed_backfill(step_.step, record_.background);
  };
  if (auto ended = run_.begin(from_start, [] { return db::Sql<void>{}; }, mark)) return std::move(*ended);
  if (auto ended = run_.read_with_retries([&] { return reread(); })) return std::move(*ended);
  if (record_.background) {
    runner_.tool_history().invalidate();
    run_.report_state("queued as a background backfill of about " + std::to_string(record_.total) + " rows");
    return Applied{run_.elapsed(), context_.options.last};
  }
  const std::string what = batched_text(*statement);
  const auto cursor = key_cursor(db_, backfills_, std::move(*statement), record_, *table, options_.backfill.batch_rows);
  ApplyResult result = run_.run(*cursor, what);
  if (!record_.complete) return result;
  backfills_.forget_cursors();
  report_rematches(runner_, record_, index_);
  return result;
}

// Completes record_, unless `table` is an error afterwards. A backfill keeps its first key and settings.
db::Sql<void> KeyedBackfillOperation::inspect(const migration::BatchedStatement& statement, bool from_start,
                                              std::expected<KeyedTable, std::string>& table) {
  db::Backfilling& backfilling = db_.backfilling();
  std::vector<std::string> sets;
  sets.reserve(index_);
  for (std::size_t i = 0; i < index_; ++i) sets.push_back(step_.statements[i].text);
  record_.settings =
      SYZYGY_TRY(from_start ? backfilling.current_settings(sets) : db::Sql<std::string>(earlier_->settings));
  const auto access = db_.visibility() != nullptr ? row_access(step_, index_) : std::nullopt;
  if (access) {
    const bool allowed = SYZYGY_TRY(
        context_.options.allows_filtered_rows ? db::Sql<bool>(true) : db_.visibility()->policies_allow_all(*access));
    if (allowed) record_.settings = backfilling.under_policies(std::move(record_.settings));
  }
  table = SYZYGY_TRY(
      inspect_backfill(backfilling, record_.settings, statement, from_start ? step_.backfill->by : earlier_->key));
  if (!table) return {};
  table->locks_rows = step_.backfill->locked;
  record_.key = table->key;
  if (from_start) return measure_backfill(backfilling, statement, record_);
  record_.last_key = earlier_->last_key;
  return {};
}

// A worker may have moved the cursor until begin() replaced it.
db::Sql<void> KeyedBackfillOperation::reread() {
  auto stored = SYZYGY_TRY(backfills_.incomplete(step_.step.id));
  if (stored && stored->incarnation == record_.incarnation) {
    record_ = std::move(*stored);
  } else if (!record_.background) {
    return std::unexpected(
        db::SqlError{db::SqlError::Kind::kLost, "another process has taken over the backfill", "", 0});
  }
  return {};
}

ApplyResult KeyedBackfillOperation::record_empty() {
  const TransactionBody body = [&](const db::RunOptions& waits) {
    auto done = runner_.require_pending();
    if (done) done = runner_.tool_history().prepare_database(waits);
    return done ? runner_.write_done(run_.elapsed(), waits) : done;
  };
  auto ended = runner_.in_transaction({.kill_points = {"target_step_before_commit", "target_step_after_commit"}}, body);
  if (ended) return std::move(*ended);
  report(context_.progress, Progress::Kind::kNotice, "the table is empty, so the backfill is complete",
         CodedMessage{"BACKFILL_EMPTY"});
  return Applied{run_.elapsed(), context_.options.last};
}

StepFailed KeyedBackfillOperation::refuse(const std::string& why) const {
  std::string message = "this statement cannot run as a backfill: " + why + ". This run has changed no row.";
  if (step_.file.ends_with(migration::kStepsExtension)) {
    message +=
        "\nsyzygy split wrote the marker. To run the statement whole, add -- syzygy:ignore update-everything because "
        "REASON above it in the migration, and split the migration again.";
  }
  return run_.fail(message);
}

}  // namespace syzygy::applier
