// syzygy migrate: checks the flags, chooses the kind of run, and prints its result.
#include "workflow/run/migrate.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/rehearsal_report.h"
#include "client/cli/output/run_result.h"
#include "client/cli/reason.h"
#include "client/cli/run/process_exit.h"
#include "workflow/pending/release_verdict.h"
#include "workflow/run/direct.h"
#include "workflow/run/rehearsal.h"
#include "workflow/run/usage_veto.h"
#include "workflow/tenants/migrate_tenants.h"

namespace syzygy::cli {
namespace {

Attempt<void> require_settings(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.local || !s.tenant.empty()) return require_project(context);
  if (s.target.empty() && s.party.empty() && !args.plan_only && !args.break_glass) {
    return exit_with(
        kExitUsage,
        "--target is required: pass --target orders-prod, set SYZYGY_TARGET, or write target = \"orders-prod\" "
        "in syzygy.toml. For a development database, pass --local instead");
  }
  if (!s.regions.empty() || s.quorum || !s.expect.empty()) SYZYGY_TRY(require_project(context));
  for (const auto& [value, flag, example] : {std::tuple(s.target, "--target", "orders-prod"),
                                             std::tuple(s.database, "--database", "postgresql://orders@db/orders"),
                                             std::tuple(s.dir, "--dir", "migrations")}) {
    SYZYGY_TRY(require(value, flag, example));
  }
  if (args.break_glass) return require_reason(s, "the daemon's host is down, INC-1234");
  return args.plan_only ? Attempt<void>{} : require_party(context);
}

Exit rehearse(const Context& context, const MigrateArgs& args) {
  if (args.local_given || args.break_glass || args.plan_only)
    return exit_with(kExitUsage,
                     "--rehearse cannot be combined with --local, --break-glass or --dry-run; remove either");
  SYZYGY_TRY(require_project(context));
  end_on_signal(false);
  workflow::Config config = context.config;
  if (!config.tenants.empty()) config = SYZYGY_TRY(rehearsed_tenant(context));
  const workflow::Ended ended = SYZYGY_TRY(run_rehearsal(context.workflow::Context::with(config)));
  print_rehearsal(context.settings, ended);
  return finish(context, ended);
}

Exit migrate_with_tenants(const Context& context, const MigrateArgs& args, workflow::Migrations& lead) {
  if (args.plan_only) {
    const auto current = SYZYGY_TRY(preview_tenants(context, args, lead));
    return show_plan(context, lead.describe(), current.plan);
  }
  end_on_signal(false);
  std::shared_ptr<Client> client;
  const workflow::Connect connect = [&]() -> Attempt<std::shared_ptr<Client>> {
    if (client == nullptr) client = SYZYGY_TRY(open_client(context));
    return client;
  };
  auto ended = SYZYGY_TRY(migrate_tenants(context, args, connect, lead));
  return finish_direct(context, std::move(ended));
}

}  // namespace

Exit run_command(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.pre_deploy && s.post_deploy) {
    return exit_with(
        kExitUsage, "--pre-deploy and --post-deploy are mutually exclusive; omit both to apply all pending migrations");
  }
  if (s.rehearse) return rehearse(context, args);
  if (s.output == "markdown") return exit_with(kExitUsage, "--output markdown needs --rehearse; use text or json");
  SYZYGY_TRY(require_settings(context, args));
  const std::string why = args.plan_only ? "" : unused_for_refusal(s, args);
  if (!why.empty()) return exit_with(kExitUsage, why);
  auto opened = SYZYGY_TRY(from_plan(
      workflow::Migrations::open(context, args.plan_only ? workflow::Reach::kToRead : workflow::Reach::kWithRetries)));
  if (!s.tenants.empty() || !s.tenant.empty()) return migrate_with_tenants(context, args, opened);
  if (args.plan_only) {
    auto current = SYZYGY_TRY(from_plan(opened.read_plan()));
    if (const auto java = opened.check_java(current.snapshot); !java) context.reporter.warn(java.error().message);
    preview_release(context, opened.directory(), current.plan,
                    std::bind_front(&applier::Target::holds_data, &opened.target()));
    return show_plan(context, opened.describe(), current.plan);
  }
  end_on_signal(false);
  if (args.break_glass || s.local) return finish_direct(context, run_direct(context, opened, args));
  SYZYGY_TRY(workflow::refuse_rehearsal_copy(opened.target()));
  // The client connects in the background while the database is read.
  const auto client = SYZYGY_TRY(open_client(context));
  return finish(context, run_coordinated(context, args, client, opened));
}

}  // namespace syzygy::cli
