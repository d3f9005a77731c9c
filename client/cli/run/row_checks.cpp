#include "client/cli/run/row_checks.h"

#include <algorithm>
#include <utility>

#include "base/escaping.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/row_report.h"
#include "client/cli/run/inspected_target.h"
#include "client/cli/run/migrations.h"
#include "client/cli/run/replay_setup.h"
#include "migration/source/steps.h"
#include "schema/drift.h"

namespace syzygy::cli {
namespace {

Result<std::vector<rows::RowCheck>> row_checks_of(const Context& context, Duration time_limit) {
  auto files = read_project(context);
  auto database = files ? open_for_inspection(context, *files) : std::unexpected(files.error());
  if (!database) return std::unexpected(database.error());
  auto snapshot = database->target->snapshot();
  if (!snapshot) return std::unexpected(snapshot.error());
  snapshot->backfills.clear();  // a queued one has yet to write its rows, so it counts as pending
  const auto applied = applied_in(*database, *snapshot, files->directory);
  if (!applied) return std::unexpected(applied.error());
  // The author's statements say what the rows must satisfy.
  const auto has_not_begun = [&](const StepId& id) {
    return std::ranges::none_of(*applied, [&](const migration::AppliedStep& row) { return same_id(row.id, id); });
  };
  files->directory = migration::as_written(std::move(files->directory), has_not_begun);
  const auto pending = schema::pending_steps(files->directory, *applied, replay_request(context));
  if (!pending) return std::unexpected(pending.error());
  const auto default_schema = database->target->default_schema();
  if (!default_schema) return std::unexpected(default_schema.error());
  database->options.schemas.first = schema::migrated_schema(*snapshot).value_or(*default_schema);
  return rows::check_rows(*pending, context.settings.database, database->options, time_limit);
}

}  // namespace

int check_existing_rows(const Context& context, Duration time_limit, CheckReport& report) {
  if (const int code = require_project(context)) return code;
  if (dialect_of(context.settings) != migration::Dialect::kPostgres) {
    return fail(context, kExitUsage, "--rows needs PostgreSQL; omit it for SQLite");
  }
  auto checks = row_checks_of(context, time_limit);
  if (!checks) {
    // The report already says why the directory cannot be planned.
    const int code = plan_exit_code(checks.error());
    if (code != kExitPlan || report.problems.empty()) return fail(context, code, checks.error());
    context.reporter.warn("existing rows were not checked: " + shown(checks.error().message));
    return kExitOk;
  }
  for (const rows::RowCheck& check : *checks) {
    if (check.outcome != rows::RowCheck::Outcome::kViolated) continue;
    report.problems.push_back({"ROWS_VIOLATE", shown(check.file), std::to_string(check.line), row_check_text(check)});
  }
  report.rows = std::move(*checks);
  return kExitOk;
}

}  // namespace syzygy::cli
