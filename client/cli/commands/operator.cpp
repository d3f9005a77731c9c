// syzygy sever, leave, resolve: operator actions on a round.
#include <fmt/format.h>

#include <algorithm>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/json.h"
#include "client/cli/output/target_report.h"
#include "client/cli/reason.h"
#include "workflow/repair/resolve.h"
#include "workflow/run/driver.h"
#include "workflow/text/next_command.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

void show(const Context& context, const v1::Target& target) {
  fmt::print("{}", context.settings.output == "json" ? to_json(target) + "\n"
                                                     : target_report(target, command_completer(context.settings)));
}

bool in_a_round(const v1::Target& target, const std::string& incarnation) {
  return std::ranges::any_of(target.rounds(), [&](const v1::Round& round) {
    return std::ranges::any_of(round.members(),
                               [&](const v1::Member& one) { return one.incarnation() == incarnation; });
  });
}

}  // namespace

Exit run_command(const Context& context, const SeverArgs& args) {
  SYZYGY_TRY(require(context.settings.target, "--target", "orders-prod"));
  SYZYGY_TRY(require_reason(context.settings, "wrong plan"));
  const auto client = SYZYGY_TRY(open_client(context));
  v1::SeverRequest request;
  *request.mutable_request() = fresh_request();
  request.set_target(context.settings.target);
  request.set_round_id(args.round);
  request.set_reason(context.settings.reason);
  request.set_actor(actor_of(context.settings));
  const auto answer = SYZYGY_TRY(from_daemon(context, client->sever(request, context.call_bound())));
  show(context, answer.target());
  return kExitOk;
}

Exit run_command(const Context& context, const LeaveArgs& args) {
  SYZYGY_TRY(require(context.settings.target, "--target", "orders-prod"));
  SYZYGY_TRY(require(args.incarnation, "--incarnation", "ID"));
  const auto client = SYZYGY_TRY(open_client(context));
  v1::LeaveRequest request;
  request.mutable_request()->set_incarnation(args.incarnation);
  request.mutable_request()->set_sequence(workflow::kOperatorSequence);
  request.set_target(context.settings.target);
  request.set_reason("removed by " + actor_of(context.settings) +
                     (context.settings.reason.empty() ? "" : ": " + context.settings.reason));
  const auto answer = SYZYGY_TRY(from_daemon(context, client->leave(request, context.call_bound())));
  if (!in_a_round(answer.target(), args.incarnation)) {
    return exit_with(kExitUsage, "no process " + sanitize_line(args.incarnation) + " is in a round of " +
                                     context.settings.target + "; " +
                                     migration::suggest(migration::suggested::kStatus, command_flags(context.settings),
                                                        {"--target", context.settings.target, "--output", "json"}) +
                                     " lists the incarnation IDs");
  }
  show(context, answer.target());
  return kExitOk;
}

Exit run_command(const Context& context, const ResolveArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.target, "--target", "orders-prod"));
  SYZYGY_TRY(require_reason(s, "verified that the index is built"));
  const auto target = SYZYGY_TRY(resolve_round(context, args, connector(context)));
  show(context, target);
  return kExitOk;
}

}  // namespace syzygy::cli
