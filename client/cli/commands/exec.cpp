// syzygy exec: checks the flags, runs the command in a round, and prints the result.
#include "workflow/run/exec.h"

#include <fmt/format.h>

#include <limits>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"

namespace syzygy::cli {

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
  auto target = open_exec_target(context, args);
  if (!target) return fail(context, target.error());
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  return finish(context, run_exec(context, args, client, std::move(*target)));
}

}  // namespace syzygy::cli
