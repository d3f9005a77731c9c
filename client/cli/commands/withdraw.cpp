// syzygy withdraw: amends merged migrations, and prints what it has written.
#include <boost/json.hpp>

#include "base/escaping.h"
#include "capture/rails.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/reason.h"
#include "workflow/edit/withdraw.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const WithdrawArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require_directory(context));
  SYZYGY_TRY(require_reason(s, "the mobile app still reads fax"));
  if (sanitize_line(s.reason) != s.reason) {
    return exit_with(kExitUsage, R"(--reason is required, as one line: --reason "the mobile app still reads fax")");
  }
  const auto done = SYZYGY_TRY(withdraw_migrations(context, args));
  const char* verb = args.corrected ? "corrected" : "withdrawn";
  std::string text;
  for (const std::string& id : done.ids) text += sanitize_line(id) + " is " + verb + "\n";
  boost::json::array paths;
  for (const std::string& path : done.written) {
    paths.emplace_back(sanitize_line(path));
    text += "  wrote " + sanitize_line(path) + "\n";
  }
  for (const std::string& command : done.split_commands) text += "  to write its steps again, run: " + command + "\n";
  for (const std::string& path : done.removed_steps) {
    text +=
        "  removed " + sanitize_line(path) + "; where its steps have begun, migrate will say how to take them back\n";
  }
  if (capture::is_rails(s.tool) && capture::has_initializer(s.tool))
    text += std::string("  to update ") + capture::kColumnListFile + ", run: syzygy capture\n";
  print_result(s, {{verb, boost::json::value_from(done.ids)}, {"written", paths}},
               text + "next: commit and deploy this. Until then, the earlier text can still run");
  return kExitOk;
}

}  // namespace syzygy::cli
