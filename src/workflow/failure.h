// failure.h - how a workflow ends without a result: the error, and the exit code that it has in this command.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "workflow/context.h"
#include "workflow/exit_codes.h"

namespace syzygy::workflow {

struct Failure {
  int exit_code = kExitUsage;
  Error error;  // without a message, there is nothing to show
};

template <class T>
using Attempt = std::expected<T, Failure>;

// Opens a client of the daemon. A workflow calls it only once it needs the daemon.
using Connect = std::function<Attempt<std::shared_ptr<Client>>()>;

// An error without a reason. The JSON output gives it the name of the exit code.
Error plain_error(std::string message);

std::unexpected<Failure> exit_with(int exit_code, Error error);
std::unexpected<Failure> exit_with(int exit_code, std::string message);
// For a failed call to the daemon. It completes the commands in the daemon's text.
std::unexpected<Failure> daemon_failure(const Config& config, Error error);
// For an error in a temporary database.
std::unexpected<Failure> replay_failure(const Context& context, Error error);

template <class T>
Attempt<T> or_exit(int exit_code, Result<T> result) {
  if (!result) return exit_with(exit_code, std::move(result).error());
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return *std::move(result);
  }
}

// The same with the plan_exit_code() of the error.
template <class T>
Attempt<T> or_exit(Result<T> result) {
  const int exit_code = result ? kExitOk : plan_exit_code(result.error());
  return or_exit(exit_code, std::move(result));
}

}  // namespace syzygy::workflow
