// loop.h - runs a backfill batch by batch. It is the only such loop: for both cursors, in a round and in the
// background.
//
// A batch is one transaction, which the server receives whole: the fence check, the check of the cursor, the new
// cursor, the statement and the COMMIT. So the cursor is committed exactly if the rows are, a batch that arrives late
// or twice fails its checks, and a client that freezes holds no lock. Batches are not flushed; if a crash or failover
// loses some, it loses their cursor too.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "applier/backfill/cursor.h"
#include "applier/backfill/throttle.h"
#include "applier/changes/change_keeper.h"
#include "applier/execution/runner.h"

namespace syzygy::applier {

class BackfillLoop {
 public:
  struct Setup {
    StepGuard guard = StepGuard::kClaim;  // or kBackfillRow, for a background worker
    std::size_t index = 0;                // of the step's statement
    std::string what = {};                // "filling orders"
    bool recorded = true;                 // false: the backfill has no row, so it has no status and cannot be paused
    Duration time_max = Duration::max();
  };
  // An ApplyResult is never Applied. In a round, BackfillEnd is kComplete or kCancelled.
  using Ending = std::variant<BackfillEnd, ApplyResult>;

  // The references must outlive it. REQUIRES: this process holds the row of `record`, if there is one.
  BackfillLoop(StepRunner& runner, history::BackfillRecord& record, BackfillCursor& cursor, Setup setup);

  // kComplete: only the history row remains to be written, and the runner has pinned the progress for that. After any
  // other ending the row has been released, if that was possible.
  Ending run();

 private:
  using Turn = db::Sql<std::optional<Ending>>;  // nullopt: continue

  EarlyResult check_size_of_copy();
  Ending loop();
  Turn turn();
  Turn run_batch();
  Turn explain_unmet();
  // Without a batch, it only writes the heartbeat.
  db::Sql<void> commit(const Batch* batch);
  void announce();
  void release(const Ending& ending);
  [[nodiscard]] bool in_background() const { return setup_.guard == StepGuard::kBackfillRow; }

  StepRunner& runner_;
  const StepContext& context_ = runner_.context();
  db::Driver& db_ = runner_.session().db();
  const db::TargetOptions& options_ = runner_.session().options();
  history::BackfillTable& backfills_ = runner_.session().backfills();
  history::BackfillRecord& record_;
  BackfillCursor& cursor_;
  const Setup setup_;
  const db::Deadline deadline_;
  const db::RunOptions callbacks_;
  LoadSignals signals_;
  BatchSize size_;
  RateMeter rate_;
  ChangeKeeper changes_{runner_, ChangeKeeper::Route::kBatches};
  std::optional<LockWaiter> waiter_;  // of the current batch
  const db::Steady::time_point began_ = db::Steady::now();
  db::Steady::time_point measured_ = began_;  // the end of what rate_ covers
  db::Steady::time_point committed_ = began_;
  std::optional<db::Deadline> signals_valid_;
  std::optional<db::Deadline> shown_;  // until then, unchanged progress is not reported again
  Duration report_at_;                 // of the next line about progress
  std::string reason_reported_;        // for waiting
  std::optional<db::Deadline> reason_fresh_;
  std::string error_without_rows_;  // of the server's error that has ended the loop
};

}  // namespace syzygy::applier
