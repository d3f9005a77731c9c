// swap.h - the statements that replace a column with its converted copy, in one transaction and without a scan.
//
// The copy gets the column's attributes and sequence. The indexes that were built on it take the names of the column's
// own, and CHECKs and foreign keys are added again NOT VALID, so every constraint is enforced at every commit. The swap
// fails unless the database finds each of them equal to the one that it replaces. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rewrite/bridge.h"
#include "migration/rewrite/preconditions.h"

namespace syzygy::migration {

// Statements are without their semicolons.
struct Swap {
  std::string copy;                   // the name of the bridge's column
  std::string type;                   // of that column
  std::string verified_by;            // the name of the bridge's constraint
  bool not_null = false;              // that constraint also proves that the copy has no NULL
  std::vector<std::string> releases;  // drop the column's constraints
  std::vector<std::string> restores;  // give the copy those constraints, and its indexes their names
};

// A DO statement.
std::string swap_sql(const Swap& swap, const Bridge& bridge, const Preconditions& preconditions);

// A DO statement for the down migration, which gives the column's sequence the type that the column has again.
std::string restore_sequence_sql(const Preconditions& preconditions);

}  // namespace syzygy::migration
