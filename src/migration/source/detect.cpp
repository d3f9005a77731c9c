#include "migration/source/detect.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "migration/source/other_tools.h"
#include "migration/source/search.h"
#include "migration/source/text.h"

namespace syzygy::migration {
namespace {

// A file of a project that shows which tool it uses.
struct ProjectSign {
  std::string_view format;
  std::string_view file;
  std::string_view directory = "migrations";  // the tool's default
  std::string_view contains = {};             // a dependency that the file must name
  std::string_view looks_like = {};           // a format, besides plain, for which its files can be mistaken
};

constexpr std::array kProjectSigns = {
    ProjectSign{"supabase", "supabase/config.toml", "supabase/migrations"},
    ProjectSign{"prisma", "prisma/schema.prisma", "prisma/migrations"},
    ProjectSign{"prisma", "prisma.config.ts", "prisma/migrations"},
    ProjectSign{"drizzle", "drizzle.config.ts", "drizzle"},
    ProjectSign{"drizzle", "drizzle.config.js", "drizzle"},
    ProjectSign{"drizzle", "drizzle.config.json", "drizzle"},
    ProjectSign{"diesel", "diesel.toml"},
    ProjectSign{"atlas", "atlas.hcl"},
    ProjectSign{"flyway", "flyway.toml"},
    ProjectSign{"flyway", "flyway.conf", "sql"},
    ProjectSign{"flyway", "pom.xml", "src/main/resources/db/migration", "flyway"},
    ProjectSign{"flyway", "build.gradle", "src/main/resources/db/migration", "flyway"},
    ProjectSign{"flyway", "build.gradle.kts", "src/main/resources/db/migration", "flyway"},
    ProjectSign{"refinery", "refinery.toml"},
    ProjectSign{"refinery", "Cargo.toml", "migrations", "refinery", "flyway"},
    ProjectSign{"sqlx", "Cargo.toml", "migrations", "sqlx", "golang-migrate"},
    ProjectSign{"tern", "tern.conf"},
    ProjectSign{"sql-migrate", "dbconfig.yml"},
    ProjectSign{"goose", "go.mod", "migrations", "pressly/goose"},
    ProjectSign{"golang-migrate", "go.mod", "migrations", "golang-migrate/migrate"},
    ProjectSign{"node-pg-migrate", "package.json", "migrations", "\"node-pg-migrate\""},
    ProjectSign{"dbmate", "package.json", "db/migrations", "\"dbmate\""},
};

constexpr std::array<std::string_view, 9> kUsualDirectories = {
    "migrations", "db/migrations",       "supabase/migrations", "prisma/migrations",
    "drizzle",    "database/migrations", "db/migration",        "src/main/resources/db/migration",
    "db/migrate"};

std::vector<ProjectSign> signs_in(const std::filesystem::path& root) {
  std::vector<ProjectSign> signs;
  for (const ProjectSign& sign : kProjectSigns) {
    const auto text = read_bytes(root / sign.file);
    if (text && text->contains(sign.contains)) signs.push_back(sign);
  }
  return signs;
}

// The first of the usual directories that has entries, or else the default of the project's tool.
std::filesystem::path usual_directory(const std::filesystem::path& root, std::vector<ProjectSign> signs,
                                      const std::string& format) {
  if (!format.empty()) std::erase_if(signs, [&](const ProjectSign& sign) { return sign.format != format; });
  std::vector<std::string_view> places;
  for (const ProjectSign& sign : signs) places.push_back(sign.directory);
  places.insert(places.end(), kUsualDirectories.begin(), kUsualDirectories.end());
  const auto used = std::ranges::find_if(places, [&](std::string_view place) {
    std::error_code error;
    return std::filesystem::is_directory(root / place, error) && !std::filesystem::is_empty(root / place, error);
  });
  return (root / (used == places.end() ? places.front() : *used)).lexically_normal();
}

// Whether the directory has migrations of its own, even those of an unsupported tool.
bool is_in_use(const std::filesystem::path& directory, const SourceOptions& options) {
  const auto listing = list_directory(directory, options);
  return listing && (read_listing(*listing, options) || refuse_other_tool(*listing, options));
}

Result<std::filesystem::path> find_directory(const std::filesystem::path& root, const std::vector<ProjectSign>& signs,
                                             const SourceOptions& options) {
  std::filesystem::path usual = usual_directory(root, signs, options.format);
  if (is_in_use(usual, options)) return usual;
  auto found = search_migrations(root);
  if (found && found->empty()) return usual;
  return found;
}

}  // namespace

Result<Listing> list_or_empty(const std::filesystem::path& directory, const SourceOptions& options) {
  auto listing = list_directory(directory, options);
  if (!listing && listing.error().code == ErrorCode::kNotFound) return Listing{directory, {}, {}, {}};
  return listing;
}

Result<DetectedProject> detect_project(const std::filesystem::path& root, const std::filesystem::path& directory,
                                       const SourceOptions& options) {
  const std::vector<ProjectSign> signs = signs_in(root);
  const auto found = SYZYGY_TRY(directory.empty() ? find_directory(root, signs, options) : directory);
  DetectedProject project{found, "", ""};
  const auto listing = SYZYGY_TRY(list_or_empty(project.directory, options));
  if (auto refused = refuse_other_tool(listing, options)) return std::unexpected(std::move(*refused));
  const auto format = SYZYGY_TRY(choose_format(listing, options.format));
  project.format = format->name;
  if (!options.format.empty()) return project;

  const bool empty = listing.files.empty();
  if (!empty || format != &kPlain) project.evidence = project.directory.string();
  if (is_certain(*format, listing)) return project;
  const auto sign = std::ranges::find_if(signs, [&](const ProjectSign& one) {
    // Of the tools whose files look plain, only sqlx leaves no sign in the directory.
    return format == &kPlain ? empty || one.format == kSqlx.name : one.looks_like == project.format;
  });
  if (sign == signs.end()) return project;
  project.format = sign->format;
  project.evidence = (root / sign->file).lexically_normal().string();
  return project;
}

}  // namespace syzygy::migration
