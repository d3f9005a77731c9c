// reader.h - reads the history of a target. Each read of a snapshot also refreshes the ToolHistory.
#pragma once

#include <optional>
#include <vector>

#include "applier/history/tool_history.h"
#include "applier/target_session.h"

namespace syzygy::applier {

class HistoryReader {
 public:
  HistoryReader(TargetSession& session, ToolHistory& tool_history) : session_(session), tool_history_(tool_history) {}

  // As in target.h.
  Result<history::Snapshot> snapshot(const RoundId& round);
  Result<std::vector<history::HistoryEntry>> history();
  Result<std::vector<history::AuditEntry>> audit();
  Result<std::vector<history::AuditEntry>> deployments();

  // Never reconnects, so that the session keeps its step lock. REQUIRES: no transaction.
  db::Sql<history::Snapshot> reread(const RoundId& round);

  // Both REQUIRE a transaction.
  db::Sql<history::Snapshot> read_snapshot(const RoundId& round);
  db::Sql<history::Snapshot> read_history(const RoundId& round);  // everything except `first_deployment`

 private:
  db::Sql<std::optional<migration::FirstDeployment>> read_first_deployment(const history::Snapshot& seen);
  // A table that Syzygy has created for another application is no reason to refuse this one.
  db::Sql<void> ignore_tables_of_others(std::vector<history::ForeignHistory>& foreign);
  db::Sql<void> add_backfills(history::Snapshot& snap);

  TargetSession& session_;
  ToolHistory& tool_history_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
  history::BackfillTable& backfills_ = session_.backfills();
  db::FollowUps follow_ups_;  // of snapshot()
};

}  // namespace syzygy::applier
