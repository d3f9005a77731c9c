// sources.h - the code of a tool's migrations, as evidence for what no run can show.
//
// A run takes one branch, on one day. So the code is searched for conditions, error handlers and the clock, as
// text and in any language. A match can only make a migration a tool step. Only read_source_files() does I/O.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "capture/tool.h"

namespace syzygy::capture {

inline constexpr std::size_t kSourceEntriesMax = 50'000;                // of a directory, at any depth
inline constexpr std::size_t kSourceBytesMax = std::size_t{256} << 20;  // of all its files

struct SourceFile {
  std::string name;  // without its directory
  std::string text;
  std::string path = {};  // relative to tool.root, and fit for one line of a file
};

// The text files below tool.sources, ordered by path. Without that setting, those below the directories near the root
// that have a usual name, such as db/migrate. None if they exceed a limit.
std::vector<SourceFile> read_source_files(const Tool& tool);

// The files that are named after the migration, joined. Failing that, those that quote its ID, without a name.
std::optional<SourceFile> source_of(const std::string& id, const std::vector<SourceFile>& files);

// The files that hold this migration and no other: those named after it, or else the one that declares it as Alembic's
// `revision`. They point into `files`.
std::vector<const SourceFile*> own_sources(const std::string& id, const std::vector<SourceFile>& files);

// Whether its tool would run it in the order of its name, as for 20240101120000_add_votes.rb.
bool is_numbered_migration(const SourceFile& file);
// The same, or it is a revision of Alembic.
bool looks_like_migration(const SourceFile& file);
// Whether it is a revision that another one builds on.
bool has_later_revision(const SourceFile& file, const std::vector<SourceFile>& files);

// Whether the name occurs, and not as a part of a longer one.
bool has_identifier(std::string_view code, std::string_view name);
// The names in the code and in its strings, but not in lines that are comments.
std::set<std::string> identifiers_in(std::string_view source);
// The lines of Ruby code, without comments, each joined with those that continue its list of arguments.
std::vector<std::string> ruby_statements(std::string_view source);

// Without the down function, and without the helpers that only it uses. No capture runs that code.
std::string without_down_code(std::string_view source);
// Whether it has a branch or a loop with a condition.
bool has_condition(std::string_view source);
// Whether it mentions `rowcount`, or uses a Query, whose update() and delete() return that number.
bool asks_sqlalchemy_for_row_count(std::string_view source);
// Whether it catches errors, which may occur only in a database with rows.
bool has_error_handler(std::string_view source);
// How it reads the clock, a random number or the environment: "Time.now". Empty if it does not seem to.
std::string_view outside_input_of(std::string_view source);
// Without its layout, and without lines that are comments.
std::string squeezed_code(std::string_view source);

}  // namespace syzygy::capture
