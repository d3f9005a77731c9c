// syzygy drift: compares a database with the schema that its applied migrations build.
#include "client/cli/commands/commands.h"
#include "client/cli/output/drift_report.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const DriftArgs& args) {
  SYZYGY_TRY(require_project(context));
  const auto report = SYZYGY_TRY(from_replay(context, drift_report(context, args.ignore)));
  print_drift(context.settings, report);
  return report.drift.differences.empty() ? kExitOk : kExitFindings;
}

}  // namespace syzygy::cli
