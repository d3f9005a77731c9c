#include "workflow/daemon/summaries.h"

#include <algorithm>
#include <set>
#include <string>

#include "workflow/text/migration_summary.h"

namespace syzygy::workflow {

void add_summaries(migration::Dialect dialect, const std::vector<migration::Migration>& directory,
                   const migration::MigrationPlan& plan, Pending& pending) {
  constexpr std::size_t kDescribedMax = 20;  // of each kind; the daemon lists no more
  const auto summary = [&](const std::string& id) {
    const migration::Migration* migration = migration::find_migration(directory, StepId{id});
    return migration == nullptr ? std::string() : migration_summary(dialect, *migration);
  };
  for (std::size_t i = 0; pending.plan && i < std::min(plan.steps.size(), kDescribedMax); ++i) {
    v1::Step& step = *pending.plan->mutable_steps(static_cast<int>(i));
    if (plan.steps[i].step.direction == Direction::kUp) step.set_summary(summary(step.id()));
  }
  if (!pending.manifest) return;
  std::set<std::string> deferred;
  for (const migration::HeldBack& one : plan.held_back) deferred.insert(one.id.value);
  for (const migration::WaitingStep& one : plan.waiting) deferred.insert(one.id.value);
  std::size_t described = 0;
  for (v1::ListedStep& step : *pending.manifest->mutable_steps()) {
    if (deferred.contains(step.id()) && described++ < kDescribedMax) step.set_summary(summary(step.id()));
  }
}

}  // namespace syzygy::workflow
