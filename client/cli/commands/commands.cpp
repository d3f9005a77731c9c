#include "client/cli/commands/commands.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>

#include "base/process.h"
#include "base/text.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/region_terms.h"
#include "client/cli/output/result.h"
#include "client/cli/output/suggested_command.h"
#include "client/cli/run/client_options.h"
#include "client/cli/run/process_exit.h"

namespace syzygy::cli {

std::shared_ptr<Client> open_client(const Context& context, int& code) {
  auto options = client_options(context.settings);
  auto client = options ? Client::open(*std::move(options)) : std::unexpected(options.error());
  if (!client) {
    code = fail_locally(context, client.error());
    return nullptr;
  }
  code = 0;
  keep(*client);
  return *client;
}

Result<std::vector<v1::TargetSummary>> known_targets(const Context& context, Client& client, bool with_archived) {
  std::vector<v1::TargetSummary> targets;
  v1::ListTargetsRequest request;
  request.set_page_size(1'000);
  while (true) {
    const auto page =
        client.list_targets(request, Bound{BootClock::now() + context.settings.connect_timeout, &context.stop});
    if (!page) return std::unexpected(page.error());
    for (const v1::TargetSummary& target : page->targets()) {
      if (with_archived || !target.archived()) targets.push_back(target);
    }
    if (page->next_page_token().empty()) return targets;
    request.set_page_token(page->next_page_token());
  }
}

Error explain_old_daemon(Error error, const std::string& feature) {
  const auto field = error.metadata.find("field");
  if (error.reason != "FIELD_MISSING" || (field != error.metadata.end() && field->second == "reason")) return error;
  return Error{ErrorCode::kUnimplemented,
               "DAEMON_TOO_OLD",
               "the daemon is older than this client and does not support " + feature +
                   ", so nothing was changed; upgrade syzygyd",
               {},
               std::nullopt};
}

int fail(const Context& context, const Error& error) {
  Error completed = error;
  completed.message = error_text(context.settings, error);
  return fail(context, exit_code(error), completed);
}

int fail_locally(const Context& context, const Error& error) { return fail(context, exit_code(error), error); }

int fail(const Context& context, int code, const Error& error) {
  context.reporter.info(error.message);
  if (context.settings.output == "json") print_error_json(code, error);
  return code;
}

int fail(const Context& context, int code, const std::string& message) {
  return fail(context, code, plain_error(message));
}

int require(const Context& context, const std::string& value, const std::string& flag, const std::string& example) {
  if (!value.empty()) return 0;
  std::string variable = "SYZYGY_";
  std::string key;
  for (const char c : flag.substr(2)) {
    variable.push_back(c == '-' ? '_' : to_upper(c));
    key.push_back(c == '-' ? '_' : c);
  }
  return fail(context, kExitUsage,
              flag + " is required: pass " + flag + " " + example + ", set " + variable + ", or write " + key +
                  " = \"" + example + "\" in syzygy.toml");
}

int require_party(const Context& context) {
  const Settings& s = context.settings;
  if (s.party.empty()) return fail(context, kExitUsage, missing_party_text(s));
  if (is_listed(s)) return 0;
  return fail(context, kExitUsage, unlisted_text(s));
}

int require_directory(const Context& context) {
  if (!context.settings.dir.empty()) return 0;
  return fail(context, kExitUsage, "--dir is required: pass --dir migrations, or run syzygy init to write syzygy.toml");
}

int require_project(const Context& context) {
  if (!context.settings.database.empty()) return require_directory(context);
  return fail(context, kExitUsage,
              "--database is required: set DATABASE_URL, or pass --database postgresql://user@localhost/db or "
              "--database sqlite:app.db");
}

std::string actor_of(const Settings& settings) {
  if (!settings.actor.empty()) return settings.actor;
  const passwd* user = ::getpwuid(::geteuid());
  return std::string(user != nullptr ? user->pw_name : "uid " + std::to_string(::geteuid())) + "@" + host_name();
}

}  // namespace syzygy::cli
