#include "workflow/text/next_command.h"

#include "base/name.h"

namespace syzygy::workflow {

std::string complete_command(const v1::NextCommand& next, const Config& config) {
  const auto& words = next.arguments();
  if (words.empty()) return escape_controls(next.command());
  std::string text = "syzygy";
  for (int i = 0; i < words.size(); ++i) {
    if (words[i] == "--database" && i + 1 < words.size() && words[i + 1] == "URL" && !config.database.empty()) {
      text += migration::for_all_tenants(command_flags(config).database);
      ++i;
    } else {
      text += " " + migration::shell_argument(words[i]);
    }
  }
  const migration::CommandFlags flags = command_flags(config);
  return text + (words[0] == "withdraw" ? flags.directory : flags.daemon);  // that command only edits files
}

Config config_to_apply(Config config, const v1::Target& target, const std::string& step) {
  // The name of another party's release would be redefined with this directory's migrations.
  if (config.release.empty() && !target.running().empty()) config.release = "RELEASE";
  for (const v1::Round& round : target.rounds()) {
    const auto& steps = round.plan().steps();
    if (round.state() != v1::ROUND_STATE_GATHERING || steps.empty() || steps.rbegin()->id() != step) continue;
    config.expect.assign(round.quorum().roster().begin(), round.quorum().roster().end());
    config.quorum.reset();
    if (config.expect.empty()) config.quorum = round.quorum().parties();
    break;
  }
  return config;
}

}  // namespace syzygy::workflow
