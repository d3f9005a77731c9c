// command_line.h - parses argv, the environment and syzygy.toml into a command and its options.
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

// The process should print `text` and exit: help or version (code 0, standard output), or a usage error (code 2,
// standard error).
struct Ends {
  int code = 0;
  std::string text;
  bool json = false;  // a usage error with --output json
};

// `environment` returns a variable's value, or nullptr. An error names the offending flag, variable or key.
// `libpq_version` is for --version.
std::variant<Invocation, Ends> parse_command_line(int argc, const char* const* argv,
                                                  const std::function<const char*(const std::string&)>& environment,
                                                  const std::string& libpq_version = "none");

}  // namespace syzygy::cli
