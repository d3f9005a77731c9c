// recording.h - cuts a transcript into migrations, and decides which of them are programs. Pure.
//
// A migration ends where the tool adds its ID to the history table. The transcripts have no parameters any more.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "capture/conversation.h"
#include "capture/meaning.h"
#include "capture/source_binding.h"
#include "capture/sources.h"

namespace syzygy::capture {

struct RecordedMigration {
  migration::ToolRecord record;
  std::vector<std::string> settings = {};                   // of the session, at its first change
  std::vector<std::vector<std::string>> transactions = {};  // the committed changes
  // Why it must not be frozen: "it reads table users". Empty if nothing has shown that.
  std::string program = {};
  bool sees_row_counts = false;  // that depend on the data
  std::optional<SourceFile> source = std::nullopt;
  std::vector<SourceHash> hashes = {};  // of its own files
  // `transactions` and its labelled reads of tables, which no digest covers. Empty if it reads none.
  std::vector<std::vector<std::string>> with_reads = {};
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

enum class WrongCount : std::uint8_t {
  kOpposite,  // no rows for a change that had some, and many for one that had none
  kOne,       // one row, or many for a change that had one
};

// For a further run. It alters each statement's count once, and a limited number of each shape, so that a loop still
// ends. `spared` are positions of migrations in the run. The references must outlive the result.
RowCountFilter misreport_row_counts(WrongCount wrong, const Tool& tool, const SystemCatalog& catalog,
                                    const std::set<std::size_t>& spared);

// Marks the migrations for which `second` has other statements, in any order.
void mark_differences(Recording& first, const Recording& second);

// Marks the migrations that may be programs although every run was alike: no number of runs shows a test for one
// particular row count, or the use of a calendar.
void mark_doubts(Recording& recording, int year, int month);

// Identifies the statements. For a program, whose values vary, it covers their shapes and its source instead.
std::string digest_of(const RecordedMigration& migration);
// Whether a file with that digest is still a capture of the migration. A program does not match a capture as SQL.
bool matches_digest(const RecordedMigration& migration, const std::string& digest);
// Whether it has the same statements, apart from their values.
bool matches_shapes(const RecordedMigration& migration, const std::string& digest);

}  // namespace syzygy::capture
