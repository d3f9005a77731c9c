#include "db/postgres/password_command.h"

#include <fmt/format.h>

#include <utility>

#include "base/process.h"

namespace syzygy::db {
namespace {

// Empty if the command has succeeded.
std::string command_failure(const CapturedOutput& output, Duration limit) {
  switch (output.end) {
    case CapturedOutput::End::kExited:
      return output.code == 0 ? "" : fmt::format("exited with status {}", output.code);
    case CapturedOutput::End::kSignalled:
      return fmt::format("was killed by signal {}", output.code);
    case CapturedOutput::End::kTooLong:
      return fmt::format("printed more than {} bytes", kPasswordBytesMax);
    case CapturedOutput::End::kTimedOut:
      return fmt::format("did not finish within {} s", (limit.count() + 999) / 1'000);
    case CapturedOutput::End::kStopped:
      return "was interrupted";
  }
  std::unreachable();
}

}  // namespace

std::expected<std::string, std::string> run_password_command(const std::string& command,
                                                             const address::Pairs& variables,
                                                             const std::stop_token& quit, Duration limit) {
  // Without a terminal a prompt fails at once. It could otherwise appear while locks are held.
  auto output = capture_output({"/bin/sh", "-c", command},
                               {.environment = variables, .isolation = ProcessIsolation::kSession, .null_input = true},
                               {.bytes = kPasswordBytesMax, .time = limit, .stop = quit});
  if (!output) return std::unexpected("could not be run with /bin/sh: " + output.error().message());
  if (std::string why = command_failure(*output, limit); !why.empty()) return std::unexpected(std::move(why));
  std::string& password = output->text;
  password.erase(password.find_last_not_of("\r\n") + 1);
  if (password.empty()) return std::unexpected("printed nothing");
  if (password.contains('\n') || password.contains('\0')) return std::unexpected("printed more than one line of text");
  return std::move(password);
}

}  // namespace syzygy::db
