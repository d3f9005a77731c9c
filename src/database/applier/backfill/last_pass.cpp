#include "applier/backfill/last_pass.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/join.h"
#include "db/quote.h"

namespace syzygy::applier {

db::Sql<std::optional<std::string>> LastPass::next(std::uint64_t size) {
  while (pending_.empty() && phase_ != Phase::kWhole && phase_ != Phase::kDone) SYZYGY_TRY(refill());
  if (phase_ == Phase::kDone) return std::nullopt;
  if (is_whole()) return backfill_.where;
  batch_size_ = std::min<std::size_t>(size, pending_.size());
  return in_batch() + " AND (" + backfill_.where + ")";
}

// For a long list of keys, the planner would scan the table.
db::Sql<void> LastPass::prepare_batch() {
  return is_whole() ? db::Sql<void>{} : db_.backfilling().apply_settings(settings_, true);
}

db::Sql<void> LastPass::advance() {
  if (is_whole()) {
    phase_ = Phase::kDone;
    return {};
  }
  SYZYGY_TRY(db_.begin_write());
  SYZYGY_TRY(prepare_batch());
  const db::Rows found = SYZYGY_TRY(db_.query(fmt::format("select 1 from {} where {}", backfill_.table, in_batch())));
  db_.rollback();
  has_lost_row_ = has_lost_row_ || found.size() < batch_size_;
  pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(batch_size_));
  return {};
}

// Collects more keys, or moves to the next phase.
db::Sql<void> LastPass::refill() {
  if (phase_ == Phase::kChooseKey) return choose_key();
  if (phase_ == Phase::kScan || !resume_after_.empty()) return collect_keys();
  if (std::exchange(has_lost_row_, false)) {
    phase_ = scans_ < kScansMax ? Phase::kScan : Phase::kWhole;
  } else {
    phase_ = Phase::kDone;
  }
  return {};
}

db::Sql<void> LastPass::choose_key() {
  db::Backfilling& backfilling = db_.backfilling();
  std::string settings = SYZYGY_TRY(backfilling.current_settings({}));
  settings_ = backfilling.under_policies(std::move(settings));  // the row guard decides about those
  db::TableFacts table;
  // Only the table matters here. The backfill's own statement may be one that ranges of keys rule out.
  if (const auto statement = migration::read_batched(backfilling.dialect(), "DELETE FROM " + backfill_.table))
    table = SYZYGY_TRY(backfilling.describe_table(settings_, *statement));
  const bool has_key = !table.keys.empty() && table.obstacle != db::TableFacts::Obstacle::kChildTables;
  if (has_key) std::ranges::transform(table.keys.front(), std::back_inserter(key_), db::quoted_identifier);
  phase_ = has_key ? Phase::kScan : Phase::kWhole;
  return {};
}

// The statistics predate the fill, so the planner expects many rows and would read the table in the order of the index.
// OFFSET 0 prevents that for the scan. A continuation must follow the index, or each one would be another scan.
db::Sql<void> LastPass::collect_keys() {
  const bool is_scan = phase_ == Phase::kScan;
  const std::string key = migration::join_key(key_);
  const std::string all_rows = fmt::format("select {} from {}", key, backfill_.table);
  const std::string unfilled =
      fmt::format("select * from ({} where ({}) {}) unfilled order by {} limit {}", all_rows, backfill_.where,
                  is_scan ? "offset 0" : "and " + migration::key_range(key_, resume_after_, highest_), key, kKeysMax);
  const std::string highest = fmt::format("{} order by {} desc limit 1", all_rows, join_text(key_, " desc, "));

  SYZYGY_TRY(db_.begin_write());
  SYZYGY_TRY(db_.write({"set local jit = off"}));  // the time goes to lookups, which compiling does not shorten
  if (!is_scan) SYZYGY_TRY(db_.write({"set local enable_sort = off"}));
  if (setup_.guarded)
    SYZYGY_TRY(db_.visibility()->begin_row_guard(*setup_.guarded, {db::Origin::Part::kMigration, setup_.index}));
  // As a statement of the migration, the scan may take long, and can be cancelled.
  SYZYGY_TRY(
      db_.submit({"declare syzygy_keys no scroll cursor for " + keys_query(unfilled), setup_.index}, setup_.waits));
  const auto found = SYZYGY_TRY(db_.query_all({{"fetch all syzygy_keys"}, {keys_query(highest)}}));
  db_.rollback();

  pending_.assign(found.front().begin(), found.front().end());
  const bool has_more = pending_.size() == kKeysMax && !found.back().empty();
  resume_after_ = has_more ? pending_.back() : migration::KeyValues{};
  if (is_scan && has_more) highest_ = found.back().front();  // so that steady inserts cannot prolong the pass
  has_lost_row_ = has_lost_row_ || has_more;  // a row can get a key outside the range that is still to be read
  if (is_scan) ++scans_;
  phase_ = Phase::kByKey;
  return {};
}

std::string LastPass::keys_query(const std::string& rows) const {
  const auto literal = [&](const std::string& column) { return db_.backfilling().literal_of(column); };
  return fmt::format("select {} from ({}) keys", join_text(key_, ", ", literal), rows);
}

std::string LastPass::in_batch() const {
  return fmt::format("({}) IN (({}))", migration::join_key(key_),
                     join_text(pending_ | std::views::take(batch_size_), "), (", migration::join_key));
}

}  // namespace syzygy::applier
