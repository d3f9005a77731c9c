// backfill.h - the SQL with which a backfill walks a PostgreSQL table page by page.
#pragma once

#include <cstdint>
#include <string>

#include "db/connection.h"
#include "migration/rewrite/backfill.h"

namespace syzygy::migration {

struct TableLayout {
  std::uint64_t pages = 0;    // of the largest partition
  std::string files;          // changes when the table is rewritten, which moves its rows to other pages
  bool scans_ranges = true;   // the server can read a range of pages without reading the others
  std::string rows_per_page;  // at most
};
Sql<TableLayout> read_layout(Connection& db, const std::string& table);

// What a backfill does to the table besides filling it, and what it belongs to.
struct SideEffects {
  std::string triggers;  // of the application, that it fires
  bool rows_hidden = false;
  std::string bridge_removal;  // how to remove the helper column and its triggers; empty if it has none
};
Sql<SideEffects> read_side_effects(Connection& db, const Backfill& backfill);

// The condition that a row is in the pages from `from` up to `end`.
std::string in_pages(const TableLayout& layout, std::uint64_t from, std::uint64_t end);

// Fills up to `limit` of the remaining rows. It reads the whole table, and locks only what it finds.
std::string fill_remaining(const Backfill& backfill, int limit);
// The condition that this statement has found no row. REQUIRES: its transaction.
inline constexpr const char* kNoneFilled = "pg_catalog.current_setting('syzygy.filled') = '0'";

}  // namespace syzygy::migration
