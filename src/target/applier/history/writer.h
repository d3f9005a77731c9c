// writer.h - records an applied step, in the caller's transaction.
//
// Both functions are deferred (db/connection.h). They REQUIRE the lock on the fence row, and ToolHistory::is_cached().
#pragma once

#include "applier/history/tool_history.h"
#include "applier/target_session.h"

namespace syzygy::migration {

class HistoryWriter {
 public:
  HistoryWriter(TargetSession& session, ToolHistory& tool_history) : session_(session), tool_history_(tool_history) {}

  // Resets the session, and writes the step's history rows and what follows from them for the round.
  Sql<void> write_done(const RunInfo& run, const Step& step, bool last, Duration took, const RunOptions& waits);
  // Only the history rows, Syzygy's and another tool's.
  Sql<void> write_applied(const RunInfo& run, const Step& step, Duration took, const RunOptions& waits);

 private:
  TargetSession& session_;
  ToolHistory& tool_history_;
  Driver& db_ = session_.db();
  Ledger& ledger_ = session_.ledger();
};

}  // namespace syzygy::migration
