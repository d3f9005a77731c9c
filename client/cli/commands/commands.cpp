#include "client/cli/commands/commands.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>

#include "base/version.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/process_exit.h"

namespace syzygy::cli {

std::shared_ptr<Client> open_client(const Context& context, int& code) {
  const Settings& s = context.settings;
  auto endpoints = parse_endpoints(s.daemon);
  if (!endpoints) {
    code = fail(context, endpoints.error());
    return nullptr;
  }
  ClientOptions options;
  options.endpoints = *endpoints;
  options.tls = s.tls;
  options.ca_file = s.ca_file;
  options.cert_file = s.cert_file;
  options.key_file = s.key_file;
  options.server_name = s.server_name;
  options.token_file = s.token_file;
  options.insecure_token = s.insecure_token;
  options.connect_timeout = s.connect_timeout;
  options.connect_at_once = true;
  options.user_agent = "syzygy/" + std::string(kVersion);
  auto client = Client::open(std::move(options));
  if (!client) {
    code = fail(context, client.error());
    return nullptr;
  }
  code = 0;
  keep(*client);
  return *client;
}

int fail(const Context& context, const Error& error) {
  Settings settings = context.settings;
  // The daemon suggests `syzygy status` to list the targets. With --target, that would fail in the same way.
  if (error.reason == "TARGET_UNKNOWN") settings.target.clear();
  context.reporter.say(complete_commands(settings, error_text(settings, error)));
  return exit_code(error);
}

int fail(const Context& context, int code, const std::string& message) {
  context.reporter.say(complete_commands(context.settings, message));
  return code;
}

int require(const Context& context, const std::string& value, const std::string& flag, const std::string& example) {
  if (!value.empty()) return 0;
  std::string variable = "SYZYGY_";
  std::string key;
  for (const char c : flag.substr(2)) {
    variable.push_back(c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c))));
    key.push_back(c == '-' ? '_' : c);
  }
  return fail(context, kExitUsage,
              flag + " is required: pass " + flag + " " + example + ", set " + variable + ", or write " + key +
                  " = \"" + example + "\" in syzygy.toml");
}

std::string actor_of(const Settings& settings) {
  if (!settings.actor.empty()) return settings.actor;
  const passwd* user = ::getpwuid(::geteuid());
  char host[256] = "";
  static_cast<void>(::gethostname(host, sizeof(host) - 1));
  return std::string(user != nullptr ? user->pw_name : "uid " + std::to_string(::geteuid())) + "@" + host;
}

}  // namespace syzygy::cli
