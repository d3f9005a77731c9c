#include "migration/plan/revert_plan.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/sha256.h"
#include "migration/plan/stage_decider.h"
#include "migration/plan/stage_question.h"

namespace syzygy::migration::planning {
namespace {

class RevertPlanner {
 public:
  RevertPlanner(const std::vector<Migration>& migrations, const AppliedHistory& history, const PlanRequest& request,
                PartialReverts partial, MigrationPlan& result)
      : history_(history),
        request_(request),
        stages_(migrations, request, std::nullopt, false),
        partial_(std::move(partial)),
        result_(result) {}

  // Reverts what follows `last`, or everything.
  Result<void> plan(const StepId* last) {
    const DirectoryOrder& order = history_.order();
    // A repeatable migration is never reverted: its next version replaces it.
    const auto applied = last != nullptr ? history_.applied_after(*last) : history_.in_order();
    std::vector<const AppliedStep*> reverted(applied.begin(), applied.end());
    std::deque<AppliedStep> cancelled;
    for (const auto& [id, backfill] : history_.incomplete_backfills()) {
      const bool in_range = last == nullptr || order.precedes(*last, id);
      if (!in_range || backfill->step.direction != Direction::kUp) continue;
      if (!backfill->cancelled) return std::unexpected(cannot_revert_backfill(id, request_.command_flags));
      if (history_.contains(id)) continue;
      const AppliedStep& step = cancelled.emplace_back(AppliedStep{id, backfill->step.content, backfill->step.stage});
      const auto is_earlier = [&](const AppliedStep* one) { return !order.precedes(step.id, one->id); };
      reverted.insert(std::ranges::partition_point(reverted, is_earlier), &step);
    }
    Left left;
    for (const AppliedStep* step : std::views::reverse(reverted)) SYZYGY_TRY(revert(*step, left));
    return {};
  }

 private:
  [[nodiscard]] Result<StageDecision> revert_stage(const Migration& migration, const AppliedStep& applied,
                                                   const Script& down, const Read& read) {
    if (read.statements.empty()) return StageDecision{Stage::kPreDeploy, StageSource::kNoStatements, "no statements"};
    if (down.stage) {
      return StageDecision{*down.stage, StageSource::kMarker,
                           "given in " + down.path + ":" + std::to_string(down.stage_line)};
    }
    if (applied.stage && *applied.stage != Stage::kUnknown) {
      return StageDecision{inverse(*applied.stage), StageSource::kInverse,
                           "reverts a migration applied as " + std::string(to_string(*applied.stage))};
    }
    // It was adopted from another tool or applied without stages, so infer the stage now.
    SYZYGY_TRY(read_script(request_, migration.up));
    const StageDecision& decision = stages_.decision_of(migration);
    if (decision.question) {
      if (request_.stage == PlanStage::kAll) return decision;
      return std::unexpected(
          StageQuestion{request_.stage, {{&migration, &decision}}, migration.id}.ask(request_.command_flags));
    }
    const StageSource source = decision.source == StageSource::kContext ? decision.source : StageSource::kInverse;
    return StageDecision{inverse(decision.stage), source,
                         "reverts a migration that is " + std::string(to_string(decision.stage)) + ", " + decision.why};
  }

  // Migrations in the revert range that stay applied.
  struct Left {
    std::vector<const Migration*> migrations;
    Footprints touched;  // by index, for those that declare no dependencies
  };

  // One of those that depends on the migration; nullptr if none does.
  static const Migration* child_in(const Left& left, const Migration& migration, const Footprint& footprint) {
    for (const Migration* later : left.migrations) {
      const auto names_it = [&](const StepId& id) { return same_id(id, migration.id); };
      if (later->depends && std::ranges::any_of(*later->depends, names_it)) return later;
    }
    const auto tie = left.touched.find(footprint);
    return tie ? left.migrations[tie->number] : nullptr;
  }

  // The footprint of its up migration. Only a single-stage plan can leave migrations applied.
  Result<Footprint> touched_by(const Migration& migration) const {
    if (request_.stage == PlanStage::kAll) return Footprint{};
    auto up = SYZYGY_TRY(read_script(request_, migration.up));
    return footprint_of(request_.dialect, up.statements, up.analyses, {});
  }

  // The down migration was written for a table in which every row was changed, so it does not run.
  void forget_cancelled_backfill(const StepId& id, const Migration* file) {
    Script nothing;
    nothing.path = file != nullptr ? file->up.path : id.value;
    nothing.content = sha256_hex("");
    const StageDecision decision{Stage::kPreDeploy, StageSource::kNoStatements,
                                 "forgets the cancelled backfill; the rows that it changed stay changed"};
    result_.steps.push_back(planned(file != nullptr ? *file : Migration{}, id, Direction::kDown, nothing, Read{},
                                    decision, request_.stage));
  }

  void hold_back(const Migration& migration, const Footprint& footprint, HeldBack held, Left& left) {
    if (!migration.depends) left.touched.add(left.migrations.size(), footprint);
    left.migrations.push_back(&migration);
    result_.held_back.push_back(std::move(held));
  }

  Result<void> revert(const AppliedStep& applied, Left& left) {
    const Migration* found = history_.order().find(applied.id);
    if (const auto backfill = history_.incomplete_backfills().find(applied.id);
        backfill != history_.incomplete_backfills().end() && backfill->second->step.direction == Direction::kUp) {
      forget_cancelled_backfill(applied.id, found);
      return {};
    }
    if (found == nullptr) {
      return refuse(
          "REVERT_NOT_IN_DIRECTORY",
          "migration " + applied.id.value +
              " must be reverted, but it is not in this directory; run the revert from a release that contains it",
          {{"id", applied.id.value}});
    }
    const Migration& migration = *found;
    if (const auto steps = partial_.find(applied.id); steps != partial_.end()) {
      std::ranges::move(steps->second, std::back_inserter(result_.steps));
      const StageDecision decision{Stage::kPostDeploy, StageSource::kInverse, "reverts pre-deploy steps"};
      hold_back(migration, SYZYGY_TRY(touched_by(migration)),
                {migration.id, migration.up.path, decision, "its pre-deploy steps stay applied"}, left);
      return {};
    }
    Script down;
    if (migration.down) {
      down = *migration.down;
    } else {
      const auto up = statements_of(request_.dialect, migration.up);
      if (!up || !up->empty() || is_tool_step(migration)) {
        return refuse("DOWN_MISSING",
                      migration.up.path + ": migration " + migration.id.value +
                          " has no down migration; add one in the directory's format (-- syzygy:down, -- +goose Down, "
                          "-- migrate:down, or a .down.sql or U file; Atlas has none), or revert only to " +
                          migration.id.value,
                      {{"id", migration.id.value}, {"file", migration.up.path}});
      }
      down.path = migration.up.path;  // an empty migration needs no down migration
      down.content = sha256_hex("");
    }
    auto read = SYZYGY_TRY(read_script(request_, down));
    auto decision = SYZYGY_TRY(revert_stage(migration, applied, down, read));

    const auto footprint = SYZYGY_TRY(touched_by(migration));
    const Migration* child = child_in(left, migration, footprint);
    const auto leave = [&](std::string why) {
      hold_back(migration, footprint, {migration.id, down.path, decision, std::move(why)}, left);
    };
    if (decision.source == StageSource::kNoStatements) {
      if (child != nullptr) {
        leave("has no statements, and " + child->id.value + ", which stays applied, depends on it");
        return {};
      }
    } else if (!wanted(request_.stage, decision)) {
      leave(std::string(to_string(decision.stage)) + ", " + decision.why);
      return {};
    } else if (child != nullptr) {
      const auto held = std::ranges::find(result_.held_back, child->id, &HeldBack::id);
      return refuse("REVERT_LEAVES_CHILD",
                    "reverting migration " + named(migration.id, decision) + " would leave its dependent " +
                        named(child->id, held->decision) + " applied, because " + flag_of(request_.stage) +
                        " does not revert that one. Revert without " + flag_of(request_.stage) +
                        ", or change the stage of either revert with -- syzygy:stage in its down migration, or, if " +
                        child->id.value + " does not need " + migration.id.value +
                        ", declare its dependencies with -- syzygy:depends ID ...|none",
                    {{"id", migration.id.value}, {"file", down.path}, {"child", child->id.value}});
    }
    // Use the id as the history spells it, which may differ from the directory's spelling.
    PlannedStep& step = result_.steps.emplace_back(
        planned(migration, applied.id, Direction::kDown, down, std::move(read), std::move(decision), request_.stage));
    if (step.backfill) step.backfill->background = false;  // the earlier down migrations must not overtake it
    return history_.check_backfill_edit(step);
  }

  const AppliedHistory& history_;
  const PlanRequest& request_;
  StageDecider stages_;
  PartialReverts partial_;
  MigrationPlan& result_;
};

}  // namespace

Result<void> plan_revert(const std::vector<Migration>& migrations, const AppliedHistory& history,
                         const PlanRequest& request, PartialReverts partial, MigrationPlan& result) {
  const StepId last = request.revert_to.value_or(StepId{});
  const bool is_known = history.order().find(last) != nullptr;
  if (!is_known && last.value != "zero" && !same_id(last, StepId{"0"}))
    return unknown_step(migrations, "--revert-to", last);
  return RevertPlanner(migrations, history, request, std::move(partial), result).plan(is_known ? &last : nullptr);
}

}  // namespace syzygy::migration::planning
