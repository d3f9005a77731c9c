// syzygy target: lists the daemon's targets, and changes their settings.
#include <fmt/format.h>

#include "client/cli/commands/commands.h"
#include "client/cli/output/json.h"
#include "client/cli/output/target_report.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

constexpr int kRebindAttempts = 10;  // for the lock on the fence row, which a running migration holds

int send(const Context& context, v1::SetTargetRequest request) {
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  *request.mutable_request() = fresh_request();
  request.set_target(context.settings.target);
  request.set_actor(actor_of(context.settings));
  request.set_reason(context.settings.reason);
  const auto answer = client->set_target(request, context.call_bound());
  if (!answer) {
    const bool archives = request.archive() || request.unarchive();
    return fail(context, archives ? explain_old_daemon(answer.error(), "target archive") : answer.error());
  }
  if (!answer->notice().empty()) context.reporter.info(answer->notice());
  fmt::print("{}", context.settings.output == "json"
                       ? to_json(answer->target()) + "\n"
                       : target_report(answer->target(), command_completer(context.settings)));
  return kExitOk;
}

int set(const Context& context, const TargetArgs& args) {
  const Settings& s = context.settings;
  // A pin also applies to --pre-deploy, so `regions` never implies one.
  const auto quorum = s.quorum || !s.expect.empty() ? quorum_of(s) : std::nullopt;
  if (args.clear_pin == quorum.has_value()) {
    return fail(context, kExitUsage,
                "pass either --quorum N or --expect a,b,c to set the pin, or --clear to remove it");
  }
  v1::SetTargetRequest request;
  request.mutable_pin();
  if (quorum) *request.mutable_pin()->mutable_quorum() = *quorum;
  return send(context, std::move(request));
}

int excuse(const Context& context, const TargetArgs& args) {
  const Settings& s = context.settings;
  if (args.excuse_end == (args.excuse_for.count() > 0)) {
    return fail(context, kExitUsage, "pass either a duration, such as --for 2h, or --end to end the excuse now");
  }
  if (!args.excuse_end) {
    if (const int code = require(context, s.reason, "--reason", "region down")) return code;
  }
  v1::SetTargetRequest request;
  request.mutable_excuse()->set_party(args.excuse_party);
  request.set_new_name(args.new_name);
  request.mutable_excuse()->set_reason(s.reason);
  *request.mutable_excuse_for() = workflow::duration_to_proto(args.excuse_for);
  return send(context, std::move(request));
}

int rebind(const Context& context) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.database, "--database", "postgresql://orders@db/orders")) return code;
  if (const int code = require(context, s.reason, "--reason", "restored from backup")) return code;
  db::TargetOptions options = target_options(context);
  options.lock_attempts = kRebindAttempts;
  auto target = applier::open_target(s.database, options);
  if (!target) return fail(context, kExitDatabase, target.error().message);
  if (auto prepared = (*target)->prepare(); !prepared) return fail(context, kExitDatabase, prepared.error().message);
  auto identity = (*target)->identity();
  if (!identity) return fail(context, kExitDatabase, identity.error().message);
  // Update the daemon first: it validates the request, and this command is safe to repeat.
  v1::SetTargetRequest request;
  *request.mutable_rebind() = workflow::binding_of(*identity, s.application);
  if (const int code = send(context, std::move(request)); code != kExitOk) return code;
  const auto old_name = (*target)->rebind(actor_of(s), s.reason);
  if (!old_name) {
    return fail(context, kExitDatabase,
                "the daemon has bound " + s.target + " to this database, but its fence row still has the old name: " +
                    old_name.error().message + " Run the same command again.");
  }
  if (!old_name->empty() && *old_name != s.target) {
    context.reporter.info("renamed the target in " + (*target)->describe() + " from " + *old_name + " to " + s.target);
  }
  return kExitOk;
}

int archive_target(const Context& context, const TargetArgs& args) {
  v1::SetTargetRequest request;
  request.set_archive(!args.unarchive);
  request.set_unarchive(args.unarchive);
  return send(context, std::move(request));
}

int print_targets(const Context& context, const TargetArgs& args) {
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  const auto targets = known_targets(context, *client, args.list_all);
  if (!targets) return fail(context, targets.error());
  if (context.settings.output == "json") {
    v1::ListTargetsResponse everything;
    for (const v1::TargetSummary& target : *targets) *everything.add_targets() = target;
    fmt::print("{}\n", to_json(everything));
    return kExitOk;
  }
  for (const v1::TargetSummary& target : *targets) fmt::print("{}\n", target_line(target));
  if (targets->empty())
    context.reporter.info(args.list_all ? "no targets" : "no targets; --all includes archived ones");
  return kExitOk;
}

}  // namespace

int run_command(const Context& context, const TargetArgs& args) {
  const std::string& what = context.settings.subcommand;
  if (what == "list") return print_targets(context, args);
  if (what == "archive") return archive_target(context, args);
  return what == "set" ? set(context, args) : what == "excuse" ? excuse(context, args) : rebind(context);
}

}  // namespace syzygy::cli
