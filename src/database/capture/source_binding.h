// source_binding.h - binds a captured file to the code from which it was captured, without a database.
//
//   -- source db/migrate/012_add_votes.rb sha256:3f9a0c61d09e5b27
//
// The line is an ordinary comment, not a marker, because it does not affect how the file runs. A file without it is not
// compared. Accepting a change never touches the SQL file, whose checksum may be in a history; it adds a line to
// kAcceptedSourcesFile instead. Both formats are stored. Only the functions that take a Tool or a path do I/O.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "capture/sources.h"
#include "migration/source/formats.h"

namespace syzygy::capture {

inline constexpr std::string_view kAcceptedSourcesFile = "accepted-sources.txt";  // beside the SQL files

struct SourceHash {
  std::string path;  // as in SourceFile
  std::string hash;  // ignores a byte order mark, and CR before LF
};

// Of own_sources().
std::vector<SourceHash> hash_sources(const std::string& id, const std::vector<SourceFile>& files);
// The comments, a line each.
std::string source_comments(const std::vector<SourceHash>& sources);
// Accepts any bytes.
std::vector<SourceHash> read_source_comments(std::string_view sql);

struct ChangedSource {
  std::string name;    // of the captured file, in its directory
  std::string file;    // its path
  std::string number;  // likewise: "0030"
  std::string tool_id;
  std::string source;  // the path of the first file that differs
  bool removed = false;
  std::vector<std::string> acceptances = {};  // the lines that accept it
};

// `accepted` is the text of kAcceptedSourcesFile. A source may move. The files need not form a valid directory.
std::vector<ChangedSource> changed_sources(const migration::Listing& listing, const std::vector<SourceFile>& files,
                                           std::string_view accepted);
// The same, for the files on disk.
std::vector<ChangedSource> changed_sources(const migration::Listing& listing, const Tool& tool);

enum class Merged : std::uint8_t { kNo, kNoAndSplitCaptures, kYes, kUnknown };

// What has changed, and what to do.
std::string message_of(const ChangedSource& change, Merged merged);

// The new text of kAcceptedSourcesFile. It is sorted, so that two branches rarely conflict.
std::string with_acceptances(std::string_view accepted, std::span<const ChangedSource> changes);
// Errors: those of read_bytes(); CAPTURE_UNWRITABLE.
Result<void> accept_sources(const std::filesystem::path& directory, std::span<const ChangedSource> changes);

// The file's records of the tool. None if its markers are wrong, which reading the directory reports.
std::vector<migration::ToolRecord> records_in(const migration::SourceFile& file);
bool is_captured(const migration::SourceFile& file);

// The migrations among `paths` that no file records. A directory without any recorded migration is taken to hold
// something else, such as tests or another database's migrations, unless no directory has one. Of Alembic's revisions
// it returns only heads, because a baseline records no others.
std::vector<SourceFile> uncaptured_sources(const migration::Listing& listing, const std::vector<SourceFile>& files,
                                           const std::set<std::string>& paths);
// Whether the tool runs that migration before the one of the captured file, as far as their names show it.
bool runs_before(const SourceFile& source, const migration::SourceFile& captured);

// Whether a captured migration has no code in the work tree, as one of an installed package.
bool has_sources_elsewhere(const migration::Listing& listing, const Tool& tool);

// An error of read_listing(). If captured files share a number, it advises `capture` instead of renumbering.
Error with_capture_advice(Error error, const migration::Listing& listing);

}  // namespace syzygy::capture
