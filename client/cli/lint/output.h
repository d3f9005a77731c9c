// output.h - renders a lint report in each output format. The output is deterministic.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/rules/linter/linter.h"

namespace syzygy::cli {

struct LintCounts {
  std::size_t errors = 0;
  std::size_t warnings = 0;
  std::size_t notes = 0;
  std::size_t ignored = 0;  // with a reason in the file
  std::size_t known = 0;    // in the baseline
};

// What depends on the command and the directory.
struct Presentation {
  std::string command = "lint";
  std::span<const migration::Rule* const> rules = migration::all_rules();
  std::string format;                               // of the directory; advice uses that tool's syntax
  std::string coverage;                             // replaces the number of statements in the summary
  bool has_summary = true;                          // and the assumptions, in text
  boost::json::object fields;                       // added to the JSON report
  std::vector<boost::json::object> finding_fields;  // added to each finding in it; may be empty
};

struct LintView {
  const migration::LintReport& report;
  std::vector<bool> shown;  // by finding: neither ignored nor in the baseline
  LintCounts counts;
  const Presentation& presentation;
};

inline constexpr std::size_t kCodeScanningMax = 5'000;  // results that GitHub shows per run; it rejects 25,000

// Receives the output in order, in chunks.
using Sink = std::function<void(std::string_view)>;

// `format`: text, json, sarif (2.1.0), github (workflow commands), gitlab (code quality), junit. A report of 100,000
// findings takes 50 MB, so text and github are streamed.
void render(const LintView& view, std::string_view format, const Sink& sink);

migration::Diagnostic diagnostic_of(const migration::Finding& finding);

// The data or a property of a GitHub workflow command, as the runner decodes them.
std::string for_workflow_command(std::string_view text, bool property);

}  // namespace syzygy::cli
