// syzygy guard: manages the PostgreSQL event trigger that rejects DDL from stale `exec` runs.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {
namespace {

Exit show(const Context& context, applier::Target& target) {
  const auto guard = SYZYGY_TRY(or_exit(kExitDatabase, without_reason(target.ddl_guard())));
  const std::string mode(to_string(guard.mode));
  print_result(context.settings,
               {{"mode", mode}, {"enabled", guard.enabled}, {"allow_roles", boost::json::value_from(guard.roles)}},
               fmt::format("{}: {}{}{}", target.describe(),
                           guard.mode == db::DdlGuard::Mode::kNone ? "no DDL guard" : "DDL guard, mode " + mode,
                           guard.roles.empty() ? "" : ", except for " + workflow::joined(guard.roles),
                           guard.enabled ? "" : " (DISABLED: all DDL is allowed)"));
  return kExitOk;
}

Exit install(const Context& context, const GuardArgs& args, applier::Target& target) {
  const Settings& s = context.settings;
  db::DdlGuard guard{args.mode == "require" ? db::DdlGuard::Mode::kRequire : db::DdlGuard::Mode::kReject,
                     args.allow_roles, true};
  if (guard.mode == db::DdlGuard::Mode::kReject && !guard.roles.empty()) {
    return exit_with(kExitUsage, "--allow-role needs --mode require, the only mode that refuses DDL without a token");
  }
  for (const std::string& role : guard.roles) {
    if (role.empty() || role.find(',') != std::string::npos) {
      return exit_with(kExitUsage,
                       "\"" + escape_controls(role) +
                           "\" is not valid for --allow-role: a role name must not be empty or contain a comma");
    }
  }
  const auto script = SYZYGY_TRY(or_exit(kExitDatabase, without_reason(target.ddl_guard_script(guard))));
  if (args.print_only) {
    const std::string sql = "begin;\n" + script + "commit;";
    print_result(s, {{"sql", sql}}, sql);
    return kExitOk;
  }
  const bool had_tables = SYZYGY_TRY(or_exit(kExitDatabase, without_reason(target.snapshot()))).prepared;
  SYZYGY_TRY(or_exit(kExitDatabase, without_reason(target.prepare())));
  SYZYGY_TRY(or_exit(kExitDatabase, without_reason(target.install_ddl_guard(guard, actor_of(s), s.reason))));
  if (!had_tables) {
    context.reporter.warn(
        "this command has created Syzygy's tables, so they belong to the superuser. If another role migrates, run "
        "syzygy doctor as that role, and then the GRANT statements that it prints");
  }
  return show(context, target);
}

Exit remove(const Context& context, applier::Target& target) {
  const auto removed = SYZYGY_TRY(or_exit(
      kExitDatabase, without_reason(target.remove_ddl_guard(actor_of(context.settings), context.settings.reason))));
  print_result(context.settings, {{"removed", removed}},
               target.describe() + (removed ? ": removed the DDL guard" : ": no DDL guard to remove"));
  return kExitOk;
}

}  // namespace

Exit run_command(const Context& context, const GuardArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.database, "--database", "postgresql://postgres@db/orders"));
  auto target =
      SYZYGY_TRY(or_exit(kExitDatabase, without_reason(applier::open_target(s.database, target_options(context)))));
  if (s.subcommand == "install") return install(context, args, *target);
  if (s.subcommand == "remove") return remove(context, *target);
  return show(context, *target);
}

}  // namespace syzygy::cli
