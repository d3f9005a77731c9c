#include "migration/rewrite/undo.h"

#include <algorithm>
#include <utility>

#include "migration/plan/undo_schemas.h"
#include "migration/sql/generated/validation.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

Undo removal(const std::string& statement, bool in_use) { return {.sql = statement + ";\n", .in_use = in_use}; }

Undo obstacle_in(const Action& action) {
  if (action.is<op::AddColumn>()) return {.obstacle = "adds " + described(action) + ", which may hold data"};
  if (action.is<op::CreateTable>()) return {.obstacle = "creates " + describe(action.object) + ", which may hold data"};
  if (action.is<op::Write, op::Truncate, op::DropColumn, op::AlterColumnType>())
    return {.obstacle = "changes the data of " + describe(action.object)};
  return {.obstacle = "makes a change that has no automatic undo (" + purpose_of(action).phrase + ")"};
}

Undo restore_not_null(const Action& action) {
  const std::string table = sql_name(action.object);
  const std::string column = sql_name(action.part);
  const Validation proof{.table = table,
                         .name = sql_name(made_name({"syzygy", action.object.name, action.part, "not_null"})),
                         .check = "(" + column + " IS NOT NULL)",
                         .hint = "Column " + column + " of " + table +
                                 " was NOT NULL before the migration. Fill the rows where it is NULL, then rerun this "
                                 "command."};
  return removal(
      validation_sql(proof) + ";\nALTER TABLE " + table + " ALTER COLUMN " + column + " SET NOT NULL;\n" + proof.drop(),
      true);
}

// `before` is the schema before the migration.
Undo undo_column_change(const Action& action, const Schema& before) {
  const KnownColumn* column = before.column(action.object, action.part);
  if (column == nullptr) return obstacle_in(action);
  const std::string alter = "ALTER TABLE " + sql_name(action.object) + " ALTER COLUMN " + sql_name(action.part);
  if (action.is<op::SetNotNull>()) return column->not_null ? Undo{} : removal(alter + " DROP NOT NULL", false);
  if (action.is<op::DropNotNull>()) return column->not_null ? restore_not_null(action) : Undo{};
  if (column->has_default || action.is<op::AddIdentity, op::SetExpression>()) return obstacle_in(action);
  return removal(alter + " DROP DEFAULT", true);
}

Undo undo_creation(const Action& action, const Schema& before) {
  // With IF NOT EXISTS the object may be an older one, and the step can run again beside it.
  if (action.if_exists && !action.is<op::CreateTable>()) return {};
  if (action.object.name.empty() || (replaces(action) && before.may_exist(action.object))) return obstacle_in(action);
  const std::string name = sql_name(action.object);
  if (action.is<op::CreateIndex>())
    return removal("DROP INDEX IF EXISTS " + name, constraint_kind(action) == ConstraintKind::kUnique);
  if (action.is<op::CreateView>()) return removal("DROP VIEW IF EXISTS " + name, true);
  if (action.is<op::CreateEnum, op::CreateDomain>()) return removal("DROP TYPE " + name, true);
  if (action.is<op::CreateRoutine>()) return removal("DROP ROUTINE " + name + signature_of(action), true);
  return obstacle_in(action);
}

Undo undo_action(const Action& action, const Schema& before) {
  if (action.is<op::ValidateConstraint, op::OtherMaintenance, op::Reindex, op::Session, op::CommentOnColumn>())
    return {};
  if (action.is<op::Create>()) return undo_creation(action, before);
  if (action.object.kind != ObjectKind::kTable || action.part.empty()) return obstacle_in(action);
  if (action.is<op::SetNotNull, op::DropNotNull, op::SetDefault>()) return undo_column_change(action, before);
  if (!action.is<op::AddConstraint>()) return obstacle_in(action);
  return removal("ALTER TABLE " + sql_name(action.object) + " DROP CONSTRAINT IF EXISTS " + sql_name(action.part),
                 constraint_kind(action) != ConstraintKind::kCheck);
}

// `later` is the undo of what runs after `undo`'s statements. The first obstacle is the one to report.
Undo followed_by(Undo undo, const Undo& later) {
  if (!undo.obstacle.empty()) return undo;
  if (!later.obstacle.empty()) return later;
  if (!undo.sql.contains(later.sql)) undo.sql.insert(0, later.sql);
  undo.in_use = undo.in_use || later.in_use;
  return undo;
}

// Dropping the constraint would also drop that index.
bool takes_older_index(const SplitDraft& draft, const Action& action) {
  const auto* const constraint = action.as<op::AddConstraint>();
  if (constraint == nullptr || constraint->using_index.empty()) return false;
  return std::ranges::none_of(draft.pieces, [&](const Piece& piece) {
    return std::ranges::any_of(piece.analysis.actions, [&](const Action& made) {
      return made.is<op::CreateIndex>() && !made.if_exists && made.object.name == constraint->using_index;
    });
  });
}

Undo undo_piece(const SplitDraft& draft, const Piece& piece) {
  const Action& first = piece.analysis.actions.front();
  if (piece.swaps || piece.ends_bridge)
    return {.obstacle = "replaces a column of " + describe(first.object) + " or stops copying it"};
  // Every piece of a bridge acts as its helper column. Dropping that removes what the others have built on it.
  if (piece.acts_as && !piece.principal && first.is<op::AddColumn>())
    return piece.outside || piece.down.empty() ? Undo{} : removal(piece.down, !is_split_helper(first.part));
  if (const auto validation = read_validation(piece.text)) return removal(validation->drop(), false);
  if (piece.analysis.is_block && !piece.acts_as) return {.obstacle = "runs a DO block"};
  Undo undo;
  for (const Action* action : in_order(piece.analysis)) {
    undo = followed_by(undo,
                       takes_older_index(draft, *action) ? obstacle_in(*action) : undo_action(*action, draft.schema));
  }
  return undo;
}

}  // namespace

Undo undo_of(const SplitDraft& draft, const DraftFile& file) {
  Undo undo;
  for (const std::size_t index : file.pieces) undo = followed_by(undo, undo_piece(draft, draft.pieces[index]));
  // Some pieces keep the author's spelling of a name, whose meaning depends on the settings before them.
  return draft.options.dialect == Dialect::kPostgres ? with_schemas(std::move(undo), file.part.up, draft.schema) : undo;
}

}  // namespace syzygy::migration
