// election.h - the decisions of a process that has been elected to apply a round: whether it may, whether its run can
// be fenced, and what it has achieved afterwards. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "applier/applier.h"
#include "applier/compare.h"
#include "base/plan.h"
#include "base/result.h"
#include "history/records.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

// Whether the plan applies both stages because the application has never been deployed to this database.
bool is_first_deployment(const migration::MigrationPlan& plan);

// Whether an error of Target::prepare(), or of Target::claim(), rules this process out as applier. After any other it
// declines, and may be elected again.
bool prepare_error_disqualifies(const Error& error);
bool claim_error_disqualifies(const Error& error);

// Whether the fence can guard every step of `plan`. It always guards transactions, and thus the batches of a backfill.
bool can_fence(const Plan& plan, const std::vector<migration::Migration>& directory, const Target::Fencing& fencing);

// compare() consults only the history. A round that has applied nothing, and is not being recovered, must also be what
// this process would apply now: `current`, or a prefix of it unless that is a first deployment. Otherwise the result
// becomes CannotResume.
Comparison check_against_pending(Comparison comparison, const Plan& agreed, const migration::MigrationPlan& current,
                                 bool recovery);

// Whether every statement of the run is known to have ended. If so, an unfenced run calls Target::mark_ended(), and the
// next claim need not check its sessions.
bool statements_have_ended(const RunEnding& ending);

// Counts the steps that one process has seen applied, by any party, over all the rounds that it takes part in.
class AppliedTally {
 public:
  // `pending` is the process's first plan.
  void begin(std::vector<Step> pending);
  // Counts again, from a later read of the database.
  void recount(const std::vector<Step>& pending, const history::Snapshot& snapshot);
  // This process has applied them.
  void add(std::span<const Step> steps);

  // The number of applied steps that are not among `steps`.
  [[nodiscard]] std::size_t count_except(std::span<const Step> steps) const;

 private:
  std::vector<Step> first_;
  std::set<StepId> applied_;
};

}  // namespace syzygy::applier
