#include "round/gate.h"

#include <algorithm>
#include <map>
#include <utility>

#include "round/election.h"
#include "round/planted.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

// Those whose word the plan goes by: each party's own that counts.
std::vector<const Member*> speakers(const Record& record, const Round& round) {
  std::vector<const Member*> members;
  for (const PartyName& party : counted(record, round)) {
    if (const Member* member = counting_member(round, party)) members.push_back(member);
  }
  return members;
}

// Since when nothing of another release runs; where none ever did, since the last party came.
Instant quiet_since(const Record& record, const GateView& view, const std::vector<const Member*>& members) {
  Instant since;
  for (const auto& [release, when] : record.gate.gone) {
    if (!view.tolerates.contains(release)) since = std::max(since, when);
  }
  if (since != Instant{}) return since;
  for (const Member* member : members) {
    since = std::max(since, member->voted_since != Instant{} ? member->voted_since : member->joined_at);
  }
  return since;
}

std::string instances(std::uint32_t count) { return count == 1 ? "1 instance" : std::to_string(count) + " instances"; }

}  // namespace

std::vector<Running> running(const ReleaseGate& gate) {
  std::map<std::pair<PartyName, ReleaseName>, Running> sums;
  for (const auto& [instance, presence] : gate.presences.all()) {
    Running& sum = sums[{presence.party, presence.release}];
    (presence.silent ? sum.silent : sum.live) += 1;
  }
  std::vector<Running> all;
  all.reserve(sums.size());
  for (auto& [key, sum] : sums) {
    sum.party = key.first;
    sum.release = key.second;
    all.push_back(std::move(sum));
  }
  return all;
}

bool is_gated(const Plan& plan) {
  if (plan.opaque) return plan.stage != PlanStage::kPreDeploy;
  return std::ranges::any_of(plan.steps, [](const Step& step) { return step.stage != Stage::kPreDeploy; });
}

bool has_seen_other_release(const ReleaseGate& gate, const std::set<ReleaseName>& releases) {
  return std::ranges::any_of(gate.gone, [&](const auto& entry) { return !releases.contains(entry.first); }) ||
         std::ranges::any_of(gate.presences.all(),
                             [&](const auto& entry) { return !releases.contains(entry.second.release); });
}

GateView look_at_gate(const Record& record, const Round& round, Instant now) {
  GateView view;
  const std::vector<const Member*> members = speakers(record, round);
  for (const Member* member : members) {
    if (!member->release.empty()) view.tolerates.insert(member->release);
  }
  if (round.elected_at) view.tolerates = round.tolerates;
  for (Running& one : running(record.gate)) {
    const bool counts = one.live > 0 || !PLANTED(silence_opens_gate);
    if (counts && !view.tolerates.contains(one.release)) view.holds.push_back(std::move(one));
  }
  if (!record.gate.reporters.empty() && !PLANTED(blind_is_clear)) {
    for (const Member* member : members) {
      if (!member->release.empty() && !record.gate.reporters.contains(member->party) &&
          !record.gate.exempt.contains(member->party)) {
        view.blind.push_back(member->party);
      }
    }
  }
  view.unconfirmed = std::ranges::any_of(members, &Member::unattended) && round.unreported_gone == Instant{} &&
                     !has_seen_other_release(record.gate, view.tolerates) && !PLANTED(unattended_passes);
  Duration hold{0};
  for (const Member* member : members) hold = std::max(hold, member->hold);
  Instant opens = record.gate.unsure_until;
  if (hold.count() > 0 && !PLANTED(hold_ignored)) {
    opens = std::max(opens, std::max(quiet_since(record, view, members), round.unreported_gone) + hold);
  }
  if (opens > now) view.opens_at = opens;
  view.unheard = record.gate.unsure_until > now;
  return view;
}

bool gate_is_shut(const Record& record, const Round& round, Instant now) {
  if (!is_gated(round.plan) || record.gate.mode != GateMode::kEnforce || !round.gate_opened.empty()) return false;
  return !PLANTED(gate_ignored) && !look_at_gate(record, round, now).clear();
}

std::string why_not_clear(const GateView& view) {
  std::string text;
  const auto add = [&](const std::string& part) { text += (text.empty() ? "" : "; ") + part; };
  std::size_t named = 0;
  for (const Running& one : view.holds) {
    if (++named > 4) break;
    const std::string what = one.release.value + " in " + one.party.value;
    if (one.live > 0) add(instances(one.live) + " of " + what + (one.live == 1 ? " runs" : " run"));
    if (one.silent > 0) add(instances(one.silent) + " of " + what + " fell silent, and may still run");
  }
  if (view.holds.size() > 4) add("so it is with " + std::to_string(view.holds.size() - 4) + " more");
  for (const PartyName& party : view.blind) {
    if (++named > 8) break;
    add("no instance of " + party.value + " ever reported which release it runs");
  }
  if (text.empty() && view.unheard) add("the daemon's store began anew, and the instances have still to report");
  if (view.unconfirmed) add("no earlier release has reported, so old code may be running without a sidecar");
  if (text.empty() && view.opens_at) add("the hold is not over");
  return text;
}

std::string_view to_string(GateMode mode) {
  switch (mode) {
    case GateMode::kEnforce:
      return "enforce";
    case GateMode::kWarn:
      return "warn";
    case GateMode::kOff:
      return "off";
  }
  return "unknown";
}

}  // namespace syzygy::round
