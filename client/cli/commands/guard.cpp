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

using db::DdlGuard;

int show(const Context& context, applier::Target& target) {
  const auto guard = target.ddl_guard();
  if (!guard) return fail(context, kExitDatabase, guard.error().message);
  const std::string mode(to_string(guard->mode));
  if (context.settings.output == "json") {
    boost::json::array roles;
    for (const std::string& role : guard->roles) roles.emplace_back(role);
    fmt::print("{}\n", boost::json::serialize(
                           boost::json::object{{"mode", mode}, {"enabled", guard->enabled}, {"allow_roles", roles}}));
    return kExitOk;
  }
  fmt::print("{}: {}{}{}\n", target.describe(),
             guard->mode == db::DdlGuard::Mode::kNone ? "no DDL guard" : "DDL guard, mode " + mode,
             guard->roles.empty() ? "" : ", except for " + workflow::joined(guard->roles),
             guard->enabled ? "" : " (DISABLED: all DDL is allowed)");
  return kExitOk;
}

int install(const Context& context, const GuardArgs& args, applier::Target& target) {
  const Settings& s = context.settings;
  db::DdlGuard guard{args.mode == "require" ? db::DdlGuard::Mode::kRequire : db::DdlGuard::Mode::kReject,
                     args.allow_roles, true};
  if (guard.mode == db::DdlGuard::Mode::kReject && !guard.roles.empty()) {
    return fail(context, kExitUsage,
                "--allow-role needs --mode require, the only mode that refuses DDL without a token");
  }
  for (const std::string& role : guard.roles) {
    if (role.empty() || role.find(',') != std::string::npos) {
      return fail(
          context, kExitUsage,
          "\"" + legible(role) + "\" is not valid for --allow-role: a role name must not be empty or contain a comma");
    }
  }
  const auto script = target.ddl_guard_script(guard);
  if (!script) return fail(context, kExitDatabase, script.error().message);
  if (args.print_only) {
    const std::string sql = "begin;\n" + *script + "commit;";
    print_result(s, {{"sql", sql}}, sql);
    return kExitOk;
  }
  if (auto prepared = target.prepare(); !prepared) return fail(context, kExitDatabase, prepared.error().message);
  if (auto done = target.install_ddl_guard(guard, actor_of(s), s.reason); !done) {
    return fail(context, kExitDatabase, done.error().message);
  }
  return show(context, target);
}

int remove(const Context& context, applier::Target& target) {
  const auto removed = target.remove_ddl_guard(actor_of(context.settings), context.settings.reason);
  if (!removed) return fail(context, kExitDatabase, removed.error().message);
  print_result(context.settings, {{"removed", *removed}},
               target.describe() + (*removed ? ": removed the DDL guard" : ": no DDL guard to remove"));
  return kExitOk;
}

}  // namespace

int run_command(const Context& context, const GuardArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.database, "--database", "postgresql://postgres@db/orders")) return code;
  auto target = applier::open_target(s.database, target_options(context));
  if (!target) return fail(context, kExitDatabase, target.error().message);
  if (s.subcommand == "install") return install(context, args, **target);
  if (s.subcommand == "remove") return remove(context, **target);
  return show(context, **target);
}

}  // namespace syzygy::cli
