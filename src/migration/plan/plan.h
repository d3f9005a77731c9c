// plan.h - computes the ordered steps to apply from a directory and a target's history.
//
// Pure: no database, files or clock. The base Plan is what the parties agree on. MigrationPlan adds what the applier
// needs (statements and their locations) and what the user sees (deferred migrations, with reasons). Every error maps
// to exit code 65, and names the migrations, their files and a fix.
#pragma once

#include <cstddef>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/result.h"
#include "migration/plan/backfills.h"
#include "migration/plan/first_deployment.h"
#include "migration/plan/suggestion.h"
#include "migration/source/source.h"
#include "migration/sql/analysis/shared_analyses.h"
#include "migration/sql/graph/graph.h"
#include "migration/sql/text/statements.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

// A migration that the target's history lists as applied and not reverted.
struct AppliedStep {
  StepId id;                   // as recorded
  std::string content;         // checksum of the up migration when applied or accepted; empty if unknown
  std::optional<Stage> stage;  // as recorded; nullopt: adopted from another tool
};

// What the file of an applied migration was like at the time.
struct AppliedFile {
  std::string name;  // "add_email"
  bool has_statements = true;
};

struct PlanRequest {
  TargetName target;
  Dialect dialect = Dialect::kPostgres;
  PlanStage stage = PlanStage::kAll;
  std::optional<StepId> to;         // forwards, up to and including this one
  std::optional<StepId> revert_to;  // backwards: everything above it is reverted; "zero" reverts everything
  bool allow_out_of_order = false;
  OnApplierLost on_applier_lost = OnApplierLost::kStop;
  StageRules stages;
  std::optional<FirstDeployment> first_deployment = {};  // nullopt: not a first deployment, or not checked
  bool for_author = false;          // checking files under review: errors advise only changes to the files
  std::stop_token quit = {};        // polled for each statement; the error is STOPPED
  CommandFlags command_flags = {};  // for the commands that errors suggest
  // Those of the target. nullopt: the plan is not for an applier, so no backfill is queued and nothing waits for one.
  std::optional<std::vector<IncompleteBackfill>> backfills = {};
  // From the target's catalog, for the reach of a backfill. If nullopt, the applied migrations are used.
  std::optional<DependencyGraph> definitions = {};
  int server_version = 0;  // PostgreSQL's major version; 0: not known
  // The command for a tool step is known to leave every other migration alone. It can only prevent a refusal.
  bool tool_runs_one_migration = false;
};

// One step, with everything needed to apply it.
struct PlannedStep {
  Step step;         // equals the base plan's step at the same position
  std::string name;  // "add_email"
  std::string file;
  std::vector<Statement> statements;  // to run, in order; empty for a migration without statements
  SharedAnalyses analyses;            // of the statements, at the same positions
  bool no_transaction = false;        // runs outside a transaction; then step.atomic is false
  StageDecision decision;
  bool overtakes = false;                       // an earlier migration of the directory is deferred
  std::optional<BackfillMarker> backfill = {};  // its statement runs in batches; `background`: this plan only queues it
  std::string tool_id = {};  // of a tool step, whose statements must not be run: its tool runs the migration of that ID
  std::optional<StepWork> recorded_work = {};   // see work_of()
  std::vector<Reverse> recorded_reverses = {};  // Script::reverses
};

// As its steps file records it, or else as it is recognised in what `split` has written. PostgreSQL only.
StepWork work_of(const PlannedStep& step);

// A migration of the requested stage that cannot run before a background backfill is complete.
struct WaitingStep {
  StepId id;
  Stage stage = Stage::kPostDeploy;
  StepId backfill;
  std::string why;  // "it drops or changes column price"
};

struct HeldBack {
  StepId id;
  std::string file;
  StageDecision decision;
  std::string why;  // one line
};

struct MigrationPlan {
  Plan plan;  // no steps: nothing is pending
  // Why this is the application's first deployment to the database, in which case a pre-deploy plan includes both
  // stages. Empty if it is not, or if that was not checked.
  std::string first_deployment_reason;
  std::vector<PlannedStep> steps;
  std::vector<HeldBack> held_back;       // excluded by the requested stage
  std::vector<WaitingStep> waiting;      // excluded until a backfill is complete
  std::vector<StepId> not_in_directory;  // applied but not in the directory; normal for an older image
  std::optional<StepId> last_known;      // the directory's last id: what a visit reports
  std::optional<StepId> newer;           // the last of not_in_directory, if it follows all of the directory
};

// Gives migrations that share a number the ids under which they were applied (assign_ids()), and replaces the steps of
// a migration whose original was applied (match_steps()), which changes the number of migrations.
void match_history(std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied);

// Whether a background backfill is queued or pending. Only then does make_plan() use PlanRequest::definitions.
bool may_wait_for_backfill(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                           const std::vector<IncompleteBackfill>& incomplete);

// REQUIRES: `migrations` as read_directory() gives them, after match_history(); `applied` in the order of the history,
// followed by the queued backfills. Errors: kFailedPrecondition or kInvalidArgument; reasons STEP_CHANGED,
// STEP_AMENDED, OUT_OF_ORDER, STAGE_AMBIGUOUS (never of a plan of both stages), PLAN_AMBIGUOUS, STEP_UNKNOWN,
// BACKFILL_EDITED, BACKFILL_INCOMPLETE, DOWN_MISSING, REVERT_LEAVES_CHILD, REVERT_NOT_IN_DIRECTORY, PLAN_INVALID (to
// and revert_to together, too many steps), STOPPED (kCancelled), and those of splitting, transactions and
// applied_steps.h.
Result<MigrationPlan> make_plan(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                const PlanRequest& request);

// For a replay: every pending migration, in any order. Keeps the target, dialect, stages, flags and `quit`.
PlanRequest for_both_stages(const PlanRequest& request);

}  // namespace syzygy::migration
