// recording.h - cuts a transcript into migrations, and decides which of them are programs. Pure.
//
// A migration ends where the tool adds its ID to the history table. The transcripts have no parameters any more.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "capture/conversation.h"
#include "capture/meaning.h"

namespace syzygy::capture {

struct RecordedMigration {
  migration::ToolRecord record;
  std::vector<std::string> settings = {};                   // that were in force at its first change
  std::vector<std::vector<std::string>> transactions = {};  // the committed changes
  // Why it must not be frozen: "it reads table users". Empty if nothing has shown that.
  std::string program = {};
};

struct Recording {
  std::vector<std::string> setup = {};  // DDL before the first migration, such as for the history table
  std::vector<RecordedMigration> migrations = {};
};

// `idle` is a run with nothing pending; what it has is not part of a migration. Statements after the last ID are
// ignored unless `complete`. Error: CAPTURE_REFUSED.
Result<Recording> cut_transcript(const Transcript& run, const Transcript& idle, bool complete, const Tool& tool,
                                 const SystemCatalog& catalog);

// The committed DDL of a run that applies no migration.
std::vector<std::string> setup_in(const Transcript& run, const Tool& tool, const SystemCatalog& catalog);

// For a second run: reports no rows for a change that had some, and many for one that had none. It does so once for
// each statement, and for a limited number of each shape, so that a loop still ends. `spared` are positions of
// migrations in the run. The arguments must outlive the result.
RowCountFilter misreport_row_counts(const Tool& tool, const SystemCatalog& catalog,
                                    const std::set<std::size_t>& spared);

// Marks the migrations for which `second` has other statements, in any order. Those that it lacks are not compared.
void mark_differences(Recording& first, const Recording& second);

// Marks the migrations that have no statements, that name this month, or that change rows by a date. Two runs on one
// day do not show the use of a calendar.
void mark_doubts(Recording& recording, int year, int month);

// Identifies the statements. For a program, whose values vary, it covers only their shapes.
std::string digest_of(const RecordedMigration& migration);
// Whether a file with that digest is still a capture of the migration. One that was a program may have been rewritten.
bool matches_digest(const RecordedMigration& migration, const std::string& digest);

}  // namespace syzygy::capture
