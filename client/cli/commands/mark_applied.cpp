// syzygy history mark-applied: records a migration whose changes the database already has, without running it.
#include <algorithm>
#include <boost/json.hpp>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "migration/plan/single_step.h"
#include "workflow/pending/migrations.h"

namespace syzygy::cli {

int run_mark_applied(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require_project(context)) return code;
  if (const int code = require(context, s.reason, "--reason", "created by hand during INC-1234")) return code;
  const auto refused = [&](const Error& error) { return fail_to_plan(context, error); };
  auto opened = workflow::Migrations::open(context);
  if (!opened) return refused(opened.error());
  const auto snapshot = opened->read_history();
  if (!snapshot) return refused(snapshot.error());
  std::vector<migration::AppliedStep> applied = history::applied_steps(*snapshot);
  for (const history::BackfillRecord& backfill : snapshot->backfills) {  // a queued one can be marked as complete
    if (!same_id(backfill.step.id, StepId{args.step})) continue;
    std::erase_if(applied, [&](const migration::AppliedStep& one) { return same_id(one.id, backfill.step.id); });
  }
  const auto is_required = [&](const migration::AppliedStep& step) { return same_id(step.id, StepId{args.required}); };
  if (!args.required.empty() && std::ranges::none_of(applied, is_required)) {
    return fail(context, kExitPlan,
                "migration " + args.required + " is not applied in " + opened->describe() + ", so " + args.step +
                    " was not marked. Migrate this database from a release that contains " + args.required +
                    ", then rerun this command");
  }
  const auto step = migration::step_to_mark(opened->directory(), applied, StepId{args.step}, plan_request(s));
  if (!step) return refused(step.error());
  if (auto prepared = opened->target().prepare(); !prepared) return fail(context, kExitDatabase, prepared.error());
  history::RunInfo run;
  run.who = actor_of(s);
  run.directory = opened->known();
  if (auto marked = opened->target().mark_applied(run, *step, s.reason); !marked) return refused(marked.error());
  print_result(s, {{"id", step->id.value}, {"stage", to_string(step->stage)}, {"content", step->content}},
               "marked " + shown(step->id.value) + " as applied in " + opened->describe() + ", without running it");
  return kExitOk;
}

}  // namespace syzygy::cli
