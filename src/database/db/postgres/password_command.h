// password_command.h - runs the user's command that prints a database password, such as a short-lived cloud token.
//
// Blocks the calling thread; any thread may call it. The command's output never appears in an error.
#pragma once

#include <cstddef>
#include <expected>
#include <stop_token>
#include <string>

#include "address/address.h"
#include "base/time.h"

namespace syzygy::db {

inline constexpr Duration kPasswordCommandMax{30'000};
inline constexpr std::size_t kPasswordBytesMax = 65'536;

// Runs `command` with /bin/sh, with `variables` added to the environment and our standard error. Returns the one line
// that it prints, or why there is none. Its process group is killed at either limit, or on `quit`.
std::expected<std::string, std::string> run_password_command(const std::string& command,
                                                             const address::Pairs& variables,
                                                             const std::stop_token& quit,
                                                             Duration limit = kPasswordCommandMax);

}  // namespace syzygy::db
