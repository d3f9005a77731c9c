// check_report.h - the result of `syzygy check`, and its output formats.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/cli/lint/output.h"
#include "migration/rules/linter.h"
#include "rows/row_check.h"
#include "workflow/check/problem.h"

namespace syzygy::cli {

using workflow::CheckProblem;

struct CheckedFile {
  std::string path;
  std::string summary;    // may be empty
  std::string note = {};  // follows its name: " (withdrawn)"
  bool is_step = false;   // of the migration in `path`
};

struct CheckReport {
  std::string directory;
  std::string base;
  bool strict = false;
  std::vector<CheckProblem> problems;
  std::vector<CheckedFile> before;  // the deployment, in their order
  std::vector<CheckedFile> after;
  std::string first_irreversible;     // the first file that rules out a rollback; empty if none
  bool extends_tool_history = false;  // which the previous release may read when it starts
  migration::LintReport lint;         // without ignored findings, and without those that are problems
  Presentation presentation;
  std::optional<std::vector<rows::RowCheck>> rows;  // with --rows; the violations are problems too
};

// With --strict, the number of lock hazards and other lint errors; otherwise 0.
std::size_t strict_failures(const CheckReport& report);

// `format`: text, json, github (workflow commands) or markdown (a comment for the pull request).
std::string render_check(CheckReport report, std::string_view format);

}  // namespace syzygy::cli
