#include "applier/backfill/page_cursor.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "applier/row_access.h"
#include "base/sha256.h"

namespace syzygy::applier {
namespace {

constexpr std::string_view kPage = "page ";
constexpr std::string_view kAllFilled = "filled";
constexpr std::uint64_t kPagesMin = 2;  // up to 500 narrow rows, which take about one --batch-time on a slow server
constexpr int kRowsMoved = 1'000;
constexpr int kSearchesMax = 100;

}  // namespace

std::string PageCursor::position_of(std::uint64_t page) const {
  const std::string what = backfill_.table + '\0' + backfill_.set + '\0' + backfill_.where + '\0' + layout_.files;
  return std::string(kPage) + std::to_string(page) + " " + sha256_hex(what).substr(0, 32);
}

db::Sql<void> PageCursor::open() {
  layout_ = SYZYGY_TRY(pages_.read_layout(backfill_.table));
  fill_ = SYZYGY_TRY(pages_.choose_fill(backfill_));
  const auto mark = SYZYGY_TRY(ledger_.begun(step_.id));
  page_ = 0;
  if (mark && mark->direction == step_.direction && mark->reached.starts_with(kPage)) {
    const std::uint64_t page = std::strtoull(mark->reached.c_str() + kPage.size(), nullptr, 10);
    if (position_of(page) == mark->reached) page_ = page;
  }
  reached_ = position_of(page_);
  return decide_on_triggers();
}

db::Sql<void> PageCursor::decide_on_triggers() {
  if (backfill_.triggers == migration::Triggers::kFire) return {};
  const auto grant = SYZYGY_TRY(pages_.grant_to_skip_triggers());
  skips_triggers_ = grant.empty();
  if (skips_triggers_ || backfill_.triggers == migration::Triggers::kSkipIfAllowed || layout_.pages == 0) return {};
  return std::unexpected(db::SqlError{.message = "this role cannot skip the triggers of " + backfill_.table +
                                                 ", which the backfill must not fire. Let an administrator run " +
                                                 grant + ", and rerun this command",
                                      .state = ""});
}

void PageCursor::guard_rows() {
  const std::string whole = "UPDATE " + backfill_.table + " SET " + backfill_.set + " WHERE " + backfill_.where;
  guarded_ = row_access(whole, migration::analyze_statement(migration::Dialect::kPostgres, whole));
}

BatchLimits PageCursor::limits() const { return {kPagesMin, backfill_.pages}; }

db::Sql<std::optional<Batch>> PageCursor::next(std::uint64_t size) {
  if (phase_ == Phase::kPages && page_ > layout_.pages) {
    auto layout = SYZYGY_TRY(pages_.read_layout(backfill_.table));
    if (layout.files == layout_.files) {
      phase_ = backfill_.filled == migration::Filled::kByTrigger ? Phase::kDone : Phase::kSearch;
    } else {  // the table was rewritten, so unfilled rows can be on any page
      layout_ = std::move(layout);
      page_ = 0;
    }
  }
  if (phase_ == Phase::kDone) return std::nullopt;
  batch_end_ = phase_ == Phase::kPages ? page_ + size : page_;
  Batch batch;
  batch.sql = batch_sql();
  batch.position = position_of(batch_end_);
  batch.done = std::min(batch_end_, layout_.pages);
  batch.total = layout_.pages;
  batch.waits_long = phase_ != Phase::kPages;
  return batch;
}

std::string PageCursor::batch_sql() const {
  if (phase_ == Phase::kSearch) return pages_.fill_remaining(backfill_, fill_, kRowsMoved);
  const std::string pages = phase_ == Phase::kPages ? pages_.in_pages(layout_, page_, batch_end_) + " AND " : "";
  return fill_.where(pages + backfill_.where);
}

// A search reports its result through the mark, so that no reply is awaited while its rows are locked.
db::Sql<void> PageCursor::submit(const Batch& batch, std::size_t index, const db::RunOptions& waits) {
  auto done = ledger_.write_reached(run_, step_.id, batch.position);
  if (done && skips_triggers_) done = pages_.skip_triggers(true);
  if (done && guarded_) done = db_.visibility()->begin_row_guard(*guarded_, {db::Origin::Part::kMigration, index});
  if (done) done = db_.submit({batch.sql, index}, waits);
  if (done && guarded_) done = db_.visibility()->end_row_guard();
  if (done && skips_triggers_) done = pages_.skip_triggers(false);
  if (done && phase_ == Phase::kSearch) done = ledger_.write_reached(run_, step_.id, kAllFilled, pages_.none_filled());
  return done;
}

db::Sql<void> PageCursor::advance(const Batch& batch) {
  page_ = batch_end_;
  reached_ = batch.position;
  if (phase_ == Phase::kWhole) phase_ = Phase::kDone;
  if (phase_ != Phase::kSearch) return {};
  const auto mark = SYZYGY_TRY(ledger_.begun(step_.id));
  if (mark && mark->reached == kAllFilled) {
    reached_ = kAllFilled;
    phase_ = Phase::kDone;
  } else if (++searches_ == kSearchesMax) {
    phase_ = Phase::kWhole;
  }
  return {};
}

}  // namespace syzygy::applier
