#include "workflow/check/git.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <ranges>
#include <utility>
#include <vector>

#include "base/name.h"
#include "base/process.h"

namespace syzygy::workflow {
namespace {

namespace fs = std::filesystem;

constexpr const char* kRemoteHead = "refs/remotes/origin/HEAD";
constexpr std::array kUsualBranches{"origin/main", "origin/master", "main", "master", "origin/trunk", "trunk"};
constexpr std::array kRefPrefixes{"refs/", "refs/tags/", "refs/heads/", "refs/remotes/"};  // where git looks for a name

struct Output {
  int code = -1;  // 127: it could not be started; -1: it was killed
  std::string text;
};

Output run(const std::vector<std::string>& command) {
  auto output = capture_output(command, {.null_input = true, .null_errors = true});
  if (!output) return {127, ""};
  return {output->end == CapturedOutput::End::kExited ? output->code : -1, std::move(output->text)};
}

std::string first_line(const std::string& text) { return text.substr(0, text.find('\n')); }

// Of output in which NUL ends each field.
std::vector<std::string> fields_of(const std::string& listed) {
  std::vector<std::string> fields;
  std::size_t start = 0;
  while (start < listed.size()) {
    const auto end = std::min(listed.find('\0', start), listed.size());
    fields.push_back(listed.substr(start, end - start));
    start = end + 1;
  }
  return fields;
}

std::set<std::string> names_of(const std::string& listed) {
  const std::vector<std::string> names = fields_of(listed);
  return {names.begin(), names.end()};
}

// The nearest directory with a .git entry, at or above the absolute path `start`; empty if there is none.
fs::path top_above(const fs::path& start) {
  std::error_code failed;
  for (fs::path top = start; top.has_relative_path(); top = top.parent_path()) {
    if (fs::exists(top / ".git", failed)) return top;
  }
  return {};
}

// A hook in a linked work tree inherits GIT_DIR, with which git would take `directory` for the root of the work tree.
std::vector<std::string> git_in(const std::string& directory) {
  std::vector<std::string> command = {"git", "-C", directory};
  if (std::getenv("GIT_DIR") == nullptr || std::getenv("GIT_WORK_TREE") != nullptr) return command;
  std::error_code failed;
  const fs::path real = fs::canonical(directory, failed);
  if (const fs::path top = top_above(real); !top.empty())
    command.push_back("--work-tree=" + top.lexically_relative(real).string());
  return command;
}

// If the base was then fast-forwarded to such a commit, its own history is the second parent.
bool merges_base_into_branch(const std::string& subject, const std::string& base) {
  const std::string name = base.substr(base.rfind('/') + 1) + "'";
  const std::string merged = subject.substr(0, subject.find(" into "));
  return merged.starts_with("Merge ") && (merged.contains("'" + name) || merged.contains("/" + name));
}

// Runs git in one directory. Errors name the flag that needed it.
class Git {
 public:
  Git(const std::string& directory, std::string flag) : directory_(directory), flag_(std::move(flag)) {}

  [[nodiscard]] Output operator()(const std::vector<std::string>& words) const {
    std::vector<std::string> command = git_in(directory_);
    command.insert(command.end(), words.begin(), words.end());
    return run(command);
  }

  [[nodiscard]] Result<void> check_work_tree() const {
    const Output inside = (*this)({"rev-parse", "--is-inside-work-tree"});
    if (inside.code == 127) {
      return failure(ErrorCode::kFailedPrecondition, "GIT_MISSING",
                     flag_ + " requires git, which was not found on PATH; install git");
    }
    if (inside.code != 0) {
      return failure(ErrorCode::kFailedPrecondition, "GIT_FAILED",
                     flag_ + " requires a git work tree, but " + directory_ +
                         " is not in one (or git refuses to read it); run git status there to see why");
    }
    return {};
  }

  // The revision's commit, and its merge base with HEAD. Later changes to the base do not count as the branch's.
  struct Base {
    std::string commit;
    std::string left_at;
  };
  [[nodiscard]] Result<Base> base(const std::string& revision) const {
    const Output commit = (*this)({"rev-parse", "--verify", "--quiet", "--end-of-options", revision + "^{commit}"});
    if (commit.code != 0) {
      SYZYGY_TRY(check_work_tree());
      return failure(ErrorCode::kFailedPrecondition, "GIT_REVISION",
                     "unknown git revision \"" + ascii_excerpt(revision) +
                         "\"; fetch it first (a shallow checkout in CI may need fetch-depth: 0)");
    }
    const Output left = (*this)({"merge-base", first_line(commit.text), "HEAD"});
    return Base{first_line(commit.text), first_line(left.code == 0 ? left.text : commit.text)};
  }

  [[nodiscard]] Result<std::string> output_of(const std::vector<std::string>& words) const {
    Output listed = (*this)(words);
    if (listed.code != 0) {
      return failure(ErrorCode::kFailedPrecondition, "GIT_FAILED",
                     "git " + words.front() + " failed in " + directory_ + "; run it manually to see the error");
    }
    return std::move(listed.text);
  }

  // Between two revisions, or between one and the tracked files of the work tree.
  [[nodiscard]] Result<BranchFiles> differences(const std::vector<std::string>& revisions) const {
    std::vector<std::string> words = {"diff",         "--name-status",      "--relative",
                                      "--no-renames", "--diff-filter=AMTD", "-z"};
    words.insert(words.end(), revisions.begin(), revisions.end());
    words.insert(words.end(), {"--", "."});
    const auto listed = SYZYGY_TRY(output_of(words));
    const std::vector<std::string> fields = fields_of(listed);
    BranchFiles files;
    for (std::size_t i = 0; i + 1 < fields.size(); i += 2) {
      const std::string& status = fields[i];
      if (status == "A") files.added.insert(fields[i + 1]);
      if (status == "M" || status == "T") files.changed.insert(fields[i + 1]);
      if (status == "D") files.removed.insert(fields[i + 1]);
    }
    return files;
  }
  [[nodiscard]] Result<std::set<std::string>> untracked() const {
    const auto listed = SYZYGY_TRY(output_of({"ls-files", "--others", "--exclude-standard", "-z", "--", "."}));
    return names_of(listed);
  }

  // The branch that origin/HEAD points to, or else the first of the usual names that git resolves; empty if none.
  [[nodiscard]] std::string default_branch() const {
    std::vector<std::string> words = {"for-each-ref", "--format=%(refname)%00%(symref:short)%00", kRemoteHead};
    for (const char* name : kUsualBranches) {
      for (const char* prefix : kRefPrefixes) words.push_back(std::string(prefix) + name);
    }
    std::string listed = (*this)(words).text;
    std::erase(listed, '\n');
    const std::vector<std::string> fields = fields_of(listed);
    std::map<std::string, std::string> targets;  // by ref; empty unless it is symbolic
    for (std::size_t i = 0; i + 1 < fields.size(); i += 2) targets.emplace(fields[i], fields[i + 1]);
    if (const auto head = targets.find(kRemoteHead); head != targets.end() && !head->second.empty())
      return head->second;
    for (const char* name : kUsualBranches) {
      const auto has_it = [&](const char* prefix) { return targets.contains(std::string(prefix) + name); };
      if (std::ranges::any_of(kRefPrefixes, has_it)) return name;
    }
    return {};
  }

  [[nodiscard]] Result<std::map<std::string, std::string>> contents(const std::string& commit,
                                                                    const std::set<std::string>& names) const {
    std::map<std::string, std::string> found;
    for (const std::string& name : names) {
      const std::string object = std::string(commit).append(":./").append(name);
      Output shown = (*this)({"show", object});
      if (shown.code != 0) {
        return failure(
            ErrorCode::kFailedPrecondition, "GIT_FAILED",
            "git show " + escape_controls(object) + " failed in " + directory_ + "; run it manually to see the error");
      }
      found.emplace(name, std::move(shown.text));
    }
    return found;
  }

 private:
  const std::string& directory_;
  std::string flag_;
};

}  // namespace

Result<std::set<std::string>> changed_since(const std::string& directory, const std::string& revision) {
  const Git git(directory, "--since");
  const auto base = SYZYGY_TRY(git.base(revision));
  auto tracked = SYZYGY_TRY(git.differences({base.left_at}));
  auto changed = SYZYGY_TRY(git.untracked());
  changed.merge(tracked.added);
  changed.merge(tracked.changed);
  return changed;
}

Result<BranchFiles> branch_files(const std::string& directory, const std::string& revision) {
  const Git git(directory, "--base");
  const auto base = SYZYGY_TRY(git.base(revision));
  auto files = SYZYGY_TRY(git.differences({base.left_at}));
  auto untracked = SYZYGY_TRY(git.untracked());
  // git calls a file removed if a commit has removed it, even when it is back in the work tree.
  for (const std::string& name : untracked) (files.removed.erase(name) > 0 ? files.changed : files.added).insert(name);
  if (base.left_at == base.commit) return files;
  const auto of_base = SYZYGY_TRY(git.differences({base.left_at, base.commit}));
  files.merged = SYZYGY_TRY(git.contents(base.commit, of_base.added));
  return files;
}

Result<std::map<std::string, std::string>> contents_at_merge_base(const std::string& directory,
                                                                  const std::string& revision,
                                                                  const std::set<std::string>& names) {
  const Git git(directory, "--base");
  const auto base = SYZYGY_TRY(git.base(revision));
  return git.contents(base.left_at, names);
}

std::optional<std::set<std::string>> merged_second(const std::string& directory, const std::string& revision,
                                                   const Error& fault) {
  if (fault.reason != "MIGRATIONS_TWO_OF_ONE_NUMBER") return std::nullopt;
  const auto name_of = [&](const char* key) {
    return fs::path(metadata_of(fault, key)).lexically_relative(directory).string();
  };
  const Output log =
      Git(directory, "--base")({"log", "--first-parent", "-m", "--diff-filter=A", "--no-renames", "--name-only",
                                "--relative", "-z", "--format=%x01%s%x00", "--end-of-options", revision, "--", "."});
  std::set<std::string> names;
  for (const auto commit : std::views::split(log.text, '\x01')) {
    std::string text(commit.begin(), commit.end());
    std::ranges::replace(text, '\n', '\0');
    names.merge(names_of(text.substr(std::min(text.find('\0'), text.size()))));
    const std::size_t found = names.count(name_of("path")) + names.count(name_of("other"));
    if (found == 0) continue;
    names.erase("");
    return found == 1 && !merges_base_into_branch(text.substr(0, text.find('\0')), revision) ? std::optional(names)
                                                                                             : std::nullopt;
  }
  return std::nullopt;
}

Result<std::string> default_base(const std::string& directory) {
  const Git git(directory, "syzygy check");
  std::string branch = git.default_branch();
  if (branch.empty()) SYZYGY_TRY(git.check_work_tree());
  for (const auto& [variable, prefix] :
       {std::pair{"GITHUB_BASE_REF", "origin/"}, std::pair{"CI_MERGE_REQUEST_DIFF_BASE_SHA", ""}}) {
    const char* value = std::getenv(variable);
    if (value != nullptr && *value != '\0') return prefix + std::string(value);
  }
  if (!branch.empty()) return branch;
  return failure(
      ErrorCode::kFailedPrecondition, "GIT_REVISION",
      "cannot find the repository's default branch; pass the branch that this one will be merged into, as in "
      "--base origin/main (a shallow checkout in CI may need fetch-depth: 0)");
}

std::string work_tree_root() {
  const Output up = run({"git", "rev-parse", "--show-cdup"});
  if (up.code != 0) return {};
  return first_line(up.text).empty() ? "." : first_line(up.text);
}

fs::path path_below_root() {
  std::error_code failed;
  const fs::path current = fs::current_path(failed);
  const fs::path top = top_above(current);
  return top.empty() || top == current ? fs::path() : current.lexically_relative(top);
}

std::string path_in_repository(const std::string& file, const std::string& directory) {
  std::error_code failed;
  const fs::path real = fs::canonical(directory, failed);
  const fs::path top = top_above(real);
  const fs::path below = real.lexically_relative(top.empty() ? fs::current_path(failed) : top);
  const fs::path inside = fs::path(file).lexically_relative(directory);
  const auto leads_down = [](const fs::path& path) { return !path.empty() && *path.begin() != ".."; };
  return leads_down(below) && leads_down(inside) ? (below / inside).lexically_normal().string() : file;
}

}  // namespace syzygy::workflow
