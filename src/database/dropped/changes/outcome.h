// outcome.h - what a restore can do with a row that a migration has changed. Plain values.
#pragma once

#include <array>
#include <string_view>

namespace syzygy::dropped {

struct RowOutcome {
  std::string_view name;        // in the blocks, the journals, the JSON and the table of --as: never change one
  std::string_view text;        // follows a number of rows
  bool is_back = false;         // no restore touches the row again, unless the outcome is provisional
  bool is_written = false;      // by the restore
  bool is_provisional = false;  // the row is judged again once the restore of a newer copy has written it
  bool is_obstacle = false;     // the cause is not a later write, which a restore respects
};

inline constexpr RowOutcome kPartial{.name = "partial",
                                     .text = "restored, except for the values that were written later",
                                     .is_back = true,
                                     .is_written = true,
                                     .is_provisional = true};
inline constexpr RowOutcome kWrittenLater{"written_later", "skipped: a changed value was written again later"};
inline constexpr RowOutcome kLeftToTrigger{"left_to_trigger", "skipped: a trigger maintains the changed value"};
inline constexpr RowOutcome kSourceMissing{.name = "source_missing",
                                           .text = "skipped: a value may be the last copy of one that cannot return",
                                           .is_obstacle = true};

inline constexpr std::array kRowOutcomes{
    RowOutcome{.name = "restored", .text = "restored", .is_back = true, .is_written = true},
    kPartial,
    RowOutcome{.name = "altered",
               .text = "restored, except for a value that a trigger replaced",
               .is_back = true,
               .is_written = true},
    RowOutcome{.name = "detached",
               .text = "restored, with NULL for a reference to a deleted row",
               .is_back = true,
               .is_written = true},
    RowOutcome{.name = "already_back", .text = "already had the old values", .is_back = true, .is_provisional = true},
    kWrittenLater,
    kLeftToTrigger,
    RowOutcome{.name = "row_gone",
               .text = "skipped: deleted since, or changed in a column that identifies the row",
               .is_provisional = true},
    RowOutcome{"key_reused", "skipped: another row has the key now"},
    RowOutcome{"parent_skipped", "skipped: a foreign key refers to a skipped row"},
    RowOutcome{"referenced", "skipped: the old value would clear another row's foreign key"},
    RowOutcome{.name = "rejected", .text = "skipped: rejected by the server", .is_obstacle = true},
    RowOutcome{.name = "source_dropped",
               .text = "skipped: a value may be the last copy of one that was dropped",
               .is_obstacle = true},
    kSourceMissing,
    RowOutcome{
        .name = "column_changed", .text = "skipped: a column was retyped, replaced or dropped", .is_obstacle = true},
    RowOutcome{.name = "table_dropped", .text = "skipped: the table was dropped", .is_obstacle = true},
};

}  // namespace syzygy::dropped
