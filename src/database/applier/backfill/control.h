// control.h - lists backfills, and pauses, resumes and cancels them. Every batch checks the row that this changes, so
// it needs neither the daemon nor the fence.
//
// The public functions implement those of the same name in target.h, which states their contracts.
#pragma once

#include <vector>

#include "applier/target_session.h"

namespace syzygy::applier {

class BackfillController {
 public:
  explicit BackfillController(TargetSession& session) : session_(session) {}

  Result<std::vector<history::BackfillRecord>> backfills();
  Result<void> control_backfill(const StepId& id, const BackfillDecision& decision);

 private:
  TargetSession& session_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
  history::BackfillTable& backfills_ = session_.backfills();
};

}  // namespace syzygy::applier
