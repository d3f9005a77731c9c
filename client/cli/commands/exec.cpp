// syzygy exec: checks the flags, runs the command in a round, and prints the result.
#include "workflow/run/exec.h"

#include <fmt/format.h>

#include <limits>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/run_result.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const ExecArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.target, "--target", "orders-prod"));
  SYZYGY_TRY(require_party(context));
  SYZYGY_TRY(require(args.plan_hash, "--plan-hash", "build-1234"));
  if (!check_name("plan hash", args.plan_hash)) {
    return exit_with(
        kExitUsage,
        fmt::format("--plan-hash is \"{}\", {} bytes; it must be 1 to {} bytes of printable UTF-8, such as a "
                    "build ID or a hash of the migrations",
                    ascii_excerpt(args.plan_hash), args.plan_hash.size(), kNameBytesMax));
  }
  if (s.pre_deploy && s.post_deploy)
    return exit_with(kExitUsage, "--pre-deploy and --post-deploy are mutually exclusive; pass only one");
  if (args.lock_timeout.count() > std::numeric_limits<std::int32_t>::max())
    return exit_with(kExitUsage, "--lock-timeout is longer than PostgreSQL allows; pass at most 24d");
  auto target = SYZYGY_TRY(open_exec_target(context, args));
  const auto client = SYZYGY_TRY(open_client(context));
  return finish(context, run_exec(context, args, client, std::move(target)));
}

}  // namespace syzygy::cli
