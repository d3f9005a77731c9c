#include "migration/source/search.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/escaping.h"
#include "base/text.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kFoldersSearchedMax = 50'000;  // the deepest are left out
constexpr std::size_t kCandidatesListedMax = 20;

// Dependencies and build output, which have other projects' migrations or copies of ours.
constexpr auto kUnsearchedFolders = std::to_array<std::string_view>(
    {"node_modules", "vendor", "third_party", "target", "build", "dist", "out", "venv", "site-packages", "_build"});
// Their numbered SQL files are seldom the project's migrations.
constexpr auto kDoubtfulFolders = std::to_array<std::string_view>(
    {"test", "tests", "__tests__", "testdata", "fixtures", "example", "examples", "docs", "seed", "seeds", "docker",
     "init", "initdb", "docker-entrypoint-initdb.d"});

enum class Likelihood : std::uint8_t { kClear, kPossible, kDoubtful };

struct DirectoryCandidate {
  Likelihood likelihood = Likelihood::kPossible;
  fs::path path;

  friend auto operator<=>(const DirectoryCandidate&, const DirectoryCandidate&) = default;
};

struct FolderContents {
  std::vector<fs::path> folders;  // to search
  bool numbered = false;          // it has numbered SQL files, or numbered folders with a migration
  bool of_a_tool = false;         // only a migration tool uses such names
};

bool begins_with_digit(std::string_view name) { return !name.empty() && name.front() >= '0' && name.front() <= '9'; }

bool has_file(const fs::path& folder, std::string_view name) {
  std::error_code error;
  return fs::is_regular_file(folder / name, error);
}

FolderContents contents_of(const fs::path& folder) {
  FolderContents contents;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (std::error_code ignored; fs::is_directory(at->symlink_status(ignored))) {
      contents.of_a_tool |= name == "meta" && has_file(at->path(), "_journal.json");
      contents.of_a_tool |=
          begins_with_digit(name) && (has_file(at->path(), "migration.sql") || has_file(at->path(), "up.sql"));
      if (!name.starts_with('.') && std::ranges::count(kUnsearchedFolders, name) == 0) {
        contents.folders.push_back(at->path());
      }
    } else if (name.ends_with(".sql")) {
      contents.numbered |= begins_with_digit(name);
      contents.of_a_tool |= begins_with_digit(name) && name.ends_with(".up.sql");
      contents.of_a_tool |= name.starts_with('V') && begins_with_digit(name.substr(1)) && name.contains("__");
    } else {
      contents.of_a_tool |= name == "migration_lock.toml" || name == "atlas.sum";
    }
  }
  return contents;
}

Likelihood likelihood_of(const fs::path& below_root, const FolderContents& contents) {
  for (const fs::path& part : below_root) {
    if (std::ranges::count(kDoubtfulFolders, to_lower(part.string())) > 0) return Likelihood::kDoubtful;
  }
  return contents.of_a_tool || to_lower(below_root.string()).contains("migrat") ? Likelihood::kClear
                                                                                : Likelihood::kPossible;
}

// The most likely first.
std::vector<DirectoryCandidate> candidates_below(const fs::path& root) {
  std::vector<DirectoryCandidate> candidates;
  std::deque<fs::path> queue{root};
  for (std::size_t searched = 0; !queue.empty() && searched < kFoldersSearchedMax; ++searched, queue.pop_front()) {
    const fs::path folder = queue.front();
    const FolderContents contents = contents_of(folder);
    const bool has_migrations = contents.numbered || contents.of_a_tool;
    const Likelihood likelihood = likelihood_of(folder.lexically_relative(root), contents);
    if (has_migrations) candidates.push_back({likelihood, folder.lexically_normal()});
    if (has_migrations && likelihood == Likelihood::kClear) continue;  // its folders belong to it
    queue.insert(queue.end(), contents.folders.begin(), contents.folders.end());
  }
  std::ranges::sort(candidates);
  return candidates;
}

}  // namespace

Result<fs::path> search_migrations(const fs::path& root) {
  const std::vector<DirectoryCandidate> candidates = candidates_below(root);
  if (candidates.empty()) return fs::path();
  const DirectoryCandidate& best = candidates.front();
  const bool unrivalled = candidates.size() == 1 || candidates[1].likelihood != best.likelihood;
  if (unrivalled && best.likelihood != Likelihood::kDoubtful) return best.path;
  std::string message = "cannot tell which directory has the project's migrations. These have numbered SQL files:";
  for (std::size_t i = 0; i < std::min(candidates.size(), kCandidatesListedMax); ++i) {
    message += "\n  " + sanitize_line(candidates[i].path.string());
  }
  if (candidates.size() > kCandidatesListedMax) {
    message += "\n  and " + std::to_string(candidates.size() - kCandidatesListedMax) + " more";
  }
  return failure(ErrorCode::kFailedPrecondition, "MIGRATIONS_WHICH", std::move(message),
                 {{"path", best.path.string()}});
}

}  // namespace syzygy::migration
