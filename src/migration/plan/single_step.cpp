#include "migration/plan/single_step.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "base/sha256.h"
#include "migration/plan/applied_steps.h"
#include "migration/source/order.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

PlanRequest without_range(PlanRequest request) {
  request.stage = PlanStage::kAll;
  request.to.reset();
  request.revert_to.reset();
  request.first_deployment.reset();
  return request;
}

auto has_id(const StepId& id) {
  return [&id](const AppliedStep& step) { return same_id(step.id, id); };
}

// Without the words that the name of a step ends with.
std::string_view name_as_written(std::string_view name) { return name.substr(0, name.find(" (")); }

// The plan of that migration alone, whatever else is pending.
Result<MigrationPlan> plan_only_up(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                   const Migration& migration, const PlanRequest& request) {
  PlanRequest up = without_range(request);
  up.to = migration.id;
  up.allow_out_of_order = true;
  auto plan = SYZYGY_TRY(make_plan(migrations, applied, up));
  std::erase_if(plan.steps, [&](const PlannedStep& step) { return !belongs_to(step.step.id, migration.id); });
  if (plan.steps.empty()) {
    return failure(ErrorCode::kFailedPrecondition, "PLAN_INVALID",
                   migration.up.path + ": migration " + migration.id.value +
                       " would not run in this database, because a baseline replaces it or it is a baseline that is "
                       "not needed; make the change in a new migration");
  }
  plan.plan.steps.clear();
  for (const PlannedStep& step : plan.steps) plan.plan.steps.push_back(step.step);
  return plan;
}

// The plan that reverts that migration alone, whatever its file now contains.
Result<MigrationPlan> plan_only_down(std::vector<Migration> migrations, const std::vector<AppliedStep>& applied,
                                     const StepId& id, bool has_effects, const PlanRequest& request) {
  const auto index = static_cast<std::size_t>(find_migration(migrations, id) - migrations.data());
  Migration& migration = migrations[index];
  if (!has_effects) {
    migration.down.emplace();
    migration.down->path = migration.up.path;
    migration.down->content = sha256_hex("");
  }
  // Neither the later migrations nor those that were squashed away are reverted.
  const DirectoryOrder order(migrations);
  std::vector<AppliedStep> up_to_it;
  for (const AppliedStep& step : applied) {
    const Migration* file = order.find(step.id);
    if (file == nullptr || file > &migration) continue;
    up_to_it.push_back({step.id, file == &migration ? "" : step.content, step.stage});
  }
  PlanRequest down = without_range(request);
  down.revert_to = index == 0 ? StepId{"zero"} : migrations[index - 1].id;
  return make_plan(migrations, up_to_it, down);
}

std::unexpected<Error> file_is_gone(const AppliedStep& step, const std::optional<AppliedFile>& then,
                                    const Migration* instead) {
  const std::string name = step.id.value + (then && !then->name.empty() ? "_" + escape_controls(then->name) : "");
  return failure(
      ErrorCode::kFailedPrecondition, "REVERT_NOT_IN_DIRECTORY",
      "migration " + step.id.value + " must be reverted, but " +
          (instead == nullptr ? "it is not in this directory"
                              : "it was applied as " + name + ", and " + instead->up.path + " is another migration") +
          ". Nothing was reverted. Revert it from the branch that has " + name +
          (instead == nullptr ? "" : ", or restore that name if the file was only renamed and edited"),
      {{"id", step.id.value}});
}

}  // namespace

const AppliedStep* last_applied(const std::vector<AppliedStep>& applied) {
  const auto last = std::find_if(applied.rbegin(), applied.rend(),
                                 [](const AppliedStep& step) { return !step.id.value.starts_with("R__"); });
  return last == applied.rend() ? nullptr : &*last;
}

bool is_another_migration(const Migration& file, const AppliedStep& applied, const std::optional<AppliedFile>& then) {
  return then && then->has_statements && name_as_written(then->name) != name_as_written(file.name) &&
         !same_file(applied.content, file.up.content);
}

Result<MigrationPlan> make_redo_plan(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied,
                                     const std::optional<AppliedFile>& then, const std::optional<StepId>& just_reverted,
                                     const PlanRequest& request) {
  if (const Migration* reverted = just_reverted ? find_migration(migrations, *just_reverted) : nullptr) {
    return plan_only_up(migrations, applied, *reverted, request);
  }
  const AppliedStep* row = last_applied(applied);
  if (row == nullptr) {
    return failure(ErrorCode::kFailedPrecondition, "NOTHING_APPLIED",
                   "no migration of this directory is applied, so there is nothing to redo. To apply them, run: " +
                       suggest(suggested::kMigrate, request.command_flags));
  }
  const Migration* last = find_migration(migrations, migration_id(row->id));
  if (last == nullptr || is_another_migration(*last, *row, then)) return file_is_gone(*row, then, last);

  const bool has_effects = then ? then->has_statements : row->content != sha256_hex("");
  const WholeMigrations whole = whole_migrations(migrations, applied);
  if (whole.half_finished.contains(last->id)) return cannot_revert_half_finished(last->id);
  auto revert = plan_only_down(as_written(migrations), whole.applied, last->id, has_effects, request);
  if (!revert && revert.error().reason != "DOWN_MISSING") return revert;
  // The second half is planned before the first runs, so that a mistake in the file reverts nothing.
  std::erase_if(applied, [&](const AppliedStep& step) { return belongs_to(step.id, last->id); });
  auto again = SYZYGY_TRY(plan_only_up(migrations, applied, *last, request));
  if (!revert || (has_effects && revert->steps.back().statements.empty() && !again.steps.front().statements.empty())) {
    return failure(ErrorCode::kFailedPrecondition, "DOWN_MISSING",
                   original_of(*last).up.path + ": migration " + last->id.value +
                       " has no down migration, so it cannot be redone. Write the statements that undo it in the "
                       "directory's format (-- syzygy:down, -- +goose Down, -- migrate:down, or a down file), or make "
                       "the change in a new migration",
                   {{"id", last->id.value}, {"file", last->up.path}});
  }
  for (PlannedStep& step : again.steps) {
    revert->plan.steps.push_back(step.step);
    revert->steps.push_back(std::move(step));
  }
  return revert;
}

Result<Step> step_to_mark(const std::vector<Migration>& migrations, std::vector<AppliedStep> applied, const StepId& id,
                          const PlanRequest& request) {
  const Migration* migration = find_migration(migrations, id);
  if (migration == nullptr) {
    return failure(ErrorCode::kInvalidArgument, "STEP_UNKNOWN",
                   "the directory has no migration " + ascii_excerpt(id.value) +
                       ". To see the IDs, run: " + suggest(suggested::kList, request.command_flags));
  }
  SYZYGY_TRY(check_finished(migrations, applied, migration->id, "it cannot be marked as a whole"));
  if (std::ranges::any_of(applied, has_id(migration->id))) {
    return failure(ErrorCode::kAlreadyExists, "STEP_APPLIED",
                   "migration " + migration->id.value + " is already applied; nothing was changed");
  }
  if (migration->step == 1) {  // the database has what the original would have done
    const auto is_this = [&](const StepId& one) { return same_id(one, id); };
    return step_to_mark(as_written(migrations, is_this), std::move(applied), id, request);
  }
  // A file that cannot run has no checksum, and none is compared with it.
  const std::string& content = migration->up.content;
  Step step{migration->id, Direction::kUp, Stage::kUnknown, content.empty() ? sha256_hex("") : content, true};
  if (const auto plan = plan_only_up(migrations, applied, *migration, request)) step = plan->plan.steps.front();

  applied.push_back({step.id, step.content, step.stage});
  const auto afterwards = make_plan(migrations, applied, without_range(request));
  if (!afterwards && afterwards.error().reason == "OUT_OF_ORDER" &&
      afterwards.error().metadata.at("applied") == step.id.value) {
    return failure(ErrorCode::kFailedPrecondition, "OUT_OF_ORDER",
                   "migration " + afterwards.error().metadata.at("id") + " is pending and comes before " +
                       step.id.value +
                       ". Apply or mark it first, or pass --allow-out-of-order here and to the run that applies it",
                   afterwards.error().metadata);
  }
  return step;
}

}  // namespace syzygy::migration
