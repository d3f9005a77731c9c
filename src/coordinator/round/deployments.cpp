#include "round/deployments.h"

#include <algorithm>

#include "round/gate.h"
#include "round/support.h"

namespace syzygy::round {
namespace {

// The pending gated steps that `release` lists and `other` lacks.
std::vector<StepKey> pending_beyond(const ReleaseCatalog& catalog, const ReleaseName& release, const StepSet& other) {
  const Release* known = catalog.find(release);
  std::vector<StepKey> keys;
  if (known == nullptr) return keys;
  for (const auto& [key, entry] : catalog.steps) {
    if (is_pending_and_gated(catalog, key, entry) && known->steps.lists(entry.number) &&
        !catalog.contains(other, key)) {
      keys.push_back(key);
    }
  }
  return keys;
}

// Another service of the target is not in the catalog, and says nothing about the application.
bool shows_deployment(const Record& record, const Presence& presence) {
  return !presence.silent && record.catalog->find(release_of(record, presence)) != nullptr;
}

// Empty if the release is unknown.
StepSet last_seen_steps(const Record& record, const PartyName& party, const Deployments& deployments) {
  const Presence* newest = nullptr;
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    if (presence.party != party || !shows_deployment(record, presence)) continue;
    if (newest == nullptr || presence.since > newest->since) newest = &presence;
  }
  const Release* seen = record.catalog->find(newest != nullptr ? newest->release : deployments.last_seen);
  return seen != nullptr ? seen->steps : StepSet{};
}

}  // namespace

void note_seen_running(Record& record, const Presence& presence) {
  if (shows_deployment(record, presence)) record.annex.deployments[presence.party].last_seen = presence.release;
}

void undo_votes(Record& record, const PartyName& party, const StepSet& shipped) {
  const auto found = record.annex.deployments.find(party);
  if (found == record.annex.deployments.end()) return;
  for (const ReleaseName& release : found->second.voted) {
    if (!pending_beyond(*record.catalog, release, shipped).empty()) found->second.undone.insert(release);
  }
}

void note_voted_release(Record& record, const PartyName& party, const ReleaseName& release) {
  if (record.catalog->find(release) == nullptr) return;
  std::erase_if(record.annex.deployments, [&](const auto& entry) {
    return !record.ballots.contains(entry.first) && !record.gate.reporters.contains(entry.first);
  });
  Deployments& deployments = record.annex.deployments[party];
  deployments.undone.erase(release);
  std::erase(deployments.voted, release);
  deployments.voted.push_back(release);
  if (deployments.voted.size() <= kVotedReleasesMax) return;
  deployments.undone.erase(deployments.voted.front());
  deployments.voted.erase(deployments.voted.begin());
}

std::vector<ReleaseName> barred_releases(const Record& record, const PartyName& party) {
  const auto found = record.annex.deployments.find(party);
  std::vector<ReleaseName> barred;
  if (found == record.annex.deployments.end() || found->second.undone.empty()) return barred;
  if (!record.gate.reporters.contains(party)) return barred;  // no instance could ever lift the bar
  const StepSet seen = last_seen_steps(record, party, found->second);
  const auto ballot = record.ballots.find(party);
  const auto is_supported = [&](const StepKey& key) {
    return ballot != record.ballots.end() && supports(*record.catalog, ballot->second, key, record.now);
  };
  for (const ReleaseName& release : found->second.undone) {
    if (!std::ranges::all_of(pending_beyond(*record.catalog, release, seen), is_supported)) barred.push_back(release);
  }
  return barred;
}

void note_begun_release(Record& record, const PartyName& party, const ReleaseName& release) {
  const auto found = record.annex.deployments.find(party);
  if (found == record.annex.deployments.end() || !found->second.undone.contains(release)) {
    note_voted_release(record, party, release);
  }
}

}  // namespace syzygy::round
