// drizzle.h - Drizzle's journal, meta/_journal.json, which lists the migrations that Drizzle runs and their order.
//
// Pure; accepts any bytes. Errors: MIGRATIONS_FORMAT, naming the journal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "migration/source/formats.h"

namespace syzygy::migration {

inline constexpr std::string_view kDrizzleJournal = "meta/_journal.json";
// Drizzle sends the text between two of these as one query.
inline constexpr std::string_view kDrizzleBreakpoint = "--> statement-breakpoint";

struct JournalEntry {
  std::int64_t index = 0;
  std::int64_t when = 0;  // milliseconds; identifies the migration in Drizzle's table
  std::string tag;        // the file's name without .sql
};

Result<std::vector<JournalEntry>> read_journal(const Listing& listing);

// The text of the journal with entries for `tags` at its end, or of a new journal. Drizzle skips an entry that is not
// newer than every applied one, so their times follow both `now` and all other entries.
Result<std::string> journal_with(const Listing& listing, Dialect dialect, const std::vector<std::string>& tags,
                                 Instant now);

}  // namespace syzygy::migration
