// sqlx's directories: 0003_name.up.sql with 0003_name.down.sql, mixed with 0004_name.sql, which has no down migration.
// A file that begins with `-- no-transaction` runs outside a transaction. A directory with only one kind of name is
// read as plain or golang-migrate.
#include <algorithm>
#include <map>

#include "migration/source/formats.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kUpFile = ".up.sql";
constexpr std::string_view kDownFile = ".down.sql";

bool is_simple(std::string_view name) {
  const auto digits = name.find_first_not_of("0123456789");
  return digits != 0 && digits != std::string_view::npos && name[digits] == '_' && !name.ends_with(kUpFile) &&
         !name.ends_with(kDownFile);
}

bool recognises_sqlx(const Listing& listing) {
  const auto any = [&](auto is) { return std::ranges::any_of(listing.files, is); };
  return any([](const SourceFile& file) { return file.name.ends_with(kUpFile); }) &&
         any([](const SourceFile& file) { return is_simple(file.name); });
}

Result<Marked> read_one(const SourceFile& file, Dialect dialect, std::string_view ending) {
  if (file.refused) return std::unexpected(*file.refused);
  auto marked = SYZYGY_TRY(read_markers(dialect, file.text, file.path.string(), {.tool = {}, .sqlx = true}));
  if (marked.down && ending != ".sql") {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked.down_line,
                    "-- syzygy:down is not allowed here; the down migration is the .down.sql file");
  }
  if (marked.depends && ending == kDownFile) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked.depends_line,
                    "-- syzygy:depends is not allowed in a down migration; move it to the .up.sql file");
  }
  return marked;
}

Result<std::vector<Migration>> read_sqlx(const Listing& listing, const SourceOptions& options) {
  std::vector<Migration> migrations;
  std::map<std::string, std::pair<const SourceFile*, Script>> downs;  // by step id as written
  for (const SourceFile& file : listing.files) {
    if (!file.name.contains('_')) {
      note_skipped(options, file.path, "sqlx reads only names such as 4_name.sql");
      continue;
    }
    const bool down = file.name.ends_with(kDownFile);
    const std::string_view ending = down                           ? kDownFile
                                    : file.name.ends_with(kUpFile) ? kUpFile
                                                                   : std::string_view(".sql");
    auto named =
        SYZYGY_TRY(numbered_name(std::string_view(file.name).substr(0, file.name.size() - ending.size()), file));
    Marked marked = or_cannot_run(read_one(file, options.dialect, ending), file.path.string());
    if (down) {
      const auto [at, is_new] = downs.try_emplace(named.number, &file, std::move(marked.up));
      if (!is_new) return two_of_one_number(named.number, at->second.first->path.string(), file.path.string());
      continue;
    }
    migrations.push_back(sqlx_migration(named, file, std::move(marked)));
  }
  for (Migration& migration : migrations) {
    const auto down = downs.find(migration.id.value);
    if (down == downs.end() || migration.down) continue;
    migration.down = std::move(down->second.second);
    downs.erase(down);
  }
  if (!downs.empty()) {
    return bad_name(*downs.begin()->second.first,
                    "this is a down migration, but there is no " + downs.begin()->first +
                        "_....up.sql that it belongs to; add that file, or remove this one");
  }
  return migrations;
}

}  // namespace

// The listing may also be golang-migrate's, with a file that it ignores.
const Format kSqlx{.name = "sqlx",
                   .recognises = recognises_sqlx,
                   .read = read_sqlx,
                   .certain = [](const Listing&) { return false; },
                   .runs_late = true};

}  // namespace syzygy::migration
