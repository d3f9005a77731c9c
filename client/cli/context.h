// context.h - what every command is given, and the checks and failures that commands share.
#pragma once

#include <memory>
#include <string>
#include <vector>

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

Attempt<std::shared_ptr<Client>> open_client(const Context& context);
inline workflow::Connect connector(const Context& context) {
  return [&context] { return open_client(context); };
}

// Every target that the daemon lists, in order.
Result<std::vector<v1::TargetSummary>> known_targets(const Context& context, Client& client, bool with_archived);

// An older daemon ignores the fields that it does not know, and then rejects the request as empty. Replaces that error
// with advice to upgrade for `feature`, and returns any other unchanged.
Error explain_old_daemon(Error error, const std::string& feature);

// Fails, with the ways to set it, if `value` is empty.
Attempt<void> require(const std::string& value, const std::string& flag, const std::string& example);
// The same for --party. Where `regions` is set, the name must also be one of them or of --expect.
Attempt<void> require_party(const Context& context);
// The same for --dir and --database, in a command that reads DATABASE_URL.
Attempt<void> require_project(const Context& context);
Attempt<void> require_directory(const Context& context);

}  // namespace syzygy::cli
