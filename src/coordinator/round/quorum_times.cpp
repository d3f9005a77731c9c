#include "round/quorum_times.h"

#include <algorithm>

#include "round/gate.h"
#include "round/support.h"
#include "round/view.h"
#include "round/vote_terms.h"

namespace syzygy::round {
namespace {

bool may_have_hold(const Record& record, const Round& round) {
  const auto asks = [](const Member& member) { return member.hold.count() > 0; };
  return round.state == State::kGathering && is_gated(round.plan) &&
         (std::ranges::any_of(round.members, asks) ||
          std::ranges::any_of(record.ballots, [&](const auto& entry) { return asks(entry.second.voter); }));
}

// Calls `visit(tag, deciding)` for each gated step that may have a hold. `deciding` is nullopt if it waits for a vote.
void for_each_step(const Record& record, const auto& visit) {
  for (const Round& round : record.rounds) {
    if (!may_have_hold(record, round)) continue;
    const Support support(record, round);
    const std::size_t voted = support.steps_with_quorum();
    const std::set<ReleaseName> named = named_releases(record, round);
    for (std::size_t index = 0; index < round.plan.steps.size(); ++index) {
      const Step& step = round.plan.steps[index];
      if (!is_gated(round.plan, step)) continue;
      const auto is_suspended = [&](const Support::Backer& backer) {
        return record.gate.mode == GateMode::kEnforce &&
               suspension_of(record, *backer.member, {round.plan, step, named}).has_value();
      };
      const bool is_decided = index < voted && std::ranges::none_of(support.of(index), is_suspended);
      visit(tag_of(step), is_decided ? std::optional(support.deciding(index)) : std::nullopt);
    }
  }
}

}  // namespace

std::set<std::string> undecided_steps(const Record& record) {
  std::set<std::string> undecided;
  std::set<std::string> decided;
  for_each_step(record, [&](const std::string& tag, std::optional<Support::Arrival> deciding) {
    (deciding ? decided : undecided).insert(tag);
  });
  if (const Round* running = undecided.empty() ? nullptr : holder(record)) {
    for (const Step& step : running->plan.steps) decided.insert(tag_of(step));
  }
  std::erase_if(undecided, [&](const std::string& tag) { return decided.contains(tag); });
  return undecided;
}

void note_quorum_times(Record& record, const std::set<std::string>& undecided) {
  auto& decided = record.annex.decided;
  for_each_step(record, [&](const std::string& tag, std::optional<Support::Arrival> deciding) {
    if (!deciding) return;
    // Only the first time counts for processes without a vote, or a job whose timeout is shorter than the hold could
    // never succeed.
    if (deciding->kind == Support::Arrival::Kind::kProcess) {
      decided.try_emplace(tag, deciding->at);
    } else if (undecided.contains(tag)) {
      decided[tag] = record.now;
    }
  });
  while (decided.size() > kDecidedMax) {
    decided.erase(std::ranges::min_element(decided, {}, [](const auto& entry) { return entry.second; }));
  }
}

}  // namespace syzygy::round
