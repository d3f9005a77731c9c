#include "round/compatibility.h"

#include <algorithm>
#include <ranges>
#include <vector>

#include "base/repeatable.h"
#include "base/step_order.h"
#include "round/gate.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

using Kind = Compatibility::Kind;

// The highest ID that the set lists and that is applied; empty if there is none.
StepId newest_applied(const ReleaseCatalog& catalog, const StepSet& set) {
  for (const auto& [key, entry] : catalog.steps | std::views::reverse) {
    if (set.lists(entry.number) && catalog.is_applied(key.id)) return key.id;
  }
  return {};
}

// Compares one set of migrations with the history and with the round that holds the target.
class Comparison {
 public:
  // `names` are the releases that have this set.
  Comparison(const Record& record, const ReleaseCatalog& catalog, const StepSet& set, Instant registered_at,
             std::vector<ReleaseName> names)
      : record_(record), catalog_(catalog), set_(set), registered_at_(registered_at), names_(std::move(names)) {}

  Compatibility result() && {
    compare_history();
    if (const Round* running = holder(record_); running != nullptr && !running->plan.opaque) compare_round(*running);
    return std::move(worst_);
  }

 private:
  void found(Kind kind, const StepId& step, StepState state = StepState::kApplied) {
    if (kind < worst_.kind) worst_ = {kind, step, state};
  }

  // Django lists its history without checksums.
  [[nodiscard]] bool is_unnoticed(const Step& step) const {
    const auto& marked = record_.annex.index_steps;
    if (!step.content.empty()) return marked.contains(tag_of(step));
    return std::ranges::any_of(marked, [&](const auto& entry) { return same_id(step_of_tag(entry.first), step.id); });
  }

  void found_lacking(const Step& step, StepState state = StepState::kApplied) {
    const Kind kind = is_unnoticed(step) ? Kind::kCompatible : Kind::kLacksApplied;
    if (kind < worst_.kind || worst_.step.empty()) worst_ = {kind, step.id, state, undeclared_name(step)};
  }

  // Empty if every name is declared compatible with the step.
  [[nodiscard]] ReleaseName undeclared_name(const Step& step) const {
    const auto is_broken = [&](const ReleaseName& name) { return breaks(record_, {}, step, {}, name); };
    const auto broken = std::ranges::find_if(names_, is_broken);
    return broken == names_.end() ? ReleaseName{} : *broken;
  }

  // A backfill only changes rows, so a release can run without it.
  [[nodiscard]] bool may_lack(const Step& step) const {
    if (step.stage == Stage::kPreDeploy || record_.annex.backfills.contains(tag_of(step))) return true;
    return !names_.empty() && undeclared_name(step).empty();
  }

  // The history may spell an ID differently: 0002 for 2. REQUIRES: it is applied.
  [[nodiscard]] const StepId& as_applied(const StepId& id) const {
    const auto is_applied = [](const auto& step) { return step.second.applied; };
    return std::ranges::find_if(catalog_.steps.lower_bound({id, ""}), catalog_.steps.end(), is_applied)->first.id;
  }

  void compare_history() {
    const StepId newest = newest_applied(catalog_, set_);
    // A database that has passed the release's floor may have started from a baseline, and never runs the files below
    // it.
    const bool past_floor = !set_.floor.empty() && std::ranges::any_of(catalog_.steps, [&](const auto& step) {
      return step.second.applied && compare_ids(step.first.id.value, set_.floor.value) >= 0;
    });
    for (const auto& [key, entry] : catalog_.steps) {
      if (entry.applied) {
        // Only a later migration tells a release that has deleted the file from one that predates it.
        const bool removed = entry.removed_at != Instant{} && entry.removed_at <= registered_at_ && !newest.empty() &&
                             compare_ids(newest.value, key.id.value) > 0;
        if (entry.stage == Stage::kPreDeploy || removed || catalog_.contains_applied(set_, key.id)) continue;
        const StepKey declared = repeatable_file(key.id).empty() ? key : key_of_applied_text(key.id);
        const Step step{declared.id, Direction::kUp, entry.stage, declared.checksum};
        if (!may_lack(step)) found_lacking(step);
      } else if (!set_.lists(entry.number)) {
        continue;
      } else if (catalog_.is_applied(key.id)) {
        if (!catalog_.contains_applied(set_, key.id)) found(Kind::kChecksumDiffers, as_applied(key.id));
      } else if (entry.stage != Stage::kPostDeploy &&
                 !(past_floor && compare_ids(key.id.value, set_.floor.value) <= 0)) {
        found(Kind::kNeedsPending, key.id);
      }
    }
  }

  void compare_round(const Round& running) {
    for (std::size_t index = 0; index < running.plan.steps.size(); ++index) {
      const Step& step = running.plan.steps[index];
      const StepState state = state_of_step(record_, running, index);
      const bool up = step.direction == Direction::kUp;
      const bool conflicts = up ? !catalog_.contains(set_, key_of(step)) : catalog_.contains_applied(set_, step.id);
      if (!conflicts || state == StepState::kPending || may_lack(step)) continue;
      if (state == StepState::kUnknown) {
        if (worst_.kind == Kind::kCompatible) found(Kind::kUnknownHistory, step.id, state);
      } else if (up) {
        found_lacking(step, state);
      } else {
        found(Kind::kNeedsPending, step.id, state);
      }
    }
  }

  const Record& record_;
  const ReleaseCatalog& catalog_;
  const StepSet& set_;
  const Instant registered_at_;
  const std::vector<ReleaseName> names_;
  Compatibility worst_;
};

Compatibility compare_manifest(const Record& record, ReleaseCatalog catalog, const Manifest& manifest,
                               const ReleaseName& asking) {
  const StepSet set = catalog.add(manifest, record.now);
  Instant registered_at = record.now;
  std::vector<ReleaseName> names;
  for (const auto& [name, release] : catalog.releases) {
    if (!release.exact || release.steps != set) continue;
    registered_at = std::min(registered_at, release.registered_at);
    names.push_back(name);
  }
  if (std::ranges::count(names, asking) > 0) names = {asking};
  return Comparison(record, catalog, set, registered_at, std::move(names)).result();
}

}  // namespace

Compatibility compatibility(const Record& record, const ReleaseName& release) {
  if (!record.catalog->has_history) return {Kind::kUnknownHistory, {}};
  const Release* known = record.catalog->find(release);
  if (known == nullptr || !known->exact) return {Kind::kUnknownRelease, {}};
  return Comparison(record, *record.catalog, known->steps, known->registered_at, {release}).result();
}

Compatibility compatibility(const Record& record, const Manifest& manifest, const ReleaseName& release) {
  if (!record.catalog->has_history) return {Kind::kUnknownHistory, {}};
  return compare_manifest(record, *record.catalog, manifest, release);
}

Compatibility compatibility(const Record& record, const Manifest& manifest, std::span<const ListedStep> history,
                            const ReleaseName& release) {
  ReleaseCatalog catalog = *record.catalog;
  catalog.set_history(history, record.order, record.now);
  return compare_manifest(record, std::move(catalog), manifest, release);
}

std::string describe(const Compatibility& compatibility, const std::string& subject) {
  const std::string& step = compatibility.step.value;
  const StepState state = compatibility.state;
  switch (compatibility.kind) {
    case Kind::kUnknownHistory:
      if (state == StepState::kUnknown) {
        return "the outcome of migration " + step + ", which may break " + subject +
               ", is unknown: its applier was lost";
      }
      return "the daemon does not know which migrations are applied; the next syzygy migrate reports them";
    case Kind::kUnknownRelease:
      return "the daemon does not know which migrations " + subject + " ships";
    case Kind::kChecksumDiffers:
      return subject + " is incompatible with the schema: a different migration was applied as " + step;
    case Kind::kLacksApplied:
      return subject + " is incompatible with the schema: it lacks post-deploy migration " + step +
             (state == StepState::kApplied   ? ", which is applied"
              : state == StepState::kRunning ? ", which is running"
                                             : ", which is about to run");
    case Kind::kNeedsPending:
      return subject + " needs migration " + step +
             (state == StepState::kApplied ? ", which is not applied" : ", which is being reverted");
    case Kind::kCompatible:
      break;
  }
  const std::string slow = ". It lacks migration " + step +
                           ", which only validates constraints or changes indexes; if that has dropped an index, "
                           "queries may be slow";
  return subject + " is compatible with the schema" + (step.empty() ? "" : slow);
}

}  // namespace syzygy::round
