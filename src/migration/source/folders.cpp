// Formats with a folder for each migration. Prisma: 20240131093000_name/migration.sql. Diesel:
// 2024-01-31-093000_name/up.sql, down.sql, and run_in_transaction in its metadata.toml.
#include <toml++/toml.h>

#include <algorithm>

#include "base/name.h"
#include "base/sha256.h"
#include "base/text_decoding.h"
#include "migration/source/drizzle.h"
#include "migration/source/formats.h"
#include "migration/source/markers.h"
#include "migration/source/non_atomic.h"
#include "migration/source/order.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kLock = "migration_lock.toml";

// "NAME" of "NAME/migration.sql"; empty: not such a file.
std::string_view folder_of(std::string_view name, std::string_view file) {
  const auto slash = name.find('/');
  return slash != std::string_view::npos && name.substr(slash + 1) == file ? name.substr(0, slash) : "";
}

bool has_file(const Listing& listing, std::string_view file) {
  return std::ranges::any_of(listing.files, [&](const SourceFile& one) { return !folder_of(one.name, file).empty(); });
}

const SourceFile* file_in(const Listing& listing, std::string_view folder, std::string_view file) {
  const std::string name = std::string(folder) + "/" + std::string(file);
  const auto found = std::ranges::lower_bound(listing.files, name, {}, &SourceFile::name);
  return found != listing.files.end() && found->name == name ? &*found : nullptr;
}

// Reads a whole file as one direction of a migration.
Result<Marked> read_whole(const SourceFile& file, const SourceOptions& options, bool up) {
  if (file.refused) return std::unexpected(*file.refused);
  auto marked = SYZYGY_TRY(read_markers(options.dialect, file.text, file.path.string()));
  if (marked.down) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked.down_line,
                    "-- syzygy:down is not allowed here; the down migration is the file down.sql beside it");
  }
  if (!up && marked.depends) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked.depends_line,
                    "-- syzygy:depends is not allowed in a down migration; put it in the up migration");
  }
  // A statement that is sent by itself runs outside a transaction.
  marked.up.no_transaction = marked.up.no_transaction || only_outside_transaction(options.dialect, marked.up);
  return marked;
}

struct Folder {
  std::string_view name;
  const SourceFile* up = nullptr;
  NumberedName named;
  bool outside = false;
};

Migration read_folder(const Listing& listing, const SourceOptions& options, const Folder& folder) {
  Marked up = or_cannot_run(read_whole(*folder.up, options, true), folder.up->path.string());
  Migration migration;
  migration.id = StepId{folder.named.number};
  migration.name = folder.named.name;
  migration.script = folder.name;
  migration.up = std::move(up.up);
  migration.up.no_transaction = migration.up.no_transaction || folder.outside;
  migration.depends = std::move(up.depends);
  const SourceFile* back = file_in(listing, folder.name, "down.sql");
  if (back == nullptr) return migration;
  migration.down = or_cannot_run(read_whole(*back, options, false), back->path.string()).up;
  migration.down->no_transaction = migration.down->no_transaction || folder.outside;
  return migration;
}

// Notes the files that are neither a folder's up migration nor its down migration.
void tell_ignored(const Listing& listing, const SourceOptions& options, std::string_view tool, std::string_view up) {
  for (const SourceFile& file : listing.files) {
    if (!folder_of(file.name, up).empty()) continue;
    const std::string_view folder = folder_of(file.name, "down.sql");
    if (!folder.empty() && file_in(listing, folder, up) != nullptr) continue;
    note_skipped(options, file.path, std::string(tool) + " runs only FOLDER/" + std::string(up));
  }
}

std::unexpected<Error> nothing_in(const Listing& listing, std::string_view file) {
  return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_EMPTY",
                 listing.path.string() + ": no folder in this directory contains a " + std::string(file) +
                     ", the only file that its tool runs; check --dir and --format",
                 {{"path", listing.path.string()}});
}

// ---- Prisma

// Drizzle 1.0 names its files in the same way.
bool certainly_prisma(const Listing& listing) { return listing.others.contains(std::string(kLock)); }

bool recognises_prisma(const Listing& listing) {
  return certainly_prisma(listing) || has_file(listing, "migration.sql");
}

Result<std::vector<Migration>> read_prisma(const Listing& listing, const SourceOptions& options) {
  std::vector<Migration> migrations;
  for (const SourceFile& file : listing.files) {
    Folder folder{folder_of(file.name, "migration.sql"), &file, {}, false};
    if (folder.name.empty()) continue;
    folder.named = any_name(folder.name);
    migrations.push_back(read_folder(listing, options, folder));
    migrations.back().checksum = std::string(kPrismaSum) + sha256_hex(file.raw());
  }
  if (migrations.empty()) return nothing_in(listing, "migration.sql");
  tell_ignored(listing, options, "Prisma", "migration.sql");
  std::ranges::sort(migrations, [](const Migration& a, const Migration& b) {
    return compare_as_javascript(a.script, b.script, false) < 0;
  });
  const auto is_drizzles = [](const SourceFile& file) { return file.text.contains(kDrizzleBreakpoint); };
  if (!certainly_prisma(listing) && std::ranges::any_of(listing.files, is_drizzles)) return migrations;
  for (Migration& migration : migrations) migration.of_prisma = true;
  // Since 7.4, Prisma commits each statement. Drizzle uses one transaction.
  if (options.dialect == Dialect::kPostgres) mark_non_atomic(migrations);
  return migrations;
}

// ---- Diesel

bool recognises_diesel(const Listing& listing) { return has_file(listing, "up.sql"); }

// Hasura names its files in the same way, but without Diesel's dashes and initial migration.
bool certainly_diesel(const Listing& listing) {
  return std::ranges::any_of(listing.files, [](const SourceFile& file) {
    const std::string_view folder = folder_of(file.name, "up.sql");
    return folder.ends_with("_diesel_initial_setup") || (folder.size() > 7 && folder[4] == '-' && folder[7] == '-');
  });
}

// Its metadata.toml has one key that changes how the migration runs. Diesel also ignores a file that it cannot parse.
bool runs_outside(const Listing& listing, const SourceOptions& options, std::string_view folder) {
  const auto found = listing.others.find(std::string(folder) + "/metadata.toml");
  if (found == listing.others.end()) return false;
  const auto skip = [&](const std::string& why) {
    note_skipped(options, listing.path / found->first, why);
    return false;
  };
  const auto text = decode_text(found->second);
  if (!text) return skip("it " + text.error());
  try {
    return !toml::parse(*text)["run_in_transaction"].value_exact<bool>().value_or(true);
  } catch (const toml::parse_error& error) {
    return skip("line " + std::to_string(error.source().begin.line) + " is not valid TOML; correct it");
  }
}

Result<std::vector<Migration>> read_diesel(const Listing& listing, const SourceOptions& options) {
  std::vector<Migration> migrations;
  for (const SourceFile& file : listing.files) {
    Folder folder{folder_of(file.name, "up.sql"), &file, {}, false};
    if (folder.name.empty()) continue;
    // The version is the text before the first _, without dashes.
    const auto cut = std::min(folder.name.find('_'), folder.name.size());
    folder.named = {std::string(trimmed(folder.name.substr(0, cut))),
                    std::string(folder.name.substr(std::min(cut + 1, folder.name.size())))};
    std::erase(folder.named.number, '-');
    if (!check_name("step", folder.named.number)) {
      return bad_name(file, "the name of its folder has no version before the first _; rename the folder");
    }
    folder.outside = runs_outside(listing, options, folder.name);
    migrations.push_back(read_folder(listing, options, folder));
  }
  if (migrations.empty()) return nothing_in(listing, "up.sql");
  tell_ignored(listing, options, "Diesel", "up.sql");
  std::ranges::sort(migrations, [](const Migration& a, const Migration& b) {
    return a.id != b.id ? a.id < b.id : a.script < b.script;
  });
  return migrations;
}

}  // namespace

const Format kPrisma{.name = "prisma",
                     .recognises = recognises_prisma,
                     .read = read_prisma,
                     .folders = true,
                     .order = Order::kText,
                     .shares_numbers = true,
                     .certain = certainly_prisma,
                     .runs_late = true};
const Format kDiesel{.name = "diesel",
                     .recognises = recognises_diesel,
                     .read = read_diesel,
                     .folders = true,
                     .wants = [](std::string_view name) { return name.ends_with("/metadata.toml"); },
                     .order = Order::kText,
                     .certain = certainly_diesel,
                     .runs_late = true};

}  // namespace syzygy::migration
