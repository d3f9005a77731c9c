// syzygy workload export: prints the statements that the application runs, for syzygy verify.
#include <fmt/format.h>

#include "base/duration.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "workflow/pending/migrations.h"
#include "workflow/tenants/tenant.h"
#include "workload/export.h"

namespace syzygy::cli {
namespace {

Attempt<void> require_one_database(const Context& context) {
  if (context.config.tenants.empty()) return {};
  const auto list = SYZYGY_TRY(from_plan(list_tenants(context)));
  for (const workflow::Tenant& tenant : list.tenants) {
    if (tenant.database.empty()) continue;
    return exit_with(kExitUsage, "a workload covers one database, and tenant " + tenant.name +
                                     " is in another. Export each with --tenants '' and its own --database");
  }
  return {};
}

}  // namespace

Exit run_command(const Context& context, const WorkloadArgs&) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.database, "--database", "postgresql://monitor@db/orders"));
  if (workflow::dialect_of(s.database) == migration::Dialect::kSqlite) {
    return exit_with(kExitUsage, "SQLite keeps no statistics of statements; set --database to a PostgreSQL URL");
  }
  SYZYGY_TRY(require_one_database(context));
  const auto failed = [&](const Error& error) {
    return exit_with(context.stop.signal() != 0 ? kExitSignalBase + context.stop.signal() : kExitDatabase, error);
  };
  const db::TargetOptions options = target_options(context);
  const auto target = applier::open_target(s.database, options);  // also checks that the replicas follow it
  if (!target) return failed(target.error());
  auto exported = workload::export_workload(s.database, options);
  if (!exported) return failed(exported.error());
  const auto snapshot = (*target)->snapshot();
  if (!snapshot) return failed(snapshot.error());

  workload::Workload& found = exported->workload;
  for (const migration::AppliedStep& step : history::applied_steps(*snapshot)) found.applied.push_back(step.id.value);
  found.history_known = !found.applied.empty();
  fmt::print("{}", workload::workload_json(found));

  context.reporter.info(fmt::format(
      "exported {} of the last {}; left out {}, and withheld {} that cannot "
      "be prepared or scrubbed",
      quantity(found.statements.size(), "statement"), readable_duration(std::chrono::seconds(found.period_seconds)),
      quantity(found.utility, "utility statement"), found.withheld));
  if (found.evictions > 0) {
    context.reporter.warn(
        fmt::format("pg_stat_statements has evicted its rarest entries {} times, so statements may be missing; raise "
                    "pg_stat_statements.max, or set pg_stat_statements.track_utility = off",
                    found.evictions));
  }
  if (!exported->unnamed_replicas.empty()) {
    context.reporter.warn(exported->unnamed_replicas + ", so statements may be missing; pass --replica for each");
  }
  if (!found.history_known) {
    context.reporter.warn("the database has no Syzygy history for application " + s.application +
                          "; check --app, or pass --from to syzygy verify");
  }
  return kExitOk;
}

}  // namespace syzygy::cli
