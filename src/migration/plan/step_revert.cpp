#include "migration/plan/step_revert.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "base/sha256.h"
#include "migration/plan/planned_steps.h"
#include "migration/schema/names.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

std::vector<Action> changes_in_step(const planning::Read& read) {
  std::vector<Action> actions;
  for (std::size_t i = 0; i < read.analyses.size(); ++i) {
    for (const Action& action : read.analyses[i].actions) {
      const bool is_scaffolding = action.is<op::DropConstraint>() && is_split_helper(action.part);
      if (!is_scaffolding && !action.is<op::Session>()) actions.push_back(action);
    }
  }
  return actions;
}

// The old form of the data has been out of date ever since.
bool replaces_old_form(const Action& action) {
  return action.is<op::Rename, op::SetSchema, op::AlterColumnType>() ||
         (action.is<op::Drop>() && action.object.kind == ObjectKind::kTrigger && is_split_helper(action.object.name));
}

// Whether `down` helps to take back `up`, and cannot reject a write of the release that has `up`.
bool takes_back(const Action& down, const Action& up) {
  if (up.is<op::Drop>()) return same_object(down.object, up.object) || same_object(down.table(), up.object);
  if (!same_object(down.object, up.object) || down.part != up.part) return false;
  if (const auto* const added = down.as<op::AddColumn>()) return !added->not_null || added->fills_itself;
  return down.is<op::DropNotNull, op::SetDefault, op::DropConstraint, op::CommentOnColumn>();
}

// nullopt unless every action of the step is taken back.
std::optional<std::string> part_of_down(const planning::Read& down, const std::vector<Action>& step) {
  std::string sql;
  std::vector<bool> is_taken_back(step.size());
  for (std::size_t i = 0; i < down.statements.size(); ++i) {
    const Actions& actions = down.analyses[i].actions;
    const auto belongs = [&](const Action& one) {
      return std::ranges::any_of(step, [&](const Action& up) { return takes_back(one, up); });
    };
    if (!std::ranges::all_of(actions, belongs)) continue;
    sql += down.statements[i].text + "\n;\n";
    for (std::size_t k = 0; k < step.size(); ++k) {
      const auto suffices = [&](const Action& one) {
        return takes_back(one, step[k]) && (!step[k].is<op::DropColumn>() || one.is<op::AddColumn>());
      };
      if (std::ranges::any_of(actions, suffices)) is_taken_back[k] = true;
    }
  }
  return std::ranges::count(is_taken_back, false) == 0 ? std::optional(sql) : std::nullopt;
}

}  // namespace

Result<StepRevert> plan_step_revert(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                    const StepId& id, const PlanRequest& request) {
  StepRevert revert;
  const auto is_pre_deploy = [&](const AppliedStep& row) {
    return belongs_to(row.id, id) && row.stage == Stage::kPreDeploy;
  };
  if (std::ranges::none_of(applied, is_pre_deploy)) return revert;
  for (const AppliedStep& row : std::views::reverse(applied)) {
    const Migration* step = belongs_to(row.id, id) ? find_migration(migrations, row.id) : nullptr;
    if (step == nullptr || step->step == 0) continue;
    if (row.stage != Stage::kPostDeploy) return revert;
    const Migration& original = original_of(*step);
    const Undo& undo = step->steps_file->steps[step->step - 1].undo;
    Script script;
    script.path = original.down ? original.down->path : step->up.path;
    script.text = undo.sql;
    if (!undo.obstacle.empty() || !undo.validations.empty()) {
      const std::vector<Action> actions = changes_in_step(SYZYGY_TRY(planning::read_script(request, step->up)));
      const bool has_replaced = std::ranges::any_of(actions, replaces_old_form);
      std::optional<std::string> sql;
      if (original.down && !has_replaced)
        sql = part_of_down(SYZYGY_TRY(planning::read_script(request, *original.down)), actions);
      if (!sql) {
        std::string obstacle =
            "its step " + row.id.value + " " + (undo.obstacle.empty() ? "removes a constraint" : undo.obstacle);
        if (!has_replaced) obstacle += ", and no statement of a down migration takes back only that";
        return StepRevert{{}, std::move(obstacle), has_replaced};
      }
      script.text = std::move(*sql);
      script.no_transaction = original.down->no_transaction;
    }
    script.content = sha256_hex(script.text);
    auto read = SYZYGY_TRY(planning::read_script(request, script));
    revert.steps.push_back(planning::planned(original, row.id, Direction::kDown, script, std::move(read),
                                             {Stage::kPreDeploy, StageSource::kInverse, "reverts a post-deploy step"},
                                             PlanStage::kPreDeploy));
  }
  return revert;
}

}  // namespace syzygy::migration
