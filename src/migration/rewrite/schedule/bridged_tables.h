// bridged_tables.h - keeps the triggers and policies of a table unchanged while one of its columns is bridged.
//
// A bridge's triggers run around those of the table, and rely on these knowing only the original column. Pure.
#pragma once

#include "base/result.h"
#include "migration/rewrite/draft.h"

namespace syzygy::migration {

inline constexpr int kRoutineBodyDepth = 2;  // for has_any_name(): a function's body, and its dynamic SQL

// The schema does not know which triggers call a function, so any that may exist already counts.
bool redefines_trigger_function(const SplitDraft& draft, const Action& action);

// Refuses any change to a trigger, trigger function or policy that would take effect during a bridge. REQUIRES: files.
Result<void> check_bridged_tables(const SplitDraft& draft);

}  // namespace syzygy::migration
