// bridged_tables.h - keeps the triggers and policies of a table unchanged while one of its columns is bridged.
//
// A bridge's triggers run around those of the table, and rely on these knowing only the original column. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/draft.h"

namespace syzygy::migration {

// Moves the replacement of a trigger function that uses a column's new name into the transaction that ends the rename.
// Returns a note for each. REQUIRES: the pieces have their analyses, but no rounds yet.
std::vector<std::string> keep_trigger_functions_with_renames(SplitDraft& draft);

// Refuses any change to a trigger, trigger function or policy that would take effect during a bridge. REQUIRES: files.
Result<void> check_bridged_tables(const SplitDraft& draft);

}  // namespace syzygy::migration
