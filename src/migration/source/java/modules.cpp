#include "migration/source/java/modules.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "base/text.h"
#include "migration/source/text.h"

namespace syzygy::migration::java {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kModuleFoldersMax = 50'000;  // the deepest are left out

bool has_entry(const fs::path& folder, std::string_view name) {
  std::error_code ignored;
  return fs::exists(folder / name, ignored);
}

bool is_module(const fs::path& folder) {
  constexpr std::array kSigns{"pom.xml", "build.gradle", "build.gradle.kts", "src/main"};
  return std::ranges::any_of(kSigns, [&](const char* sign) { return has_entry(folder, sign); });
}

bool is_outermost(const fs::path& folder) { return has_entry(folder, ".git") || folder == folder.parent_path(); }

// Deeper down, such a name is that of a package.
bool is_unshipped(const fs::path& folder, const fs::path& top) {
  constexpr auto kOutput = std::to_array<std::string_view>({"target", "build", "out", "bin", "test"});
  const std::string name = to_lower(folder.filename().string());
  if (name.starts_with('.') || name == "node_modules") return true;
  if (folder.parent_path() == top / "src") return name.contains("test") || name == "it";
  return folder.parent_path() == top && std::ranges::count(kOutput, name) > 0 && is_module(top);
}

}  // namespace

fs::path full_path(const fs::path& path) {
  std::error_code ignored;
  const fs::path full = fs::absolute(path, ignored).lexically_normal();
  return full.has_filename() ? full : full.parent_path();
}

bool is_within(const fs::path& path, const fs::path& folder) {
  return std::mismatch(folder.begin(), folder.end(), path.begin(), path.end()).first == folder.end();
}

std::optional<fs::path> module_of(const fs::path& directory) {
  for (fs::path folder = directory;; folder = folder.parent_path()) {
    if (is_module(folder)) return folder;
    if (is_outermost(folder)) return std::nullopt;
  }
}

fs::path build_root_of(const fs::path& module) {
  fs::path root = module;
  for (fs::path folder = module;; folder = folder.parent_path()) {
    if (has_entry(folder, "settings.gradle") || has_entry(folder, "settings.gradle.kts")) return folder;
    if (read_bytes(folder / "pom.xml").value_or("").contains("<module>")) root = folder;
    if (is_outermost(folder)) return root;
  }
}

Contents contents_of(const fs::path& folder) {
  Contents contents;
  std::vector<fs::path> queue{folder};
  for (std::size_t i = 0; i < std::min(queue.size(), kModuleFoldersMax); ++i) {
    std::error_code error;
    for (fs::directory_iterator at(queue[i], error), end; !error && at != end; at.increment(error)) {
      if (std::error_code ignored; at->is_symlink(ignored) || !at->is_directory(ignored)) {
        contents.files.push_back(at->path());
      } else if (!is_unshipped(at->path(), folder)) {
        (is_module(at->path()) ? contents.modules : queue).push_back(at->path());
      }
    }
  }
  std::ranges::sort(contents.files);
  std::ranges::sort(contents.modules);
  return contents;
}

std::vector<fs::path> modules_in(const fs::path& root) {
  std::vector<fs::path> modules{root};
  for (std::size_t i = 0; i < modules.size(); ++i) {
    const Contents contents = contents_of(modules[i]);
    modules.insert(modules.end(), contents.modules.begin(), contents.modules.end());
  }
  return modules;
}

std::optional<fs::path> resource_name(const fs::path& folder) {
  for (fs::path root = folder; root != root.parent_path(); root = root.parent_path()) {
    if (root.filename() == "resources" && root.parent_path().parent_path().filename() == "src")
      return folder.lexically_relative(root);
  }
  return std::nullopt;
}

}  // namespace syzygy::migration::java
