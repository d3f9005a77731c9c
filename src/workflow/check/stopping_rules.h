// stopping_rules.h - every rule that stops a migration to which its author has given a stage. Pure.
//
// The verdict holds some objections back until others are answered, because their advice could cause a loss. An author
// who wants the file to run as written would need a run of `check` for each of them, so this answers them in a copy.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "migration/rules/linter/linter.h"
#include "migration/rules/verdict/verdict.h"

namespace syzygy::workflow {

struct StoppingRule {
  std::string id;
  std::size_t line = 0;           // of its first objection
  bool needs_own_answer = false;  // stopping the application does not avoid the harm
};

struct StoppedFile {
  std::string path;
  std::vector<StoppingRule> rules;
  std::string comment;  // the ignore-file comment for those without `needs_own_answer`; empty if there is none
};

// The files that several rules stop. `strict_findings` are the lint findings that also fail the check.
std::vector<StoppedFile> stopped_files(const std::vector<migration::Migration>& migrations,
                                       const std::vector<bool>& pending, const migration::VerdictOptions& options,
                                       const migration::ReleaseVerdict& verdict,
                                       const std::vector<const migration::Finding*>& strict_findings);

}  // namespace syzygy::workflow
