// syzygy drift: compares a database with the schema that its applied migrations build.
#include "client/cli/commands/commands.h"
#include "client/cli/each_tenant.h"
#include "client/cli/output/drift_report.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const DriftArgs& args) {
  SYZYGY_TRY(require_project(context));
  workflow::DriftOptions options{args.ignore};
  const auto compare = [&](const Context& tenant) -> Exit {
    const auto report = SYZYGY_TRY(from_replay(tenant, drift_report(tenant, options)));
    print_drift(tenant.settings, report);
    return report.drift.differences.empty() ? kExitOk : kExitFindings;
  };
  if (context.config.tenants.empty()) return compare(context);
  const auto list = SYZYGY_TRY(from_plan(list_tenants(context)));
  options.is_own_schema_only = list.has_other_schemas;
  return TenantResults(context, list, {}, compare).print();
}

}  // namespace syzygy::cli
