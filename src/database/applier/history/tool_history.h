// tool_history.h - keeps the history table of another tool in sync, and creates it in a new database.
//
// It caches what the last snapshot and the steps since have shown. Each step checks on the server that this is current.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "applier/target_session.h"
#include "history/foreign.h"
#include "history/record_ahead.h"

namespace syzygy::applier {

class ToolHistory {
 public:
  explicit ToolHistory(TargetSession& session) : session_(session) {}

  // False: the history must be read before the next step.
  [[nodiscard]] bool is_cached() const { return cache_.has_value(); }
  [[nodiscard]] std::optional<history::KeptTable> table() const {
    return cache_ ? history::kept_table(cache_->table) : std::nullopt;
  }

  [[nodiscard]] bool is_captured() const { return options_.captured_table.has_value(); }

  void invalidate() { cache_.reset(); }
  // `table` is as the fence row names it.
  void cache(const std::string& table, const history::Snapshot& snapshot);
  // The step is committed. After a warning, the table may have been given up.
  void note_applied(const Step& step, bool warned);

  // Creates the schemas and the table that the directory's own tool would, in a step's first transaction.
  db::Sql<void> prepare_database(const db::RunOptions& waits);
  // Whether the captured table says that its tool has applied the step. REQUIRES: is_cached().
  [[nodiscard]] bool was_run_by_tool(const history::RunInfo& run, const Step& step) const;
  // These are deferred, and REQUIRE is_cached().
  db::Sql<void> require_current();
  db::Sql<void> write_row(const history::RunInfo& run, const Step& step, Duration took, const db::RunOptions& waits);
  // For the mark of a non-transactional step. Records it ahead in the captured table, because the tool must not
  // repeat it, and an operator may complete it without the directory. Of a tool step, records only the earlier steps.
  db::Sql<void> write_begun(const history::RunInfo& run, const Step& step, const db::RunOptions& waits);
  db::Sql<void> write_listing(const history::ListingChange& change, const std::string& who, Token token,
                              const db::RunOptions& waits);

 private:
  struct Cache {
    std::string table;            // as the fence row names it; empty: none
    std::vector<StepId> applied;  // if there is one
    bool adopted = false;         // otherwise Syzygy has created it, and gives it up if it refuses a row
    bool wants_table = false;     // the database is new, and lacks TargetOptions::new_table
    std::vector<StepId> recorded_ahead = {};
    std::optional<history::CapturedTable> captured = {};
    std::optional<history::StepStates> states = {};  // if there is that table
  };

  [[nodiscard]] std::vector<StepId> applied_after(const Step& step) const;
  db::Sql<void> write_kept_row(const history::RunInfo& run, const Step& step, Duration took,
                               const db::RunOptions& waits);
  db::Sql<void> write_captured(const history::RunInfo& run, const history::StepStates& states,
                               const history::ListingGoal& goal, const db::RunOptions& waits);
  db::Sql<void> make_new_table(const db::RunOptions& waits);

  TargetSession& session_;
  db::Driver& db_ = session_.db();
  history::Ledger& ledger_ = session_.ledger();
  const db::TargetOptions& options_ = session_.options();
  std::optional<Cache> cache_;
};

}  // namespace syzygy::applier
