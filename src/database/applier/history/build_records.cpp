#include "applier/history/build_records.h"

#include <algorithm>

namespace syzygy::applier {
namespace {

// It removes no table from the working schema, and cannot make another schema the working one.
bool preserves_tables(const migration::Action& action) {
  namespace op = migration::op;
  if (action.cascade || action.is<op::CreateTableAs, op::SelectInto>()) return false;
  if (action.is<op::Drop>()) return action.object.kind == migration::ObjectKind::kIndex;
  return action.is<op::CreateTable, op::CreateIndex, op::CreateEnum, op::AddEnumValue, op::AddColumn, op::DropColumn,
                   op::RenameColumn, op::AlterColumnType, op::SetNotNull, op::DropNotNull, op::SetDefault,
                   op::DropDefault, op::AddConstraint, op::DropConstraint, op::Insert, op::ChangeRows>();
}

bool adds_table_to_working_schema(const migration::Action& action) {
  return action.is<migration::op::CreateTable>() && !action.temporary && action.object.schema.empty();
}

}  // namespace

CurrentRecords BuildRecords::advance(const StepContext& context) {
  const history::RunInfo& run = context.run;
  if (!run.empty_database) return {};
  const bool follows =
      last_ && last_->round == run.round && last_->token == run.token && context.options.predecessor == last_->step;
  const bool had_table = follows && last_ && last_->has_table;
  bool preserves = context.step.tool_id.empty();
  bool adds_table = false;
  for (const migration::Analysis& analysis : context.step.analyses.distinct()) {
    preserves = preserves && !analysis.is_block && std::ranges::all_of(analysis.actions, preserves_tables);
    adds_table = adds_table || std::ranges::any_of(analysis.actions, adds_table_to_working_schema);
  }
  last_ = Recorded{run.round, run.token, context.step.step, preserves && (had_table || adds_table)};
  return {.first_deployment = follows, .schema = had_table && preserves && !context.options.last};
}

}  // namespace syzygy::applier
