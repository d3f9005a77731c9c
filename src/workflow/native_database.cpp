#include "workflow/native_database.h"

#include <utility>

#include "base/escaping.h"
#include "migration/rules/common/lossy_reverse.h"
#include "migration/source/steps_file.h"
#include "workflow/check/branch_replay.h"
#include "workflow/check/inspected_target.h"
#include "workflow/check/live_schema.h"
#include "workflow/check/schema_file.h"
#include "workflow/edit/capture.h"
#include "workflow/edit/split_guards.h"
#include "workflow/pending/migrations.h"
#include "workflow/tenants/combined.h"
#include "workflow/tenants/visit.h"
#include "workflow/text/row_check_text.h"

namespace syzygy::workflow {

Result<void> NativeDatabase::require(const std::string&) const { return {}; }

Result<LiveSchema> NativeDatabase::catalog(const Context& context, const std::string& url, CatalogNames names) const {
  return read_live_schema(url, context.config.password_command, names);
}

Result<std::vector<migration::AppliedStep>> NativeDatabase::history(const Context& context, Applied where) const {
  return combined_history(context, where);
}

Result<DatabasePlan> NativeDatabase::plan(const Context& context) const {
  auto migrations = SYZYGY_TRY(Migrations::open(context, Reach::kToRead));
  auto current = SYZYGY_TRY(migrations.read_plan());
  SYZYGY_TRY(warn_of_unlevel_tenants(context));
  std::string database = migrations.describe();
  return DatabasePlan{std::move(database), std::move(migrations).take_directory(), std::move(current.plan)};
}

Result<void> NativeDatabase::run_guards(const Context& context, const migration::Migration& original,
                                        const std::vector<std::string>& steps, bool is_settled) const {
  return read_each_tenant(context,
                          [&](const Context& tenant) { return run_split_guards(tenant, original, steps, is_settled); });
}

// A migration that fails in the temporary database is the branch's problem; a missing server is not.
Attempt<void> NativeDatabase::compare_schema_file(const Context& context, CheckReport& report) const {
  auto problem = check_schema_file(context);
  if (!problem && metadata_of(problem.error(), "file").ends_with(migration::kStepsExtension)) {
    // That error suggests a missing extension, which is not the cause if the migration runs as written.
    if (auto of_steps = replay_branch(context, report); of_steps && *of_steps) problem = std::move(of_steps);
  }
  if (!problem && !problem.error().metadata.contains("line")) return replay_failure(context, problem.error());
  if (!problem || *problem) report.problems.push_back(problem ? **problem : problem_of(problem.error()));
  return {};
}

// Pipelines pass --scratch also for migrations that no empty server can run, such as those that need an extension.
Attempt<void> NativeDatabase::replay_steps(const Context& context, CheckReport& report) const {
  auto problem = replay_branch(context, report);
  if (!problem && context.stop.signal() != 0) return replay_failure(context, problem.error());
  if (!problem) {
    context.reporter.warn("the branch could not be replayed, so its steps are untested: " +
                          sanitize_line(problem.error().message));
  } else if (*problem) {
    report.problems.push_back(std::move(**problem));
  }
  return {};
}

Attempt<void> NativeDatabase::capture_branch(const Context& context, const std::string& base) const {
  CaptureRequest request;
  request.base = base;
  request.replaces_outdated = true;
  const auto files = SYZYGY_TRY(capture_migrations(context, request));
  for (const capture::CapturedFile& file : files) context.reporter.info(captured_text(context.config, file));
  return {};
}

// Only a warning, because the pipeline may migrate as another role.
void NativeDatabase::check_privileges(const Context& context) const {
  static_cast<void>(read_each_tenant(context, [](const Context& tenant) -> Result<void> {
    const auto report = SYZYGY_TRY(privilege_report(tenant));
    if (!report.owns_tables) return {};
    for (const schema::MissingPrivilege& missing : report.missing) {
      tenant.reporter.warn(sanitize_line(missing.file + " will fail, because " + missing.text +
                                         ". Let an administrator run: " + missing.grant));
    }
    return {};
  }));
}

Attempt<void> NativeDatabase::check_rows(const Context& context, Duration time_limit, CheckReport& report) const {
  if (dialect_of(context.config) != migration::Dialect::kPostgres) {
    return exit_with(kExitUsage, "--rows needs PostgreSQL; omit it for SQLite");
  }
  auto checks = combined_row_checks(context, time_limit);
  if (!checks) {
    // The report already says why the directory cannot be planned.
    const int code = plan_exit_code(checks.error());
    if (code != kExitPlan || report.problems.empty()) return exit_with(code, checks.error());
    context.reporter.warn("existing rows were not checked: " + sanitize_line(checks.error().message));
    return {};
  }
  for (const rows::RowCheck& check : *checks) {
    if (check.outcome != rows::RowCheck::Outcome::kViolated) continue;
    report.problems.push_back(problem_in("ROWS_VIOLATE", sanitize_line(check.file), row_check_text(check), check.line));
    if (!check.reversed.empty()) report.problems.back().diagnostic.rule = migration::kLossyReverse;
  }
  report.rows = std::move(*checks);
  return {};
}

}  // namespace syzygy::workflow
