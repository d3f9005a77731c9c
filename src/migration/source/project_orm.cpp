#include "migration/source/project_orm.h"

#include <algorithm>
#include <array>

#include "migration/source/text.h"

namespace syzygy::migration {

Orm orm_of_project(const std::filesystem::path& directory) {
  constexpr int kFoldersMax = 10;
  // Not "hibernate" alone, because its validator is also used without it.
  constexpr std::array kHibernateSigns{"hibernate-core", "hibernate.core", "hibernate-orm",
                                       "data-jpa",       "data.jpa",       "hibernate-jpa"};
  std::error_code ignored;
  std::filesystem::path folder = std::filesystem::absolute(directory, ignored).lexically_normal();
  for (int i = 0; i < kFoldersMax; ++i, folder = folder.parent_path()) {
    for (const char* name : {"pom.xml", "build.gradle", "build.gradle.kts"}) {
      const std::string text = read_bytes(folder / name).value_or("");
      if (std::ranges::any_of(kHibernateSigns, [&](const char* sign) { return text.contains(sign); }))
        return Orm::kHibernate;
    }
    if (std::filesystem::exists(folder / ".git", ignored) || folder == folder.parent_path()) break;
  }
  return Orm::kUnknown;
}

}  // namespace syzygy::migration
