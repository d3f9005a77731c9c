#include "client/cli/output/suggested_command.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <string_view>

#include "address/address.h"
#include "base/name.h"
#include "base/shell.h"

namespace syzygy::cli {
namespace {

std::string database(const std::string& url) {
  if (!url.empty() && address::redacted(url) == url) return " --database " + for_shell(legible(url));
  const char* known = std::getenv("SYZYGY_DATABASE");
  return known != nullptr && url == address::trimmed(known) ? "" : " --database URL";
}

// The command itself may contain a secret.
std::string password_command(const std::string& command) {
  const char* known = std::getenv("SYZYGY_PASSWORD_COMMAND");
  return command.empty() || (known != nullptr && command == address::trimmed(known)) ? ""
                                                                                     : " --password-command COMMAND";
}

std::string flag_text(const char* name, const std::string& value, const std::string& usual) {
  return value == usual ? "" : std::string(" ") + name + " " + for_shell(legible(value));
}

std::string database_flags(const Settings& settings) {
  static const Settings kDefault;
  return database(settings.database) + password_command(settings.password_command) +
         flag_text("--application", settings.application, kDefault.application);
}

std::string directory_flags(const Settings& settings) {
  return flag_text("--dir", settings.dir, "") + flag_text("--format", settings.format, "");
}

std::string round_flags(const Settings& settings) {
  std::string text = flag_text("--party", settings.party, "");
  if (settings.quorum) text += " --quorum " + std::to_string(*settings.quorum);
  for (const std::string& party : settings.expect) text += flag_text("--expect", party, "");
  return text + flag_text("--release", settings.release, "");
}

// Which flags a suggested command needs. The first match wins, so "history adopt" must precede "history".
struct Advised {
  std::string_view words;
  bool target, round, database, directory, daemon, reason;
  bool step;  // takes a migration's id
};
constexpr Advised kAdvised[] = {
    {"history adopt", true, false, true, true, false, false, false},
    {"history accept", true, false, true, true, false, true, true},
    {"history repair", false, false, true, false, false, true, true},
    {"guard install", false, false, true, false, false, false, false},
    {"history", false, false, true, false, false, false, false},
    {"resolve", true, false, true, false, true, true, false},
    {"status", true, false, false, false, true, false, false},
    {"presence confirm-gone", true, false, false, false, true, true, true},
    {"presence forget", true, false, false, false, true, true, true},
    {"presence exempt", true, false, false, false, true, true, true},
    {"presence compatible", true, false, false, false, true, true, true},
    {"presence gate", true, false, false, false, true, true, false},
    {"presence", true, false, false, false, true, false, false},
    {"target list", false, false, false, false, true, false, false},
    {"migrate", true, true, true, true, true, false, false},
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
    return "target " + legible(settings.target) +
           " not found: no party has joined it and it has no settings. List the known targets with: syzygy target list";
  }
  if (error.reason != "UNAUTHENTICATED" || settings.token_file.empty()) return error.message;
  return "the daemon rejected the token in " + legible(settings.token_file) +
         ": it is invalid or revoked. Pass a valid token with --token-file";
}

std::string connection_flags(const Settings& settings) { return database_flags(settings) + daemon_flags(settings); }

std::string complete_commands(const Settings& settings, const std::string& message) {
  static constexpr std::string_view kName = "syzygy ";
  std::string whole;
  std::size_t copied = 0;
  for (std::size_t at = message.find(kName); at != std::string::npos; at = message.find(kName, at + 1)) {
    const std::string_view behind = std::string_view(message).substr(at + kName.size());
    const auto* command = std::ranges::find_if(kAdvised, [&](const Advised& one) {
      return behind.starts_with(one.words) &&
             (behind.size() == one.words.size() || std::string_view(" \n.;,)`").contains(behind[one.words.size()]));
    });
    if (command == std::end(kAdvised)) continue;
    const std::size_t begin = at + kName.size() + command->words.size();
    const std::size_t end = end_of_arguments(message, begin, command->step);
    const std::string given = message.substr(begin, end - begin);
    // "the next syzygy migrate" and "run syzygy resolve again" mention a command rather than suggest a new one.
    const bool alone = message.substr(0, at).ends_with("\n  ") && (end == message.size() || message[end] == '\n');
    if (given.empty() && !alone && (command->words == "migrate" || message.substr(end).starts_with(" again"))) continue;
    std::string lacks;
    const auto add = [&](bool needed, std::string_view flag, const std::string& text) {
      if (needed && !given.contains(flag)) lacks += text;
    };
    add(command->target, "--target", flag_text("--target", settings.target, ""));
    add(command->round, "--party", round_flags(settings));
    // `history --target` asks the daemon; otherwise `history` reads the database.
    const bool of_daemon = command->words == "history" && given.contains("--target");
    add(command->database && !of_daemon && !settings.database.empty(), "--database", database_flags(settings));
    add(command->directory, "--dir", directory_flags(settings));
    const std::string connection = daemon_flags(settings);
    add((command->daemon || of_daemon) && !given.contains(connection), "--daemon", connection);
    add(command->reason, "--reason", " --reason \"...\"");
    whole += message.substr(copied, end - copied) + lacks;
    copied = end;
  }
  return whole + message.substr(copied);
}

std::string with_connection_flags(const std::string& command, const Settings& settings) {
  std::string text = command.substr(0, command.find("   #"));
  const std::string remark = command.substr(text.size());
  constexpr std::string_view kOpen = " --database URL";
  if (const std::size_t at = text.find(kOpen); at != std::string::npos && !settings.database.empty()) {
    text.replace(at, kOpen.size(), database_flags(settings));
  }
  static constexpr std::string_view kAsksDaemon[] = {"status", "doctor",  "target", "sever",
                                                     "leave",  "resolve", "vote",   "presence"};
  const bool asks = std::ranges::any_of(
      kAsksDaemon, [&](std::string_view name) { return text.starts_with("syzygy " + std::string(name)); });
  if (!asks) return text + remark;
  // Do not repeat flags that the command already has.
  Settings rest = settings;
  if (text.contains("--daemon ")) rest.daemon = Settings().daemon;
  if (text.contains("--server-name ")) rest.server_name.clear();
  if (text.contains("--token-file ")) rest.token_file.clear();
  if (text.contains("--ca-file ") || text.contains("--tls ")) {
    rest.ca_file.clear();
    rest.tls = false;
  }
  return text + daemon_flags(rest) + remark;
}

std::string complete_command(const v1::NextCommand& next, const Settings& settings) {
  const auto& words = next.arguments();
  if (words.empty()) return with_connection_flags(legible(next.command()), settings);
  std::string text = "syzygy";
  for (int i = 0; i < words.size(); ++i) {
    if (words[i] == "--database" && i + 1 < words.size() && words[i + 1] == "URL" && !settings.database.empty()) {
      text += database_flags(settings);
      ++i;
    } else if (words[i] == "...") {
      text += " \"...\"";
    } else {
      text += " " + for_shell(legible(words[i]));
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
