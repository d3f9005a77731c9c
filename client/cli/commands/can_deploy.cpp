// syzygy can-deploy: prints whether a release can run on the current schema.
#include <boost/json.hpp>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/result.h"
#include "workflow/release/deploy_check.h"
#include "workflow/release/strict_tools.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const CanDeployArgs& args) {
  const Settings& s = context.settings;
  if (args.release_given && args.directory_given) {
    return exit_with(
        kExitUsage,
        "--release cannot be combined with --dir or --database: pass --release to check a release that the "
        "daemon knows, or --dir to check a directory");
  }
  const bool by_name = !s.release.empty() && !args.directory_given;
  if (!by_name && s.dir.empty()) {
    return exit_with(kExitUsage, "nothing to check: pass --release NAME, or --dir with the release's migrations");
  }
  const auto connect = [&]() -> Attempt<std::shared_ptr<Client>> {
    SYZYGY_TRY(require(s.target, "--target", "orders-prod"));
    return open_client(context);
  };
  const auto answer =
      SYZYGY_TRY(by_name ? can_deploy_release(context, connect) : can_deploy_directory(context, connect));
  const int code = workflow::exit_code(answer.compatibility);
  const std::string caveat = code == kExitOk ? workflow::start_caveat(s) : "";
  const char* const verdict = code == kExitOk ? "safe: " : code == kExitPlan ? "not safe: " : "unknown: ";
  print_result(s,
               {{"target", s.target},
                {"release", by_name ? s.release : ""},
                {"safe", code == kExitOk},
                {"kind", v1::Compatibility::Kind_Name(answer.compatibility.kind())},
                {"step", answer.compatibility.step()},
                {"message", answer.message},
                {"rollback_condition", caveat}},
               sanitize_text(caveat.empty() ? verdict + answer.message : answer.message + ". " + caveat));
  return code;
}

}  // namespace syzygy::cli
