#include "workflow/failure.h"

#include "base/escaping.h"

namespace syzygy::workflow {

Error plain_error(std::string message) { return {ErrorCode::kInternal, "", std::move(message), {}, std::nullopt}; }

std::unexpected<Failure> exit_with(int exit_code, Error error) {
  return std::unexpected(Failure{exit_code, std::move(error)});
}

std::unexpected<Failure> exit_with(int exit_code, std::string message) {
  return exit_with(exit_code, plain_error(std::move(message)));
}

std::unexpected<Failure> exit_with(const Error& error) { return exit_with(exit_code(error), error); }

std::unexpected<Failure> exit_on(int signal) { return std::unexpected(Failure{kExitSignalBase + signal, {}, true}); }

std::unexpected<Failure> replay_failure(const Context& context, Error error) {
  if (const int signal = context.stop.signal()) {
    return exit_with(kExitSignalBase + signal, "interrupted by a signal; nothing was changed");
  }
  error.message = sanitize_text(error.message);  // it quotes the server
  const bool is_setup = error.reason.starts_with("SCRATCH_") || error.reason == "SCHEMA_FILE_INVALID" ||
                        error.reason == "SCHEMA_UNREADABLE";
  return exit_with(is_setup ? kExitUsage : plan_exit_code(error), error);
}

}  // namespace syzygy::workflow
