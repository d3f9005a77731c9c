#include "migration/source/java/locations.h"

#include <fnmatch.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/text.h"
#include "base/text_decoding.h"
#include "migration/source/files.h"
#include "migration/source/java/location_settings.h"
#include "migration/source/java/modules.h"
#include "migration/source/text.h"

namespace syzygy::migration::java {
namespace {

namespace fs = std::filesystem;

// The first that has the setting wins.
std::vector<std::string> settings_files() {
  std::vector<std::string> files;
  for (const char* profile : {"-production", "-prod", ""}) {
    for (const char* folder : {"src/main/resources/config/", "src/main/resources/"}) {
      for (const char* ending : {".properties", ".yml", ".yaml"})
        files.push_back(std::string(folder) + "application" + profile + ending);
    }
  }
  files.insert(files.end(),
               {"flyway.toml", "flyway.conf", "pom.xml", "gradle.properties", "build.gradle.kts", "build.gradle"});
  return files;
}

std::string setting_in(const fs::path& file) {
  const std::string bytes = read_bytes(file).value_or("");
  const std::string text = decode_text(bytes).value_or(bytes);
  const std::string ending = file.extension().string();
  if (ending == ".properties" || ending == ".conf") return locations_in_properties(text);
  if (ending == ".yml" || ending == ".yaml") return locations_in_yaml(text);
  if (ending == ".toml") return locations_in_toml(text);
  return ending == ".xml" ? locations_in_pom(text) : locations_in_script(text);
}

void substitute(std::string& text, std::string_view name, const std::string& value) {
  for (std::size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + value.size()))
    text.replace(at, name.size(), value);
}

std::string with_known_variables(std::string list, const fs::path& module, Dialect dialect) {
  substitute(list, "{vendor}", dialect == Dialect::kSqlite ? "sqlite" : "postgresql");
  for (const char* name : {"${project.basedir}", "${basedir}", "${project.projectDir}", "${projectDir}", "$projectDir"})
    substitute(list, name, ".");
  for (const char* name : {"${rootDir}", "$rootDir"})
    substitute(list, name, build_root_of(module).lexically_relative(module).string());
  // A build copies the resources there.
  for (const char* copy : {"${project.build.outputDirectory}", "target/classes", "build/resources/main"})
    substitute(list, copy, "src/main/resources");
  // ${NAME:default}
  for (std::size_t at = list.find("${"); at != std::string::npos; at = list.find("${", at + 1)) {
    const std::size_t colon = list.find(':', at);
    const std::size_t end = list.find('}', at);
    if (end != std::string::npos && colon < end) list.erase(end, 1).erase(at, colon + 1 - at);
  }
  return list;
}

// Whether the pattern matches the path, or a folder above it.
bool covers(const fs::path& pattern, const fs::path& path) {
  const std::vector<fs::path> parts(path.begin(), path.end());
  std::set<std::size_t> matched{0};  // numbers of parts
  for (const fs::path& wanted : pattern) {
    std::set<std::size_t> next;
    for (const std::size_t count : matched) {
      for (std::size_t i = count; wanted == "**" && i <= parts.size(); ++i) next.insert(i);
      if (count < parts.size() && (wanted == parts[count] || ::fnmatch(wanted.c_str(), parts[count].c_str(), 0) == 0))
        next.insert(count + 1);
    }
    matched = std::move(next);
  }
  return !matched.empty();
}

fs::path before_wildcards(const fs::path& pattern) {
  fs::path fixed;
  for (const fs::path& part : pattern) {
    if (part.string().find_first_of("*?") != std::string::npos) break;
    fixed /= part;
  }
  return fixed;
}

bool is_folder(const fs::path& path) {
  std::error_code ignored;
  return fs::is_directory(path, ignored);
}

fs::path shown(const fs::path& path) { return path.lexically_relative(full_path(".")); }

std::unexpected<Error> refuse_locations(const Locations& locations, const std::string& why) {
  return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_LOCATIONS",
                 sanitize_line(shown(locations.setting).string() + ": " + why));
}

// The only module that sets locations. Another one with Flyway's default folder is a second application, unless those
// locations need it.
std::optional<fs::path> configured_module(const std::vector<fs::path>& modules, Dialect dialect) {
  std::vector<fs::path> found = modules;
  std::erase_if(found, [&](const fs::path& one) { return locations_of(one, dialect).setting.empty(); });
  if (found.size() != 1) return std::nullopt;
  const auto has_default = [](const fs::path& one) { return is_folder(one / "src/main/resources/db/migration"); };
  const auto is_rival = [&](const fs::path& one) { return one != found.front() && has_default(one); };
  const bool borrows = !has_default(found.front()) && locations_of(found.front(), dialect).has_package("db/migration");
  return borrows || std::ranges::none_of(modules, is_rival) ? std::optional(found.front()) : std::nullopt;
}

std::size_t count_migration_folders(const std::vector<fs::path>& modules) {
  std::set<fs::path> folders;
  for (const fs::path& module : modules) {
    for (const fs::path& file : contents_of(module).files) {
      if (::fnmatch("[VBR]*__*.sql", file.filename().c_str(), 0) == 0) folders.insert(file.parent_path());
    }
  }
  return folders.size();
}

// The folders of the locations. In a project without migrations, that is where the first one belongs.
std::vector<fs::path> roots_of(const Locations& locations, const fs::path& module,
                               const std::vector<fs::path>& modules) {
  std::vector<fs::path> roots;
  for (const fs::path& package : locations.packages) {
    const fs::path below = "src/main/resources" / before_wildcards(package);
    roots.push_back(full_path(module / below));
    if (is_folder(roots.back())) continue;
    for (const fs::path& other : modules) roots.push_back(full_path(other / below));
  }
  for (const fs::path& folder : locations.folders) roots.push_back(before_wildcards(folder));
  std::erase_if(roots, [](const fs::path& one) { return !is_folder(one) && !is_within(one, full_path(".")); });
  if (std::ranges::any_of(roots, is_folder)) {
    std::erase_if(roots, std::not_fn(is_folder));
  } else if (!roots.empty()) {
    roots.resize(1);
  }
  return roots;
}

// Patterns for the SQL files below `directory` that Flyway does not read; where possible, for their whole folder.
Result<std::vector<std::string>> exclusions(const Locations& locations, const fs::path& directory) {
  std::vector<fs::path> read;
  std::vector<fs::path> unread;
  for (const fs::path& file : contents_of(directory).files) {
    if (file.extension() == ".sql") (locations.has_folder(file.parent_path()) ? read : unread).push_back(file);
  }
  const auto spares_others = [&](const std::string& pattern) {
    return std::ranges::none_of(
        read, [&](const fs::path& one) { return names_file(pattern, one.lexically_relative(directory).string()); });
  };
  std::set<std::string> patterns;
  for (const fs::path& file : unread) {
    std::vector<std::string> candidates;
    fs::path name;
    for (const fs::path& part : file.lexically_relative(directory))
      candidates.push_back(((name /= part) / "*").string());
    candidates.back() = name.string();
    const auto widest = std::ranges::find_if(
        candidates, [&](const std::string& one) { return patterns.contains(one) || spares_others(one); });
    if (widest == candidates.end()) {
      return refuse_locations(locations, shown(file).string() +
                                             " is outside Flyway's locations, but has the name of a "
                                             "migration inside them. Rename or move that file, and rerun this command");
    }
    patterns.insert(*widest);
  }
  return std::vector(patterns.begin(), patterns.end());
}

// A directory in which Flyway reads nothing belongs to another data source.
Result<std::optional<Layout>> layout_of_directory(const fs::path& directory, Dialect dialect) {
  const fs::path full = full_path(directory);
  const auto module = module_of(full);
  if (!module) return std::nullopt;
  const Locations locations = locations_of(*module, dialect);
  const auto is_read = [&](const fs::path& file) { return locations.has_folder(file.parent_path()); };
  if (!locations.unresolved.empty() || std::ranges::none_of(contents_of(full).files, is_read)) return std::nullopt;
  auto exclude = SYZYGY_TRY(exclusions(locations, full));
  return Layout{directory, std::move(exclude), shown(locations.setting)};
}

}  // namespace

bool Locations::has_package(const fs::path& package) const {
  return std::ranges::any_of(packages, [&](const fs::path& one) { return covers(one, package); });
}

bool Locations::has_folder(const fs::path& folder) const {
  const auto name = resource_name(folder);
  return (name && has_package(*name)) ||
         std::ranges::any_of(folders, [&](const fs::path& one) { return covers(one, folder); });
}

Locations locations_of(const fs::path& module, Dialect dialect) {
  Locations locations;
  std::string list;
  for (const std::string& name : settings_files()) {
    list = setting_in(module / name);
    if (list.empty()) continue;
    locations.setting = module / name;
    list = with_known_variables(std::move(list), module, dialect);
    break;
  }
  for (std::string_view rest = list; !rest.empty();) {
    const std::size_t end = std::min(rest.find(','), rest.size());
    const std::string_view one = trim(rest.substr(0, end), " \t\r\n\"'[]");
    rest.remove_prefix(std::min(end + 1, rest.size()));
    std::string path(one.substr(one.find(':') + 1));
    if (one.starts_with("filesystem:") && !one.contains('$')) {
      locations.folders.push_back(full_path(module / path));
    } else if (one.find_first_of("$@{") != std::string_view::npos ||
               (one.contains(':') && !one.starts_with("classpath"))) {
      locations.unresolved.emplace_back(one);
    } else if (!one.empty()) {
      if (!path.contains('/')) std::ranges::replace(path, '.', '/');
      locations.packages.emplace_back(trim(path, "/"));
    }
  }
  return locations;
}

Result<std::optional<Layout>> layout_of_project(const fs::path& directory, Dialect dialect) {
  if (!directory.empty()) return layout_of_directory(directory, dialect);
  const std::vector<fs::path> modules = modules_in(full_path("."));
  const auto module = configured_module(modules, dialect);
  if (!module) return std::nullopt;
  const Locations locations = locations_of(*module, dialect);
  if (!locations.unresolved.empty()) {
    if (count_migration_folders(modules) <= 1) return std::nullopt;  // there is nothing to choose
    return refuse_locations(locations,
                            "cannot tell which folder Flyway's location " + locations.unresolved.front() +
                                " is in production. Name the folder that has all migrations with syzygy init "
                                "--dir DIRECTORY, and list its other subfolders under exclude in syzygy.toml");
  }
  const std::vector<fs::path> roots = roots_of(locations, *module, modules);
  // A missing folder may be the name under which a container mounts the migrations.
  if (roots.empty() || (!is_folder(roots.front()) && count_migration_folders(modules) > 0)) return std::nullopt;
  fs::path common = roots.front();
  for (const fs::path& root : roots) {
    while (!is_within(root, common)) common = common.parent_path();
  }
  // Such a folder would also have the tests' migrations, and the copies that a build makes.
  const auto has_sources = [&](const fs::path& one) {
    return is_folder(one / "src") && is_within(one / "src", common);
  };
  if (roots.size() > 1 && std::ranges::any_of(modules, has_sources)) {
    return refuse_locations(
        locations, "Flyway reads " + shown(roots.front()).string() + " and " + shown(roots.back()).string() +
                       ", but Syzygy reads one directory with its subfolders. Move the locations below "
                       "one folder, or name the only one that production uses with syzygy init --dir DIRECTORY");
  }
  auto exclude = SYZYGY_TRY(exclusions(locations, common));
  return Layout{shown(common), std::move(exclude), shown(locations.setting)};
}

}  // namespace syzygy::migration::java
