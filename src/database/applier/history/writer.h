// writer.h - records an applied step, in the caller's transaction.
//
// All functions are deferred (db/connection.h). They REQUIRE the lock on the fence row, and ToolHistory::is_cached().
#pragma once

#include "applier/history/build_records.h"
#include "applier/history/tool_history.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class HistoryWriter {
 public:
  HistoryWriter(TargetSession& session, ToolHistory& tool_history) : session_(session), tool_history_(tool_history) {}

  // Resets the session, and writes the step's history rows and what follows from them for the round.
  db::Sql<void> write_done(const history::RunInfo& run, const Step& step, bool last, Duration took,
                           const db::RunOptions& waits, CurrentRecords current = {});
  // The same for the next step of a run.
  db::Sql<void> write_done(const StepContext& context, Duration took, const db::RunOptions& waits);
  // Only the history rows, Syzygy's and another tool's.
  db::Sql<void> write_applied(const history::RunInfo& run, const Step& step, Duration took,
                              const db::RunOptions& waits);

 private:
  TargetSession& session_;
  ToolHistory& tool_history_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  BuildRecords build_records_;
};

}  // namespace syzygy::applier
