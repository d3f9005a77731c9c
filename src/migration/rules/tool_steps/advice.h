// advice.h - what the author of a tool step can do about its locks, and about the writes that it misses. Pure.
//
// Never advise running a program again, or only dropping its source later. A second run restores what new code has
// deleted, and a later drop loses the same writes.
#pragma once

#include <string>
#include <string_view>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/source/orm.h"

namespace syzygy::migration {

inline constexpr std::string_view kReplaceProgramWithSql =
    "replace the program with an UPDATE or INSERT ... SELECT where the column or table is added, which split keeps "
    "current";
inline constexpr std::string_view kLaterFillRepairsInserts =
    "A later fill of empty values repairs only inserts, not updates or deletes. For that, end the release with UPDATE "
    "... WHERE column IS NULL, marked -- syzygy:backfill.";

Fix way_to_run_program_late();

// With an example in the tool's language, if there is one.
Fix way_to_separate_loop(Orm orm);
// The same, as a Finding::safe.
std::string safe_form_of_loop(Orm orm);

}  // namespace syzygy::migration
