// syzygy drift: compares a database with the schema that its applied migrations build.
#include "schema/drift.h"

#include <utility>

#include "client/cli/commands/commands.h"
#include "client/cli/output/drift_report.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/run/accepted.h"
#include "client/cli/run/migrations.h"
#include "client/cli/run/replay_setup.h"

namespace syzygy::cli {
namespace {

Result<DriftReport> drift_report(const Context& context, const DriftArgs& args) {
  const std::string& url = context.settings.database;
  auto files = read_project(context);
  if (!files) return std::unexpected(files.error());
  db::TargetOptions options = target_options(context);
  options.schemas = files->project.schemas;
  auto target = applier::open_target(url, options);
  if (!target) return std::unexpected(target.error());
  auto inspection = schema::inspect(**target, url, options);
  if (!inspection) return std::unexpected(inspection.error());

  const history::Snapshot& snapshot = inspection->snapshot;
  migration::match_history(files->directory, history::applied_steps(snapshot));
  if (auto refusal =
          applier::refuses_unadopted(snapshot, history::known_steps(files->directory), options.command_flags))
    return std::unexpected(std::move(*refusal));
  const std::vector<migration::AppliedStep> applied = applied_steps_for(files->directory, snapshot, **target);
  DriftReport report{(*target)->describe(), snapshot.applied.size(), inspection->description.invalid_indexes};
  target->reset();  // the replay may take long

  auto drift = schema::find_drift(std::move(*inspection), files->directory, applied, replay_request(context),
                                  replay_options(context, *files));
  if (!drift) return std::unexpected(drift.error());
  report.drift = std::move(*drift);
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
