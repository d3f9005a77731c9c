#include "client/cli/reason.h"

#include <unistd.h>

#include <iostream>

#include "base/text.h"
#include "client/cli/output/question.h"
#include "client/cli/run/process_exit.h"

namespace syzygy::cli {
namespace {

constexpr char kReasonMissing[] = "REASON_MISSING";

}  // namespace

Attempt<void> require_reason(const Settings& settings, const std::string& example) {
  if (!trim(settings.reason).empty()) return {};
  Error error = workflow::plain_error(
      "--reason is required, because this action is recorded. Rerun this command with your reason, for example: "
      "--reason \"" +
      example + "\"");
  error.reason = kReasonMissing;
  return exit_with(kExitUsage, std::move(error));
}

Exit asking_for_reason(Settings& settings, const std::function<Exit()>& command) {
  Exit exit = command();
  if (exit || exit.error().error.reason != kReasonMissing) return exit;
  exit.error().error.reason.clear();  // the JSON output names it like every other usage error
  if (settings.output == "json" || ::isatty(STDIN_FILENO) != 1 || ::isatty(STDERR_FILENO) != 1) return exit;
  end_on_signal(true);
  settings.reason = typed_line("Reason to record (or Enter to cancel): ", std::cin, std::cerr);
  return trim(settings.reason, ".").empty() ? exit : command();
}

}  // namespace syzygy::cli
