// commands.h - one function per command, which takes its options, prints its output and returns the exit code.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "client/cli/config/arguments.h"
#include "client/cli/config/settings.h"
#include "client/cli/output/progress_reporter.h"
#include "client/cpp/client.h"
#include "client/cpp/stop.h"

namespace syzygy::cli {

struct Context {
  const Settings& settings;
  ProgressReporter& reporter;
  const StopSource& stop;
  std::stop_token quit;  // triggered by `stop`
};

// One overload per command, each in the file of that name; sever, leave and resolve are in operator.cpp.
int run_command(const Context& context, const MigrateArgs& args);
int run_command(const Context& context, const ExecArgs& args);
int run_command(const Context& context, const WaitArgs& args);
int run_command(const Context& context, const CanDeployArgs& args);
int run_command(const Context& context, const VoteArgs& args);
int run_command(const Context& context, const PresenceArgs& args);
int run_command(const Context& context, const SidecarArgs& args);
int run_command(const Context& context, const RunArgs& args);
int run_command(const Context& context, const StatusArgs& args);
int run_command(const Context& context, const TargetArgs& args);
int run_command(const Context& context, const HistoryArgs& args);
int run_command(const Context& context, const GuardArgs& args);
int run_command(const Context& context, const WorkloadArgs& args);
int run_command(const Context& context, const SeverArgs& args);
int run_command(const Context& context, const LeaveArgs& args);
int run_command(const Context& context, const ResolveArgs& args);
int run_command(const Context& context, const InitArgs& args);
int run_command(const Context& context, const NewArgs& args);
int run_command(const Context& context, const ListArgs& args);
int run_command(const Context& context, const RedoArgs& args);
int run_command(const Context& given, const AbandonArgs& args);
int run_command(const Context& context, const CaptureArgs& args);
int run_command(const Context& context, const WithdrawArgs& args);
int run_command(const Context& context, const LintArgs& args);
int run_command(const Context& context, const SplitArgs& args);
int run_command(const Context& context, const PlanArgs& args);
int run_command(const Context& context, const CheckArgs& args);
int run_command(const Context& context, const VerifyArgs& args);
int run_command(const Context& context, const SchemaArgs& args);
int run_command(const Context& context, const DriftArgs& args);
int run_command(const Context& context, const ExplainArgs& args);
int run_command(const Context& context, const DoctorArgs& args);
int run_command(const Context& context, const AuditArgs& args);
int run_command(const Context& context, const BackfillArgs& args);

int run_mark_applied(const Context& context, const HistoryArgs& args);  // history mark-applied

// Opens a client for the daemon. On failure, prints the error, sets `code` and returns nullptr.
std::shared_ptr<Client> open_client(const Context& context, int& code);

// Every target that the daemon lists, in order.
Result<std::vector<v1::TargetSummary>> known_targets(const Context& context, Client& client, bool with_archived);

// An older daemon ignores the fields that it does not know, and then rejects the request as empty. Replaces that error
// with advice to upgrade for `feature`, and returns any other unchanged.
Error explain_old_daemon(Error error, const std::string& feature);

// Each prints an error and returns the exit code. The first is for a failed call to the daemon, and completes the
// commands in the daemon's text. The others print the message unchanged. With --output json they also print the error
// on standard output (output/result.h), so a command calls at most one of them.
int fail(const Context& context, const Error& error);
int fail_locally(const Context& context, const Error& error);
int fail(const Context& context, int code, const Error& error);
int fail(const Context& context, int code, const std::string& message);

// Returns 0 if `value` is set. Otherwise prints the ways to set it and returns kExitUsage.
int require(const Context& context, const std::string& value, const std::string& flag, const std::string& example);
// The same for --party. Where `regions` is set, the name must also be one of them or of --expect.
int require_party(const Context& context);
// The same for --dir and --database, in a command that reads DATABASE_URL.
int require_project(const Context& context);
int require_directory(const Context& context);

// The name recorded for an action: --actor, else user@host.
std::string actor_of(const Settings& settings);

}  // namespace syzygy::cli
