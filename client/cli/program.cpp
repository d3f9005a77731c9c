#include "client/cli/program.h"

#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <new>
#include <set>

#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "migration/sql/postgres/postgres_parser.h"

namespace syzygy::cli {
namespace {

bool changes_nothing = true;  // see only_shows()

int unexpected_exit_code() { return changes_nothing ? kExitUsage : kExitIndeterminate; }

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
  if (migration::is_in_postgres_parser()) ::_exit(out_of_memory());
}

// Whether the command's only effect is its output.
bool only_shows(const Invocation& invocation) {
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

bool shown() { return std::fflush(stdout) == 0 && std::ferror(stdout) == 0; }

// The exit code after a failed write to standard output. A command with other effects keeps `code`, which reports them.
int not_shown(int code, bool only_shows) {
  if (code != kExitOk && code != kExitFindings) return code;
  pollfd reader{STDOUT_FILENO, 0, 0};
  const bool left = ::poll(&reader, 1, 0) == 1 && (reader.revents & POLLERR) != 0;  // as after `| head -1`
  if (left) return only_shows ? kExitSignalBase + SIGPIPE : code;
  std::fprintf(stderr, "syzygy: could not write to standard output: %s\n",
               only_shows ? "the output is missing or incomplete" : "the command itself succeeded");
  return only_shows ? kExitUsage : code;
}

int run(const Program& program, int argc, char** argv) {
  bool json = false;
  try {
    auto parsed = parse_command_line(
        argc, argv, [](const std::string& name) -> const char* { return std::getenv(name.c_str()); },
        program.libpq_version);
    if (const Ends* ends = std::get_if<Ends>(&parsed)) {
      std::fputs(ends->text.c_str(), ends->code == 0 ? stdout : stderr);
      if (ends->json) print_error_json(ends->code, workflow::plain_error(ends->text));
      return shown() ? ends->code : not_shown(ends->code, changes_nothing);
    }
    auto& invocation = std::get<Invocation>(parsed);
    changes_nothing = only_shows(invocation);
    json = invocation.settings.output == "json";
    const int code = program.run(invocation);
    return shown() ? code : not_shown(code, changes_nothing);
  } catch (const std::bad_alloc&) {
    if (json) print_error_json(unexpected_exit_code(), workflow::plain_error("out of memory"));
    return out_of_memory();
  } catch (const std::exception& error) {
    if (std::ferror(stdout) != 0) return not_shown(kExitOk, changes_nothing);  // fmt::print() throws on a write error
    std::fprintf(stderr, "syzygy: internal error (%s); the command was stopped. Please report this message as a bug.\n",
                 error.what());
    if (json)
      print_error_json(unexpected_exit_code(), workflow::plain_error(std::string("internal error: ") + error.what()));
    return unexpected_exit_code();
  }
}

}  // namespace

int run_program(const Program& program, int argc, char** argv) {
  std::atexit(on_exit_in_parser);
  return end(run(program, argc, argv));
}

}  // namespace syzygy::cli
