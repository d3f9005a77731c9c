#include "migration/plan/additions.h"

#include <algorithm>

#include "migration/effects/operation_traits.h"
#include "migration/schema/names.h"

namespace syzygy::migration::planning {
namespace {

// ADD z int CHECK (x > 0) constrains the values that the table already has.
bool checks_other_columns(const Action& new_column) {
  const auto is_own = [&](const std::string& column) { return column == new_column.part; };
  return std::ranges::any_of(parts_of(new_column), [&](const Action& part) {
    return constraint_kind(part) == ConstraintKind::kCheck &&
           !std::ranges::all_of(part.get<op::Constraint>().columns, is_own);
  });
}

}  // namespace

bool Additions::follow(std::span<const Analysis> analyses) {
  bool only_adds = true;
  for (const Analysis& analysis : analyses) {
    for (const Action* action : in_order(analysis)) {
      only_adds = only_adds && is_addition(*action);
      note(*action);
    }
  }
  return only_adds;
}

bool Additions::is_addition(const Action& action) const {
  if (action.is<op::CreateView>()) return creates_new(action);  // its query runs only later
  if (has_unknown_effects(action) || may_change_rows(action) || may_read_rows(action)) return false;
  const ObjectName& table = action.table();
  const std::string key = key_of(table);
  // A new partition or child also receives the writes to its parent.
  if (action.is<op::CreatePartition, op::CreateChildTable>()) return tables_.contains(key_of(action.other));
  if (tables_.contains(key)) return !action.is<op::Attach, op::Rename, op::SetSchema>();
  if (const auto* const column = action.as<op::AddColumn>()) {
    if (!column->fills_itself) return !column->not_null && !checks_other_columns(action);
    return column->constraint == ConstraintKind::kNone && column->default_kind != DefaultKind::kFunction;
  }
  if (const auto* const constraint = action.as<op::Constraint>()) return holds_for_existing_rows(table, *constraint);
  if (action.is<op::ValidateConstraint>()) return constraints_.contains({key, action.part});
  if (action.is<op::SetDefault, op::DropNotNull>()) return columns_.contains({key, action.part});
  if (action.is<op::Create>()) return creates_new(action) && !action.is<op::CreateTrigger>();
  if (action.is<op::AlterOther>()) return action.object.name.empty();  // COMMENT ON
  return action.is<op::AddEnumValue, op::Grant, op::CommentOnColumn, op::Session, op::Begin, op::Commit>();
}

// Otherwise the program may be what makes the rows valid, as by removing duplicates or orphans.
bool Additions::holds_for_existing_rows(const ObjectName& table, const op::Constraint& constraint) const {
  if (constraint.kind == ConstraintKind::kNone) return true;
  const auto is_empty = [&](const std::string& column) { return empty_columns_.contains({key_of(table), column}); };
  if (!constraint.null_passes || constraint.columns.empty()) return false;
  return constraint.kind == ConstraintKind::kCheck
             ? std::ranges::all_of(constraint.columns, is_empty)
             : std::ranges::any_of(constraint.columns, is_empty) || std::ranges::any_of(constraint.spared_by, is_empty);
}

void Additions::note(const Action& action) {
  if (may_change_rows(action) || action.is<op::Rename, op::SetSchema>()) empty_columns_.clear();
  if (action.is<op::Rename, op::SetSchema>()) {  // the names may now mean objects in use
    tables_.clear();
    columns_.clear();
  }
  if (action.if_exists) return;  // it may have existed
  const std::string key = key_of(action.object);
  if (action.is<op::CreateTable>() && !may_read_rows(action)) tables_.insert(key);
  if (action.is<op::AddConstraint>()) constraints_.emplace(key, action.part);
  if (const auto* const column = action.as<op::AddColumn>()) {
    columns_.emplace(key, action.part);
    if (!column->fills_itself) empty_columns_.emplace(key, action.part);
  }
}

}  // namespace syzygy::migration::planning
