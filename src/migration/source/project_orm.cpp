#include "migration/source/project_orm.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "migration/source/text.h"

namespace syzygy::migration {
namespace {

// Of several languages in one folder, the strictest counts.
Orm orm_of_build_files(const std::filesystem::path& folder) {
  // Not "hibernate" alone, because its validator is also used without it.
  constexpr std::array kHibernateSigns{"hibernate-core", "hibernate.core", "hibernate-orm",
                                       "data-jpa",       "data.jpa",       "hibernate-jpa"};
  bool is_jvm = false;
  for (const char* name : {"pom.xml", "build.gradle", "build.gradle.kts"}) {
    const Result<std::string> text = read_bytes(folder / name);
    if (!text) continue;
    if (std::ranges::any_of(kHibernateSigns, [&](const char* sign) { return text->contains(sign); }))
      return Orm::kHibernate;
    is_jvm = true;
  }
  std::error_code ignored;
  if (std::filesystem::is_regular_file(folder / "Cargo.toml", ignored)) return Orm::kRust;
  if (std::filesystem::is_regular_file(folder / "go.mod", ignored)) return Orm::kGo;
  return is_jvm ? Orm::kJvm : Orm::kUnknown;
}

}  // namespace

Orm orm_of_directory(std::span<const Migration> migrations) {
  for (const Migration& migration : migrations | std::views::reverse) {
    if (const Orm orm = orm_of(migration); orm != Orm::kUnknown) return orm;
  }
  return Orm::kUnknown;
}

Orm orm_of_project(const std::filesystem::path& directory, std::span<const Migration> migrations) {
  if (const Orm shown = orm_of_directory(migrations); shown != Orm::kUnknown) return shown;
  constexpr int kFoldersMax = 10;
  Orm nearest = Orm::kUnknown;
  std::error_code ignored;
  std::filesystem::path folder = std::filesystem::absolute(directory, ignored).lexically_normal();
  for (int i = 0; i < kFoldersMax; ++i, folder = folder.parent_path()) {
    const Orm found = orm_of_build_files(folder);
    // A module may inherit Hibernate from its parent.
    if (nearest == Orm::kUnknown || (nearest == Orm::kJvm && found == Orm::kHibernate)) nearest = found;
    if (std::filesystem::exists(folder / ".git", ignored) || folder == folder.parent_path()) break;
  }
  return nearest;
}

}  // namespace syzygy::migration
