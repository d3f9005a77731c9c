#include "round/display_state.h"

#include <algorithm>
#include <iterator>
#include <set>

namespace syzygy::round {
namespace {

// False if the release is already listed.
bool append_release(Rollout& rollout, const ReleaseName& release) {
  if (std::ranges::find(rollout.releases, release) != rollout.releases.end()) return false;
  rollout.releases.push_back(release);
  if (rollout.releases.size() > kRolloutReleasesMax) rollout.releases.erase(rollout.releases.begin());
  return true;
}

}  // namespace

void note_release_started(Record& record, const PartyName& party, const ReleaseName& release, Instant now) {
  Rollout& rollout = record.annex.rollouts[party];
  if (rollout.releases.empty()) {  // a stored record may have instances without a rollout
    for (const auto& [instance, presence] : record.gate.presences.all()) {
      if (presence.party == party) append_release(rollout, presence.release);
    }
  }
  if (append_release(rollout, release) || release == rollout.releases.back()) {
    rollout.went_back_at = Instant{};
  } else if (rollout.went_back_at == Instant{}) {
    rollout.went_back_at = now;
  }
}

void note_release_stopped(Record& record, const PartyName& party, const ReleaseName& release, Instant now) {
  Rollout& rollout = record.annex.rollouts[party];
  if (rollout.releases.empty()) append_release(rollout, release);
  const bool runs_another =
      std::ranges::any_of(record.gate.presences.all(), [&](const auto& entry) { return entry.second.party == party; });
  if (release == rollout.releases.back() && runs_another && rollout.went_back_at == Instant{}) {
    rollout.went_back_at = now;
  }
}

void learn_summaries(Record& record, const StepSummaries& sent) {
  StepSummaries& summaries = record.annex.summaries;
  if (sent.empty() && summaries.empty()) return;
  for (const auto& [key, summary] : sent) summaries[key] = summary;
  std::set<StepKey> planned;
  for (const Round& round : record.rounds) {
    if (is_final(round.state)) continue;
    for (const Step& step : round.plan.steps) {
      if (summaries.contains(key_of(step))) planned.insert(key_of(step));
    }
  }
  const ReleaseCatalog& catalog = *record.catalog;
  std::erase_if(summaries, [&](const auto& entry) {
    const bool deferred = catalog.find(entry.first) != nullptr && !catalog.is_applied(entry.first.id);
    return !deferred && !planned.contains(entry.first);
  });
  // Migrations of abandoned releases stay in the catalog, and must not displace those that were just sent.
  if (summaries.size() > kSummariesMax) {
    std::erase_if(summaries, [&](const auto& entry) { return !sent.contains(entry.first); });
  }
  while (summaries.size() > kSummariesMax) summaries.erase(std::prev(summaries.end()));
}

}  // namespace syzygy::round
