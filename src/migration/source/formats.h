// formats.h - the supported directory formats. Each has a reader file and an entry in formats().
//
// A reader takes a listing and returns migrations. read_directory() sorts them if the format's order is by number, and
// checks duplicates and dependencies for all formats. Readers do no I/O, so they can be fuzzed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/source/markers.h"
#include "migration/source/source.h"

namespace syzygy::migration {

struct SourceFile {
  std::string name;  // relative to the directory; Flyway's may be nested: "2024/V1__a.sql"
  std::filesystem::path path;
  std::string text;                   // as clean_text() gives it
  std::string bytes;                  // as on disk, if that differs from `text`
  std::optional<Error> refused = {};  // why the bytes are not valid text; `text` is then empty

  [[nodiscard]] const std::string& raw() const { return bytes.empty() ? text : bytes; }
};

struct Listing {
  std::filesystem::path path;
  std::vector<SourceFile> files;  // *.sql, by name
  // The other entries by name, with their contents if a format needs them.
  std::map<std::string, std::string> others;
  std::vector<SourceFile> settings;  // its tool's, from this folder, a parent, or the current directory
};

// The staging folder of an unfinished split. A directory that contains it is rejected (MIGRATIONS_INTERRUPTED).
inline constexpr std::string_view kInterruptedSplit = ".syzygy-split";

// How a tool orders its migrations. Except for kNumber, the reader returns them in order.
enum class Order : std::uint8_t { kNumber, kText, kOwn };

struct Format {
  std::string_view name;
  bool (*recognises)(const Listing& listing);
  Result<std::vector<Migration>> (*read)(const Listing& listing, const SourceOptions& options);
  bool folders = false;                            // its files may be in subfolders
  bool (*wants)(std::string_view name) = nullptr;  // whether it reads this non-SQL file
  Order order = Order::kNumber;
  bool shares_numbers = false;  // its tool identifies a migration by its whole name
  // Whether a recognised listing cannot be another tool's. nullptr: it never can.
  bool (*certain)(const Listing& listing) = nullptr;
  bool runs_late = false;  // by default, its tool applies a migration that is merged after later ones
};

extern const Format kGolangMigrate;  // golang_migrate.cpp
extern const Format kFlyway;         // flyway.cpp
extern const Format kGoose;          // goose.cpp
extern const Format kDbmate;         // dbmate.cpp
extern const Format kAtlas;          // atlas.cpp
extern const Format kSqlMigrate;     // sql_migrate.cpp
extern const Format kTern;           // tern.cpp
extern const Format kNodePgMigrate;  // node_pg_migrate.cpp
extern const Format kSqlx;           // sqlx.cpp
extern const Format kPrisma;         // folders.cpp
extern const Format kDiesel;         // folders.cpp
extern const Format kSupabase;       // supabase.cpp
extern const Format kDrizzle;        // drizzle.cpp
extern const Format kRefinery;       // refinery.cpp
extern const Format kPlain;          // plain.cpp: recognises everything, so it comes last

// In detection order.
const std::vector<const Format*>& formats();
// Whether any format needs the contents of this non-SQL file.
bool wanted_beside(std::string_view name);

// Lists the directory and reads its files. Errors: as read_directory().
Result<Listing> list_directory(const std::filesystem::path& directory, const SourceOptions& options);
// The format of that name, or (empty) the first that recognises the listing.
Result<const Format*> choose_format(const Listing& listing, const std::string& wanted);
// Whether the listing can only be that format's tool's. Never for plain.
bool is_certain(const Format& format, const Listing& listing);
// The contents of atlas.sum for the listing's files.
std::string atlas_sum(const Listing& listing);

// Reads a listing in the format of that name, or (empty) in the first that recognises it. As read_directory().
Result<std::vector<Migration>> read_listing(const Listing& listing, const SourceOptions& options);

// "0004_add_email" or "0004" -> number and name.
struct NumberedName {
  std::string number;
  std::string name;
};
// Errors: MIGRATIONS_BAD_NAME, naming the file.
Result<NumberedName> numbered_name(std::string_view stem, const SourceFile& file);
// For tools that accept any name: one without a number is its own id.
NumberedName any_name(std::string_view stem);

// Reads files as plain does. `name_of` gets a file's name without .sql or .down.sql, and returns nullopt to skip it.
using NameOfFile = std::function<Result<std::optional<NumberedName>>(std::string_view stem, const SourceFile& file)>;
Result<std::vector<Migration>> read_plain_files(const Listing& listing, const SourceOptions& options,
                                                const NameOfFile& name_of);

// A migration whose file cannot run. Only its number is known, and both directions carry the error.
Migration only_known(const SourceFile& file, const NumberedName& named, const Error& why);

// The result of `read()`, or only_known() if it fails.
template <class Read>
Migration read_or_only_known(const SourceFile& file, const NumberedName& named, const Read& read) {
  if (file.refused) return only_known(file, named, *file.refused);
  Result<Migration> migration = read();
  return migration ? std::move(*migration) : only_known(file, named, migration.error());
}

// Adds a note that the file is skipped, if notes were requested. `file` is the path as errors show it.
void note_skipped(const SourceOptions& options, const std::filesystem::path& file, std::string_view why);

std::unexpected<Error> bad_name(const SourceFile& file, std::string why);
// "PATH:LINE: why"
std::unexpected<Error> bad_line(std::string reason, const SourceFile& file, std::size_t line, const std::string& why);
std::unexpected<Error> two_of_one_number(const std::string& id, std::string_view first, std::string_view second);

struct Line {
  std::size_t offset = 0;
  std::size_t number = 1;
  std::string_view text;  // without its line break

  [[nodiscard]] std::size_t after() const { return offset + text.size() + 1; }  // the offset after its line break
};
std::vector<Line> lines_of(std::string_view text);
// The offset of the first token that is not a comment; npos if there is none.
std::size_t first_statement_at(std::string_view text);
std::string_view trimmed(std::string_view text);

// The sections of a file that contains both directions, as marked by a tool's directives.
struct Sections {
  std::string_view tool;            // "goose"
  std::string_view down_directive;  // "-- +goose Down"
  std::size_t up_end = 0;           // in bytes
  std::optional<std::size_t> down_start;
  std::size_t down_line = 0;  // the line of down_start
  bool up_no_transaction = false;
  bool down_no_transaction = false;
  // If the sections alternate: all up sections and then all down sections, to which the offsets refer.
  std::optional<std::string> sorted_text = {};
};
// The migration of such a file, with Syzygy's own markers read in both directions. `named` as numbered_name() gives it.
Result<Migration> read_sections(const SourceFile& file, Dialect dialect, const NumberedName& named,
                                const Sections& sections);

// A migration for each *.sql of the listing, cut by `cut`. As Format::read.
Result<std::vector<Migration>> read_each(const Listing& listing, const SourceOptions& options,
                                         const std::function<Result<Sections>(const SourceFile&)>& cut);

// Prefixes of Migration::checksum for formats that several tools share. Flyway's and Atlas' have none.
inline constexpr std::string_view kSqlxSum = "sha384:";
inline constexpr std::string_view kPrismaSum = "sha256:";
inline constexpr std::string_view kDrizzleSum = "drizzle:";  // followed by WHEN:SHA256
// The checksum that sqlx would record. Also computed for plain directories.
std::string sqlx_sum(const SourceFile& file);
// The migration of a numbered file, with that checksum.
Migration sqlx_migration(const NumberedName& named, const SourceFile& file, Marked marked);

// The suffix of a Flyway checksum for a file that refinery may have applied: " refinery:123". refinery_sum() is empty
// if refinery does not accept the version.
inline constexpr std::string_view kRefinerySum = " refinery:";
std::string refinery_sum(std::string_view name, std::string_view version, std::string_view text);
// The same for refinery's feature int8-versions, which changes every checksum.
inline constexpr std::string_view kRefineryInt8Sum = " refinery-int8:";
std::string refinery_int8_sum(std::string_view name, std::string_view version, std::string_view text);

// Whether every statement of the script must run outside a transaction. False if it cannot be split.
bool only_outside_transaction(Dialect dialect, const Script& script);

}  // namespace syzygy::migration
