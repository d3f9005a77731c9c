// syzygy: the command line client that runs in each cluster's pipeline.
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <set>
#include <string>

#include "base/crash_report.h"
#include "base/standard_streams.h"
#include "client/cli/commands/commands.h"
#include "client/cli/config/command_line.h"
#include "client/cli/output/progress_reporter.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "client/cli/run/signal_token.h"
#include "migration/sql/postgres_parser.h"

namespace {

syzygy::StopSource* stop_source = nullptr;
bool changes_nothing = true;  // see only_shows()

int unexpected_exit_code() { return changes_nothing ? syzygy::cli::kExitUsage : syzygy::cli::kExitIndeterminate; }

// Reports it without allocating, and returns the exit code.
int out_of_memory() {
  std::fputs(
      changes_nothing
          ? "syzygy: out of memory; nothing was applied. Raise this process's memory limit and rerun the command.\n"
          : "syzygy: out of memory; the command was stopped. Raise this process's memory limit and rerun it.\n",
      stderr);
  return unexpected_exit_code();
}

// The parser would exit with 1, which means that a check has findings.
extern "C" void on_exit_in_parser() {
  if (syzygy::migration::is_in_postgres_parser()) ::_exit(out_of_memory());
}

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

int columns() {
  winsize size{};
  return ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 80;
}

// Whether the command's only effect is its output.
bool only_shows(const syzygy::cli::Invocation& invocation) {
  using namespace syzygy::cli;
  const Settings& s = invocation.settings;
  static const std::set<std::string> kAlways{"status", "audit", "doctor",     "lint", "explain", "split",
                                             "plan",   "check", "can-deploy", "list", "verify",  "drift"};
  if (const auto* args = std::get_if<MigrateArgs>(&invocation.arguments)) return args->plan_only;
  if (const auto* args = std::get_if<GuardArgs>(&invocation.arguments)) return s.subcommand.empty() || args->print_only;
  if (const auto* args = std::get_if<SchemaArgs>(&invocation.arguments)) return !args->write;
  if (s.command == "history") return s.subcommand.empty();
  if (s.command == "presence") return s.subcommand.empty() || s.subcommand == "list";
  if (s.command == "workload") return true;
  if (s.command == "backfill") return s.subcommand == "status";
  if (s.command == "target") return s.subcommand == "list";
  return kAlways.contains(s.command);
}

// These commands start by reading files and planning. Both can be slow, and neither checks the StopSource.
bool begins_with_reading(const std::string& command) {
  static const std::set<std::string> kThese{"plan", "lint",       "check", "explain", "split",  "migrate",
                                            "wait", "can-deploy", "list",  "redo",    "abandon"};
  return kThese.contains(command);
}

bool shown() { return std::fflush(stdout) == 0 && std::ferror(stdout) == 0; }

// The exit code after a failed write to standard output. A command with other effects keeps `code`, which reports them.
int not_shown(int code, bool only_shows) {
  using namespace syzygy::cli;
  if (code != kExitOk && code != kExitFindings) return code;
  pollfd reader{STDOUT_FILENO, 0, 0};
  const bool left = ::poll(&reader, 1, 0) == 1 && (reader.revents & POLLERR) != 0;  // as after `| head -1`
  if (left) return only_shows ? kExitSignalBase + SIGPIPE : code;
  std::fprintf(stderr, "syzygy: could not write to standard output: %s\n",
               only_shows ? "the output is missing or incomplete" : "the command itself succeeded");
  return only_shows ? kExitUsage : code;
}

int run(int argc, char** argv) {
  using namespace syzygy::cli;
  bool json = false;
  try {
    auto parsed = parse_command_line(argc, argv,
                                     [](const std::string& name) -> const char* { return std::getenv(name.c_str()); });
    if (const Ends* ends = std::get_if<Ends>(&parsed)) {
      std::fputs(ends->text.c_str(), ends->code == 0 ? stdout : stderr);
      if (ends->json) print_error_json(ends->code, syzygy::workflow::plain_error(ends->text));
      return shown() ? ends->code : not_shown(ends->code, changes_nothing);
    }
    const auto& invocation = std::get<Invocation>(parsed);
    changes_nothing = only_shows(invocation);
    json = invocation.settings.output == "json";
    static syzygy::StopSource stop;
    stop_source = &stop;
    end_on_signal(begins_with_reading(invocation.settings.command));
    listen_to_signals();
    ProgressReporter reporter(::isatty(STDERR_FILENO) == 1, columns());
    const SignalToken quit(stop);
    const Context context{{invocation.settings, reporter, stop, quit.token()}, invocation.settings};
    const int code = conclude(
        context, std::visit([&](const auto& args) { return run_command(context, args); }, invocation.arguments));
    return shown() ? code : not_shown(code, changes_nothing);
  } catch (const std::bad_alloc&) {
    if (json) print_error_json(unexpected_exit_code(), syzygy::workflow::plain_error("out of memory"));
    return out_of_memory();
  } catch (const std::exception& error) {
    if (std::ferror(stdout) != 0) return not_shown(kExitOk, changes_nothing);  // fmt::print() throws on a write error
    std::fprintf(stderr, "syzygy: internal error (%s); the command was stopped. Please report this message as a bug.\n",
                 error.what());
    if (json)
      print_error_json(unexpected_exit_code(),
                       syzygy::workflow::plain_error(std::string("internal error: ") + error.what()));
    return unexpected_exit_code();
  }
}

}  // namespace

int main(int argc, char** argv) {
  syzygy::hold_standard_streams();
  syzygy::report_crashes("syzygy", "If it was applying migrations, `syzygy list` shows which of them are applied.");
  std::atexit(on_exit_in_parser);
  return syzygy::cli::end(run(argc, argv));
}
