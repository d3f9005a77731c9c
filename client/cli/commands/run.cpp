// syzygy run: waits for a release's migrations, then runs one instance of the application and reports it until it ends.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/run/instance_reporter.h"
#include "client/cli/run/supervisor.h"
#include "workflow/pending/migrations.h"
#include "workflow/release/start_check.h"

namespace syzygy::cli {
namespace {

constexpr Duration kBriefFinalReportMax{1'500};
// Outlasts a restart of the daemon, and ends before docker stop kills the container at 10 s.
constexpr Duration kStoppedRunReportMax{8'000};

// nullopt without --dir.
Result<std::optional<std::vector<migration::Migration>>> read_release(const Context& context) {
  if (context.settings.dir.empty()) return std::nullopt;
  auto directory = read_migrations(context);
  if (directory) return std::move(*directory);
  directory.error().message += "\nIf this instance does not ship its migrations, pass --dir \"\".";
  return std::unexpected(directory.error());
}

// Returns once the application can be started, with a sentence that says why. Sets how long the report of its end may
// delay this process's exit.
Attempt<std::string> admit_instance(const Context& context, const RunArgs& args, InstanceReporter& instance,
                                    Duration& end_within) {
  auto directory = SYZYGY_TRY(from_plan(read_release(context)));
  workflow::StartCheck check(context, args, instance.client(), std::move(directory));
  // This comes first, because even a brief report of an old release restarts the hold.
  SYZYGY_TRY(check.await_migrations());
  instance.begin(check.unanswered_since());
  instance.hurry(check.patience());
  if (check.is_confirmed()) end_within = kBriefFinalReportMax;
  Waker waker;
  for (instance.step(); !instance.is_admitted(); instance.step()) {
    check.disconnect();
    waker.wait(instance.due(), context.stop.fd());
    if (const int signal = context.stop.signal()) return workflow::exit_on(signal);
  }
  SYZYGY_TRY(check.confirm(instance.was_reported()));
  return instance.admission_text(check.is_overridden());
}

std::string reload_warning(const std::string& signal, const std::string& release) {
  return "forwarded " + signal + ", and still reporting release " + escape_controls(release) +
         ". If the server loads another release on this signal, the release gate does not see that, and a drop can "
         "run under old code. To change the release, stop this process, and start a new syzygy run";
}

Exit run_instance(const Context& context, const RunArgs& args, InstanceReporter& instance, const std::string& admission,
                  bool& was_stopped) {
  Waker changed;
  Supervisor application(changed);
  // From here on, signals go to the application. One that came earlier is seen only by this check.
  if (const int signal = context.stop.signal()) return kExitSignalBase + signal;
  context.reporter.info(admission);
  if (const int code = application.start(args.command)) {
    return exit_with(
        code, "cannot run " + escape_controls(args.command.front()) +
                  (code == 127 ? ": not found; check the name and PATH" : "; check that it is an executable file"));
  }
  for (bool reported = false; application.state() != Supervisor::State::kEnded; changed.wait(instance.due())) {
    if (application.state() == Supervisor::State::kOnlyDescendants && !std::exchange(reported, true)) {
      context.reporter.info(application.code() == 0
                                ? "the command has exited; waiting for the processes that it started"
                                : "the command has exited with code " + std::to_string(application.code()) +
                                      "; stopping the processes that it started");
    }
    if (const char* signal = application.take_reload())
      context.reporter.warn(reload_warning(signal, context.settings.release));
    instance.step(&application.ended());
  }
  was_stopped = application.was_asked_to_stop();
  return application.code();
}

}  // namespace

Exit run_command(const Context& context, const RunArgs& args) {
  SYZYGY_TRY(require_instance(context));
  InstanceReporter instance(context, args.instance_file, args.start_within);
  SYZYGY_TRY(instance.prepare());
  Duration end_within = InstanceReporter::kFinalReportMax;
  const auto admitted = admit_instance(context, args, instance, end_within);
  bool was_stopped = false;
  // A failure is printed before the final report, which may take a while.
  const int code = conclude(context, admitted ? run_instance(context, args, instance, *admitted, was_stopped)
                                              : std::unexpected(admitted.error()));
  if (was_stopped || context.stop.signal() != 0) {
    // An instance that no daemon has accepted blocks nothing.
    end_within = instance.was_reported() ? kStoppedRunReportMax : std::min(end_within, kStoppedRunReportMax);
  }
  instance.end(end_within);
  return code;
}

}  // namespace syzygy::cli
