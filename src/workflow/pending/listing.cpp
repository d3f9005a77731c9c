#include "workflow/pending/listing.h"

#include <map>
#include <set>

#include "history/ledger.h"
#include "migration/source/order.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {
namespace {

// The stage of every migration that a run would apply, by step_key(). Changed files and the order do not matter here.
Result<std::map<std::string, Stage>> pending_stages(const Migrations& migrations, const history::Snapshot& snapshot,
                                                    migration::PlanRequest request) {
  request.allow_out_of_order = true;
  std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  for (migration::AppliedStep& step : applied) step.content.clear();
  const auto plan = SYZYGY_TRY(migration::make_plan(migrations.directory(), applied, request));
  std::map<std::string, Stage> stages;
  for (const Step& step : plan.plan.steps) stages.emplace(history::step_key(step.id), step.stage);
  return stages;
}

// `pending` is null if it is unknown.
std::vector<ListedMigration> migration_states(const std::vector<migration::Migration>& directory,
                                              const history::Snapshot& snapshot,
                                              const std::map<std::string, Stage>* pending) {
  const migration::DirectoryOrder order(directory);
  std::vector<ListedMigration> listed;
  std::map<std::string, const history::AppliedRow*> applied;
  for (const history::AppliedRow& row : snapshot.applied) {
    applied.emplace(history::step_key(row.step.id), &row);
    if (order.find(row.step.id) != nullptr || history::is_repeatable(row.step.id)) continue;
    listed.push_back({row.step.id.value, "", "", "missing", row.step.stage, row.at});
  }
  std::set<std::string> begun;
  for (const history::BegunStep& mark : snapshot.begun) {
    if (mark.ended.empty()) begun.insert(history::step_key(mark.id));
  }
  std::map<std::string, Stage> incomplete;
  for (const history::BackfillRecord& backfill : snapshot.backfills) {
    incomplete.emplace(history::step_key(backfill.step.id), backfill.step.stage);
  }
  const history::StepStates states(snapshot);
  for (const migration::Migration& one : directory) {
    const std::string key = history::step_key(one.id);
    ListedMigration line{one.id.value, one.name, one.up.path, "pending"};
    if (const auto found = applied.find(key); found != applied.end()) {
      const migration::AppliedStep& step = found->second->step;
      const bool same = step.content.empty() || one.up.cannot_run || migration::same_file(step.content, one.up.content);
      line.state = same ? "applied" : "changed";
      line.stage = step.stage;
      line.applied_at = found->second->at;
    } else if (incomplete.contains(key)) {
      line.state = "incomplete";
      line.stage = incomplete.at(key);
    } else if (pending != nullptr && pending->contains(key)) {
      line.stage = pending->at(key);
    } else if (pending != nullptr) {
      line.state = "skipped";  // a baseline, or replaced by one
    }
    line.recorded_ahead = !line.applied_at && states.is_recorded_ahead(one.id);
    if (begun.contains(key)) line.state = "unfinished";
    listed.push_back(std::move(line));
  }
  return listed;
}

}  // namespace

Result<std::vector<ListedMigration>> list_migrations(const Context& context) {
  auto migrations = SYZYGY_TRY(Migrations::open(context, Reach::kToRead));
  const auto snapshot = SYZYGY_TRY(migrations.read_history());
  const auto pending = pending_stages(migrations, snapshot, plan_request(context.config));
  if (!pending) context.reporter.warn(migrations.in_tool_syntax(pending.error().message));
  return migration_states(migrations.directory(), snapshot, pending ? &*pending : nullptr);
}

}  // namespace syzygy::workflow
