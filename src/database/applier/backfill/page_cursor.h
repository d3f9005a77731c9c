// page_cursor.h - walks a table page by page, for the backfills that `split` writes.
//
// It needs no key and reads each page once, but meets a row again after an update has moved it. That is safe only
// because the statement's condition excludes the rows that are filled. The position is in the step's mark, in a stored
// format. Unless a trigger fills the rows that move, last_pass.h finds them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "applier/backfill/cursor.h"
#include "applier/backfill/last_pass.h"
#include "db/driver.h"
#include "db/split_support.h"
#include "history/ledger.h"

namespace syzygy::applier {

class PageCursor final : public BackfillCursor {
 public:
  // The references must outlive it. REQUIRES: db.split_support().
  PageCursor(db::Driver& db, history::Ledger& ledger, const history::RunInfo& run, const Step& step,
             const migration::Backfill& backfill, LastPass::Setup setup)
      : db_(db),
        pages_(*db.split_support()),
        ledger_(ledger),
        run_(run),
        step_(step),
        backfill_(backfill),
        setup_(std::move(setup)) {}

  // Finds the position from which an earlier run can be resumed, or else the first page. Fails if the backfill
  // must skip triggers, and this role cannot.
  db::Sql<void> open();
  // Deferred. Writes that position to a new mark.
  db::Sql<void> write_start() { return ledger_.write_reached(run_, step_.id, reached_); }
  [[nodiscard]] std::uint64_t page() const { return page_; }
  [[nodiscard]] std::uint64_t pages() const { return layout_.pages; }
  [[nodiscard]] bool skips_triggers() const { return skips_triggers_; }
  [[nodiscard]] bool updates_table() const { return fill_.updates_table; }
  // Makes a batch fail if row-level security would filter its rows.
  void guard_rows();

  [[nodiscard]] BatchLimits limits() const override;
  db::Sql<std::optional<Batch>> next(std::uint64_t size) override;
  [[nodiscard]] db::Query is_current() const override { return ledger_.has_reached(run_, step_.id, reached_); }
  db::Sql<void> submit(const Batch& batch, std::size_t index, const db::RunOptions& waits) override;
  db::Sql<void> advance(const Batch& batch) override;

 private:
  db::Sql<void> decide_on_triggers();
  [[nodiscard]] std::string position_of(std::uint64_t page) const;
  [[nodiscard]] Batch batch_where(const std::string& condition) const;

  db::Driver& db_;
  db::SplitSupport& pages_;
  history::Ledger& ledger_;
  const history::RunInfo& run_;
  const Step& step_;
  const migration::Backfill& backfill_;
  LastPass::Setup setup_;
  db::TableLayout layout_;
  migration::FillStatement fill_;
  std::optional<LastPass> last_pass_;  // once every page is done
  std::uint64_t page_ = 0;
  std::uint64_t batch_end_ = 0;  // of the batch that next() returned last
  bool skips_triggers_ = false;
  std::string reached_;  // what the mark says
};

}  // namespace syzygy::applier
