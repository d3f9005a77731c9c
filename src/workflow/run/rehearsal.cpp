#include "workflow/run/rehearsal.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "address/address.h"
#include "base/join.h"
#include "rehearsal/probe.h"
#include "workflow/run/direct.h"

namespace syzygy::workflow {
namespace {

std::unexpected<Failure> rehearsal_refusal(std::string reason, std::string message) {
  return exit_with(kExitDatabase,
                   failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message)).error());
}

Attempt<void> require_rehearsal_copy(applier::Target& target) {
  if (!target.is_rehearsal_copy()) {
    return rehearsal_refusal(
        "NOT_A_REHEARSAL_COPY",
        target.describe() +
            " is not marked as a copy for rehearsals. Nothing was applied.\nA rehearsal commits every pending "
            "migration, including drops, without the release gate. Set --database to a disposable copy, and mark "
            "that copy with: CREATE SCHEMA syzygy_rehearsal;");
  }
  const auto fencing = SYZYGY_TRY(from_plan(target.fencing()));
  if (fencing.outside_transaction) return {};
  return rehearsal_refusal(
      "REHEARSAL_NEEDS_DIRECT_CONNECTION",
      "A rehearsal needs a direct connection: " + fencing.why_not + ". Set --database to the copy's own address.");
}

// The settings are production's, and some of them name its daemon's target or watch its standbys.
std::vector<Config> rehearsed_stages(Config config) {
  config.target.clear();
  config.party.clear();
  config.replicas.clear();
  config.max_lag = {};
  config.pause_when.clear();
  config.exits_when_pending = false;
  config.reason = "a rehearsal";
  if (config.pre_deploy || config.post_deploy || !config.revert_to.empty()) return {config};
  std::vector<Config> stages{config, config};
  stages.front().pre_deploy = true;
  stages.back().post_deploy = true;
  return stages;
}

Attempt<Ended> rehearse_stage(const Context& context, bool is_first) {
  auto migrations = SYZYGY_TRY(from_plan(Migrations::open(context, Reach::kWithRetries)));
  SYZYGY_TRY(require_rehearsal_copy(migrations.target()));
  auto driver = SYZYGY_TRY(from_plan(db::postgres_driver(context.config.database, migrations.options())));
  auto probe = std::make_unique<rehearsal::Probe>(std::move(driver));
  if (is_first && probe->reaches_other_systems()) {
    context.reporter.warn(
        "the copy has foreign servers, dblink or an enabled subscription, which still reach the real systems");
  }
  migrations.target().counter()->rehearse(std::move(probe));
  // Neither the applier that the copied fence row names nor any old code is connected to the copy.
  return from_plan(run_direct(context, migrations, {.attest_stopped = true, .ignore_gate = true}));
}

// A background backfill has two reports: of the step that queues it, and of its work.
void add_step_reports(std::vector<applier::StepReport>& all, std::vector<applier::StepReport> more) {
  for (applier::StepReport& report : more) {
    std::erase_if(all, [&](const applier::StepReport& earlier) {
      return earlier.tables.empty() && earlier.step.id == report.step.id;
    });
    all.push_back(std::move(report));
  }
}

}  // namespace

Attempt<Ended> run_rehearsal(const Context& context) {
  if (address::kind_of(context.config.database) == address::Kind::kSqlite) {
    return exit_with(kExitUsage, "--rehearse needs PostgreSQL, because SQLite reports neither rows nor locks by table");
  }
  Ended ended;
  std::vector<applier::StepReport> steps;
  for (bool is_first = true; const Config& config : rehearsed_stages(context.config)) {
    auto stage = rehearse_stage(context.with(config), std::exchange(is_first, false));
    if (!stage && steps.empty()) return stage;
    ended = stage ? std::move(*stage) : plan_failure(stage.error().error);
    add_step_reports(steps, std::move(ended.steps));
    if (ended.exit_code != kExitOk) break;
  }
  ended.steps_done = static_cast<std::size_t>(std::ranges::count_if(steps, &applier::StepReport::applied));
  ended.by_this_process = ended.steps_done > 0;
  ended.steps = std::move(steps);
  if (ended.exit_code == kExitOk && ended.steps_done > 0) {
    ended.outcome = Outcome::kApplied;
    ended.message = "rehearsed " + quantity(ended.steps_done, "step") + "; to rehearse again, make a new copy";
  }
  return ended;
}

Attempt<void> refuse_rehearsal_copy(applier::Target& target) {
  if (!target.is_rehearsal_copy()) return {};
  return rehearsal_refusal(
      "REHEARSAL_COPY",
      target.describe() +
          " has the schema syzygy_rehearsal, which marks it as a copy. Nothing was applied, because the daemon would "
          "take the copy's migrations for those of the original.\nTo migrate the copy, pass --rehearse to migrate. If "
          "this is the real database, remove the mark with: DROP SCHEMA syzygy_rehearsal;");
}

}  // namespace syzygy::workflow
