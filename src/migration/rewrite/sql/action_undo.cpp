#include "migration/rewrite/sql/action_undo.h"

#include "migration/rewrite/piece.h"
#include "migration/rewrite/purpose.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {
namespace {

Undo restore_not_null(const Action& action) {
  const std::string table = sql_name(action.object);
  const std::string column = sql_name(action.part);
  const Validation proof{.table = table,
                         .name = sql_name(made_name({"syzygy", action.object.name, action.part, "not_null"})),
                         .check = "(" + column + " IS NOT NULL)",
                         .hint = "Column " + column + " of " + table +
                                 " was NOT NULL before the migration. Fill the rows where it is NULL, then rerun this "
                                 "command."};
  Undo undo = removal(
      validation_sql(proof) + ";\nALTER TABLE " + table + " ALTER COLUMN " + column + " SET NOT NULL;\n" + proof.drop(),
      Reliance::kNewRelease);
  undo.validations.emplace(0, proof);
  return undo;
}

Undo undo_column_change(const Action& action, const Schema& before) {
  const KnownColumn* column = before.column(action.object, action.part);
  if (column == nullptr) return obstacle_in(action);
  const std::string alter = "ALTER TABLE " + sql_name(action.object) + " ALTER COLUMN " + sql_name(action.part);
  if (action.is<op::SetNotNull>())
    return column->not_null ? Undo{} : removal(alter + " DROP NOT NULL", Reliance::kNone);
  if (action.is<op::DropNotNull>()) return column->not_null ? restore_not_null(action) : Undo{};
  if (column->has_default || action.is<op::AddIdentity, op::SetExpression>()) return obstacle_in(action);
  return removal(alter + " DROP DEFAULT", Reliance::kNewRelease);
}

Undo undo_creation(const Action& action, const Schema& before) {
  // With IF NOT EXISTS the object may be an older one, and the step can run again beside it.
  if (action.if_exists && !action.is<op::CreateTable>()) return {};
  if (action.object.name.empty() || (replaces(action) && before.may_exist(action.object))) return obstacle_in(action);
  const std::string name = sql_name(action.object);
  if (action.is<op::CreateIndex>()) return index_removal(action.object, constraint_kind(action));
  if (action.is<op::CreateView>()) return removal("DROP VIEW IF EXISTS " + name, Reliance::kNewRelease);
  if (action.is<op::CreateEnum, op::CreateDomain>()) return removal("DROP TYPE " + name, Reliance::kNewRelease);
  if (action.is<op::CreateRoutine>())
    return removal("DROP ROUTINE " + name + signature_of(action), Reliance::kNewRelease);
  return obstacle_in(action);
}

}  // namespace

Undo removal(const std::string& statement, Reliance reliance) {
  return {.sql = statement + ";\n", .in_use = reliance == Reliance::kNewRelease};
}

Undo index_removal(const ObjectName& index, ConstraintKind kind) {
  Undo undo = removal("DROP INDEX IF EXISTS " + sql_name(index),
                      kind == ConstraintKind::kUnique ? Reliance::kNewRelease : Reliance::kNone);
  undo.index = sql_name(index);
  return undo;
}

Undo constraint_removal(const ObjectName& table, const std::string& name, ConstraintKind kind) {
  return removal("ALTER TABLE " + sql_name(table) + " DROP CONSTRAINT IF EXISTS " + sql_name(name),
                 kind == ConstraintKind::kCheck ? Reliance::kNone : Reliance::kNewRelease);
}

Undo obstacle_in(const Action& action) {
  if (action.is<op::AddColumn>()) return {.obstacle = "adds " + described(action) + ", which may hold data"};
  if (action.is<op::CreateTable>()) return {.obstacle = "creates " + describe(action.object) + ", which may hold data"};
  if (action.is<op::Write, op::Truncate, op::DropColumn, op::AlterColumnType>())
    return {.obstacle = "changes the data of " + describe(action.object)};
  return {.obstacle = "makes a change that has no automatic undo (" + purpose_of(action).phrase + ")"};
}

Undo obstacle_in_block() { return {.obstacle = "runs a DO block"}; }

Undo reversal_of(const Action& action, const Schema& before) {
  if (action.is<op::ValidateConstraint, op::OtherMaintenance, op::Reindex, op::Session, op::CommentOnColumn>())
    return {};
  if (action.is<op::Create>()) return undo_creation(action, before);
  if (action.object.kind != ObjectKind::kTable || action.part.empty()) return obstacle_in(action);
  if (action.is<op::SetNotNull, op::DropNotNull, op::SetDefault>()) return undo_column_change(action, before);
  if (!action.is<op::AddConstraint>()) return obstacle_in(action);
  return constraint_removal(action.object, action.part, constraint_kind(action));
}

}  // namespace syzygy::migration
