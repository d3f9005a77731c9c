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

bool is_known_to_be_unpaused(const Context& context, Client& client) {
  constexpr Duration kAskedWithin{2'000};
  const auto seen = get_target(client, context.config.target, context.within(kAskedWithin));
  return seen && !seen->target().has_paused();
}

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

void advise_before_revert(const Context& context, Migrations& migrations, Client& client) {
  const Config& config = context.config;
  if (config.revert_to.empty() || config.post_deploy) return;
  const auto snapshot = migrations.target().snapshot();
  if (!snapshot) return;
  const std::vector<migration::AppliedStep> applied = history::applied_steps(*snapshot);
  bool has_pre_deploy = false;
  bool has_post_deploy = false;  // that can be taken back alone
  for (const migration::AppliedStep& row : migration::whole_migrations(migrations.directory(), applied).applied) {
    if (!is_in_revert_range(config, row.id)) continue;
    const auto revert = migration::plan_step_revert(migrations.directory(), applied, row.id, plan_request(config));
    if (!revert) return;
    if (!revert->obstacle.empty())
      return context.reporter.warn(sanitize_line(revert_obstacle_text(config, row.id, *revert)));
    has_pre_deploy = has_pre_deploy || row.stage == Stage::kPreDeploy;
    has_post_deploy = has_post_deploy || row.stage == Stage::kPostDeploy || !revert->steps.empty();
  }
  if (!has_post_deploy) return;
  const migration::CommandFlags flags = command_flags(config);
  if (!config.regions.empty() && is_known_to_be_unpaused(context, client)) {
    context.reporter.warn(
        "a scheduled run of the newer release would apply the reverted migrations again. To prevent that, run: " +
        migration::suggest(migration::suggested::kPresence, flags, {"gate", "--pause", "--reason", "..."}));
  }
  if (config.pre_deploy || (!has_pre_deploy && config.regions.empty())) return;
  context.reporter.info(
      "this revert may wait for other regions, and for the newer release to stop. To take back only the post-deploy "
      "steps, while that release serves, run: " +
      migration::suggest(migration::suggested::kMigrate, flags, {"--revert-to", config.revert_to, "--pre-deploy"}) +
      "\nIt then names the syzygy dropped restore commands that bring back the values.");
}

}  // namespace syzygy::workflow
