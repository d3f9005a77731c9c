#include "client/cli/context.h"

#include "base/text.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "workflow/daemon/convert.h"
#include "workflow/text/region_terms.h"

namespace syzygy::cli {

workflow::Connect connector(const Context& context) {
  return [&config = context.config]() -> workflow::Attempt<std::shared_ptr<Client>> {
    auto options = client_options(config);
    auto client = options ? Client::open(*std::move(options)) : std::unexpected(options.error());
    if (!client) return workflow::exit_with(workflow::exit_code(client.error()), client.error());
    keep(*client);
    return *client;
  };
}

OpenedClient open_client(const Context& context) {
  const auto client = connector(context)();
  return client ? OpenedClient{*client} : OpenedClient{nullptr, fail(context, client.error())};
}

Result<std::vector<v1::TargetSummary>> known_targets(const Context& context, Client& client, bool with_archived) {
  std::vector<v1::TargetSummary> targets;
  v1::ListTargetsRequest request;
  request.set_page_size(1'000);
  while (true) {
    const auto page = SYZYGY_TRY(client.list_targets(request, context.call_bound()));
    for (const v1::TargetSummary& target : page.targets()) {
      if (with_archived || !target.archived()) targets.push_back(target);
    }
    if (page.next_page_token().empty()) return targets;
    request.set_page_token(page.next_page_token());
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

int fail(const Context& context, const workflow::Failure& failure) {
  return failure.error.message.empty() ? failure.exit_code : fail(context, failure.exit_code, failure.error);
}

int fail(const Context& context, const Error& error) {
  return fail(context, daemon_failure(context.settings, error).error());
}

int fail_locally(const Context& context, const Error& error) {
  return fail(context, workflow::exit_code(error), error);
}

int fail_to_plan(const Context& context, const Error& error) {
  return fail(context, workflow::plan_exit_code(error), error);
}

int fail_replay(const Context& context, Error error) {
  return fail(context, replay_failure(context, std::move(error)).error());
}

int fail(const Context& context, int code, const Error& error) {
  context.reporter.info(error.message);
  if (context.settings.output == "json") print_error_json(code, error);
  return code;
}

int fail(const Context& context, int code, const std::string& message) {
  return fail(context, code, workflow::plain_error(message));
}

std::unexpected<workflow::Failure> missing_setting(const std::string& flag, const std::string& example) {
  std::string variable = "SYZYGY_";
  std::string key;
  for (const char c : flag.substr(2)) {
    variable.push_back(c == '-' ? '_' : to_upper(c));
    key.push_back(c == '-' ? '_' : c);
  }
  return workflow::exit_with(kExitUsage, flag + " is required: pass " + flag + " " + example + ", set " + variable +
                                             ", or write " + key + " = \"" + example + "\" in syzygy.toml");
}

int require(const Context& context, const std::string& value, const std::string& flag, const std::string& example) {
  return value.empty() ? fail(context, missing_setting(flag, example).error()) : 0;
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

}  // namespace syzygy::cli
