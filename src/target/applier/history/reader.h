// reader.h - reads the history of a target. Each read of a snapshot also refreshes the ToolHistory.
#pragma once

#include <optional>
#include <vector>

#include "applier/history/tool_history.h"
#include "applier/target_session.h"

namespace syzygy::migration {

class HistoryReader {
 public:
  HistoryReader(TargetSession& session, ToolHistory& tool_history) : session_(session), tool_history_(tool_history) {}

  // As in target.h.
  Result<Snapshot> snapshot(const RoundId& round);
  Result<std::vector<HistoryEntry>> history();
  Result<std::vector<AuditEntry>> audit();

  // Both REQUIRE a transaction.
  Sql<Snapshot> read_snapshot(const RoundId& round);
  Sql<Snapshot> read_history(const RoundId& round);  // everything except `first_deployment`

 private:
  Sql<std::optional<FirstDeployment>> read_first_deployment(const Snapshot& seen);
  // A table that Syzygy has created for another application is no reason to refuse this one.
  Sql<void> ignore_tables_of_others(std::vector<ForeignHistory>& foreign);
  Sql<void> add_backfills(Snapshot& snap);

  TargetSession& session_;
  ToolHistory& tool_history_;
  Driver& db_ = session_.db();
  Ledger& ledger_ = session_.ledger();
  const TargetOptions& options_ = session_.options();
  BackfillTable& backfills_ = session_.backfills();
};

}  // namespace syzygy::migration
