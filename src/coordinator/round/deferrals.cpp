#include "round/deferrals.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/release_name.h"
#include "round/gate.h"
#include "round/rules.h"

namespace syzygy::round {
namespace {

std::string with_client(const PartyName& party, const std::string& version) {
  return party.value + (version.empty() ? "" : " (client " + version + ")");
}

StepKey listed_key(const ListedStep& step) { return {step.id, step.checksum.substr(0, kChecksumDigits)}; }

// A plan calls a migration that fits either stage pre-deploy, because its hash must not depend on what is pending. Only
// the manifest says that the joiner would defer it too.
std::set<StepKey> steps_that_may_wait(const Join& join) {
  std::set<StepKey> keys;
  if (!join.manifest) return keys;
  for (const ListedStep& step : join.manifest->steps) {
    if (step.stage != Stage::kPreDeploy) keys.insert(listed_key(step));
  }
  return keys;
}

// Django's --pre-deploy has no plan: it sends its manifest, and then applies those steps without a round.
std::vector<StepKey> pre_deploy_steps(const Join& join) {
  std::vector<StepKey> keys;
  if (join.plan && !join.plan->opaque) {
    for (const Step& step : join.plan->steps) {
      if (step.stage == Stage::kPreDeploy && step.direction == Direction::kUp) keys.push_back(key_of(step));
    }
    const std::set<StepKey> may_wait = steps_that_may_wait(join);
    std::erase_if(keys, [&](const StepKey& key) { return may_wait.contains(key); });
  } else if (!join.plan && join.pre_deploy && join.manifest) {
    for (const ListedStep& step : join.manifest->steps) {
      if (step.stage == Stage::kPreDeploy) keys.push_back(listed_key(step));
    }
  }
  return keys;
}

}  // namespace

std::optional<Reply> deferred_elsewhere(const Record& record, const Join& join) {
  const std::vector<StepKey> early = pre_deploy_steps(join);
  for (const Deferral& other : record.annex.deferrals) {
    if (other.release != join.release || other.party == join.party) continue;
    const auto step = std::ranges::find_if(early, [&](const StepKey& key) { return other.steps.contains(key); });
    if (step == early.end()) continue;
    return refused(ErrorCode::kFailedPrecondition, kStageDiffers,
                   "migration " + step->id.value + " of release " + abbreviated(join.release) + " is pre-deploy in " +
                       with_client(join.party, join.client_version) + ", but post-deploy in " +
                       with_client(other.party, other.client_version) +
                       ", so it could break the running release. Nothing was applied. Use the same client version and "
                       "stage settings in both regions, and rerun migrate --pre-deploy in the one that you corrected",
                   {{"id", step->id.value}, {"deferred_by", other.party.value}});
  }
  return std::nullopt;
}

void learn_deferrals(Record& record, const Join& join) {
  if (!join.manifest || join.release.empty() || (join.plan && (join.plan->opaque || !is_forward(*join.plan)))) return;
  std::vector<Deferral>& all = record.annex.deferrals;
  auto own = std::ranges::find_if(
      all, [&](const Deferral& one) { return one.party == join.party && one.release == join.release; });
  if (own == all.end()) own = all.insert(all.end(), Deferral{join.party, join.release, {}, {}});
  own->client_version = join.client_version;
  // A step without a stage is applied, is beyond --to, or fits either stage.
  for (const ListedStep& step : join.manifest->steps) {
    if (step.stage == Stage::kUnknown) continue;
    StepKey key = listed_key(step);
    if (step.stage == Stage::kPreDeploy) {
      own->steps.erase(key);
    } else if (own->steps.size() < kDeferredStepsMax) {
      own->steps.insert(std::move(key));
    }
  }
  for (Deferral& one : all) {
    std::erase_if(one.steps, [&](const StepKey& key) { return record.catalog->is_applied(key.id); });
  }
  std::erase_if(all, [](const Deferral& one) { return one.steps.empty(); });
  if (all.size() > kDeferralsMax) all.erase(all.begin());
}

}  // namespace syzygy::round
