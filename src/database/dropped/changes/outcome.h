// outcome.h - what a restore can do with a row that a migration has changed. Plain values.
#pragma once

#include <array>
#include <string_view>

namespace syzygy::dropped {

struct RowOutcome {
  std::string_view name;  // in the blocks, the journals, the JSON and the table of --as: never change one
  bool is_back = false;   // no restore touches the row again
  std::string_view text;  // follows a number of rows
};

inline constexpr RowOutcome kWrittenLater{"written_later", false, "skipped: a changed value was written again later"};

inline constexpr std::array kRowOutcomes{
    RowOutcome{"restored", true, "restored"},
    RowOutcome{"partial", true, "restored, except for the values that were written later"},
    RowOutcome{"altered", true, "restored, except for a value that a trigger replaced"},
    RowOutcome{"already_back", true, "already had the old values"},
    kWrittenLater,
    RowOutcome{"row_gone", false, "skipped: deleted since, or changed in a column that identifies the row"},
    RowOutcome{"key_reused", false, "skipped: another row has the key now"},
    RowOutcome{"parent_skipped", false, "skipped: a foreign key refers to a skipped row"},
    RowOutcome{"referenced", false, "skipped: the old value would clear another row's foreign key"},
    RowOutcome{"rejected", false, "skipped: rejected by the server"},
    RowOutcome{"column_changed", false, "skipped: a column was retyped, replaced or dropped"},
    RowOutcome{"table_dropped", false, "skipped: the table was dropped"},
};

}  // namespace syzygy::dropped
