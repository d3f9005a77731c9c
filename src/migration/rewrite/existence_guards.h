// existence_guards.h - removes the conditions that only make a file rerunnable, where the history shows their outcome.
//
// If the live database disagrees with the history, the step then fails instead of doing something else. Each function
// returns whether it changed any statement. Pure.
#pragma once

#include <vector>

#include "migration/rewrite/restate.h"

namespace syzygy::migration {

// A DO block that adds a constraint unless it exists.
Result<bool> unwrap_constraints(const SplitDraft& draft, std::vector<Restated>& statements);
// ADD COLUMN IF NOT EXISTS that an UPDATE fills. The column could be an old one, whose values must not be replaced.
Result<bool> require_new_columns(const SplitDraft& draft, std::vector<Restated>& statements);
// CREATE TABLE IF NOT EXISTS that a later statement gives a constraint, which an old table would get too late.
Result<bool> require_new_tables(const SplitDraft& draft, std::vector<Restated>& statements);
// DROP FUNCTION IF EXISTS of a function that no migration has made.
Result<bool> require_absent_functions(const SplitDraft& draft, std::vector<Restated>& statements);

}  // namespace syzygy::migration
