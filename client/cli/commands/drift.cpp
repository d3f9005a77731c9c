// syzygy drift: compares a database with the schema that its applied migrations build.
#include "schema/drift.h"

#include <utility>

#include "client/cli/commands/commands.h"
#include "client/cli/output/drift_report.h"
#include "workflow/check/inspected_target.h"
#include "workflow/check/replay_setup.h"

namespace syzygy::cli {
namespace {

Result<DriftReport> drift_report(const Context& context, const DriftArgs& args) {
  auto files = SYZYGY_TRY(read_project(context));
  auto database = SYZYGY_TRY(open_for_inspection(context, files));
  auto inspection = SYZYGY_TRY(schema::inspect(*database.target, context.settings.database, database.options));
  const auto applied = SYZYGY_TRY(workflow::applied_in(database, inspection.snapshot, files.directory));
  DriftReport report{database.target->describe(), inspection.snapshot.applied.size(),
                     inspection.description.invalid_indexes};
  database.target.reset();  // the replay may take long

  report.drift = SYZYGY_TRY(schema::find_drift(std::move(inspection), files.directory, applied, replay_request(context),
                                               replay_options(context, files)));
  report.ignored = std::erase_if(report.drift.differences, [&](const schema::Difference& difference) {
    return schema::is_ignored(difference, args.ignore);
  });
  return report;
}

}  // namespace

int run_command(const Context& context, const DriftArgs& args) {
  if (const int code = require_project(context)) return code;
  const auto report = drift_report(context, args);
  if (!report) return fail_replay(context, report.error());
  print_drift(context.settings, *report);
  return report->drift.differences.empty() ? kExitOk : kExitFindings;
}

}  // namespace syzygy::cli
