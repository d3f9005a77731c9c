// syzygy vote: approves a pending plan without applying it, or withdraws the party's vote.
#include "client/cli/commands/vote.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/json.h"
#include "client/cpp/next_move.h"
#include "client/cpp/notice.h"

namespace syzygy::cli {
namespace {

template <class Names>
std::string listed(const Names& names) {
  std::string text;
  for (int i = 0; i < names.size(); ++i)
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + legible(names[i]);
  return text;
}

}  // namespace

std::string votes_text(const v1::Round& round) {
  google::protobuf::RepeatedPtrField<std::string> here;
  for (const v1::Member& member : round.members()) {
    if (member.standing() == v1::Member::STANDING_COUNTED) *here.Add() = member.party();
  }
  const auto needed = round.quorum().parties();
  std::string text = fmt::format("{} of {}", std::min(round.present(), needed), needed);
  if (!here.empty()) text += ": " + listed(here) + (here.size() == 1 ? " has" : " have") + " voted";
  if (round.present() >= needed && round.missing().empty()) {
    return text + (round.waits_for().empty() ? "" : "; " + legible(round.waits_for()));
  }
  const auto& missing = round.missing().empty() ? round.cause().missing() : round.missing();
  const auto lacks = needed - std::min(needed, round.present());
  if (missing.empty() || static_cast<std::uint32_t>(missing.size()) != lacks)
    return text + fmt::format(", {} {} missing", lacks, lacks == 1 ? "is" : "are");
  return text + ", " + listed(missing) + (missing.size() == 1 ? " is" : " are") + " missing";
}

VoteNote empty_vote_note(const v1::Target& view, const std::string& party, const std::string& release) {
  const std::string stale = "the previous vote of " + legible(party);
  for (const v1::Region& region : view.regions()) {
    if (region.party() != party || !region.has_voted_at()) continue;
    if (region.vote_release() != release) return {"; a later vote has replaced this one", ""};
    return {release.empty() ? "; voted" : "; voted for release " + legible(release), ""};
  }
  const auto is_own_vote = [&](const v1::Member& member) { return member.party() == party && member.absent(); };
  for (const v1::Round& round : view.rounds()) {
    if (round.state() != v1::ROUND_STATE_GATHERING || std::ranges::none_of(round.members(), is_own_vote)) continue;
    return {"; the vote was not recorded", "this daemon ignores a vote with nothing pending, so " + stale +
                                               " still counts. Upgrade syzygyd, then rerun this command"};
  }
  return {};
}

int run_command(const Context& context, const VoteArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.target, "--target", "orders-prod")) return code;
  if (const int code = require(context, s.party, "--party", "dba")) return code;
  if (args.withdraw != args.plan_hash.empty()) {
    return fail(context, kExitUsage,
                "pass either --plan-hash HASH, using the hash from syzygy status, or --withdraw to withdraw the vote");
  }
  int code = 0;
  const auto client = open_client(context, code);
  if (client == nullptr) return code;
  v1::VoteRequest request;
  *request.mutable_request() = fresh_request();
  request.set_target(s.target);
  request.set_party(s.party);
  request.set_plan_hash(args.plan_hash);
  if (!args.withdraw) request.mutable_vote_for()->set_seconds(s.vote_for.count() / 1'000);
  request.set_reason(s.reason);
  request.set_host(actor_of(s));
  request.set_withdraw(args.withdraw);
  const auto answer = client->vote(request, Bound{BootClock::now() + s.connect_timeout, &context.stop});
  if (!answer) return fail(context, answer.error());
  if (s.output == "json") {
    fmt::print("{}\n", to_json(answer->target()));
    return kExitOk;
  }
  const v1::Round* round = find_round(answer->target(), RoundId{answer->round_id()});
  // Older daemons send a count of the votes, which is printed below from the round itself.
  if (const std::string notice = without_vote_count(answer->notice()); !notice.empty()) context.reporter.info(notice);
  fmt::print("{}{}\n", args.withdraw ? "withdrew the vote of " + legible(s.party) : "voted",
             round == nullptr ? "" : ", " + votes_text(*round));
  return kExitOk;
}

}  // namespace syzygy::cli
