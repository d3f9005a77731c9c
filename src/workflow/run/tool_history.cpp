#include "workflow/run/tool_history.h"

#include <algorithm>
#include <set>

#include "base/join.h"
#include "base/name.h"
#include "capture/hidden_columns.h"
#include "db/pacing.h"
#include "history/record_ahead.h"
#include "migration/source/step_identity.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kStandbyPollInterval{500};
constexpr const char* kSetStartupKey =
    "write migrates_at_startup = true in syzygy.toml, or false if the application never runs that tool";

std::string joined_ids(const std::vector<StepId>& ids) { return join_text(ids, ", ", &StepId::value); }

// Up to --to, and to the first step that should have been applied.
history::ListingGoal goal_after(const migration::MigrationPlan& plan, const Config& config,
                                const std::vector<migration::Migration>& directory) {
  std::set<StepId, migration::IdOrder> deferred;
  std::set<StepId, migration::IdOrder> due;
  for (const migration::HeldBack& step : plan.held_back) (config.post_deploy ? due : deferred).insert(step.id);
  for (const migration::WaitingStep& step : plan.waiting)
    (step.stage == Stage::kPreDeploy ? due : deferred).insert(step.id);
  for (const Step& step : plan.plan.steps) due.insert(step.id);
  history::ListingGoal goal;
  for (const migration::Migration& migration : directory) {
    if (due.contains(migration.id)) break;
    if (migration.step > 1) continue;  // the tool knows only the migration
    ++goal.count;
    const bool may_be_queued = migration.up.backfill && migration.up.backfill->background;
    if (deferred.contains(migration.id) || may_be_queued) goal.deferred.push_back(migration.id);
    if (same_id(migration.id, StepId{config.to})) break;
  }
  // A scheduled run may have the files of an older release than the one that is starting.
  if (!config.pre_deploy) return goal;
  std::set<StepId, migration::IdOrder> unfinished(goal.deferred.begin(), goal.deferred.end());
  for (const StepId& step : deferred) unfinished.insert(migration::migration_id(step));
  goal.unfinished.assign(unfinished.begin(), unfinished.end());
  return goal;
}

Result<history::ListingChange> record_deferred(const Config& config, Migrations& migrations) {
  const std::vector<migration::Migration>& directory = migrations.directory();
  history::ListingGoal goal{.reverts = true};
  if (config.revert_to.empty()) {
    const auto current = SYZYGY_TRY(migrations.read_plan());
    goal = goal_after(current.plan, config, directory);
  } else if (const migration::Migration* last = migration::find_migration(directory, StepId{config.revert_to})) {
    const auto is_first = [](const migration::Migration& one) { return one.step <= 1; };
    goal.count = static_cast<std::size_t>(std::count_if(directory.data(), last + 1, is_first));
  }
  return migrations.target().record_ahead(migrations.known(), goal, actor_of(config));
}

void report_listing(const Context& context, const history::ListingChange& change) {
  if (!change.recorded.empty()) {
    context.reporter.info("recorded " + joined_ids(change.recorded) + " ahead in " + change.table +
                          ", so that the migration tool finds nothing pending");
  }
  if (!change.rewritten.empty()) {
    context.reporter.warn("rewrote the checksum of " + joined_ids(change.rewritten) + " in " + change.table +
                          " for this release. If the migration tool verifies checksums at start-up, the previous "
                          "release may not restart, because it has another text. Before a rollback, run that "
                          "release's syzygy migrate --pre-deploy");
  }
  if (!change.exposed.empty() && context.config.pre_deploy) {
    context.reporter.warn(change.table + " does not list " + joined_ids(change.exposed) +
                          ", so an application that migrates at start-up would apply that under old code. Before you "
                          "deploy, " +
                          kSetStartupKey + ", and rerun this command");
  }
}

bool is_on_standby(Migrations& migrations) {
  const auto identity = migrations.target().identity();
  return identity && identity->standby;
}

// A step that the tool has run has passed neither the release gate nor the fence.
std::optional<db::Finding> diagnose_drift(const Config& config, Migrations& migrations) {
  const auto snapshot = migrations.target().snapshot();
  const auto found =
      snapshot && !snapshot->applied.empty() ? history::tool_drift(*snapshot, migrations.known()) : std::nullopt;
  const auto plan = found ? migrations.plan(*snapshot, {}) : Result<migration::MigrationPlan>{};
  if (!found || !plan) return std::nullopt;
  std::vector<StepId> gated;
  for (const history::KnownStep& step : found->drift.applied) {
    const auto planned = std::ranges::find(plan->plan.steps, step.id, &Step::id);
    if (planned != plan->plan.steps.end() && planned->stage != Stage::kPreDeploy) gated.push_back(step.id);
  }
  if (gated.empty()) return std::nullopt;
  const std::string advice =
      snapshot->captured || config.migrates_at_startup.value_or(snapshot->records_ahead_by_default)
          ? "Run syzygy migrate --pre-deploy before any instance of a new release starts"
          : "If the application migrates at start-up, write migrates_at_startup = true in syzygy.toml";
  return db::Finding{"release gate", false,
                     found->tool + " has applied " + joined_ids(gated) +
                         " past the release gate, which may have broken the old release. " + advice,
                     migration::suggest(migration::suggested::kHistoryAdopt, command_flags(config))};
}

Result<std::vector<capture::HiddenColumn>> unexplained_columns(const Context& context, Migrations& migrations,
                                                               const capture::ListedColumns& listed) {
  const auto driver = SYZYGY_TRY(db::postgres_driver(context.config.database, target_options(context, Reach::kToRead)));
  auto hidden = SYZYGY_TRY(capture::read_hidden_columns(*driver, listed));
  if (hidden.empty()) return hidden;
  const auto remaining = SYZYGY_TRY(migrations.read_remaining_plan());
  // In a rollback, they may belong to the newer release, whose own deployment has named the others.
  if (remaining.plan.newer) return std::vector<capture::HiddenColumn>{};
  return capture::unexplained_among(std::move(hidden), migrations.directory(), remaining.plan);
}

}  // namespace

void warn_of_hidden_columns(const Context& context, Migrations& migrations, const Ended& ended) {
  const Config& config = context.config;
  const bool precedes_deployment = config.pre_deploy && config.revert_to.empty() && config.to.empty();
  if (!precedes_deployment || ended.exit_code != kExitOk || !capture::has_initializer(config.tool)) return;
  const auto listed = capture::read_column_list(config.tool).and_then(capture::parse_column_list);
  if (!listed || listed->empty()) return;
  const auto hidden = unexplained_columns(context, migrations, *listed);
  if (!hidden) return context.reporter.warn("could not check which columns Rails will see: " + hidden.error().message);
  if (hidden->empty()) return;
  const auto name_of = [](const capture::HiddenColumn& one) { return escape_controls(one.table + "." + one.name); };
  context.reporter.warn("Rails will not see these columns, because no migration of this release adds them: " +
                        join_text(*hidden, ", ", name_of) +
                        ". If code uses one, as a plugin may, add it in a migration "
                        "with if_not_exists: true before you deploy, so that " +
                        capture::kColumnListFile + " lists it");
}

std::optional<Error> refuses_tool_run(Migrations& migrations, const migration::MigrationPlan& plan,
                                      const history::Snapshot& claimed) {
  if (plan.steps.empty() || claimed.captured) return std::nullopt;  // each step checks a captured table itself
  return applier::refuses_unadopted(claimed, migrations.known(), migrations.options().command_flags);
}

void update_tool_history(const Context& context, Migrations& migrations, Ended& ended) {
  if (ended.exit_code != kExitOk) return;
  migrations.update_history(actor_of(context.config), ended.by_this_process);
  if (ended.outcome != Outcome::kVoted)
    migrations.repeatables().record(migrations.directory(), actor_of(context.config));
  if (!migrations.may_record_ahead() && context.config.revert_to.empty()) return;
  const db::Deadline deadline(database_wait_limit(context.config));
  auto change = record_deferred(context.config, migrations);
  // Another region writes the rows, and they arrive by replication.
  while (!change && is_on_standby(migrations) && !deadline.over() && db::pause(kStandbyPollInterval, context.quit)) {
    change = record_deferred(context.config, migrations);
  }
  if (change) return report_listing(context, *change);
  context.reporter.info(ended.message);
  ended.exit_code = plan_exit_code(change.error());
  ended.outcome = Outcome::kFailed;
  ended.reason = change.error().reason;
  ended.message =
      change.error().message +
      "\nThe migration tool may still find a deferred migration pending. Rerun this command before you deploy.";
}

ToolFindings diagnose_tool_history(const Config& config, Migrations& migrations, const Result<CurrentPlan>& current) {
  ToolFindings found;
  if (!current) {
    if (auto drift = diagnose_drift(config, migrations)) found.findings.push_back(std::move(*drift));
    return found;
  }
  const history::StepStates states(current->snapshot);
  std::vector<StepId> ahead;
  std::vector<StepId> exposed;
  for (const Step& step : current->plan.plan.steps) {
    if (states.is_recorded_ahead(step.id)) {
      ahead.push_back(step.id);
    } else if (step.stage == Stage::kPostDeploy) {
      exposed.push_back(step.id);
    }
  }
  if (!ahead.empty()) {
    found.findings.push_back(
        {"recorded ahead", true,
         "the migration tool's history lists " + joined_ids(ahead) + ", which Syzygy has yet to apply", ""});
  }
  const auto kept = std::ranges::find_if(current->snapshot.foreign, &history::ForeignHistory::kept);
  const bool is_undecided = !config.migrates_at_startup && !current->snapshot.records_ahead_by_default;
  if (kept != current->snapshot.foreign.end() && is_undecided) {
    found.cautions.push_back({"start-up migration", true,
                              "if the application runs " + kept->tool + " when it starts, that applies " +
                                  (exposed.empty() ? "deferred migrations" : joined_ids(exposed)) +
                                  " past the release gate",
                              kSetStartupKey});
  }
  return found;
}

}  // namespace syzygy::workflow
