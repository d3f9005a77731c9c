// last_pass.h - selects the rows that a walk over a table's pages has left unfilled, because updates moved them.
//
// One scan collects their keys, and the batches then find them through the index. Their places would not do: once a
// batch has waited for a writer, PostgreSQL skips the row, which has moved. If the keys cannot identify the rows, the
// statement runs once as it is written, which follows each row to its newest version.
//
// Nothing is stored, so an interrupted pass starts again. The keys are row data, and must not be logged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "db/backfilling.h"
#include "db/driver.h"
#include "migration/sql/generated/backfill.h"

namespace syzygy::applier {

class LastPass {
 public:
  static constexpr std::size_t kKeysMax = 50'000;  // in memory; the search for more continues along the index
  static constexpr int kScansMax = 2;              // for keys; then the statement runs as it is written

  struct Setup {
    std::size_t index = 0;  // of the step's statement
    db::RunOptions waits = {};
    std::optional<db::RowAccess> guarded = {};  // row-level security must not filter these rows
  };

  // The references must outlive it.
  LastPass(db::Driver& db, const migration::Backfill& backfill, const Setup& setup, bool is_empty)
      : db_(db), backfill_(backfill), setup_(setup), phase_(is_empty ? Phase::kWhole : Phase::kChooseKey) {}

  // The condition that selects the next batch; nullopt if no row remains. REQUIRES: no transaction.
  db::Sql<std::optional<std::string>> next(std::uint64_t size);
  // Whether that batch reads the whole table.
  [[nodiscard]] bool is_whole() const { return phase_ == Phase::kWhole; }
  // Deferred. Precedes that batch in its transaction.
  db::Sql<void> prepare_batch();
  // That batch is committed. After an error, next() repeats it.
  db::Sql<void> advance();

 private:
  enum class Phase : std::uint8_t { kChooseKey, kScan, kByKey, kWhole, kDone };

  db::Sql<void> refill();
  db::Sql<void> choose_key();
  db::Sql<void> collect_keys();
  [[nodiscard]] std::string keys_query(const std::string& rows) const;
  [[nodiscard]] std::string in_batch() const;

  db::Driver& db_;
  const migration::Backfill& backfill_;
  const Setup& setup_;
  Phase phase_;
  std::string settings_;
  std::vector<std::string> key_;              // its columns, as SQL
  std::deque<migration::KeyValues> pending_;  // in the order of the key
  std::size_t batch_size_ = 0;                // of the batch that next() returned last
  migration::KeyValues resume_after_;         // empty unless the scan has found more than kKeysMax
  migration::KeyValues highest_;              // then, the key at which it ends
  int scans_ = 0;
  bool has_lost_row_ = false;  // since the scan, a row may have got another key
};

}  // namespace syzygy::applier
