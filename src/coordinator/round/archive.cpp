#include "round/archive.h"

#include <algorithm>
#include <vector>

namespace syzygy::round {
namespace {

constexpr std::size_t kArchivedStepsMax = 8;

}  // namespace

std::optional<Record> shrink_archived(const Record& record) {
  // Any other outcome refers to a step by its place in the plan.
  const bool has_succeeded = record.past && record.past->state == State::kSucceeded;
  if (!record.archived || !record.rounds.empty() || !has_succeeded) return std::nullopt;
  if (record.past->plan.steps.size() <= kArchivedStepsMax) return std::nullopt;
  Record shrunk = record;
  std::vector<Step>& steps = shrunk.past->plan.steps;
  steps.erase(steps.begin(), steps.end() - kArchivedStepsMax);
  std::erase_if(shrunk.step_names,
                [&](const auto& name) { return std::ranges::count(steps, name.first.first, &Step::id) == 0; });
  return shrunk;
}

}  // namespace syzygy::round
