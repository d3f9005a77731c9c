// split_verdict.h - the verdict on what `split` leaves of a migration, so that it never accepts what `check` refuses.
// Pure.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "migration/rewrite/split.h"
#include "migration/rules/verdict/verdict.h"

namespace syzygy::migration {

struct SplitVerdict {
  std::vector<Diagnostic> refusals;        // about the original file
  std::vector<Diagnostic> notes;           // what `check` will still object to
  bool only_asks = true;                   // a stage from the author would settle every refusal
  std::map<std::size_t, Stage> questions;  // of the refusals: the stage that says yes, by line of the original file
  std::set<std::size_t> oversized = {};    // see SplitOptions
};

// What the verdict needs besides the options of one split. See VerdictOptions.
struct ProjectVerdict {
  std::map<std::string, Severity> severities;
  std::set<std::string> released_with = {};
  LintCheckpoints* checkpoints = nullptr;
};

// The data that `original`, an element of `directory`, would lose although it is split. That must be
// answered first, because no single file may show the loss afterwards.
std::vector<Diagnostic> losses_of(const Migration& original, const std::vector<Migration>& directory,
                                  const SplitOptions& options, const ProjectVerdict& project);

// Whether the author has given the file a stage and accepted its locks with ignore-file, so that `check` needs no
// split.
bool is_meant_to_run_unsplit(const Migration& original, const std::vector<Migration>& directory,
                             const SplitOptions& options, const ProjectVerdict& project);

// Replaces unsplit_fix() with the markers that would break no release. A file that has a marker is instead offered the
// comment that accepts its locks.
void offer_unsplit_stages(Diagnostic& diagnostic, const Migration& original, const std::vector<Migration>& directory,
                          const SplitOptions& options, const ProjectVerdict& project);

// `directory` holds the migrations as they would be after the split, and `files` the paths of those that `original`
// has become: its own path alone if it is unchanged. `sources` are those of the SplitResult.
SplitVerdict judge_split(const Migration& original, const std::vector<Migration>& directory,
                         const std::set<std::string>& files, std::span<const SplitSource> sources,
                         const SplitOptions& options, const ProjectVerdict& project);

}  // namespace syzygy::migration
