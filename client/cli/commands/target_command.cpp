// syzygy target: lists the daemon's targets, and changes their settings.
#include <fmt/format.h>
#include <boost/json.hpp>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/each_tenant.h"
#include "client/cli/output/json.h"
#include "client/cli/output/target_report.h"
#include "client/cli/reason.h"
#include "workflow/daemon/convert.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/next_command.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

constexpr int kRebindAttempts = 10;  // for the lock on the fence row, which a running migration holds

// The waiting regions rejoin after an excuse, so the rest of the answer is already outdated.
std::string result_text(const Context& context, const v1::SetTargetRequest& request, const v1::Target& target) {
  if (!request.has_excuse()) return target_report(target, command_completer(context.settings));
  for (const v1::Excuse& excuse : target.excuses()) {
    if (excuse.party() == request.excuse().party()) return excuse_line(excuse) + "\n";
  }
  return escape_controls(request.excuse().party()) + " is not excused\n";
}

// Empty unless the party is excused.
std::string excuse_warning(const v1::Target& target, const std::string& party) {
  if (std::ranges::count(target.excuses(), party, &v1::Excuse::party) == 0) return "";
  const auto region = std::ranges::find(target.regions(), party, &v1::Region::party);
  return region != target.regions().end() ? region->excuse_warning() : target.excuse_warning();
}

Exit send(const Context& context, v1::SetTargetRequest request) {
  const auto client = SYZYGY_TRY(open_client(context));
  *request.mutable_request() = fresh_request();
  request.set_target(context.settings.target);
  request.set_actor(actor_of(context.settings));
  request.set_reason(context.settings.reason);
  const auto answer = client->set_target(request, context.call_bound());
  if (!answer) return daemon_failure(context.settings, answer.error());
  if (!answer->notice().empty()) context.reporter.info(answer->notice());
  if (const std::string warning = excuse_warning(answer->target(), request.excuse().party()); !warning.empty()) {
    context.reporter.warn(escape_controls(warning) +
                          " To wait for it again, rerun this command with --end instead of --for.");
  }
  if (context.settings.collected != nullptr) return kExitOk;  // rebind() prints one result for all tenants
  fmt::print("{}", context.settings.output == "json" ? to_json(answer->target()) + "\n"
                                                     : result_text(context, request, answer->target()));
  return kExitOk;
}

Exit set(const Context& context, const TargetArgs& args) {
  const Settings& s = context.settings;
  // A pin also applies to --pre-deploy, so `regions` never implies one.
  const auto quorum = s.quorum || !s.expect.empty() ? quorum_of(s) : std::nullopt;
  if (args.clear_pin == quorum.has_value()) {
    return exit_with(kExitUsage, "pass either --quorum N or --expect a,b,c to set the pin, or --clear to remove it");
  }
  v1::SetTargetRequest request;
  request.mutable_pin();
  if (quorum) *request.mutable_pin()->mutable_quorum() = *quorum;
  return send(context, std::move(request));
}

Exit excuse(const Context& context, const TargetArgs& args) {
  const Settings& s = context.settings;
  if (args.excuse_end == (args.excuse_for.count() > 0)) {
    return exit_with(kExitUsage, "pass either a duration, such as --for 2h, or --end to end the excuse now");
  }
  if (!args.excuse_end) SYZYGY_TRY(require_reason(s, "region down"));
  v1::SetTargetRequest request;
  request.mutable_excuse()->set_party(args.excuse_party);
  request.set_new_name(args.new_name);
  request.mutable_excuse()->set_reason(s.reason);
  *request.mutable_excuse_for() = workflow::duration_to_proto(args.excuse_for);
  return send(context, std::move(request));
}

Exit rebind_database(const Context& context) {
  const Settings& s = context.settings;
  db::TargetOptions options = target_options(context);
  options.lock_attempts = kRebindAttempts;
  auto target = SYZYGY_TRY(or_exit(kExitDatabase, without_reason(applier::open_target(s.database, options))));
  SYZYGY_TRY(or_exit(kExitDatabase, without_reason(target->prepare())));
  auto identity = SYZYGY_TRY(or_exit(kExitDatabase, without_reason(target->identity())));
  // Update the daemon first: it validates the request, and this command is safe to repeat.
  v1::SetTargetRequest request;
  *request.mutable_rebind() = workflow::binding_of(identity, s.application);
  if (!s.lead) SYZYGY_TRY(send(context, std::move(request)));  // the daemon knows only the lead
  const auto old_name = target->rebind(actor_of(s), s.reason);
  if (!old_name) {
    return exit_with(kExitDatabase, "the daemon has bound " + s.target +
                                        " to this database, but its fence row still has the old name: " +
                                        old_name.error().message + " Run the same command again.");
  }
  if (s.collected != nullptr) {
    print_result(s, {{"target", s.target}, {"previous_target", *old_name}},
                 "bound to target " + escape_controls(s.target));
  } else if (!old_name->empty() && *old_name != s.target) {
    context.reporter.info("renamed the target in " + target->describe() + " from " + *old_name + " to " + s.target);
  }
  return kExitOk;
}

Exit rebind(const Context& context) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.database, "--database", "postgresql://orders@db/orders"));
  SYZYGY_TRY(require_reason(s, "restored from backup"));
  return for_each_tenant(context, {.order = VisitOrder::kLeadFirst}, rebind_database);
}

Exit archive_target(const Context& context, const TargetArgs& args) {
  v1::SetTargetRequest request;
  request.set_archive(!args.unarchive);
  request.set_unarchive(args.unarchive);
  return send(context, std::move(request));
}

Exit print_targets(const Context& context, const TargetArgs& args) {
  const auto client = SYZYGY_TRY(open_client(context));
  const auto targets = SYZYGY_TRY(from_daemon(context, known_targets(context, *client, args.list_all)));
  if (context.settings.output == "json") {
    v1::ListTargetsResponse everything;
    for (const v1::TargetSummary& target : targets) *everything.add_targets() = target;
    fmt::print("{}\n", to_json(everything));
    return kExitOk;
  }
  for (const v1::TargetSummary& target : targets) fmt::print("{}\n", target_line(target));
  if (targets.empty()) context.reporter.info(args.list_all ? "no targets" : "no targets; --all includes archived ones");
  return kExitOk;
}

}  // namespace

Exit run_command(const Context& context, const TargetArgs& args) {
  const std::string& what = context.settings.subcommand;
  if (what == "list") return print_targets(context, args);
  if (what == "archive") return archive_target(context, args);
  return what == "set" ? set(context, args) : what == "excuse" ? excuse(context, args) : rebind(context);
}

}  // namespace syzygy::cli
