#include "round/archive.h"

#include <algorithm>
#include <vector>

#include "round/support.h"

namespace syzygy::round {
namespace {

constexpr std::size_t kArchivedStepsMax = 8;  // the newest of the last plan

bool has_vote_for_pending_step(const Record& record) {
  const ReleaseCatalog& catalog = *record.catalog;
  return std::ranges::any_of(record.ballots, [&](const auto& vote) {
    return std::ranges::any_of(catalog.steps, [&](const auto& step) {
      return is_pending_and_gated(catalog, step.first, step.second) &&
             supports(catalog, vote.second, step.first, record.now);
    });
  });
}

void keep_newest_steps(std::vector<Step>& steps) {
  if (steps.size() > kArchivedStepsMax) steps.erase(steps.begin(), steps.end() - kArchivedStepsMax);
}

// No client can report which files releases may have deleted, so those entries stay. Numbers are never reused.
ReleaseCatalog unreported_part(const ReleaseCatalog& catalog) {
  ReleaseCatalog kept;
  kept.next_number = catalog.next_number;
  for (const auto& [key, entry] : catalog.steps) {
    if (entry.removed_at != Instant{}) kept.steps.emplace(key, entry);
  }
  return kept;
}

bool is_in_last_plan(const Record& record, const StepId& id) {
  return record.past && std::ranges::count(record.past->plan.steps, id, &Step::id) > 0;
}

}  // namespace

std::optional<Record> shrink_archived(const Record& record) {
  if (!record.archived || !record.rounds.empty() || has_vote_for_pending_step(record)) return std::nullopt;
  Record shrunk = record;
  shrunk.catalog.assign(unreported_part(*record.catalog));
  // The ballots stay, as the list of the regions that vote.
  for (auto& [party, ballot] : shrunk.ballots) {
    ballot.steps = {};
    ballot.since.clear();
  }
  shrunk.annex.reused_names.clear();
  shrunk.annex.deferrals.clear();
  shrunk.annex.summaries.clear();
  // The applied IDs stay: `wait` and `run` would take a pending migration below a shortened list for applied.
  // Any other outcome refers to a step by its place in the plan.
  if (shrunk.past && shrunk.past->state == State::kSucceeded) keep_newest_steps(shrunk.past->plan.steps);
  std::erase_if(shrunk.step_names, [&](const auto& name) { return !is_in_last_plan(shrunk, name.first.first); });
  if (shrunk == record) return std::nullopt;
  return shrunk;
}

}  // namespace syzygy::round
