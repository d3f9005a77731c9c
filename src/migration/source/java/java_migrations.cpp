#include "migration/source/java/java_migrations.h"

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "migration/source/files.h"
#include "migration/source/formats.h"
#include "migration/source/java/locations.h"
#include "migration/source/java/modules.h"
#include "migration/source/text.h"

namespace syzygy::migration {
namespace java {
namespace {

namespace fs = std::filesystem;

// Empty for R__name; nullopt if the name is not a migration's.
std::optional<std::string> version_in_name(const fs::path& file) {
  const std::string stem = file.stem().string();
  if (stem.starts_with("R__")) return "";
  if (!stem.starts_with('V') || stem.find_first_of("0123456789") != 1) return std::nullopt;
  std::string version = stem.substr(0, stem.find("__")).substr(1);
  std::ranges::replace(version, '_', '.');
  return version.find_first_not_of("0123456789.") == std::string::npos ? std::optional(version) : std::nullopt;
}

// Kotlin's packages need not match its folders, and Spring passes its beans to Flyway from any package.
bool is_found_by_flyway(const fs::path& file, const Locations& locations) {
  const std::string source = read_bytes(file).value_or("");
  const bool is_bean = source.contains("@Component") || source.contains("@Service") || source.contains("@Named");
  if (is_bean && source.contains("JavaMigration")) return true;
  for (const Line& line : lines_of(source)) {
    const std::string_view code = trim(line.text);
    if (!code.starts_with("package ")) continue;
    std::string package(trim(code.substr(0, code.find_first_of(";/")).substr(code.find(' '))));
    std::erase(package, '`');
    std::ranges::replace(package, '.', '/');
    return locations.has_package(package);
  }
  Locations anywhere;
  for (const fs::path& package : locations.packages) anywhere.packages.push_back("**" / package);
  return anywhere.has_package(file.parent_path());
}

// The settings count if they are about this directory; otherwise code configures its Flyway. A build plugin may read
// as a folder what the application reads from the class path.
Locations locations_for(const fs::path& directory, const std::vector<fs::path>& modules, Dialect dialect) {
  const std::vector<fs::path> files = contents_of(directory).files;
  for (const fs::path& module : modules) {
    Locations set = locations_of(module, dialect);
    const auto is_read = [&](const fs::path& file) { return set.has_folder(file.parent_path()); };
    if (set.packages.empty() || std::ranges::none_of(files, is_read)) continue;
    if (!set.unresolved.empty()) set.packages.push_back(resource_name(directory).value_or("db/migration"));
    return set;
  }
  Locations assumed;
  assumed.packages.push_back(resource_name(directory).value_or("db/migration"));
  return assumed;
}

// Whether the module has SQL migrations of its own. If its Flyway reads `directory`, those outside its locations are
// only test data.
bool is_another_application(const fs::path& module, const fs::path& directory, Dialect dialect) {
  Locations locations = locations_of(module, dialect);
  if (locations.setting.empty()) locations.packages.emplace_back("db/migration");
  return std::ranges::any_of(contents_of(module).files, [&](const fs::path& file) {
    return file.extension() == ".sql" && version_in_name(file) &&
           (!locations.has_folder(directory) || locations.has_folder(file.parent_path()));
  });
}

std::vector<fs::path> modules_sharing(const fs::path& own, const fs::path& directory, Dialect dialect) {
  std::vector<fs::path> modules{own};
  for (const fs::path& other : modules_in(build_root_of(own))) {
    if (other != own && !is_another_application(other, directory, dialect)) modules.push_back(other);
  }
  return modules;
}

}  // namespace
}  // namespace java

std::string jvm_language_of(const std::filesystem::path& file) {
  const std::string ending = file.extension().string();
  if (ending == ".java") return "Java";
  if (ending == ".kt") return "Kotlin";
  if (ending == ".scala") return "Scala";
  return ending == ".groovy" ? "Groovy" : "";
}

std::vector<JavaMigration> find_java_migrations(const std::filesystem::path& directory, Dialect dialect,
                                                const std::vector<std::string>& excluded) {
  const std::filesystem::path full = java::full_path(directory);
  const auto own = java::module_of(full);
  if (!own) return {};
  const auto modules = java::modules_sharing(*own, full, dialect);
  const java::Locations locations = java::locations_for(full, modules, dialect);
  std::vector<JavaMigration> found;
  for (const std::filesystem::path& module : modules) {
    for (const std::filesystem::path& file : java::contents_of(module).files) {
      const auto version = jvm_language_of(file).empty() ? std::nullopt : java::version_in_name(file);
      if (!version || java::is_within(file, full) || !java::is_found_by_flyway(file, locations)) continue;
      // Not the whole path, in which "dev/*" could match a folder of the checkout.
      const std::string name = file.lexically_relative(module).string();
      if (std::ranges::none_of(excluded, [&](const std::string& pattern) { return names_file(pattern, name); }))
        found.push_back({file.lexically_relative(java::full_path(".")), *version});
    }
  }
  std::ranges::sort(found, [](const JavaMigration& a, const JavaMigration& b) {
    if (a.version.empty() != b.version.empty()) return b.version.empty();
    const auto order = compare_ids(a.version, b.version);
    return order != 0 ? order < 0 : a.path < b.path;
  });
  return found;
}

}  // namespace syzygy::migration
