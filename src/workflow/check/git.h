// git.h - which files of a directory a git branch changed.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/result.h"

namespace syzygy::workflow {

// The files under `directory`, relative to it, that are new or changed since the merge base with `revision`: committed,
// staged, unstaged or untracked. Errors: kFailedPrecondition, reasons GIT_MISSING, GIT_REVISION, GIT_FAILED.
Result<std::set<std::string>> changed_since(const std::string& directory, const std::string& revision);

// How a branch differs from its merge base. Names are relative to the directory.
struct BranchFiles {
  std::set<std::string> added;                // on the branch
  std::set<std::string> changed;              // on the branch
  std::set<std::string> removed;              // on the branch
  std::map<std::string, std::string> merged;  // added to the base since: name -> contents
};
Result<BranchFiles> branch_files(const std::string& directory, const std::string& base);

// What these changed or removed files contained at the merge base, by name.
Result<std::map<std::string, std::string>> contents_at_merge_base(const std::string& directory,
                                                                  const std::string& revision,
                                                                  const std::set<std::string>& names);

// `fault` is an error of reading the directory. If it is about two migrations with one number, returns the files that
// `revision` gained with the second of them, or since. nullopt for another error, or if git cannot tell the order.
std::optional<std::set<std::string>> merged_second(const std::string& directory, const std::string& revision,
                                                   const Error& fault);

// The revision that a pull request is merged into: as GitHub Actions or GitLab CI name it, or else the default branch.
// Errors: as above; GIT_REVISION if there is none.
Result<std::string> default_base(const std::string& directory);

// The root of the work tree that contains the current directory, relative to it; empty if there is none.
std::string work_tree_root();

// The current directory, relative to the root of its work tree; empty at the root, or outside one. Does not run git.
std::filesystem::path path_below_root();

// A file's path as CI systems expect it: relative to the root of the work tree, or else to the current directory.
std::string path_in_repository(const std::string& file, const std::string& directory);

}  // namespace syzygy::workflow
