// syzygy sever, leave, resolve: operator actions on a round.
#include <fmt/format.h>

#include <algorithm>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/json.h"
#include "client/cli/output/target_report.h"
#include "workflow/repair/resolve.h"
#include "workflow/run/driver.h"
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

int run_command(const Context& context, const SeverArgs& args) {
  if (const int code = require(context, context.settings.target, "--target", "orders-prod")) return code;
  if (const int code = require(context, context.settings.reason, "--reason", "wrong plan")) return code;
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  v1::SeverRequest request;
  *request.mutable_request() = fresh_request();
  request.set_target(context.settings.target);
  request.set_round_id(args.round);
  request.set_reason(context.settings.reason);
  request.set_actor(actor_of(context.settings));
  const auto answer = client->sever(request, context.call_bound());
  if (!answer) return fail(context, answer.error());
  show(context, answer->target());
  return kExitOk;
}

int run_command(const Context& context, const LeaveArgs& args) {
  if (const int code = require(context, context.settings.target, "--target", "orders-prod")) return code;
  if (const int code = require(context, args.incarnation, "--incarnation", "ID")) return code;
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  v1::LeaveRequest request;
  request.mutable_request()->set_incarnation(args.incarnation);
  request.mutable_request()->set_sequence(workflow::kOperatorSequence);
  request.set_target(context.settings.target);
  request.set_reason("removed by " + actor_of(context.settings) +
                     (context.settings.reason.empty() ? "" : ": " + context.settings.reason));
  const auto answer = client->leave(request, context.call_bound());
  if (!answer) return fail(context, answer.error());
  if (!in_a_round(answer->target(), args.incarnation)) {
    return fail(context, kExitUsage,
                "no process " + shown(args.incarnation) + " is in a round of " + context.settings.target + "; " +
                    migration::suggest(migration::suggested::kStatus, command_flags(context.settings),
                                       {"--target", context.settings.target, "--output", "json"}) +
                    " lists the incarnation IDs");
  }
  show(context, answer->target());
  return kExitOk;
}

int run_command(const Context& context, const ResolveArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.target, "--target", "orders-prod")) return code;
  if (const int code = require(context, s.reason, "--reason", "verified that the index is built")) return code;
  const auto target = resolve_round(context, args, connector(context));
  if (!target) return fail(context, target.error());
  show(context, *target);
  return kExitOk;
}

}  // namespace syzygy::cli
