#include "migration/plan/tool_order.h"

#include <algorithm>
#include <span>
#include <string_view>

#include "migration/effects/operation_traits.h"
#include "migration/plan/additions.h"
#include "migration/source/orm_facts.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration::planning {
namespace {

bool leaves_schema_alone(const Action& action) {
  // A program's calls count as queries here, although runs_unknown_code() holds for them.
  return action.temporary || action.is<op::Write, op::Truncate, op::Select, op::Call, op::Maintenance, op::Session,
                                       op::Begin, op::Commit, op::Rollback, op::Savepoint>();
}

bool may_change_schema(const Read& read) {
  return std::ranges::any_of(read.analyses, [](const Analysis& analysis) {
    return !std::ranges::all_of(analysis.actions, leaves_schema_alone);
  });
}

// What a later program may rely on. Empty for a drop, a constraint, an index, or the end of a bridged rename.
std::string_view effect_on_rows(const Action& action, bool of_split) {
  if (action.temporary) return {};
  if (action.is<op::Write, op::Truncate, op::Refresh, op::Attach, op::Detach>()) return "changes rows";
  const bool ends_type_change = action.is<op::RenameColumn>() && is_split_helper(action.part);
  if (ends_type_change || action.is<op::AlterColumnType>()) return "converts a column";
  if (of_split) return {};  // its guards and its dynamic SQL change no rows
  // Until then, the name may belong to a column that is about to be dropped with what the program has written.
  if (action.is<op::AddColumn, op::CreateTable>()) return "adds a table or column";
  // Unlike runs_unknown_code(), this omits the update of an extension, as in the plan hash of 0.8.0.
  return action.is<op::Call, op::HiddenCode, op::Unknown>() ? "runs code that may change rows" : "";
}

bool has_action(const Read& read, bool (*matches)(const Action&)) {
  return std::ranges::any_of(read.analyses,
                             [&](const Analysis& analysis) { return std::ranges::any_of(analysis.actions, matches); });
}

bool follow_script(const PlanRequest& request, const Migration& migration, Additions& additions) {
  const auto read = read_script(request, migration.up);
  return read && additions.follow(read->analyses);
}

// It reads the applied migrations too, so that the answer stays the same after an interrupted run.
bool only_adds(const PlanRequest& request, const Migration& tool_step, const Migration& later) {
  const Migration* first_step = later.step > 1 ? &later - (later.step - 1) : &later;
  Additions before;
  for (const Migration& between : std::span(&tool_step + 1, first_step)) {
    // A baseline creates the tables that are in use.
    if (between.step <= 1 && !between.baseline) follow_script(request, original_of(between), before);
  }
  // The steps of an addition have guards and helpers. A migration that also drops may have steps that only add.
  if (Additions whole = before; follow_script(request, original_of(later), whole)) return true;
  return later.step > 0 && std::ranges::all_of(std::span(first_step, &later + 1), [&](const Migration& step) {
           return follow_script(request, step, before);
         });
}

bool renames(const PlanRequest& request, const Migration& migration) {
  const auto read = read_script(request, original_of(migration).up);
  return read && has_action(*read, [](const Action& action) { return action.is<op::Rename, op::SetSchema>(); });
}

// A foreign key makes TRUNCATE fail. With CASCADE, it empties the key's table too, through any chain of keys.
bool refers_to_truncated(const Action& action, const Action& truncate) {
  const auto refers = [&](const Action& part) { return refers_to_truncated(part, truncate); };
  if (std::ranges::any_of(parts_of(action), refers)) return true;
  return constraint_kind(action) == ConstraintKind::kForeignKey &&
         (truncate.cascade || action.other.name == truncate.object.name);
}

// How the later migration meets an action of the program, where no footprint shows that. Empty if it does not.
std::string hidden_conflict(const Action& of_program, const Read& later) {
  const bool creates_sequence = of_program.is<op::Create>() && of_program.object.kind == ObjectKind::kSequence;
  for (std::size_t i = 0; i < later.analyses.size(); ++i) {
    const auto refers = [&](const Action& action) { return refers_to_truncated(action, of_program); };
    if (of_program.is<op::Truncate>() && std::ranges::any_of(later.analyses[i].actions, refers))
      return "adds a foreign key that may meet that tool step's TRUNCATE of " + describe(of_program.object);
    // nextval() names its sequence in a string.
    const std::string& text = later.statements[i].text;
    if (creates_sequence && text.contains(of_program.object.name))
      return "may use " + describe(of_program.object) + ", which that tool step creates";
  }
  return {};
}

std::string hidden_conflict(const PlanRequest& request, const Migration& tool_step, const Migration& later) {
  const auto program = read_script(request, tool_step.up);
  const auto added = read_script(request, later.up);
  if (!program || !added) return {};
  for (const Analysis& analysis : program->analyses) {
    for (const Action& action : analysis.actions) {
      if (std::string conflict = hidden_conflict(action, *added); !conflict.empty()) return conflict;
    }
  }
  return {};
}

bool can_be_passed(const PlanRequest& request, const Migration& tool_step) {
  return request.tool_runs_one_migration && may_be_recorded_late(tool_step.up.captured);
}

}  // namespace

std::optional<ToolStepObstacle> obstacle_to_passing(const PlanRequest& request, const Migration& tool_step,
                                                    const Migration& later) {
  const std::string change_files =
      "Replace " + tool_step.up.path + " with SQL; or correct either stage with -- syzygy:stage";
  // In the plan hash of 0.8.0, such a first deployment has both stages when the plan that defers is refused.
  const bool tries_to_defer = request.first_deployment && request.first_deployment->lacked_from;
  if (request.stage != PlanStage::kPreDeploy || tries_to_defer || !may_be_recorded_late(tool_step.up.captured))
    return ToolStepObstacle{"no migration can pass a pending tool step", change_files};
  if (!request.tool_runs_one_migration) {
    return ToolStepObstacle{"run_to is not known to run only that tool step",
                            "Under [capture] in syzygy.toml, set run_to to the command that syzygy init writes"};
  }
  if (later.depends) return std::nullopt;
  const std::string id = migration_id(later.id).value;
  if (const std::string conflict = hidden_conflict(request, tool_step, later); !conflict.empty())
    return ToolStepObstacle{id + " " + conflict, change_files};
  if (!is_tool_step(later) && only_adds(request, tool_step, later)) return std::nullopt;
  if (renames(request, later)) return ToolStepObstacle{id + " renames what that tool step may use", change_files};
  return ToolStepObstacle{id + (is_tool_step(later) ? " is a tool step too"
                                                    : " does more than add, and so may need that tool step's result"),
                          "If it may run before every pending post-deploy step, add -- syzygy:depends none to " +
                              original_of(later).up.path + (later.step > 0 ? " and split it again" : ""),
                          true};
}

bool may_conflict_with_additions(const Read& tool_step) {
  // INSERT INTO archive SELECT * FROM orders fails once orders has another column.
  const auto copies_or_calls = [](const Action& action) {
    return (action.is<op::Insert>() && reads_rows(action)) || runs_unknown_code(action);
  };
  return may_change_schema(tool_step) || has_action(tool_step, copies_or_calls);
}

Footprint footprint_with_reads(const PlanRequest& request, const Migration& tool_step) {
  auto statements = statements_of(request.dialect, tool_step.up);
  if (!statements) return {};
  const ReadStatements read = read_statements(request.dialect, std::move(*statements));
  return file_footprint_of(request.dialect, read.statements, read.analyses, {});
}

std::string doubt_about_passing(const Read& tool_step, const StepId& deferred_id, const Read& deferred) {
  if (may_change_schema(tool_step)) return "the tool step changes the schema";
  for (std::size_t i = 0; i < deferred.analyses.size(); ++i) {
    const bool of_split = is_split_block(deferred.statements[i].text);
    for (const Action& action : deferred.analyses[i].actions) {
      if (const std::string_view effect = effect_on_rows(action, of_split); !effect.empty())
        return deferred_id.value + " " + std::string(effect);
    }
  }
  return {};
}

std::string order_between_releases(const PlanRequest& request, const Migration& migration, Stage stage) {
  if (!is_tool_step(migration)) return {};
  const std::string step = "tool step " + migration.id.value;
  if (stage == Stage::kPostDeploy && can_be_passed(request, migration))
    return "until " + step + " has run, a later migration can pass it only if it just adds, or has -- syzygy:depends";
  if (stage == Stage::kPostDeploy)
    return "no migration can pass " + step +
           ", so the next release cannot migrate until this post-deploy stage has run";
  const auto read = read_script(request, migration.up);
  if (!read || migration.depends) return {};
  return step + " cannot run while an earlier release has a pending " +
         (may_change_schema(*read) ? "post-deploy step" : "data change") +
         "; if the program needs no pending step, add -- syzygy:depends none";
}

}  // namespace syzygy::migration::planning
