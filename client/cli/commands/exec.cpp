// syzygy exec: checks the flags and the DDL guard, runs the command in a round, and prints the result.
#include "workflow/run/exec.h"

#include <fmt/format.h>

#include <limits>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "workflow/pending/migrations.h"

namespace syzygy::cli {
namespace {

// Explains why the target's DDL guard does not satisfy --mode, or returns an empty string if it does.
std::string guard_problem(const ExecArgs& args, applier::Target& target) {
  const auto fencing = target.fencing();
  if (!fencing) return fencing.error().message;
  const auto guard = target.ddl_guard();
  if (!guard) return guard.error().message;
  const std::string install = "; as a superuser, run: syzygy guard install --mode " + args.mode + " --database URL";
  if (guard->mode == db::DdlGuard::Mode::kNone)
    return target.describe() + " has no DDL guard, which --mode " + args.mode + " requires" + install;
  if (!guard->enabled) return "the DDL guard in " + target.describe() + " is disabled" + install;
  if (args.mode == "require" && guard->mode != db::DdlGuard::Mode::kRequire)
    return "the DDL guard in " + target.describe() + " allows DDL without a token" + install;
  if (!fencing->outside_transaction)
    return "a connection pooler is in front of " + target.describe() +
           ": it refuses or drops the session settings that carry the token, so --mode " + args.mode +
           " cannot work. Connect both --database and the command directly to the server";
  return "";
}

}  // namespace

int run_command(const Context& context, const ExecArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.target, "--target", "orders-prod")) return code;
  if (const int code = require_party(context)) return code;
  if (const int code = require(context, args.plan_hash, "--plan-hash", "build-1234")) return code;
  if (!check_name("plan hash", args.plan_hash)) {
    return fail(context, kExitUsage,
                fmt::format("--plan-hash is \"{}\", {} bytes; it must be 1 to {} bytes of printable UTF-8, such as a "
                            "build ID or a hash of the migrations",
                            printable(args.plan_hash), args.plan_hash.size(), kNameBytesMax));
  }
  if (s.pre_deploy && s.post_deploy)
    return fail(context, kExitUsage, "--pre-deploy and --post-deploy are mutually exclusive; pass only one");
  if (args.lock_timeout.count() > std::numeric_limits<std::int32_t>::max())
    return fail(context, kExitUsage, "--lock-timeout is longer than PostgreSQL allows; pass at most 24d");
  std::unique_ptr<applier::Target> target;
  if (!s.database.empty()) {
    auto opened = applier::open_target(s.database, target_options(context, workflow::Reach::kWithRetries));
    if (!opened) return fail(context, kExitDatabase, opened.error().message);
    target = std::move(*opened);
    if (auto prepared = target->prepare(); !prepared) return fail(context, kExitDatabase, prepared.error().message);
    if (args.mode != "settings") {
      if (const std::string lacks = guard_problem(args, *target); !lacks.empty())
        return fail(context, kExitDatabase, lacks);
    }
  } else if (args.mode != "settings") {
    return fail(context, kExitUsage, "--mode " + args.mode + " needs --database to check for the DDL guard");
  }
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  return finish(context, run_exec(context, args, client, std::move(target)));
}

}  // namespace syzygy::cli
