// worker.h - works on a queued backfill outside any round.
//
// Its fence is the backfill's own row, so that deployments can claim the target meanwhile. The lease only decides when
// a silent worker may be replaced; a replaced one fails the check of its next batch.
#pragma once

#include <optional>
#include <stop_token>
#include <string>

#include "applier/backfill/key_cursor.h"
#include "applier/execution/runner.h"

namespace syzygy::applier {

class BackfillWorker {
 public:
  // For one turn. What the arguments refer to must outlive it.
  BackfillWorker(const StepServices& services, const BackfillWork& work, const OnProgress& progress,
                 const std::stop_token& stop)
      : services_(services), work_(work), progress_(progress), stop_(stop) {}

  // As Target::work_on_backfill().
  Result<BackfillEnd> run();

 private:
  // For both, nullopt: the backfill is not available to this worker.
  Result<std::optional<history::BackfillRecord>> find_queued();
  db::Sql<std::optional<history::BackfillRecord>> claim(const history::BackfillRecord& seen);
  std::unexpected<Error> refuse(const history::BackfillRecord& queued, const std::string& why);
  Result<BackfillEnd> run_batches(history::BackfillRecord& record, migration::BatchedStatement statement,
                                  const KeyedTable& table);
  ApplyResult complete(StepRunner& runner, const history::BackfillRecord& record, Duration took);

  const StepServices services_;
  const BackfillWork& work_;
  const OnProgress& progress_;
  const std::stop_token& stop_;
  db::Driver& db_ = services_.session.db();
  history::Ledger& ledger_ = services_.session.ledger();
  const db::TargetOptions& options_ = services_.session.options();
  history::BackfillTable& backfills_ = services_.session.backfills();
};

}  // namespace syzygy::applier
