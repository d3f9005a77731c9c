// repeatables.h - applies the rule of migration/plan/repeatable_texts.h to a database.
//
// A text that must not run, or be waited for, is added to the applied migrations, so that neither the planner nor the
// daemon needs a special case. Errors are those of the Target, unless stated otherwise. Belongs to the Target's thread.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "applier/target.h"
#include "migration/plan/repeatable_texts.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// For a command that waits for migrations: adds the directory's superseded texts to `applied`. Returns the history of
// the texts, which is empty if the directory has none that might replace an applied one.
Result<migration::TextHistory> accept_superseded_texts(const std::vector<migration::Migration>& directory,
                                                       const history::Snapshot& snapshot, applier::Target& target,
                                                       std::vector<migration::AppliedStep>& applied);

// The decisions of one `migrate`, from its first plan to its record.
class Repeatables {
 public:
  // The context's reporter and `target` must outlive it.
  Repeatables(const Context& context, applier::Target& target);

  // Adds the texts that a staged plan must leave out to `applied`. Errors: REPEATABLE_AMBIGUOUS, if a pre-deploy plan
  // needs --repeatable; STEP_UNKNOWN, if that flag names no file of the directory.
  Result<void> leave_out(const std::vector<migration::Migration>& directory, const history::Snapshot& snapshot,
                         const migration::PlanRequest& request, std::vector<migration::AppliedStep>& applied);

  // The superseded texts of every release, for the daemon; the most recent last.
  Result<std::vector<StepId>> superseded(const history::Snapshot& snapshot, const Plan& plan);

  // Call it after a successful run. Best effort, because a region may be unable to write; without the record, a later
  // run asks.
  void record(const std::vector<migration::Migration>& directory, const std::string& who);

 private:
  Reporter* reporter_;
  applier::Target* target_;
  migration::TextRequest request_;
  bool is_deployment_;
  migration::TextDecisions decisions_;  // of all plans so far
  std::set<StepId> reported_;
};

}  // namespace syzygy::workflow
