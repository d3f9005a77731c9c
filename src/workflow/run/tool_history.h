// tool_history.h - what commands do about the application's own migration tool, which may run at its start-up.
#pragma once

#include <optional>
#include <vector>

#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// For the snapshot of a claim, and the plan made from it. The tool may have run since the first read, and the plan
// would then repeat its migrations.
std::optional<Error> refuses_tool_run(Migrations& migrations, const migration::MigrationPlan& plan,
                                      const history::Snapshot& claimed);

// After a successful run, calls Migrations::update_history(). Then records the deferred steps ahead, or removes the
// records of reverted ones. If that fails, so does the run, because its release must not be deployed.
void update_tool_history(const Context& context, Migrations& migrations, Ended& ended);

// After a successful pre-deploy run, names the columns that the Rails initializer will hide from the new release,
// although no migration explains them.
void warn_of_hidden_columns(const Context& context, Migrations& migrations, const Ended& ended);

// For `doctor`. `current` is the result of read_plan().
struct ToolFindings {
  std::vector<db::Finding> findings;
  std::vector<db::Finding> cautions;  // that depend on the application, and are no failure
};
ToolFindings diagnose_tool_history(const Config& config, Migrations& migrations, const Result<CurrentPlan>& current);

}  // namespace syzygy::workflow
