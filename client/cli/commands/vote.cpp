// syzygy vote: approves a pending plan without applying it, or withdraws the party's vote.
#include <fmt/format.h>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/json.h"
#include "client/cpp/next_move.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const VoteArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.target, "--target", "orders-prod"));
  SYZYGY_TRY(require(s.party, "--party", "dba"));
  if (args.withdraw != args.plan_hash.empty()) {
    return exit_with(
        kExitUsage,
        "pass either --plan-hash HASH, using the hash from syzygy status, or --withdraw to withdraw the vote");
  }
  const auto client = SYZYGY_TRY(open_client(context));
  v1::VoteRequest request;
  *request.mutable_request() = fresh_request();
  request.set_target(s.target);
  request.set_party(s.party);
  request.set_plan_hash(args.plan_hash);
  if (!args.withdraw) request.mutable_vote_for()->set_seconds(s.vote_for.count() / 1'000);
  request.set_reason(s.reason);
  request.set_host(actor_of(s));
  request.set_withdraw(args.withdraw);
  const auto answer = SYZYGY_TRY(from_daemon(context, client->vote(request, context.call_bound())));
  if (s.output == "json") {
    fmt::print("{}\n", to_json(answer.target()));
    return kExitOk;
  }
  const v1::Round* round = find_round(answer.target(), RoundId{answer.round_id()});
  if (!answer.notice().empty()) context.reporter.info(answer.notice());
  fmt::print("{}{}\n", args.withdraw ? "withdrew the vote of " + escape_controls(s.party) : "voted",
             round == nullptr ? "" : ", " + workflow::votes_text(*round));
  return kExitOk;
}

}  // namespace syzygy::cli
