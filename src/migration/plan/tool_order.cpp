#include "migration/plan/tool_order.h"

#include <algorithm>
#include <string_view>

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
  // Unlike runs_unknown_code(), this omits the update of an extension, because released versions must plan alike.
  return action.is<op::Call, op::HiddenCode, op::Unknown>() ? "runs code that may change rows" : "";
}

}  // namespace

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
