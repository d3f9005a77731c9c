// advice.h - what an author can do about the locks of a tool step, and about the writes that it or SQL misses. Pure.
//
// Never advise a second run first, or only dropping the source later. A second run of a copy restores what new code has
// deleted, and a later drop loses the same writes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/source/orm.h"

namespace syzygy::migration {

inline constexpr std::string_view kReplaceProgramWithUpdate =
    "if each new value depends only on its own row, replace the program with an UPDATE where the column is added, "
    "which split keeps current";
inline constexpr std::string_view kReplaceProgramWithInsert =
    "if each row's values move unchanged to one row of the new table, replace the program with an INSERT ... SELECT "
    "where that table is added, which split keeps current";
inline constexpr std::string_view kLaterFillRepairsInserts =
    "If SQL cannot derive the column, repeat post-deploy for all rows; filling NULLs repairs only inserts.";
inline constexpr std::string_view kLaterFillByToolStep =
    "If SQL cannot derive the column, refill all rows post-deploy. Post-deploy programs need "
    "migrates_at_startup = false.";

// The answers to missed-writes. The first has its condition in the rule. `file` is empty if split needs none.
Fix way_to_derive_column(const std::string& file);
std::vector<Fix> ways_to_copy_or_correct();

Fix way_to_run_program_late();

// With an example in the tool's language, if there is one.
Fix way_to_separate_loop(Orm orm);
// The same, as a Finding::safe.
std::string safe_form_of_loop(Orm orm);

}  // namespace syzygy::migration
