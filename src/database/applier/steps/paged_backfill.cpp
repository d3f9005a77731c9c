#include "applier/steps/paged_backfill.h"

#include <utility>

#include "applier/backfill/page_cursor.h"
#include "applier/progress.h"
#include "history/undo_record.h"
#include "migration/source/step_identity.h"

namespace syzygy::applier {

ApplyResult PagedBackfillOperation::apply() {
  record_.table = backfill_.table;
  // These steps ran before the table of backfills existed, and must keep running for a role that cannot use it.
  EarlyResult ended = run_.read_earlier();
  if (!ended) ended = run_.create_table();
  if (const auto* failed = ended ? std::get_if<StepFailed>(&*ended) : nullptr;
      failed != nullptr && db_.classify(failed->sql_state) == db::ErrorClass::kInsufficientPrivilege) {
    runner_.reporter().warn_once(context_.progress,
                                 "syzygy backfill cannot show or pause this backfill: " + failed->cause);
    run_.skip_record();
  } else if (ended) {
    return std::move(*ended);
  }

  const std::string what = "filling " + statement_excerpt(backfill_.table + ": " + backfill_.set);
  PageCursor cursor(
      db_, ledger_, context_.run, step_.step, backfill_,
      {.index = run_.index(), .waits = runner_.reporter().run_options(context_, what, YieldPolicy::kNever)});
  db::SideEffects effects;
  const auto open = [&]() -> db::Sql<void> {
    SYZYGY_TRY(cursor.open());
    effects = SYZYGY_TRY(db_.split_support()->read_side_effects(backfill_, cursor.skips_triggers()));
    record_.done = cursor.page();
    record_.total = cursor.pages();
    return {};
  };
  if (auto stopped = run_.begin(true, open, [&] { return cursor.write_start(); })) return std::move(*stopped);
  if (cursor.updates_table()) run_.warn_of_triggers(effects.triggers);
  // The copy in a helper column is verified for every row before its source is dropped.
  if (effects.bridge_removal.empty() && !context_.options.allows_filtered_rows) {
    cursor.guard_rows();
  } else if (effects.rows_hidden) {
    run_.warn_of_hidden_rows();
  }

  ApplyResult result = run_.run(cursor, what);
  if (auto* failed = std::get_if<StepFailed>(&result); failed != nullptr && !effects.bridge_removal.empty()) {
    if (migration::is_later_step(step_.step.id) && !history::can_undo_up_to(context_.run, step_.step)) {
      effects.bridge_removal = "Fix the error, and rerun this command.";
    } else if (migration::is_later_step(step_.step.id)) {
      effects.bridge_removal =
          "To abandon the change, run: " + migration::suggest(migration::suggested::kAbandon,
                                                              runner_.session().options().command_flags,
                                                              {migration::migration_id(step_.step.id).value});
    }
    failed->message += "\nA helper column and its trigger remain on " + backfill_.table + ". " + effects.bridge_removal;
  }
  return result;
}

}  // namespace syzygy::applier
