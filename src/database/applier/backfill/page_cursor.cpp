#include "applier/backfill/page_cursor.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "applier/row_access.h"
#include "base/sha256.h"

namespace syzygy::applier {
namespace {

constexpr std::string_view kPage = "page ";
constexpr std::uint64_t kPagesMin = 2;  // up to 500 narrow rows, which take about one --batch-time on a slow server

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
  const bool would_fire = fill_.updates_table && layout_.pages > 0;  // a move only inserts into the other table
  if (skips_triggers_ || backfill_.triggers == migration::Triggers::kSkipIfAllowed || !would_fire) return {};
  return std::unexpected(db::SqlError{.message = "this role cannot skip the triggers of " + backfill_.table +
                                                 ", which the backfill must not fire. Let an administrator run " +
                                                 grant + ", and rerun this command",
                                      .state = ""});
}

void PageCursor::guard_rows() {
  const std::string whole = "UPDATE " + backfill_.table + " SET " + backfill_.set + " WHERE " + backfill_.where;
  setup_.guarded = row_access(whole, migration::analyze_statement(migration::Dialect::kPostgres, whole));
}

BatchLimits PageCursor::limits() const { return {kPagesMin, backfill_.pages}; }

db::Sql<std::optional<Batch>> PageCursor::next(std::uint64_t size) {
  if (!last_pass_ && page_ > layout_.pages) {
    auto layout = SYZYGY_TRY(pages_.read_layout(backfill_.table));
    if (layout.files != layout_.files) {  // the table was rewritten, so unfilled rows can be on any page
      layout_ = std::move(layout);
      page_ = 0;
    } else if (backfill_.filled == migration::Filled::kByTrigger) {
      return std::nullopt;
    } else {
      last_pass_.emplace(db_, backfill_, setup_, layout.pages == 0);
    }
  }
  batch_end_ = last_pass_ ? page_ : page_ + size;
  if (!last_pass_) return batch_where(pages_.in_pages(layout_, page_, batch_end_) + " AND " + backfill_.where);

  const std::optional<std::string> remaining = SYZYGY_TRY(last_pass_->next(size));
  if (!remaining) return std::nullopt;
  const bool waits_long = size == 1 || last_pass_->is_whole();
  Batch batch = batch_where(*remaining);
  batch.waits_long = waits_long;
  return batch;
}

Batch PageCursor::batch_where(const std::string& condition) const {
  return {.sql = fill_.where(condition),
          .position = position_of(batch_end_),
          .done = std::min(batch_end_, layout_.pages),
          .total = layout_.pages};
}

db::Sql<void> PageCursor::submit(const Batch& batch, std::size_t index, const db::RunOptions& waits) {
  const std::optional<db::RowAccess>& guarded = setup_.guarded;
  auto done = ledger_.write_reached(run_, step_.id, batch.position);
  if (done && last_pass_) done = last_pass_->prepare_batch();
  if (done && skips_triggers_) done = pages_.skip_triggers(true);
  if (done && guarded) done = db_.visibility()->begin_row_guard(*guarded, {db::Origin::Part::kMigration, index});
  if (done) done = db_.submit({batch.sql, index}, waits);
  if (done && guarded) done = db_.visibility()->end_row_guard();
  if (done && skips_triggers_) done = pages_.skip_triggers(false);
  return done;
}

db::Sql<void> PageCursor::advance(const Batch& batch) {
  page_ = batch_end_;
  reached_ = batch.position;
  return last_pass_ ? last_pass_->advance() : db::Sql<void>{};
}

}  // namespace syzygy::applier
