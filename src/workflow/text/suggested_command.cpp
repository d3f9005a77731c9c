#include "workflow/text/suggested_command.h"

#include <cstdlib>

#include "address/address.h"
#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "base/text.h"

namespace syzygy::workflow {
namespace {

std::string database(const std::string& url) {
  if (!url.empty() && address::redacted(url) == url) return " --database " + for_shell(escape_controls(url));
  const char* known = std::getenv("SYZYGY_DATABASE");
  return known != nullptr && url == trim(known) ? "" : " --database URL";
}

// The command itself may contain a secret.
std::string password_command(const std::string& command) {
  const char* known = std::getenv("SYZYGY_PASSWORD_COMMAND");
  return command.empty() || (known != nullptr && command == trim(known)) ? "" : " --password-command COMMAND";
}

std::string flag_text(const char* name, const std::string& value, const std::string& usual) {
  return value == usual ? "" : std::string(" ") + name + " " + for_shell(escape_controls(value));
}

std::string database_flags(const Config& config) {
  static const Config kDefault;
  // A tenant is reached through the lead, so that no message has a shard's URL.
  if (config.lead) return database_flags(*config.lead) + migration::kTenantFlag + for_shell(config.tenant);
  return (config.database_from_url ? " --database \"$DATABASE_URL\"" : database(config.database)) +
         password_command(config.password_command) +
         flag_text("--application", config.application, kDefault.application) +
         (config.tenants_given ? " --tenants " + for_shell(config.tenants) : "");
}

std::string directory_flags(const Config& config) {
  return flag_text("--dir", config.dir, "") + flag_text("--format", config.format, "");
}

std::string round_flags(const Config& config) {
  if (config.rehearse) return " --rehearse";
  if (config.local) return " --local";
  std::string text = flag_text("--region", config.party, "");
  const std::string regions = join_text(config.regions, ",");
  text += flag_text("--regions", regions, "");
  if (config.quorum) text += " --quorum " + std::to_string(*config.quorum);
  for (const std::string& party : config.expect) text += flag_text("--expect", party, "");
  return text + flag_text("--release", config.release, "");
}

std::string credential_flags(const Config& config) {
  return flag_text("--cert-file", config.cert_file, "") + flag_text("--key-file", config.key_file, "") +
         flag_text("--token-file", config.token_file, "");
}

}  // namespace

std::string daemon_flags(const Config& config) {
  static const Config kDefault;
  std::string text;
  const auto flag = [&](const char* name, const std::string& value, const std::string& usual) {
    text += flag_text(name, value, usual);
  };
  flag("--daemon", config.daemon, kDefault.daemon);
  flag("--ca-file", config.ca_file, "");
  flag("--server-name", config.server_name, "");
  if (config.shares_credentials) text += credential_flags(config);
  if (config.tls && config.ca_file.empty()) text += " --tls";
  if (config.insecure_token) text += " --insecure-token";
  return text;
}

std::string connection_flags(const Config& config) { return database_flags(config) + daemon_flags(config); }

migration::CommandFlags command_flags(const Config& config) {
  const std::string lead = config.tenants.empty() ? "" : std::string(migration::kTenantFlag) + kLeadTenant;
  return {.target = flag_text("--target", config.target, ""),
          .round = round_flags(config),
          .database = config.database.empty() ? "" : database_flags(config) + lead,
          .directory = directory_flags(config),
          .daemon = daemon_flags(config),
          .reason = " --reason \"...\"",
          .credentials = config.shares_credentials ? "" : credential_flags(config)};
}

std::string rebind_command(const Config& config, const std::string& reason) {
  return "syzygy target rebind " + for_shell(escape_controls(config.target)) + connection_flags(config) + " --reason " +
         for_shell(reason);
}

}  // namespace syzygy::workflow
