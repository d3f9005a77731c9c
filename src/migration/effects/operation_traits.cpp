#include "migration/effects/operation_traits.h"

#include <algorithm>

#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

struct OperationTraits {
  bool runs_unknown_code = false;
  bool changes_rows = false;
  bool reads_rows = false;
};

OperationTraits traits_of_operation(const Action& action) {
  return match(
      action,
      [](const OneOf<op::Call, op::HiddenCode, op::Unknown, op::UpdateExtension> auto&) {
        return OperationTraits{.runs_unknown_code = true, .changes_rows = true, .reads_rows = true};
      },
      [](const OneOf<op::Insert, op::Update, op::Delete, op::Refresh> auto&) {
        return OperationTraits{.changes_rows = true, .reads_rows = true};
      },
      // A parent shows the rows of its partitions and children.
      [](const OneOf<op::Truncate, op::AttachPartition, op::Inherit, op::DetachPartition, op::NoInherit> auto&) {
        return OperationTraits{.changes_rows = true};
      },
      [](const OneOf<op::Select, op::ReadInBody, op::CreateTableAs, op::SelectInto, op::CreateMaterializedView> auto&) {
        return OperationTraits{.reads_rows = true};
      },
      [](const OneOf<
          op::CreateTable, op::CreateTableLike, op::CreateChildTable, op::CreatePartition, op::CreateView,
          op::CreateIndex, op::CreateRoutine, op::CreateTrigger, op::CreatePolicy, op::CreateDomain, op::CreateEnum,
          op::CreateOther, op::Drop, op::DropOwned, op::RenameObject, op::RenameColumn, op::RenameAttribute,
          op::RenameConstraint, op::RenameEnumValue, op::SetSchema, op::AddColumn, op::DropColumn, op::AlterColumnType,
          op::SetNotNull, op::DropNotNull, op::SetDefault, op::AddIdentity, op::SetExpression, op::DropDefault,
          op::AddConstraint, op::DropConstraint, op::ValidateConstraint, op::AddEnumValue, op::AlterRelation,
          op::AlterRoutine, op::AlterSequence, op::CommentOnColumn, op::DefaultPrivileges, op::ReassignOwned,
          op::MoveAllRelations, op::AlterOther, op::Grant, op::Revoke, op::EnableRowSecurity, op::DisableRowSecurity,
          op::CreateRestrictivePolicy, op::Reindex, op::VacuumFull, op::Cluster, op::OtherMaintenance, op::Set,
          op::ResetAll, op::Lock, op::OtherSession, op::Begin, op::Commit, op::Rollback, op::Savepoint,
          op::ToggleTriggers, op::CreateRule, op::AlterPolicy, op::ChangeEventTrigger> auto&) {
        return OperationTraits{};
      });
}

}  // namespace

bool runs_unknown_code(const Action& action) { return traits_of_operation(action).runs_unknown_code; }

bool converts_in_place(const Action& action) {
  const auto* const update = action.as<op::Update>();
  return update != nullptr && std::ranges::any_of(update->assigned, [&](const std::string& column) {
           return column != update->fills_nulls && std::ranges::count(update->inputs, column) > 0;
         });
}

bool may_change_rows(const Action& action) { return traits_of_operation(action).changes_rows; }

bool may_read_rows(const Action& action) { return traits_of_operation(action).reads_rows; }

bool has_unknown_effects(const Action& action) { return runs_unknown_code(action) || action.is<op::Opaque>(); }

}  // namespace syzygy::migration
