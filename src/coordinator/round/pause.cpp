#include "round/pause.h"

#include <algorithm>
#include <utility>

#include "base/step_order.h"
#include "round/gate.h"
#include "round/support.h"

namespace syzygy::round {
namespace {

// A waiting process loses its own vote when its party votes again, but the ballot still lists it.
bool came_to_vote(const Record& record, const Member& member) {
  if (member.vote_until != Instant{}) return true;
  const auto ballot = record.ballots.find(member.party);
  return ballot != record.ballots.end() && (std::ranges::count(ballot->second.casters, member.incarnation) > 0 ||
                                            std::ranges::count(ballot->second.replaced, member.incarnation) > 0);
}

// Whether the processes that wait without voting complete the quorum by themselves.
bool has_plain_quorum(const Record& record, const Round& round) {
  const auto is_plain = [&](const Support::Backer& backer) { return !came_to_vote(record, *backer.member); };
  return std::cmp_greater_equal(std::ranges::count_if(Support(record, round).of(0), is_plain), round.effective.parties);
}

// The stage of a down step says nothing about that of its migration.
bool reverts_gated_step(const ReleaseCatalog& catalog, const Step& step) {
  if (step.direction != Direction::kDown) return false;
  const bool is_applied = catalog.is_applied(step.id);  // a join may have listed the history during the revert
  for (auto at = catalog.steps.lower_bound({step.id, ""}); at != catalog.steps.end() && same_id(at->first.id, step.id);
       ++at) {
    if (at->second.applied == is_applied && at->second.stage != Stage::kPreDeploy) return true;
  }
  return false;
}

std::string store_loss_tag() { return tag_of(StepKey{StepId{std::string(kStoreLossStep)}, ""}); }

}  // namespace

bool follows_store_loss(const Waiver& pause) { return pause.steps.contains(store_loss_tag()); }

bool is_paused(const Record& record, const Round& round) {
  if (!record.gate.paused) return false;
  if (!holds_only_votes(*record.gate.paused)) return true;
  if (!is_forward(round.plan) || has_plain_quorum(record, round)) return false;
  if (round.state == State::kGathering) return true;
  // A round that was elected has passed a revert's pause, or was planned while the reverted steps were applied. But a
  // lost pause may have been meant to stop it.
  const auto is_voter = [&](const Member& member) { return came_to_vote(record, member); };
  return follows_store_loss(*record.gate.paused) && std::ranges::any_of(round.members, is_voter);
}

void pause_after_revert(Draft& draft, std::span<const Step> done) {
  Record& record = draft.record;
  // It replaces the pause of a lost store, which keeps no copies, and is lifted for many targets at once.
  const bool stays = record.gate.paused && !follows_store_loss(*record.gate.paused);
  if (stays || (record.ballots.empty() && record.annex.deployers.empty())) return;
  Waiver pause{.actor = "syzygyd", .reason = {}, .at = draft.now, .steps = {}};
  for (const Step& step : done) {
    if (!reverts_gated_step(*record.catalog, step)) continue;
    pause.steps.insert(tag_of(step));
    pause.reason = "migration " + step.id.value + " was reverted";
  }
  if (pause.steps.empty()) return;
  draft.note(EventKind::kGateSet).text = "post-deploy migrations are paused: " + pause.reason;
  record.gate.paused = std::move(pause);
}

void pause_after_store_loss(Draft& draft) {
  ReleaseGate& gate = draft.record.gate;
  if (gate.paused) return;
  gate.paused = Waiver{.actor = "syzygyd",
                       .reason = "the daemon's store was lost or restored",
                       .at = draft.now,
                       .steps = {store_loss_tag()}};
}

}  // namespace syzygy::round
