// syzygy migrate: checks the flags, chooses the kind of run, and prints its result.
#include "workflow/run/migrate.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "workflow/pending/release_verdict.h"
#include "workflow/run/direct.h"
#include "workflow/run/usage_veto.h"

namespace syzygy::cli {
namespace {

int require_settings(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.local) return require_project(context);
  if (s.target.empty() && s.party.empty() && !args.plan_only && !args.break_glass) {
    return fail(context, kExitUsage,
                "--target is required: pass --target orders-prod, set SYZYGY_TARGET, or write target = \"orders-prod\" "
                "in syzygy.toml. For a development database, pass --local instead");
  }
  if (const int code = s.regions.empty() ? 0 : require_project(context)) return code;
  for (const auto& [value, flag, example] : {std::tuple(s.target, "--target", "orders-prod"),
                                             std::tuple(s.database, "--database", "postgresql://orders@db/orders"),
                                             std::tuple(s.dir, "--dir", "migrations")}) {
    if (const int code = require(context, value, flag, example)) return code;
  }
  if (args.break_glass) return require(context, s.reason, "--reason", "the daemon's host is down, INC-1234");
  return args.plan_only ? 0 : require_party(context);
}

}  // namespace

int run_command(const Context& context, const MigrateArgs& args) {
  const Settings& s = context.settings;
  if (s.pre_deploy && s.post_deploy) {
    return fail(context, kExitUsage,
                "--pre-deploy and --post-deploy are mutually exclusive; omit both to apply all pending migrations");
  }
  if (const int code = require_settings(context, args)) return code;
  const std::string why = args.plan_only ? "" : unused_for_refusal(s, args);
  if (!why.empty()) return fail(context, kExitUsage, why);
  auto opened =
      workflow::Migrations::open(context, args.plan_only ? workflow::Reach::kOnce : workflow::Reach::kWithRetries);
  if (!opened) return fail_to_plan(context, opened.error());
  if (args.plan_only) {
    auto current = opened->read_plan();
    if (!current) return fail_to_plan(context, current.error());
    preview_release(context, opened->directory(), current->plan);
    return show_plan(context, opened->describe(), current->plan);
  }
  end_on_signal(false);
  if (args.break_glass || s.local) return finish_direct(context, run_direct(context, *opened, args));
  // The client connects in the background while the database is read.
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  return finish(context, run_coordinated(context, args, client, std::move(*opened)));
}

}  // namespace syzygy::cli
