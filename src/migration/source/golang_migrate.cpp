// golang-migrate: N_title.up.sql with an optional N_title.down.sql. The two belong together by their number.
#include <algorithm>
#include <map>

#include "migration/source/formats.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kUpSuffix = ".up.sql";
constexpr std::string_view kDownSuffix = ".down.sql";

bool recognises_golang_migrate(const Listing& listing) {
  for (const auto& file : listing.files) {
    if (file.name.ends_with(kUpSuffix)) return true;
  }
  return false;
}

struct ByValue {
  bool operator()(const std::string& a, const std::string& b) const { return compare_ids(a, b) < 0; }
};

// One direction of a migration, which is a file of its own.
Result<Marked> read_one(const SourceFile& file, Dialect dialect, bool up, const NumberedName& named) {
  if (file.refused) return std::unexpected(*file.refused);
  auto marked = SYZYGY_TRY(read_markers(dialect, file.text, file.path.string(), {.tool = {}, .sqlx = true}));
  // golang-migrate sends the file unchanged, so a single statement runs outside a transaction.
  marked.up.no_transaction = marked.up.no_transaction || only_outside_transaction(dialect, marked.up);
  const auto misplaced = [&](std::string_view marker, std::size_t line, std::string_view where) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, line,
                    std::string(marker) + " is not allowed here; " + std::string(where));
  };
  if (marked.down) {
    return misplaced(
        "-- syzygy:down", marked.down_line,
        "in this format the down migration is the file " + named.number + "_" + named.name + std::string(kDownSuffix));
  }
  if (!up && marked.depends) {
    return misplaced("-- syzygy:depends", marked.depends_line, "write it in the .up.sql file");
  }
  return marked;
}

Result<std::vector<Migration>> read_golang_migrate(const Listing& listing, const SourceOptions& options) {
  std::map<std::string, Migration, ByValue> found;
  std::map<std::string, Script, ByValue> downs;
  for (const auto& file : listing.files) {
    const bool down = file.name.ends_with(kDownSuffix);
    const bool paired = down || file.name.ends_with(kUpSuffix);
    const auto digits = file.name.find_first_not_of("0123456789");
    if (digits == 0 || file.name[digits] != '_' || (!paired && options.format == kGolangMigrate.name)) {
      note_skipped(options, file.path,
                   "golang-migrate reads only names such as 0004_title.up.sql and 0004_title.down.sql");
      continue;
    }
    // 0004_title.sql among up/down pairs is an sqlx migration without a down migration.
    const std::string_view ending = down ? kDownSuffix : paired ? kUpSuffix : std::string_view(".sql");
    const bool up = !down;
    auto named =
        SYZYGY_TRY(numbered_name(std::string_view(file.name).substr(0, file.name.size() - ending.size()), file));
    Marked marked = or_cannot_run(read_one(file, options.dialect, up, named), file.path.string());
    if (up) {
      const auto [at, is_new] = found.try_emplace(named.number, sqlx_migration(named, file, std::move(marked)));
      if (!is_new) return two_of_one_number(named.number, at->second.up.path, file.path.string());
    } else {
      const auto [at, is_new] = downs.try_emplace(named.number, std::move(marked.up));
      if (!is_new) return two_of_one_number(named.number, at->second.path, file.path.string());
    }
  }
  std::vector<Migration> migrations;
  migrations.reserve(found.size());
  for (auto& [number, down] : downs) {
    const auto up = found.find(number);
    if (up == found.end()) {
      return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_BAD_NAME",
                     down.path + ": this is a down migration, but there is no " + number +
                         "_....up.sql that it belongs to; add that file, or remove this one",
                     {{"path", down.path}});
    }
    up->second.down = std::move(down);
  }
  for (auto& [number, migration] : found) migrations.push_back(std::move(migration));
  return migrations;
}

}  // namespace

// sqlx names its files in the same way.
const Format kGolangMigrate{.name = "golang-migrate",
                            .recognises = recognises_golang_migrate,
                            .read = read_golang_migrate,
                            .certain = [](const Listing& listing) {
                              return std::ranges::any_of(listing.files, [](const SourceFile& file) {
                                return file.text.contains("schema_migrations");
                              });
                            }};

}  // namespace syzygy::migration
