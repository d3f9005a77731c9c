// split_support.h - what the files that `split` writes need from a database: to walk a table page by page, to verify
// a copied column, and to index a table partition by partition.
//
// It is an optional part of a Driver, like those in capabilities.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "db/connection.h"
#include "migration/sql/action.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/child_fill.h"
#include "migration/sql/generated/legacy_swap.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::db {

struct TableLayout {
  std::uint64_t pages = 0;    // of the largest partition
  std::string files;          // changes when the table is rewritten, which moves its rows to other pages
  bool scans_ranges = true;   // the server can read a range of pages without reading the others
  std::string rows_per_page;  // at most
};

// What a backfill does to the table besides filling it, and what it belongs to.
struct SideEffects {
  std::string triggers;  // of the application, that it fires
  bool rows_hidden = false;
  std::string bridge_removal;  // how to remove the helper column and its triggers; empty if it has none
};

// A partition's part of an index that its partitioned table does not have yet.
struct PartitionIndex {
  std::string partition;
  std::string build;  // a statement that builds it without blocking writes
  std::string drop;   // one that drops it; empty if no build has begun
  bool is_valid = false;
};

class SplitSupport {
 public:
  virtual ~SplitSupport() = default;

  virtual Sql<TableLayout> read_layout(const std::string& table) = 0;
  // The backfill's UPDATE, or the INSERT of generated/child_fill.h if the table's trigger allows that.
  virtual Sql<migration::FillStatement> choose_fill(const migration::Backfill& backfill) = 0;
  virtual Sql<SideEffects> read_side_effects(const migration::Backfill& backfill, bool skips_triggers) = 0;
  // As applier::Target::holds_data().
  virtual Sql<bool> holds_data(const migration::ObjectName& table, const std::string& column) = 0;
  // Empty if this role can skip ordinary triggers; otherwise the statement that would let it.
  virtual Sql<std::string> grant_to_skip_triggers() = 0;
  // Deferred. Lasts until the transaction ends, at most.
  virtual Sql<void> skip_triggers(bool skip) = 0;
  // The condition that a row is in the pages from `from` up to `end`.
  [[nodiscard]] virtual std::string in_pages(const TableLayout& layout, std::uint64_t from,
                                             std::uint64_t end) const = 0;

  // The check that proves a copied column equal to its original, derived from the live catalog. `index` is that of the
  // swap's statement, and makes the constraint's name unique.
  virtual Sql<migration::Validation> verification_for(const migration::LegacySwap& swap, std::size_t index) = 0;

  struct IndexState {
    bool is_plain = false;  // an index that is not unique, and backs no constraint
    bool is_valid = false;
  };
  // Nullopt if no relation has that name.
  virtual Sql<std::optional<IndexState>> index_state(const migration::ObjectName& index) = 0;

  // For each partition with rows that this CREATE INDEX would read. Empty if its table is not partitioned, or its name
  // is taken. REQUIRES: no transaction.
  virtual Sql<std::vector<PartitionIndex>> partition_indexes(const migration::Action& create) = 0;
};

}  // namespace syzygy::db
