// syzygy drift: compares a database with the schema that its applied migrations build.
#include "client/cli/commands/commands.h"
#include "client/cli/output/drift_report.h"

namespace syzygy::cli {

int run_command(const Context& context, const DriftArgs& args) {
  if (const int code = require_project(context)) return code;
  const auto report = drift_report(context, args.ignore);
  if (!report) return fail_replay(context, report.error());
  print_drift(context.settings, *report);
  return report->drift.differences.empty() ? kExitOk : kExitFindings;
}

}  // namespace syzygy::cli
