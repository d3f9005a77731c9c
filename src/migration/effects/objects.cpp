// What an action reads, writes, creates and removes. This is the same in every dialect.
#include "migration/effects/parts.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

void add_reads(const Situation& situation, Effects& effects) {
  const Action& action = situation.action;
  if (action.is<op::ReadInBody>()) return effects.reads.push_back(action.object);
  if (!reads_rows(action)) return;
  const auto* const insert = action.as<op::Insert>();
  const bool reads_itself = insert != nullptr && insert->from_itself;
  for (const ObjectName& name : situation.statement.names) {
    if (!is_relation(name.kind) || is_of_catalogue(name) || situation.schema.kind_of(name) == ObjectKind::kSequence)
      continue;
    if (reads_itself || !same_object(name, action.object)) effects.reads.push_back(name);
  }
}

}  // namespace

bool add_objects(const Situation& situation, Effects& effects) {
  const Action& action = situation.action;
  const ObjectName& object = action.object;
  bool is_complete = true;
  const auto rename = [&](Effects::Name from, Effects::Name to) {
    effects.removes.push_back({std::move(from), false, true});
    effects.creates.push_back({std::move(to), false, true});
  };
  add_reads(situation, effects);
  match(
      action,
      [&](const OneOf<op::CreateTable, op::CreateTableLike, op::CreateChildTable, op::CreatePartition,
                      op::CreateTableAs, op::SelectInto, op::CreateView, op::CreateMaterializedView, op::CreateIndex,
                      op::CreateRoutine, op::CreateTrigger, op::CreatePolicy, op::CreateRestrictivePolicy,
                      op::CreateRule, op::CreateDomain, op::CreateEnum, op::CreateOther> auto&) {
        effects.creates.push_back({{object}, action.if_exists || replaces(action)});
      },
      [&](const OneOf<op::AddColumn> auto&) { effects.creates.push_back({{object, action.part}, action.if_exists}); },
      [&](const OneOf<op::Drop, op::DropColumn> auto&) {
        effects.removes.push_back({{object, action.part}, action.cascade});
      },
      [&](const OneOf<op::RenameObject, op::SetSchema> auto&) { rename({object}, {name_after(action)}); },
      [&](const OneOf<op::RenameColumn, op::RenameAttribute> auto& column) {
        rename({object, action.part}, {object, column.new_name});
      },
      [&](const OneOf<op::Insert, op::Update, op::Delete, op::Truncate> auto&) {
        effects.writes.push_back({object, action.is<op::Insert>()});
      },
      // Without a name, these apply to every table of a schema or database.
      [&](const OneOf<op::Reindex, op::VacuumFull, op::Cluster> auto&) { is_complete = !object.name.empty(); },
      [&](const OneOf<op::DropOwned, op::MoveAllRelations, op::UpdateExtension, op::Call, op::HiddenCode,
                      op::Unknown> auto&) { is_complete = false; },
      [](const OneOf<op::RenameConstraint, op::RenameEnumValue, op::AlterColumnType, op::SetNotNull, op::DropNotNull,
                     op::SetDefault, op::AddIdentity, op::SetExpression, op::DropDefault, op::AddConstraint,
                     op::DropConstraint, op::ValidateConstraint, op::AddEnumValue, op::AttachPartition, op::Inherit,
                     op::DetachPartition, op::NoInherit, op::AlterRelation, op::AlterRoutine, op::AlterSequence,
                     op::CommentOnColumn, op::DefaultPrivileges, op::ReassignOwned, op::AlterOther, op::Grant,
                     op::Revoke, op::EnableRowSecurity, op::DisableRowSecurity, op::Select, op::ReadInBody, op::Refresh,
                     op::OtherMaintenance, op::Set, op::ResetAll, op::Lock, op::OtherSession, op::Begin, op::Commit,
                     op::Rollback, op::Savepoint, op::ToggleTriggers, op::AlterPolicy, op::ChangeEventTrigger> auto&) {
      });
  return is_complete;
}

}  // namespace syzygy::migration
