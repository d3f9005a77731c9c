// syzygy: the command line client that runs in each cluster's pipeline.
#include <signal.h>
#include <unistd.h>

#include <cstdlib>
#include <set>
#include <string>

#include "address/authorities.h"
#include "address/libpq_version.h"
#include "base/crash_report.h"
#include "base/standard_streams.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/progress_reporter.h"
#include "client/cli/output/terminal.h"
#include "client/cli/program.h"
#include "client/cli/reason.h"
#include "client/cli/run/process_exit.h"
#include "client/cli/run/signal_token.h"
#include "workflow/native_database.h"
#include "workflow/pending/migrations.h"

#ifdef SYZYGY_GRPC_LOGS_THROUGH_ABSEIL
#include <absl/log/globals.h>
#endif

namespace {

syzygy::StopSource* stop_source = nullptr;

extern "C" void on_signal(int signal) {
  syzygy::cli::end_if_signalled(signal);
  stop_source->request(signal);
}

void listen_to_signals() {
  struct sigaction action{};
  action.sa_handler = on_signal;
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction before{};
    ::sigaction(signal, nullptr, &before);
    if (signal == SIGHUP && before.sa_handler == SIG_IGN) continue;  // nohup
    ::sigaction(signal, &action, nullptr);
  }
  ::signal(SIGPIPE, SIG_IGN);
}

// A current gRPC logs every failed handshake through Abseil. The client's errors carry the same information.
void quiet_abseil() {
#ifdef SYZYGY_GRPC_LOGS_THROUGH_ABSEIL
  if (std::getenv("GRPC_VERBOSITY") == nullptr) absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal);
#endif
}

int columns() {
  const std::size_t width = syzygy::cli::terminal_columns(STDERR_FILENO);
  return width == 0 ? 80 : static_cast<int>(width);
}

// These commands start by reading files and planning. Both can be slow, and neither checks the StopSource.
bool begins_with_reading(const std::string& command) {
  static const std::set<std::string> kThese{"plan", "lint",       "check", "explain", "split",  "migrate",
                                            "wait", "can-deploy", "list",  "redo",    "abandon"};
  return kThese.contains(command);
}

int run(syzygy::cli::Invocation& invocation) {
  using namespace syzygy::cli;
  Settings& settings = invocation.settings;
  settings.url_placeholders = syzygy::workflow::placeholders_of_url(settings);
  static syzygy::StopSource stop;
  stop_source = &stop;
  end_on_signal(begins_with_reading(settings.command));
  listen_to_signals();
  ProgressReporter reporter(::isatty(STDERR_FILENO) == 1, columns());
  const SignalToken quit(stop);
  const syzygy::workflow::NativeDatabase database;
  const Context context{{settings, reporter, stop, quit.token(), database}, settings};
  const auto command = [&] {
    end_on_signal(begins_with_reading(settings.command));  // the question changes that
    return std::visit([&](const auto& args) { return run_command(context, args); }, invocation.arguments);
  };
  return conclude(context, asking_for_reason(settings, command));
}

}  // namespace

int main(int argc, char** argv) {
  syzygy::hold_standard_streams();
  syzygy::report_crashes("syzygy", "If it was applying migrations, `syzygy list` shows which of them are applied.");
  syzygy::address::point_openssl_at_system_authorities();
  quiet_abseil();
  return syzygy::cli::run_program({syzygy::address::libpq_version(), run}, argc, argv);
}
