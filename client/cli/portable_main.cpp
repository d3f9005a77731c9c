// The portable syzygy: the commands that work on files, without the code that connects. It is built as WebAssembly.
#include <unistd.h>

#include <chrono>
#include <concepts>
#include <variant>

#include "client/cli/commands/commands.h"
#include "client/cli/output/container.h"
#include "client/cli/output/progress_reporter.h"
#include "client/cli/program.h"
#include "client/cli/reason.h"
#include "workflow/no_database.h"

namespace syzygy::cli {
namespace {

template <class Args, class... Commands>
concept OneOf = (std::same_as<Args, Commands> || ...);

BootTime steady_now() {
  return BootTime(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

int run_on_files(Invocation& invocation, const workflow::NoDatabase& database) {
  constexpr int kColumns = 80;  // only a run that waits draws a status line
  Settings& settings = invocation.settings;
  ProgressReporter reporter(::isatty(STDERR_FILENO) == 1, kColumns, steady_now);
  const Context context{{settings, reporter, StopSource::never(), {}, database}, settings};
  const auto run = [&]<class Args>(const Args& args) -> Exit {
    if constexpr (OneOf<Args, InitArgs, NewArgs, CheckArgs, LintArgs, SplitArgs, PlanArgs, ExplainArgs, WithdrawArgs>) {
      return run_command(context, args);
    } else {
      return exit_with(kExitUsage, database.refusal(settings.command, "a database or the daemon").error());
    }
  };
  return conclude(context, asking_for_reason(settings, [&] { return std::visit(run, invocation.arguments); }));
}

}  // namespace
}  // namespace syzygy::cli

int main(int argc, char** argv) {
  using namespace syzygy::cli;
  const auto run = [&](Invocation& invocation) {
    return run_on_files(invocation, syzygy::workflow::NoDatabase(container_advice(this_call(argc, argv))));
  };
  return run_program({"none", run}, argc, argv);
}
