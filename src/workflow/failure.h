// failure.h - how a workflow ends without a result: the error, and the exit code that it has in this command.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "workflow/context.h"
#include "workflow/exit_codes.h"

namespace syzygy::workflow {

struct Failure {
  int exit_code = kExitUsage;
  Error error;
  bool is_silent = false;  // the exit code says it all
};

template <class T>
using Attempt = std::expected<T, Failure>;

// An error without a reason. The JSON output gives it the name of the exit code.
Error plain_error(std::string message);

std::unexpected<Failure> exit_with(int exit_code, Error error);
std::unexpected<Failure> exit_with(int exit_code, std::string message);
std::unexpected<Failure> exit_on(int signal);  // silently
// With the exit_code() of the error.
std::unexpected<Failure> exit_with(const Error& error);
// For an error in a temporary database.
std::unexpected<Failure> replay_failure(const Context& context, Error error);

// These give the error of a Result its exit code, for SYZYGY_TRY.
template <class T, class Fail>
Attempt<T> to_attempt(Result<T> result, Fail fail) {
  if (!result) return fail(std::move(result).error());
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return *std::move(result);
  }
}
template <class T>
Attempt<T> or_exit(int exit_code, Result<T> result) {
  return to_attempt(std::move(result), [&](const Error& error) { return exit_with(exit_code, error); });
}
template <class T>
Attempt<T> from_plan(Result<T> result) {
  return to_attempt(std::move(result), [](const Error& error) { return exit_with(plan_exit_code(error), error); });
}
template <class T>
Attempt<T> from_replay(const Context& context, Result<T> result) {
  return to_attempt(std::move(result), [&](const Error& error) { return replay_failure(context, error); });
}

// For the commands whose JSON output has only the message of this error.
template <class T>
Result<T> without_reason(Result<T> result) {
  if (!result) result.error() = plain_error(std::move(result.error().message));
  return result;
}

}  // namespace syzygy::workflow
