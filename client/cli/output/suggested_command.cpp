#include "client/cli/output/suggested_command.h"

#include <cstdlib>

#include "address/address.h"
#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "base/text.h"
#include "client/cli/output/daemon_text.h"
#include "client/cli/output/region_terms.h"

namespace syzygy::cli {
namespace {

std::string database(const std::string& url) {
  if (!url.empty() && address::redacted(url) == url) return " --database " + for_shell(legible(url));
  const char* known = std::getenv("SYZYGY_DATABASE");
  return known != nullptr && url == trim(known) ? "" : " --database URL";
}

// The command itself may contain a secret.
std::string password_command(const std::string& command) {
  const char* known = std::getenv("SYZYGY_PASSWORD_COMMAND");
  return command.empty() || (known != nullptr && command == trim(known)) ? "" : " --password-command COMMAND";
}

std::string flag_text(const char* name, const std::string& value, const std::string& usual) {
  return value == usual ? "" : std::string(" ") + name + " " + for_shell(legible(value));
}

std::string database_flags(const Settings& settings) {
  static const Settings kDefault;
  return (settings.database_from_url ? " --database \"$DATABASE_URL\"" : database(settings.database)) +
         password_command(settings.password_command) +
         flag_text("--application", settings.application, kDefault.application);
}

std::string directory_flags(const Settings& settings) {
  return flag_text("--dir", settings.dir, "") + flag_text("--format", settings.format, "");
}

std::string round_flags(const Settings& settings) {
  if (settings.local) return " --local";
  std::string text = flag_text(settings.regions.empty() ? "--party" : "--region", settings.party, "");
  const std::string regions = join_text(settings.regions, ",");
  text += flag_text("--regions", regions, "");
  if (settings.quorum) text += " --quorum " + std::to_string(*settings.quorum);
  for (const std::string& party : settings.expect) text += flag_text("--expect", party, "");
  return text + flag_text("--release", settings.release, "");
}

}  // namespace

std::string daemon_flags(const Settings& settings) {
  static const Settings kDefault;
  std::string text;
  const auto flag = [&](const char* name, const std::string& value, const std::string& usual) {
    text += flag_text(name, value, usual);
  };
  flag("--daemon", settings.daemon, kDefault.daemon);
  flag("--ca-file", settings.ca_file, "");
  flag("--cert-file", settings.cert_file, "");
  flag("--key-file", settings.key_file, "");
  flag("--server-name", settings.server_name, "");
  flag("--token-file", settings.token_file, "");
  if (settings.tls && settings.ca_file.empty()) text += " --tls";
  if (settings.insecure_token) text += " --insecure-token";
  return text;
}

std::string error_text(const Settings& settings, const Error& error) {
  if (error.reason == "TARGET_UNKNOWN") {
    return "target " + legible(settings.target) + " not found: no " + party_term(settings) +
           " has joined it and it has no settings. List the known targets with: " +
           migration::suggest(migration::suggested::kTargetList, command_flags(settings));
  }
  if (error.reason != "UNAUTHENTICATED" || settings.token_file.empty())
    return complete_daemon_text(settings, in_region_terms(settings, error.message));
  return "the daemon rejected the token in " + legible(settings.token_file) +
         ": it is invalid or revoked. Pass a valid token with --token-file";
}

std::string connection_flags(const Settings& settings) { return database_flags(settings) + daemon_flags(settings); }

migration::CommandFlags command_flags(const Settings& settings) {
  return {.target = flag_text("--target", settings.target, ""),
          .round = round_flags(settings),
          .database = settings.database.empty() ? "" : database_flags(settings),
          .directory = directory_flags(settings),
          .daemon = daemon_flags(settings),
          .reason = " --reason \"...\""};
}

std::string complete_command(const v1::NextCommand& next, const Settings& settings) {
  const auto& words = next.arguments();
  if (words.empty()) return complete_daemon_command(settings, legible(next.command()));
  std::string text = "syzygy";
  for (int i = 0; i < words.size(); ++i) {
    if (words[i] == "--database" && i + 1 < words.size() && words[i + 1] == "URL" && !settings.database.empty()) {
      text += database_flags(settings);
      ++i;
    } else {
      text += " " + migration::shell_argument(words[i]);
    }
  }
  return text + daemon_flags(settings);
}

Settings settings_to_apply(Settings settings, const v1::Target& target, const std::string& step) {
  // The name of another party's release would be redefined with this directory's migrations.
  if (settings.release.empty() && !target.running().empty()) settings.release = "RELEASE";
  for (const v1::Round& round : target.rounds()) {
    const auto& steps = round.plan().steps();
    if (round.state() != v1::ROUND_STATE_GATHERING || steps.empty() || steps.rbegin()->id() != step) continue;
    settings.expect.assign(round.quorum().roster().begin(), round.quorum().roster().end());
    settings.quorum.reset();
    if (settings.expect.empty()) settings.quorum = round.quorum().parties();
    break;
  }
  return settings;
}

std::string rebind_command(const Settings& settings, const std::string& reason) {
  return "syzygy target rebind " + for_shell(legible(settings.target)) + connection_flags(settings) + " --reason " +
         for_shell(reason);
}

}  // namespace syzygy::cli
