#include "applier/election.h"

#include <algorithm>
#include <utility>

namespace syzygy::applier {
namespace {

bool runs_in_batches(const Step& step, const std::vector<migration::Migration>& directory) {
  const migration::Migration* file = migration::find_migration(directory, step.id);
  if (file == nullptr) return false;
  return step.direction == Direction::kDown ? file->down && file->down->backfill : file->up.backfill.has_value();
}

bool is_prefix_of(const Plan& part, Plan whole) {
  if (whole.steps.size() > part.steps.size()) whole.steps.resize(part.steps.size());
  return part == whole;
}

}  // namespace

bool is_first_deployment(const migration::MigrationPlan& plan) {
  return !plan.first_deployment_reason.empty() && plan.plan.stage == PlanStage::kAll;
}

bool prepare_error_disqualifies(const Error& error) { return error.code != ErrorCode::kUnavailable; }

bool claim_error_disqualifies(const Error& error) {
  return error.reason == "TARGET_NAME_DIFFERS" || error.metadata.contains("read_only");
}

bool can_fence(const Plan& plan, const std::vector<migration::Migration>& directory, const Target::Fencing& fencing) {
  return fencing.outside_transaction || std::ranges::all_of(plan.steps, [&](const Step& step) {
           return step.atomic || runs_in_batches(step, directory);
         });
}

Comparison check_against_pending(Comparison comparison, const Plan& agreed, const migration::MigrationPlan& current,
                                 bool recovery) {
  if (recovery || comparison != Comparison{SuffixPending{0}}) return comparison;
  const bool pending = is_first_deployment(current) ? agreed == current.plan : is_prefix_of(agreed, current.plan);
  if (pending) return comparison;
  return CannotResume{{}, "the round's plan is not what is pending now"};
}

bool statements_have_ended(const RunEnding& ending) {
  return std::holds_alternative<Completed>(ending) || std::holds_alternative<StepFailed>(ending) ||
         std::holds_alternative<ConnectionUnstable>(ending);
}

void AppliedTally::begin(std::vector<Step> pending) {
  first_ = std::move(pending);
  applied_.clear();
}

void AppliedTally::recount(const std::vector<Step>& pending, const history::Snapshot& snapshot) {
  applied_.clear();
  if (pending == first_) return;
  for (const Step& step : first_) {
    if (history::is_done(snapshot, step)) applied_.insert(step.id);
  }
}

void AppliedTally::add(std::span<const Step> steps) {
  for (const Step& step : steps) applied_.insert(step.id);
}

std::size_t AppliedTally::count_except(std::span<const Step> steps) const {
  std::set<StepId> others = applied_;
  for (const Step& step : steps) others.erase(step.id);
  return others.size();
}

}  // namespace syzygy::applier
