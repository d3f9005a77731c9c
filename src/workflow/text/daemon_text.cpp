#include "workflow/text/daemon_text.h"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <string_view>
#include <vector>

#include "migration/plan/suggestion.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

struct KnownCommand {
  migration::suggested::Command command;
  bool takes_id = false;
};

constexpr unsigned kGateChange =
    migration::suggested::kTarget | migration::suggested::kDaemon | migration::suggested::kReason;

// The first match wins, so "history adopt" must precede "history".
constexpr KnownCommand kKnownCommands[] = {
    {migration::suggested::kHistoryAdopt},
    {migration::suggested::kHistoryAccept, true},
    {migration::suggested::kHistoryRepair, true},
    {migration::suggested::kGuardInstall},
    {migration::suggested::kHistory},
    {migration::suggested::kResolve},
    {migration::suggested::kStatus},
    {{"presence confirm-gone", kGateChange}, true},
    {{"presence forget", kGateChange}, true},
    {{"presence exempt", kGateChange}, true},
    {{"presence compatible", kGateChange}, true},
    {{"presence gate", kGateChange}},
    {migration::suggested::kPresence},
    {migration::suggested::kTargetList},
    {{"target rebind", migration::suggested::kDaemon}, true},
    {migration::suggested::kMigrate},
};

// Finds the end of the arguments that follow a command's name: flags, their values, and an id if it takes one.
std::size_t end_of_arguments(std::string_view text, std::size_t at, bool takes_id) {
  static constexpr std::string_view kAlone[] = {
      "--print",       "--pre-deploy",  "--post-deploy",    "--tls",    "--attest-stopped", "--attest-database-gone",
      "--break-glass", "--ignore-gate", "--insecure-token", "--open",   "--unreported",     "--end",
      "--vote",        "--close",       "--pause",          "--resume", "--always",         "--all",
      "--new-name"};
  bool wants_value = false;
  while (at < text.size() && text[at] == ' ') {
    std::size_t end = at + 1;
    for (char quote = '\0'; end < text.size(); ++end) {
      const char c = text[end];
      if (quote != '\0' ? c == quote : c == '"' || c == '\'') {
        quote = quote != '\0' ? '\0' : c;
      } else if (quote == '\0' && std::string_view(" \n;,)`").contains(c)) {
        break;
      }
    }
    std::string_view word = text.substr(at + 1, end - at - 1);
    while (word.ends_with('.') || word.ends_with(':')) word.remove_suffix(1);
    const bool is_flag = word.starts_with("--");
    const bool is_id = takes_id && !wants_value && !is_flag;
    if (word.empty() || (!is_flag && !wants_value && !is_id)) break;
    if (is_id) takes_id = false;
    wants_value = is_flag && std::ranges::find(kAlone, word) == std::end(kAlone);
    at += 1 + word.size();
    if (at != end) break;  // the sentence ends here
  }
  return at;
}

}  // namespace

std::string complete_daemon_text(const Config& config, const std::string& message) {
  static constexpr std::string_view kName = "syzygy ";
  std::string whole;
  std::size_t copied = 0;
  for (std::size_t at = message.find(kName); at != std::string::npos;
       at = message.find(kName, std::max(at + 1, copied))) {
    const std::string_view behind = std::string_view(message).substr(at + kName.size());
    const auto* known = std::ranges::find_if(kKnownCommands, [&](const KnownCommand& one) {
      const std::string_view name = one.command.name;
      return behind.starts_with(name) &&
             (behind.size() == name.size() || std::string_view(" \n.;,)`").contains(behind[name.size()]));
    });
    if (known == std::end(kKnownCommands)) continue;
    migration::suggested::Command command = known->command;
    const std::size_t begin = at + kName.size() + command.name.size();
    const std::size_t end = end_of_arguments(message, begin, known->takes_id);
    const std::string given = message.substr(begin, end - begin);
    // "the next syzygy migrate" and "run syzygy resolve again" mention a command rather than suggest a new one.
    const bool alone = message.substr(0, at).ends_with("\n  ") && (end == message.size() || message[end] == '\n');
    if (given.empty() && !alone && (command.name == "migrate" || message.substr(end).starts_with(" again"))) continue;
    if (command.name == "history" && given.contains("--target")) command = migration::suggested::kHistoryOfRounds;
    migration::CommandFlags flags = command_flags(config);
    if (given.contains(flags.daemon)) flags.daemon.clear();
    std::vector<std::string> arguments;
    std::istringstream stream(given);
    for (std::string argument; stream >> argument;) arguments.push_back(argument);
    whole += message.substr(copied, end - copied) + migration::missing_flags(command, flags, arguments);
    copied = end;
  }
  return whole + message.substr(copied);
}

}  // namespace syzygy::workflow
