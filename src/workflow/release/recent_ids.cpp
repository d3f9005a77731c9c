#include "workflow/release/recent_ids.h"

#include <algorithm>
#include <set>
#include <string>

#include "base/repeatable.h"
#include "migration/source/order.h"
#include "workflow/release/manifest.h"

namespace syzygy::workflow {
namespace {

using SortedIds = std::set<StepId, migration::IdOrder>;  // in the daemon's order

// Each answer names one pending migration. After this many, the remaining ones count as pending too.
constexpr int kPendingQuestionsMax = 64;
// A release lacks nothing below its floor. With this one, no other objection hides a pending migration.
constexpr const char* kFloorAboveEveryId = "\U0010FFFD";

// Without those below a baseline, which a database that has started from it never runs.
SortedIds unlisted_ids(const v1::Target& target, const v1::Manifest& manifest) {
  SortedIds ids;
  if (!manifest.floor().empty()) ids.insert(StepId{manifest.floor()});
  for (const v1::ListedStep& step : manifest.steps()) {
    if (compare_ids(step.id(), manifest.floor()) > 0) ids.insert(StepId{step.id()});
  }
  for (const std::string& id : target.standing()) ids.erase(StepId{id});
  // Even a complete list may lack superseded texts.
  if (target.standing_all()) std::erase_if(ids, [](const StepId& id) { return repeatable_file(id).empty(); });
  return ids;
}

v1::CheckReleaseRequest release_that_needs(const SortedIds& ids, const std::string& target) {
  v1::CheckReleaseRequest request;
  request.set_target(target);
  request.mutable_manifest()->set_floor(kFloorAboveEveryId);
  for (const StepId& id : ids) {
    v1::ListedStep& step = *request.mutable_manifest()->add_steps();
    step.set_id(id.value);
    step.set_stage(v1::STAGE_PRE_DEPLOY);
  }
  return request;
}

}  // namespace

Result<v1::Target> with_complete_ids(v1::Target target, const std::vector<migration::Migration>& directory,
                                     Client& client, const Bound& bound) {
  const bool has_texts =
      std::ranges::any_of(directory, &migration::Migration::repeatable) || lists_repeatable_text(target);
  if (!has_texts || target.standing().empty()) return target;
  const auto manifest = manifest_of(directory);
  SortedIds unlisted = manifest ? unlisted_ids(target, *manifest) : SortedIds{};
  std::vector<std::string> applied;
  for (int asked = 0; !unlisted.empty() && asked < kPendingQuestionsMax; ++asked) {
    const auto response = client.check_release(release_that_needs(unlisted, target.name()), bound);
    if (!response && asked == 0 && may_heal(response.error())) return std::unexpected(response.error());
    if (!response) break;
    const v1::Compatibility& answer = response->compatibility();
    const bool all_applied = answer.kind() == v1::Compatibility::KIND_COMPATIBLE;
    if (answer.kind() != v1::Compatibility::KIND_NEEDS_PENDING && !all_applied) break;
    // An unfinished step is being reverted, which the daemon reports only if none is pending.
    const auto pending =
        all_applied || answer.unfinished() ? unlisted.end() : unlisted.lower_bound(StepId{answer.step()});
    for (auto id = unlisted.begin(); id != pending; id = unlisted.erase(id)) applied.push_back(id->value);
    unlisted.erase(StepId{answer.step()});
  }
  applied.insert(applied.end(), target.standing().begin(), target.standing().end());
  target.mutable_standing()->Assign(applied.begin(), applied.end());
  return target;
}

bool lists_repeatable_text(const v1::Target& target) {
  return std::ranges::any_of(target.standing(),
                             [](const std::string& id) { return !repeatable_file(StepId{id}).empty(); });
}

}  // namespace syzygy::workflow
