// command_line.h - from argv, the environment and syzygy.toml to the command and its options.
#pragma once

#include <functional>
#include <string>
#include <variant>

#include "client/cli/config/arguments.h"
#include "client/cli/config/settings.h"

namespace syzygy::cli {

struct Invocation {
  Settings settings;
  Arguments arguments;
};

// The process ends now: help or version (code 0, on standard output), or a usage error (code 2, on standard error).
struct Ends {
  int code = 0;
  std::string text;
};

// `environment` answers for a variable's name, or nullptr. An error names the flag, variable or key that is wrong.
std::variant<Invocation, Ends> parse_command_line(int argc, const char* const* argv,
                                                  const std::function<const char*(const std::string&)>& environment);

}  // namespace syzygy::cli
