// report.h - the last step of `lint` and `verify`: applies the baseline, prints the findings and chooses the exit code.
#pragma once

#include <string>

#include "client/cli/context.h"
#include "client/cli/lint/output.h"

namespace syzygy::cli {

struct ReportOptions {
  std::string directory;       // of the migrations
  std::string baseline;        // a file to read; may be empty
  std::string write_baseline;  // a file to write instead of printing; may be empty
  bool warnings_as_errors = false;
};

// Returns kExitOk or kExitFindings. May change the findings' file names.
Exit report_findings(const Context& context, migration::LintReport& report, const Presentation& presentation,
                     const ReportOptions& options);

}  // namespace syzygy::cli
