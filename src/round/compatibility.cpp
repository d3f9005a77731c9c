#include "round/compatibility.h"

#include <algorithm>
#include <ranges>
#include <vector>

#include "base/step_order.h"
#include "round/gate.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

using Kind = Compatibility::Kind;

// The highest ID that the set lists and that is applied; empty if there is none.
StepId newest_applied(const Catalog& catalog, const StepSet& set) {
  for (const auto& [key, entry] : catalog.steps | std::views::reverse) {
    if (set.lists(entry.number) && catalog.is_applied(key.id)) return key.id;
  }
  return {};
}

// `names` are the releases that have this set.
Compatibility compare(const Record& record, const Catalog& catalog, const StepSet& set, Instant registered_at,
                      const std::vector<ReleaseName>& names) {
  const auto declared_compatible = [&](const Step& lacked) {
    return !names.empty() &&
           std::ranges::none_of(names, [&](const ReleaseName& name) { return breaks(record, {}, lacked, {}, name); });
  };
  const StepId newest = newest_applied(catalog, set);
  // A database that has passed the release's floor may have started from a baseline, and never runs the files below it.
  const bool past_floor = !set.floor.empty() && std::ranges::any_of(catalog.steps, [&](const auto& step) {
    return step.second.applied && compare_ids(step.first.id.value, set.floor.value) >= 0;
  });
  Compatibility worst;
  const auto found = [&](Kind kind, const StepId& step) {
    if (kind < worst.kind) worst = {kind, step};
  };
  for (const auto& [key, entry] : catalog.steps) {
    if (entry.applied) {
      // Only a later migration tells a release that has deleted the file from one that predates it.
      const bool removed = entry.removed_at != Instant{} && entry.removed_at <= registered_at && !newest.empty() &&
                           compare_ids(newest.value, key.id.value) > 0;
      if (entry.stage == Stage::kPreDeploy || removed || catalog.contains_applied(set, key.id)) continue;
      if (!declared_compatible({key.id, Direction::kUp, entry.stage, key.checksum})) found(Kind::kLacksApplied, key.id);
    } else if (!set.lists(entry.number)) {
      continue;
    } else if (catalog.is_applied(key.id)) {
      if (!catalog.contains_applied(set, key.id)) found(Kind::kChecksumDiffers, key.id);
    } else if (entry.stage != Stage::kPostDeploy && !(past_floor && compare_ids(key.id.value, set.floor.value) <= 0)) {
      found(Kind::kNeedsPending, key.id);
    }
  }
  if (const Round* running = holder(record); running != nullptr && !running->plan.opaque) {
    for (const Step& step : running->plan.steps) {
      if (step.stage == Stage::kPreDeploy || declared_compatible(step)) continue;
      if (step.direction == Direction::kUp && !catalog.contains(set, key_of(step))) found(Kind::kLacksApplied, step.id);
      if (step.direction == Direction::kDown && catalog.contains_applied(set, step.id)) {
        found(Kind::kNeedsPending, step.id);
      }
    }
  }
  return worst;
}

}  // namespace

Compatibility compatibility(const Record& record, const ReleaseName& release) {
  if (!record.catalog->has_history) return {Kind::kUnknownHistory, {}};
  const Release* known = record.catalog->find(release);
  if (known == nullptr || !known->exact) return {Kind::kUnknownRelease, {}};
  return compare(record, *record.catalog, known->steps, known->registered_at, {release});
}

Compatibility compatibility(const Record& record, const Manifest& manifest) {
  if (!record.catalog->has_history) return {Kind::kUnknownHistory, {}};
  Catalog catalog = *record.catalog;
  const StepSet set = catalog.add(manifest, record.now);
  Instant registered_at = record.now;
  std::vector<ReleaseName> names;
  for (const auto& [name, release] : catalog.releases) {
    if (!release.exact || release.steps != set) continue;
    registered_at = std::min(registered_at, release.registered_at);
    names.push_back(name);
  }
  return compare(record, catalog, set, registered_at, names);
}

std::string describe(const Compatibility& compatibility, const std::string& subject) {
  const std::string& step = compatibility.step.value;
  switch (compatibility.kind) {
    case Kind::kUnknownHistory:
      return "the daemon does not know which migrations are applied; the next syzygy migrate reports them";
    case Kind::kUnknownRelease:
      return "the daemon does not know which migrations " + subject + " ships";
    case Kind::kChecksumDiffers:
      return subject + " is incompatible with the schema: a different migration was applied as " + step;
    case Kind::kLacksApplied:
      return subject + " is incompatible with the schema: it lacks post-deploy migration " + step +
             ", which is applied";
    case Kind::kNeedsPending:
      return subject + " needs migration " + step + ", which is not applied";
    case Kind::kCompatible:
      break;
  }
  return subject + " is compatible with the schema";
}

}  // namespace syzygy::round
