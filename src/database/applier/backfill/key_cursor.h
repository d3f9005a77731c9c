// key_cursor.h - walks a table along a unique key, for a user's statement (-- syzygy:backfill).
//
// The end of each batch is found from the index alone, without the statement's condition. The ranges therefore cover
// every key up to the highest at the start exactly once, whatever the statement or the application does to the rows.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "applier/backfill/cursor.h"
#include "db/backfilling.h"
#include "history/backfill_table.h"

namespace syzygy::applier {

struct KeyedTable {
  std::vector<std::string> key;
  std::string triggers = {};       // the application's that fire for every row
  bool confines = false;           // a trigger could move a row out of its batch
  std::string bounding_type = {};  // of the key's first column; see TableFacts::bounding_types
  bool locks_rows = false;         // see BackfillMarker::locked
};

// Checks the statement against the database as it is now. The inner error says why it cannot run in batches, and what
// to do. `wanted` is as in choose_key(). REQUIRES: no transaction.
db::Sql<std::expected<KeyedTable, std::string>> inspect_backfill(db::Backfilling& db, const std::string& settings,
                                                                 const migration::BatchedStatement& statement,
                                                                 const std::vector<std::string>& wanted);

// Sets last_key and total. REQUIRES: no transaction; record.settings and record.key are set.
db::Sql<void> measure_backfill(db::Backfilling& db, const migration::BatchedStatement& statement,
                               history::BackfillRecord& record);

// "filling orders", for progress reports.
std::string batched_text(const migration::BatchedStatement& statement);

// Starts at record.position. `db` and `table` must outlive it.
std::unique_ptr<BackfillCursor> key_cursor(db::Driver& db, const history::BackfillTable& table,
                                           migration::BatchedStatement statement, history::BackfillRecord record,
                                           const KeyedTable& keyed, std::uint64_t rows_max);

}  // namespace syzygy::applier
