#include "round/releases.h"

#include <algorithm>
#include <ranges>

#include "base/repeatable.h"
#include "base/step_order.h"

namespace syzygy::round {
namespace {

// The entries of one ID, one per checksum.
template <class Steps>
auto variants(Steps& steps, const StepId& id) {
  const auto first = steps.lower_bound(StepKey{id, ""});
  auto last = first;
  while (last != steps.end() && same_id(last->first.id, id)) ++last;
  return std::ranges::subrange(first, last);
}

bool is_below_floor(const StepSet& set, const StepId& id) {
  return !set.floor.empty() && compare_ids(id.value, set.floor.value) <= 0;
}

std::vector<StepSet::Range> merged(std::vector<StepSet::Range> ranges) {
  std::ranges::sort(ranges, {}, &StepSet::Range::first);
  std::vector<StepSet::Range> out;
  for (const StepSet::Range& range : ranges) {
    if (!out.empty() && range.first <= out.back().last + 1) {
      out.back().last = std::max(out.back().last, range.last);
    } else {
      out.push_back(range);
    }
  }
  return out;
}

bool includes(const ReleaseCatalog& catalog, const StepSet& whole, const StepSet& part) {
  return std::ranges::all_of(catalog.steps, [&](const auto& step) {
    return !part.lists(step.second.number) || catalog.contains(whole, step.first);
  });
}

CatalogEntry& entry_of(ReleaseCatalog& catalog, const StepId& id, const std::string& checksum, Instant now) {
  const auto [at, is_new] = catalog.steps.try_emplace(StepKey{id, checksum.substr(0, kChecksumDigits)});
  if (is_new) {
    at->second.number = catalog.next_number++;
    at->second.first_seen = now;
  }
  return at->second;
}

void set_applied(CatalogEntry& entry, bool applied, std::uint64_t order) {
  if (std::exchange(entry.applied, applied) == applied) return;
  entry.changed = order;
  entry.removed_at = Instant{};
}

}  // namespace

bool operator<(const StepKey& a, const StepKey& b) {
  const auto order = compare_ids(a.id.value, b.id.value);
  return order != 0 ? order < 0 : a.checksum < b.checksum;
}

StepKey key_of(const Step& step) { return {step.id, step.content.substr(0, kChecksumDigits)}; }

bool StepSet::lists(std::uint64_t number) const {
  const auto range = std::ranges::lower_bound(ranges, number, {}, &Range::last);
  return range != ranges.end() && range->first <= number;
}

const Release* ReleaseCatalog::find(const ReleaseName& name) const {
  const auto found = releases.find(name);
  return found == releases.end() ? nullptr : &found->second;
}

const CatalogEntry* ReleaseCatalog::find(const StepKey& key) const {
  const auto found = steps.find(key);
  return found == steps.end() ? nullptr : &found->second;
}

bool ReleaseCatalog::contains(const StepSet& set, const StepKey& key) const {
  const CatalogEntry* wanted = find(key);
  bool lists_id = false;
  for (const auto& [other, entry] : variants(steps, key.id)) {
    if (!set.lists(entry.number)) continue;
    const bool equal = other.checksum == key.checksum || other.checksum.empty() || key.checksum.empty();
    const bool accepted = entry.applied && wanted != nullptr && wanted->applied;
    if (equal || accepted) return true;
    lists_id = true;
  }
  return !lists_id && is_below_floor(set, key.id);
}

bool ReleaseCatalog::contains_applied(const StepSet& set, const StepId& id) const {
  if (!is_applied(id)) return contains(set, {id, ""});
  return std::ranges::any_of(variants(steps, id),
                             [&](const auto& step) { return step.second.applied && contains(set, step.first); });
}

bool ReleaseCatalog::is_applied(const StepId& id) const {
  return std::ranges::any_of(variants(steps, id), [](const auto& step) { return step.second.applied; });
}

std::size_t ReleaseCatalog::bytes() const {
  constexpr std::size_t kFixedBytes = 48;
  constexpr std::size_t kRangeBytes = 20;
  std::size_t sum = 0;
  for (const auto& [key, entry] : steps) sum += key.id.value.size() + key.checksum.size() + kFixedBytes;
  for (const auto& [name, release] : releases) {
    sum += name.value.size() + release.steps.floor.value.size() + kFixedBytes;
    sum += release.steps.ranges.size() * kRangeBytes;
  }
  return sum;
}

StepSet ReleaseCatalog::add(const Manifest& manifest, Instant now) {
  std::vector<StepSet::Range> ranges;
  ranges.reserve(manifest.steps.size());
  for (const ListedStep& step : manifest.steps) {
    CatalogEntry& entry = entry_of(*this, step.id, step.checksum, now);
    if (!entry.applied && step.stage != Stage::kUnknown) entry.stage = step.stage;
    ranges.push_back({entry.number, entry.number});
  }
  return {merged(std::move(ranges)), manifest.floor};
}

void ReleaseCatalog::define(const ReleaseName& name, StepSet set, bool exact, Instant now) {
  const auto [at, is_new] = releases.try_emplace(name, Release{set, exact, now, {}});
  Release& known = at->second;
  if (is_new || (known.exact && !exact && includes(*this, known.steps, set))) return;
  if (!known.exact && !exact) {
    set.ranges.insert(set.ranges.end(), known.steps.ranges.begin(), known.steps.ranges.end());
    known.steps.ranges = merged(std::move(set.ranges));
    return;
  }
  const bool same = exact && (known.steps == set || (includes(*this, set, known.steps) &&
                                                     (!known.exact || includes(*this, known.steps, set))));
  if (!same) known.registered_at = known.redefined_at = now;
  known.steps = std::move(set);
  known.exact = exact;
}

void ReleaseCatalog::set_history(std::span<const ListedStep> applied, std::uint64_t order, Instant now) {
  std::set<StepKey> ids;
  for (const ListedStep& step : applied) {
    CatalogEntry& entry = entry_of(*this, step.id, step.checksum, now);
    set_applied(entry, true, order);
    for (auto& [key, variant] : variants(steps, step.id)) {
      if (variant.applied) variant.stage = step.stage;
    }
    ids.insert({step.id, ""});
  }
  for (auto& [key, entry] : steps) {
    if (entry.applied && !ids.contains({key.id, ""})) set_applied(entry, false, order);
  }
  has_history = true;
}

void ReleaseCatalog::record(const Step& step, std::uint64_t order, Instant now) {
  if (step.direction == Direction::kDown) {
    for (auto& [key, entry] : variants(steps, step.id)) set_applied(entry, false, order);
  } else if (has_history || find(key_of(step)) != nullptr) {
    CatalogEntry& entry = entry_of(*this, step.id, step.content, now);
    // As clients list it: each release has only its own text of a repeatable migration, and may lack the others.
    if (!entry.applied) entry.stage = repeatable_file(step.id).empty() ? step.stage : Stage::kPreDeploy;
    set_applied(entry, true, order);
  }
}

void ReleaseCatalog::prune(const std::set<ReleaseName>& in_use, std::span<const StepSet* const> votes) {
  std::vector<std::pair<Instant, ReleaseName>> unused;
  for (const auto& [name, release] : releases) {
    if (!in_use.contains(name)) unused.emplace_back(release.registered_at, name);
  }
  std::ranges::sort(unused, std::greater{});
  for (std::size_t keep = kReleasesMax;; keep /= 2) {
    for (; unused.size() > keep; unused.pop_back()) releases.erase(unused.back().second);
    std::erase_if(steps, [&](const auto& step) {
      const std::uint64_t number = step.second.number;
      return !step.second.applied &&
             std::ranges::none_of(votes, [&](const StepSet* set) { return set->lists(number); }) &&
             std::ranges::none_of(releases, [&](const auto& release) { return release.second.steps.lists(number); });
    });
    if (unused.empty() || bytes() <= kCatalogBytesMax) return;
  }
}

Manifest manifest_of(const Plan& plan) {
  Manifest manifest;
  for (const Step& step : plan.steps) manifest.steps.push_back({step.id, step.content, step.stage});
  return manifest;
}

}  // namespace syzygy::round
