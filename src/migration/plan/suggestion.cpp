#include "migration/plan/suggestion.h"

#include <algorithm>

#include "base/name.h"
#include "base/shell.h"

namespace syzygy::migration {

std::string suggest(const suggested::Command& command, const CommandFlags& flags,
                    const std::vector<std::string>& arguments) {
  std::string text = "syzygy " + std::string(command.name);
  for (const std::string& argument : arguments) text += " " + shell_argument(argument);
  return text + missing_flags(command, flags, arguments);
}

std::string missing_flags(const suggested::Command& command, const CommandFlags& flags,
                          const std::vector<std::string>& arguments) {
  std::string text;
  const auto add = [&](suggested::Group group, std::string_view first_flag, const std::string& rendered) {
    const bool given = std::ranges::any_of(arguments, [&](const std::string& one) { return one == first_flag; });
    if ((command.groups & group) != 0 && !given) text += rendered;
  };
  add(suggested::kTarget, "--target", flags.target);
  add(suggested::kRound, "--party", flags.round);
  add(suggested::kDatabase, "--database", flags.database);
  add(suggested::kDirectory, "--dir", flags.directory);
  add(suggested::kDaemon, "--daemon", flags.daemon);
  add(suggested::kCredentials, "--token-file", flags.credentials);
  add(suggested::kReason, "--reason", flags.reason);
  return text;
}

std::string shell_argument(const std::string& argument) {
  return argument == "..." ? "\"...\"" : for_shell(escape_controls(argument));
}

}  // namespace syzygy::migration
