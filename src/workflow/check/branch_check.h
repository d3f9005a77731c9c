// branch_check.h - `syzygy check`: whether a branch can ship in one release (pre-deploy, deploy, post-deploy).
//
// What is wrong with the branch goes into the report. A function fails only if it cannot check.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/rules/linter/linter.h"
#include "rows/outcome.h"
#include "workflow/check/problem.h"
#include "workflow/check/stopping_rules.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

struct CheckedFile {
  std::string path;
  std::string summary;    // may be empty
  std::string note = {};  // follows its name: " (withdrawn)"
  bool is_step = false;   // of the migration in `path`
  std::string id = {};    // of the planned step
};

// A part of the check that this program cannot run.
struct SkippedCheck {
  std::string part;  // the setting that asks for it
  std::string message;
};

struct CheckReport {
  std::string directory;
  std::string base;
  bool strict = false;
  std::vector<CheckProblem> problems;
  std::vector<CheckedFile> before;  // the deployment, in their order
  std::vector<CheckedFile> after;
  std::string first_irreversible;                   // the first file that rules out a rollback; empty if none
  bool extends_tool_history = false;                // which the previous release may read when it starts
  migration::LintReport lint;                       // without ignored findings, and without those that are problems
  std::string advice_format;                        // see adapt_to_format()
  std::optional<std::vector<rows::RowCheck>> rows;  // with --rows; the violations are problems too
  std::vector<SkippedCheck> skipped;
  bool is_judged = false;                    // false if a problem has stopped the check before the verdict
  std::vector<std::string> tool_step_order;  // how its tool steps tie this release to the previous and the next one
  std::vector<StoppedFile> stopped;
  std::string wait_during_hold;        // the merged post-deploy steps that it cannot pass; empty if there are none
  bool has_sources_elsewhere = false;  // so it cannot see the migration tool's new migrations
};

// Whether a report sums the finding up in one line: a new foreign key or enum value, which old code does not know.
bool is_caveat(const migration::Finding& finding);

// With --strict, the number of blocked tables and other lint errors; otherwise 0.
std::size_t strict_failures(const CheckReport& report);

int exit_code(const CheckReport& report);

// For a project that does not set `dir`. Looks below the current directory, then in the whole repository.
Result<std::string> find_directory(const Config& config);

Attempt<CheckReport> check_branch(const Context& context, const CheckOptions& args);
// Replaces the problems of each migration that `split` has refused with its questions. A refusal of a migration that
// can ship as it is counts only if the author has given answers, which would otherwise be ignored, or if it is among
// those that were split again for a database.
void put_refusals(std::vector<CheckProblem> refusals, bool has_answers, const std::set<std::string>& split_again,
                  CheckReport& report);
// Checks the schema file, if the project has one, and replays the branch's steps for --scratch. It does neither if the
// report has a problem already.
Attempt<void> check_schema(const Context& context, const CheckOptions& args, CheckReport& report);

}  // namespace syzygy::workflow
