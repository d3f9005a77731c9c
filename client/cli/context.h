// context.h - what every command is given, and the checks and failures that commands share.
#pragma once

#include <string>

#include "client/cli/config/settings.h"
#include "workflow/failure.h"

namespace syzygy::cli {

using enum workflow::ExitCode;
using workflow::Attempt;
using workflow::exit_with;
using workflow::from_plan;
using workflow::or_exit;
using workflow::without_reason;

// The exit code of a command that has printed its result, or a failure that is not printed yet.
using Exit = Attempt<int>;

struct Context : workflow::Context {
  const Settings& settings;  // the same object as `config`

  [[nodiscard]] Context with(const Settings& other) const { return {workflow::Context::with(other), other}; }
};

// Prints a failure, with --output json also on standard output (output/result.h). Returns the exit code.
int conclude(const Context& context, const Exit& exit);

// Fails, with the ways to set it, if `value` is empty.
Attempt<void> require(const std::string& value, const std::string& flag, const std::string& example);
// The same for --dir and --database, in a command that reads DATABASE_URL.
Attempt<void> require_project(const Context& context);
Attempt<void> require_directory(const Context& context);

}  // namespace syzygy::cli
