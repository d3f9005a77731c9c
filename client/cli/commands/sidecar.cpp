// syzygy sidecar: runs beside an application instance, and reports its release and its exit.
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/run/instance_reporter.h"
#include "client/cli/run/sidecar_machine.h"

namespace syzygy::cli {
namespace {

constexpr Duration kProcessPoll{500};  // polling interval for the application's process
// Outlasts a restart of the daemon, and leaves time for the warning before Kubernetes kills the pod at 30 s.
constexpr Duration kStoppedSidecarReportMax{20'000};
constexpr Duration kEndReportPause{500};

// The kubelet sets this variable in every container, and kills the container when the pod's grace period is over.
bool runs_under_kubelet() {
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");
  return host != nullptr && *host != '\0';
}

void exit_on_next_signal() {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) ::signal(signal, SIG_DFL);
}

class Sidecar {
 public:
  Sidecar(const Context& context, const SidecarArgs& args)
      : context_(context),
        args_(args),
        instance_(context, args.instance_file, args.start_within),
        pid_file_(args.pid_file, context.settings.target) {}

  Exit run() {
    SYZYGY_TRY(prepare());
    instance_.begin();
    while (!over()) {
      if (watches() && BootClock::now() >= check_at_ && !check_process()) break;
      instance_.step();
      if (instance_.is_admitted()) allow_start();
      rest();
    }
    if (!persists() && instance_.has_instance()) instance_.end(InstanceReporter::kFinalReportMax);
    if (persists()) instance_.end(kStoppedSidecarReportMax);  // also if the signal came during an earlier attempt
    if (persists() && runs_under_kubelet()) report_end_until_killed();
    return kExitOk;
  }

 private:
  [[nodiscard]] bool watches() const { return !args_.process.empty() || !args_.pid_file.empty(); }

  // Whether to wait out a restart of the daemon. An instance that no daemon has accepted blocks nothing.
  [[nodiscard]] bool persists() const { return context_.stop.signal() != 0 && instance_.was_reported(); }

  // The instance file disappears with the pod, so no later process could make this report.
  void report_end_until_killed() {
    if (!instance_.can_retry_end()) return;
    context_.reporter.info("retrying until the pod's grace period ends");
    exit_on_next_signal();
    while (instance_.can_retry_end()) {
      waker_.wait(plus(BootClock::now(), kEndReportPause), -1);
      instance_.end(InstanceReporter::kAttempt);
    }
  }

  Attempt<void> prepare() {
    SYZYGY_TRY(instance_.prepare());
    if (!args_.probe_file.empty()) {
      // Remove a stale file from an earlier start.
      const auto folder = std::filesystem::path(args_.probe_file).parent_path();
      if (::access(folder.empty() ? "." : folder.c_str(), W_OK) != 0 ||
          (::unlink(args_.probe_file.c_str()) != 0 && errno != ENOENT)) {
        return exit_with(kExitUsage, "--probe-file " + escape_controls(args_.probe_file) +
                                         " cannot be written; check that its directory exists and is writable");
      }
    }
    if (args_.probe_port != 0) {
      if (const auto taken = port_.take(args_.probe_port); !taken) return exit_with(taken.error());
    }
    return {};
  }

  // After a stop signal, keeps running until the application exits, so that the exit can be reported.
  bool over() {
    if (context_.stop.signal() == 0) return false;
    if (!watches() || !is_running()) return true;
    seen_ = true;
    if (!std::exchange(waiting_for_exit_, true)) {
      context_.reporter.info("waiting for the application to exit (send a second signal to stop immediately)");
      exit_on_next_signal();
    }
    return false;
  }

  void rest() {
    const BootTime until = watches() ? std::min(instance_.due(), check_at_) : instance_.due();
    waker_.wait(until, context_.stop.signal() == 0 ? context_.stop.fd() : -1);
  }

  bool is_running() { return args_.pid_file.empty() ? runs_by_name(args_.process) : pid_file_.is_running(); }

  // Returns whether the sidecar continues. The next process in a pid file may belong to another release.
  bool check_process() {
    check_at_ = plus(BootClock::now(), kProcessPoll);
    const bool runs = is_running();
    if (runs && !std::exchange(seen_, true) && !instance_.has_instance()) instance_.begin();
    if (runs || !seen_) return true;
    seen_ = false;
    context_.reporter.info("the application has exited");
    if (!args_.pid_file.empty() || context_.stop.signal() != 0) return false;
    instance_.end(InstanceReporter::kAttempt);
    return true;
  }

  void allow_start() {
    if (std::exchange(ready_, true)) return;
    context_.reporter.info(instance_.admission_text());
    if (args_.probe_port != 0) port_.open();
    if (args_.probe_file.empty()) return;
    const int file = ::open(args_.probe_file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (file < 0) {
      context_.reporter.warn("--probe-file " + escape_controls(args_.probe_file) +
                             " cannot be created: " + std::strerror(errno) +
                             "; the probe fails until you make its directory writable and restart the sidecar");
    } else {
      ::close(file);
    }
  }

  const Context& context_;
  const SidecarArgs& args_;
  InstanceReporter instance_;
  PidFileWatch pid_file_;
  bool seen_ = false;   // the application's process is running
  bool ready_ = false;  // the probes are open
  bool waiting_for_exit_ = false;
  BootTime check_at_{};
  Waker waker_;
  ProbePort port_;
};

}  // namespace

Exit run_command(const Context& context, const SidecarArgs& args) {
  SYZYGY_TRY(require_instance(context));
  if (!args.process.empty() && !args.pid_file.empty())
    return exit_with(kExitUsage, "--process and --pid-file are mutually exclusive; pass only one");
  return Sidecar(context, args).run();
}

}  // namespace syzygy::cli
