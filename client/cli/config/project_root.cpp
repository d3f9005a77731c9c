#include "client/cli/config/project_root.h"

#include <set>
#include <string_view>

#include "address/address.h"
#include "address/sqlite.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;

// Whether a command needs --dir, given its other arguments.
struct NeedsDirectory {
  const Settings& s;

  bool operator()(const MigrateArgs&) const { return true; }
  bool operator()(const RunArgs&) const { return true; }
  bool operator()(const NewArgs&) const { return true; }
  bool operator()(const WithdrawArgs&) const { return true; }
  bool operator()(const ListArgs&) const { return true; }
  bool operator()(const RedoArgs&) const { return true; }
  bool operator()(const AbandonArgs&) const { return true; }
  bool operator()(const VerifyArgs&) const { return true; }
  bool operator()(const SchemaArgs&) const { return true; }
  bool operator()(const DriftArgs&) const { return true; }
  bool operator()(const CaptureArgs&) const { return true; }
  bool operator()(const DoctorArgs&) const { return true; }
  bool operator()(const WaitArgs& args) const { return args.plan_hash.empty() && args.steps_file.empty(); }
  bool operator()(const CanDeployArgs& args) const { return s.release.empty() || args.directory_given; }
  bool operator()(const LintArgs& args) const { return args.paths.empty(); }
  bool operator()(const PlanArgs& args) const { return args.directory.empty(); }
  bool operator()(const CheckArgs& args) const { return args.directory.empty(); }
  bool operator()(const SplitArgs& args) const { return args.file.empty() && args.finish.empty(); }
  bool operator()(const HistoryArgs&) const { return !s.subcommand.empty() && s.subcommand != "repair"; }
  bool operator()(const auto&) const { return false; }
};

std::string sqlite_url_from(const fs::path& root, const std::string& url) {
  const auto database = address::read_sqlite(url);
  if (!database || fs::path(database->path).is_absolute()) return url;
  // The path follows the last colon or the slashes of the scheme: "jdbc:sqlite:app.db", "sqlite://app.db".
  std::size_t path = url.find(':', url.starts_with("jdbc:") ? std::string_view("jdbc:").size() : 0) + 1;
  if (std::string_view(url).substr(path).starts_with("//")) path += 2;
  return url.substr(0, path) + root.string() + "/" + url.substr(path);
}

}  // namespace

bool lacks_directory(const Settings& s, const Arguments& arguments) {
  return s.dir.empty() && std::visit(NeedsDirectory{s}, arguments);
}

fs::path project_above() {
  std::error_code error;
  fs::path directory = fs::current_path(error);
  if (error || fs::exists("syzygy.toml", error)) return {};
  fs::path nearest;
  for (fs::path up; !fs::exists(directory / ".git", error);) {
    if (directory == directory.root_path()) return {};
    directory = directory.parent_path();
    up /= "..";
    if (nearest.empty() && fs::exists(directory / "syzygy.toml", error)) nearest = up;
  }
  return nearest;
}

std::string relative_to_cwd(const fs::path& root, const std::string& key, const std::string& value) {
  static const std::set<std::string> kPaths{"dir", "result", "baseline", "write_baseline", "workload", "schema"};
  if (root.empty() || value.empty() || value == "-") return value;
  if (key == "database" && address::kind_of(value) == address::Kind::kSqlite) return sqlite_url_from(root, value);
  return kPaths.contains(key) || key.ends_with("_file") ? (root / value).string() : value;
}

}  // namespace syzygy::cli
