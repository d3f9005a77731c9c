#include "migration/plan/suggestion.h"

#include <algorithm>

#include "base/name.h"
#include "base/shell.h"
#include "migration/plan/tenant_flag.h"

namespace syzygy::migration {
namespace {

bool concerns_one_tenant(const suggested::Command& command, const CommandFlags& flags,
                         const std::vector<std::string>& arguments) {
  using namespace suggested;
  const auto is_any = [&](std::initializer_list<Command> commands) {
    return std::ranges::count(commands, command.name, &Command::name) > 0;
  };
  const bool is_for_lead = flags.database.ends_with(std::string(kTenantFlag) + kLeadTenant);
  if (!is_for_lead) return !is_any({kAbandon, kGuardInstall, kMigrate, kRedo, kResolve});
  // Advice for the lead holds for every tenant, unless it depends on what the operator has seen in this schema.
  return is_any({kHistory, kHistoryMarkApplied, kHistoryRepair}) ||
         std::ranges::count(arguments, std::string("--at")) > 0;
}

}  // namespace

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
  add(suggested::kDatabase, "--database",
      concerns_one_tenant(command, flags, arguments) ? flags.database : for_all_tenants(flags.database));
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
