// syzygy abandon: takes back the applied steps of a half-finished migration, under the fence and without a daemon.
#include <boost/json.hpp>
#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/each_tenant.h"
#include "client/cli/output/run_result.h"
#include "client/cli/reason.h"
#include "client/cli/run/process_exit.h"
#include "workflow/run/take_back.h"
#include "workflow/tenants/abandonment.h"

namespace syzygy::cli {
namespace {

Exit abandon_with_tenants(const Context& context, workflow::Migrations& of_lead, const AbandonArgs& args) {
  auto session = SYZYGY_TRY(from_plan(workflow::open_session(context)));
  workflow::Lead lead(context, of_lead, std::move(session));
  const auto list = SYZYGY_TRY(from_plan(workflow::list_tenants(context)));
  const TenantRules rules{.order = VisitOrder::kLeadFirst, .done = {workflow::kNothingToAbandon}};
  return for_each_tenant(context, rules, [&](const Context& tenant) -> Exit {
    const auto ended = SYZYGY_TRY(abandon_in_visit(tenant, lead, list, args));
    const std::string message =
        sanitize_text(tenant.config.lead ? "abandoned migration " + args.migration : ended.message);
    print_result(tenant.settings, {{"outcome", "applied"}, {"message", message}}, message);
    return kExitOk;
  });
}

}  // namespace

Exit run_command(const Context& given, const AbandonArgs& args) {
  SYZYGY_TRY(require_project(given));
  const auto coordinated = SYZYGY_TRY(from_plan(is_coordinated(given)));
  Settings settings = given.settings;
  settings.local = !coordinated;
  if (settings.local) {
    settings.target.clear();
  } else {
    SYZYGY_TRY(require_reason(settings, "the conversion fails on old rows"));
  }
  const Context context = given.with(settings);
  auto opened = SYZYGY_TRY(from_plan(workflow::Migrations::open(context)));
  end_on_signal(false);
  if (!settings.tenants.empty()) return abandon_with_tenants(context, opened, args);
  return finish_direct(context, run_abandon(context, opened, args));
}

}  // namespace syzygy::cli
