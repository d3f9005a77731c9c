#include "workflow/check/inspected_target.h"

#include <algorithm>
#include <utility>

#include "history/captured_table.h"
#include "migration/plan/applied_steps.h"
#include "migration/source/steps.h"
#include "workflow/pending/accepted.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {
namespace {

struct InspectedTarget {
  db::TargetOptions options;
  std::unique_ptr<applier::Target> target;
};

Result<InspectedTarget> open_for_inspection(const Context& context, const ProjectFiles& files) {
  db::TargetOptions options = target_options(context, Reach::kToRead);
  options.schemas = files.project.schemas;
  const auto open = [&]() -> Result<InspectedTarget> {
    auto target = SYZYGY_TRY(applier::open_target(context.config.database, options));
    return InspectedTarget{options, std::move(target)};
  };
  auto captured = history::captured_table_of(files.directory);
  auto opened = captured ? open() : std::unexpected(captured.error());
  if (!opened || !*captured) return opened;
  // The role may be unable to read the tool's table, which matters only until that is adopted.
  const auto snapshot = SYZYGY_TRY(opened->target->snapshot());
  if (!snapshot.applied.empty()) return opened;
  options.captured_table = std::move(*captured);
  return open();
}

// Also matches the directory's IDs with the history.
Result<std::vector<migration::AppliedStep>> applied_in(const InspectedTarget& database,
                                                       const history::Snapshot& snapshot,
                                                       schema::Directory& directory) {
  migration::match_history(directory, history::applied_steps(snapshot));
  SYZYGY_TRY(migration::check_not_squashed(directory, history::applied_steps(snapshot)));
  auto refusal = applier::refuses_unadopted(snapshot, history::known_steps(directory), database.options.command_flags);
  if (refusal) return std::unexpected(std::move(*refusal));
  return applied_steps_for(directory, snapshot, *database.target);
}

}  // namespace

Result<DriftReport> drift_report(const Context& context, const DriftOptions& options) {
  auto files = SYZYGY_TRY(read_project(context));
  auto database = SYZYGY_TRY(open_for_inspection(context, files));
  std::string only_schema;
  if (options.is_own_schema_only) only_schema = SYZYGY_TRY(database.target->default_schema());
  auto inspection =
      SYZYGY_TRY(schema::inspect(*database.target, context.config.database, database.options, only_schema));
  const auto applied = SYZYGY_TRY(applied_in(database, inspection.snapshot, files.directory));
  DriftReport report{database.target->describe(), inspection.snapshot.applied.size(),
                     inspection.description.invalid_indexes};
  database.target.reset();  // the replay may take long

  report.drift = SYZYGY_TRY(schema::find_drift(std::move(inspection), files.directory, applied, replay_request(context),
                                               replay_options(context, files)));
  report.ignored = std::erase_if(report.drift.differences, [&](const schema::Difference& difference) {
    return schema::is_ignored(difference, options.ignore);
  });
  return report;
}

Result<std::vector<rows::RowCheck>> row_checks_of(const Context& context, Duration time_limit) {
  auto files = SYZYGY_TRY(read_project(context));
  auto database = SYZYGY_TRY(open_for_inspection(context, files));
  auto snapshot = SYZYGY_TRY(database.target->snapshot());
  snapshot.backfills.clear();  // a queued one has yet to write its rows, so it counts as pending
  const auto applied = SYZYGY_TRY(applied_in(database, snapshot, files.directory));
  // Steps that cannot be planned are reported by the branch's other checks.
  const schema::Steps steps =
      migration::has_steps_files(files.directory)
          ? schema::pending_steps(files.directory, applied, replay_request(context)).value_or(schema::Steps{})
          : schema::Steps{};
  // The author's statements say what the rows must satisfy.
  const auto has_not_begun = [&](const StepId& id) {
    return std::ranges::none_of(applied, [&](const migration::AppliedStep& row) { return same_id(row.id, id); });
  };
  files.directory = migration::as_written(std::move(files.directory), has_not_begun);
  const auto pending = SYZYGY_TRY(schema::pending_steps(files.directory, applied, replay_request(context)));
  const auto default_schema = SYZYGY_TRY(database.target->default_schema());
  database.options.schemas.first = schema::migrated_schema(snapshot).value_or(default_schema);
  return rows::check_rows(pending, steps, context.config.database, database.options, time_limit);
}

Result<schema::PrivilegeReport> privilege_report(const Context& context) {
  if (dialect_of(context.config) != migration::Dialect::kPostgres) return schema::PrivilegeReport{};
  auto files = SYZYGY_TRY(read_project(context));
  const auto database = SYZYGY_TRY(open_for_inspection(context, files));
  const auto snapshot = SYZYGY_TRY(database.target->snapshot());
  const auto applied = SYZYGY_TRY(applied_in(database, snapshot, files.directory));
  const auto pending = SYZYGY_TRY(schema::pending_steps(files.directory, applied, replay_request(context)));
  return schema::check_privileges(pending, context.config.database, database.options);
}

}  // namespace syzygy::workflow
