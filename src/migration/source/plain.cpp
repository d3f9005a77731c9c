// Plain numbered SQL: 0004_name.sql. The down migration is the part below `-- syzygy:down`, or 0004_name.down.sql.
// A directory without such files may have a folder for each migration instead: 0004_name/up.sql.
#include <map>

#include "migration/source/formats.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kDown = ".down.sql";
constexpr std::string_view kSql = ".sql";

bool recognises_plain(const Listing&) { return true; }

Result<Marked> read_one(const SourceFile& file, Dialect dialect, bool down, std::string_view stem) {
  if (file.refused) return std::unexpected(*file.refused);
  auto marked = read_markers(dialect, file.text, file.path.string(), {.tool = {}, .sqlx = true});
  if (!marked || !down) return marked;
  if (marked->down) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked->down_line,
                    "-- syzygy:down is not allowed in a .down.sql file, which is already the down migration");
  }
  if (marked->depends) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked->depends_line,
                    "-- syzygy:depends is not allowed in a .down.sql file; write it in " + std::string(stem) + ".sql");
  }
  return marked;
}

Result<std::vector<Migration>> read_plain(const Listing& listing, const SourceOptions& options) {
  if (kDiesel.recognises(listing)) return kDiesel.read(listing, options);
  return read_plain_files(listing, options,
                          [](std::string_view stem, const SourceFile& file) -> Result<std::optional<NumberedName>> {
                            return SYZYGY_TRY(numbered_name(stem, file));
                          });
}

}  // namespace

Result<std::vector<Migration>> read_plain_files(const Listing& listing, const SourceOptions& options,
                                                const NameOfFile& name_of) {
  std::vector<Migration> migrations;
  struct Down {
    const SourceFile* file = nullptr;
    Script script;
    bool used = false;
  };
  std::map<std::string, Down> downs;  // by the stem of the up migration
  for (const auto& file : listing.files) {
    const bool down = file.name.ends_with(kDown);
    if (file.name.ends_with(".up.sql")) {
      return bad_name(file,
                      "this is a name of golang-migrate's format in a directory that is read as plain; rename it to "
                      "N_name.sql, or let the format be detected");
    }
    const auto stem = std::string_view(file.name).substr(0, file.name.size() - (down ? kDown : kSql).size());
    const auto named = SYZYGY_TRY(name_of(stem, file));
    if (!named) continue;
    Marked marked = or_cannot_run(read_one(file, options.dialect, down, stem), file.path.string());
    if (down) {
      downs.emplace(stem, Down{&file, std::move(marked.up), false});
      continue;
    }
    migrations.push_back(sqlx_migration(*named, file, std::move(marked)));
  }
  for (auto& migration : migrations) {
    const auto name = std::filesystem::path(migration.up.path).stem().string();
    const auto down = downs.find(name);
    if (down == downs.end()) continue;
    if (migration.down) {
      return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_BAD_MARKER",
                     migration.up.path + ":" + std::to_string(migration.down->first_line - 1) +
                         ": the down migration is defined twice, under -- syzygy:down and in " +
                         down->second.file->path.string() + "; remove one of them",
                     {{"path", migration.up.path}, {"line", std::to_string(migration.down->first_line - 1)}});
    }
    migration.down = std::move(down->second.script);
    down->second.used = true;
  }
  for (const auto& [stem, down] : downs) {
    if (down.used) continue;
    return bad_name(*down.file, "this is a down migration, but there is no " + stem +
                                    ".sql that it belongs to; add that file, or remove or rename this one");
  }
  return migrations;
}

const Format kPlain{.name = "plain", .recognises = recognises_plain, .read = read_plain, .certain = [](const Listing&) {
                      return false;
                    }};

}  // namespace syzygy::migration
