// The actions for which SQLite reads or rewrites a whole table.
#include "migration/effects/parts.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {

void add_sqlite_passes(const Situation& situation, Effects& effects) {
  using enum FullPass::Cause;
  const Action& action = situation.action;
  const auto pass = [&](FullPass::Cause cause) { effects.passes.push_back({action.table(), cause}); };
  if (action.of_rebuild) {  // the table is copied, whatever the net effect is
    if (!action.object.name.empty()) pass(kStorage);
    return;
  }
  match(
      action, [&](const op::CreateIndex&) { pass(kIndex); }, [&](const op::DropColumn&) { pass(kStorage); },
      [&](const op::AddColumn& column) {
        if (column.constraint == ConstraintKind::kCheck) pass(kCheck);
      },
      [](const op::Create&) {},
      [](const InFamily<op::Drop, op::Rename, op::Write, op::Select, op::Reindex, op::Maintenance, op::Session,
                        op::Begin, op::Commit, op::Rollback, op::Savepoint, op::Opaque, op::Unknown> auto&) {},
      // SQLite has no such statements.
      [](const InFamily<op::SetSchema, op::AlterColumnType, op::SetNotNull, op::DropNotNull, op::SetDefault,
                        op::DropDefault, op::AddConstraint, op::DropConstraint, op::ValidateConstraint,
                        op::AddEnumValue, op::Attach, op::Detach, op::Adjust, op::Permit, op::Restrict,
                        op::Truncate> auto&) {});
}

}  // namespace syzygy::migration
