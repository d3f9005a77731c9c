// context.h - what every command is given, and the checks and failures that commands share.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/cli/config/settings.h"
#include "workflow/failure.h"

namespace syzygy::cli {

using enum workflow::ExitCode;

struct Context : workflow::Context {
  const Settings& settings;  // the same object as `config`

  [[nodiscard]] Context with(const Settings& other) const { return {workflow::Context::with(other), other}; }
};

struct OpenedClient {
  std::shared_ptr<Client> client;  // null after a failure, which has been printed
  int code = kExitOk;
};
OpenedClient open_client(const Context& context);
workflow::Connect connector(const Context& context);  // prints nothing

// Every target that the daemon lists, in order.
Result<std::vector<v1::TargetSummary>> known_targets(const Context& context, Client& client, bool with_archived);

// An older daemon ignores the fields that it does not know, and then rejects the request as empty. Replaces that error
// with advice to upgrade for `feature`, and returns any other unchanged.
Error explain_old_daemon(Error error, const std::string& feature);

// Each prints an error and returns the exit code. The first is for a failed call to the daemon, and completes the
// commands in the daemon's text. The others print the message unchanged. With --output json they also print the error
// on standard output (output/result.h), so a command calls at most one of them.
int fail(const Context& context, const Error& error);
int fail(const Context& context, const workflow::Failure& failure);
int fail_locally(const Context& context, const Error& error);
int fail_to_plan(const Context& context, const Error& error);  // see plan_exit_code()
int fail_replay(const Context& context, Error error);          // in a temporary database
int fail(const Context& context, int code, const Error& error);
int fail(const Context& context, int code, const std::string& message);

// Lists the ways to give a required setting.
std::unexpected<workflow::Failure> missing_setting(const std::string& flag, const std::string& example);
// Returns 0 if `value` is set. Otherwise prints that failure and returns kExitUsage.
int require(const Context& context, const std::string& value, const std::string& flag, const std::string& example);
// The same for --party. Where `regions` is set, the name must also be one of them or of --expect.
int require_party(const Context& context);
// The same for --dir and --database, in a command that reads DATABASE_URL.
int require_project(const Context& context);
int require_directory(const Context& context);

}  // namespace syzygy::cli
