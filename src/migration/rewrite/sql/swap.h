// swap.h - the statements that replace a column with its converted copy, in one transaction and without a scan.
//
// The copy gets the column's attributes and sequence. The indexes that were built on it take the names of the column's
// own, and CHECKs and foreign keys are added again NOT VALID, so every constraint is enforced at every commit. The swap
// fails unless the database finds each of them equal to the one that it replaces. Pure.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/rewrite/sql/bridge.h"
#include "migration/rewrite/sql/preconditions.h"

namespace syzygy::migration {

// Statements are without their semicolons.
struct Swap {
  std::string copy;                    // the name of the bridge's column
  std::string type;                    // of that column
  std::string verified_by;             // the name of the bridge's constraint
  bool not_null = false;               // that constraint also proves that the copy has no NULL
  bool is_partitioned = false;         // the table
  std::vector<std::string> releases;   // drop the column's constraints
  std::vector<std::string> restores;   // give the copy those constraints, and its indexes their names
  std::vector<std::string> replaced;   // the indexes that get another definition, and so are not compared
  std::set<std::string> other_tables;  // of those constraints, as SQL
};

// A DO statement. It first reads the catalog, under a lock that blocks only other DDL, and then changes the table.
std::string swap_sql(const Swap& swap, const Bridge& bridge, const Preconditions& preconditions);

// While this setting is on, a swap only reads the catalog, and keeps the result until the transaction ends. The applier
// thus takes the exclusive locks after the reading, also for several swaps in a row. The block that installs a
// bridge heeds the setting too, and then runs only the slow part of its guard.
inline constexpr std::string_view kPrepareSwapSetting = "syzygy.prepare_swap";
// With a suffix, the setting by which a bridge's block knows that the slow part of its guard has passed.
inline constexpr std::string_view kGuardSettingPrefix = "syzygy.guard_";

// Whether the statement is a block that heeds kPrepareSwapSetting.
bool is_preparable_swap(std::string_view statement);
// Whether it is the block that installs a bridge. What its preparation reads does not depend on the table's columns.
bool is_preparable_guard(std::string_view statement);

// A DO statement for the down migration, which gives the column's sequence the type that the column has again.
std::string restore_sequence_sql(const Preconditions& preconditions);

}  // namespace syzygy::migration
