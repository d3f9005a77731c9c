#include "workflow/run/rollback_advice.h"

#include <string>
#include <vector>

#include "base/escaping.h"
#include "migration/plan/applied_steps.h"
#include "migration/plan/step_revert.h"
#include "migration/source/step_identity.h"
#include "workflow/daemon/calls.h"
#include "workflow/project.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

std::string revert_obstacle_text(const Config& config, const StepId& id, const migration::StepRevert& revert) {
  const std::string text =
      "migration " + id.value + " cannot be reverted while a release that contains it is running: " + revert.obstacle;
  if (revert.has_replaced) return text + ". Instead of rolling back, fix forward with a new release";
  return text + ". To bring back a table or column without a revert, run: " +
         migration::suggest(migration::suggested::kDroppedRestore, command_flags(config), {"NAME"});
}

}  // namespace

bool is_in_revert_range(const Config& config, const StepId& step) {
  return config.revert_to == "zero" || compare_ids(migration::migration_id(step).value, config.revert_to) > 0;
}

bool advise_before_revert(const Context& context, Migrations& migrations) {
  const Config& config = context.config;
  if (config.revert_to.empty() || config.post_deploy) return false;
  const auto snapshot = migrations.target().snapshot();
  if (!snapshot) return false;
  const std::vector<migration::AppliedStep> applied = history::applied_steps(*snapshot);
  bool has_pre_deploy = false;
  bool has_post_deploy = false;  // that can be taken back alone
  for (const migration::AppliedStep& row : migration::whole_migrations(migrations.directory(), applied).applied) {
    if (!is_in_revert_range(config, row.id)) continue;
    const auto revert = migration::plan_step_revert(migrations.directory(), applied, row.id, plan_request(config));
    if (!revert) return false;
    if (!revert->obstacle.empty()) {
      context.reporter.warn(sanitize_line(revert_obstacle_text(config, row.id, *revert)));
      return false;
    }
    has_pre_deploy = has_pre_deploy || row.stage == Stage::kPreDeploy;
    has_post_deploy = has_post_deploy || row.stage == Stage::kPostDeploy || !revert->steps.empty();
  }
  if (!has_post_deploy) return false;
  const migration::CommandFlags flags = command_flags(config);
  if (config.pre_deploy || (!has_pre_deploy && config.regions.empty())) return true;
  context.reporter.info(
      "this revert may wait for other regions, and for the newer release to stop. To take back only the post-deploy "
      "steps, while that release serves, run: " +
      migration::suggest(migration::suggested::kMigrate, flags, {"--revert-to", config.revert_to, "--pre-deploy"}) +
      "\nIt then names the syzygy dropped restore commands that bring back the values.");
  return true;
}

void advise_after_revert(const Context& context, Client& client, bool had_post_deploy) {
  constexpr Duration kAskedWithin{2'000};
  const Config& config = context.config;
  const auto gate = [&](const char* flag) {
    return migration::suggest(migration::suggested::kPresence, command_flags(config),
                              {"gate", flag, "--reason", "..."});
  };
  const auto seen = get_target(client, config.target, context.within(kAskedWithin));
  if (seen && seen->target().has_paused()) {
    context.reporter.info(
        "post-deploy migrations are paused, so that no scheduled run applies the reverted ones again. Withdraw or "
        "correct them, and deploy that in every region. To resume afterwards, as an operator, run: " +
        gate("--resume"));
  } else if (had_post_deploy && !config.regions.empty()) {  // the daemon is down, or has lost the votes
    context.reporter.warn(
        "the daemon has not confirmed a pause, so a scheduled run of the newer release may apply the reverted "
        "migrations again. To prevent that, as an operator, run: " +
        gate("--pause"));
  }
}

}  // namespace syzygy::workflow
