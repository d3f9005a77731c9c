#include "migration/rewrite/schedule/coexistence.h"

#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/schema/names.h"
#include "migration/sql/editing/update_text.h"

namespace syzygy::migration {
namespace {

using Family = Protection::Family;

bool may_be_primary_key(const Protection& old) {
  return old.kind == ConstraintKind::kPrimaryKey || old.family == Family::kUnknown;
}

bool may_use(const Protection& old, const ObjectName& table, const std::string& column) {
  if (old.family == Family::kUnknown) return true;  // it may be a foreign key to any table
  if (same_object(old.other, table)) return old.referenced.empty() || std::ranges::count(old.referenced, column) > 0;
  return same_object(old.table, table) && (old.family == Family::kTrigger || old.uses(column));
}

// A foreign key binds to the oldest key on its columns, which then cannot be dropped.
bool may_bind_to(const Protection& old, const Action& added) {
  const auto* const key = added.as<op::AddConstraint>();
  if (key == nullptr || !same_object(added.other, old.table)) return false;
  if (key->referenced.empty() || old.family == Family::kUnknown) return may_be_primary_key(old);
  return old.family == Family::kKey && std::ranges::is_permutation(key->referenced, old.columns);
}

bool can_add_beside(const Protection& old, const ObjectName& table, const Action& added) {
  if (may_bind_to(old, added)) return false;
  if (!same_object(table, old.table) || !added.is<op::AddConstraint>()) return true;
  // The server would choose another name while the old constraint has the usual one.
  const bool may_want_name = added.part.empty() && !old.name.empty() && old.name.starts_with(servers_name(added));
  return !may_want_name && !(constraint_kind(added) == ConstraintKind::kPrimaryKey && may_be_primary_key(old));
}

// The rows that the only write leaves must satisfy the successor, and so an old constraint that is no stricter.
bool can_write_beside(const Piece::Replacement& replacement, const Action& write) {
  const Protection& old = replacement.old;
  if (old.family == Family::kTrigger || old.family == Family::kUnknown) return false;
  const Protection& successor = replacement.successor;
  const bool restates_reference =
      old.family == Family::kReference && successor.columns == old.columns && same_object(successor.other, old.other);
  const bool is_no_stricter = implies(successor, old) ||
                              (restates_reference && !write.is<op::Delete>() && !same_object(write.object, old.other));
  if (replacement.validates_writes && is_no_stricter) return true;
  if (write.is<op::Delete>())
    return old.family != Family::kReference ||
           (same_object(write.object, old.table) && !same_object(old.other, old.table));
  if (!write.is<op::Update>()) return !same_object(write.object, old.table);
  return old.family == Family::kDefault ||
         (!columns_of(write).empty() && std::ranges::none_of(columns_of(write), [&](const std::string& column) {
           return may_use(old, write.object, column);
         }));
}

// SET email = lower(email) makes no NULL, and leaves its own results as they are. So unlike SET rank = rank + 1, it
// makes no duplicate that a later row resolves.
bool only_normalizes(const Piece& piece) {
  static constexpr std::string_view kNormalizers[] = {"abs", "btrim", "lower", "ltrim", "rtrim", "trim", "upper"};
  const auto update = piece.subject().is<op::Update>() ? read_update_text(piece.sql) : std::nullopt;
  return update && std::ranges::all_of(update->assignments, [](const UpdateText::Assignment& assignment) {
           return std::ranges::count(kNormalizers, assignment.wrapper) > 0 && !assignment.value.contains(',');
         });
}

bool accepts_normalized_rows(const Piece::Replacement& replacement) {
  return replacement.old.is_not_null() || (replacement.is_stricter_key && replacement.validates_writes);
}

bool works_beside(const Piece::Replacement& replacement, const Action& action) {
  const Protection& old = replacement.old;
  if (action.is<op::Write>()) return can_write_beside(replacement, action);
  if (action.is<op::AddConstraint>()) return can_add_beside(old, action.object, action);
  if (action.is<op::AddColumn, op::CreateTable>()) {
    return std::ranges::all_of(parts_of(action), [&](const Action& part) {
      return part.is<op::AddColumn>() ? works_beside(replacement, part) : can_add_beside(old, action.object, part);
    });
  }
  const bool concerns_old = may_use(old, action.object, action.part);
  if (action.is<op::AlterColumnType, op::DropColumn>()) return !concerns_old;
  if (action.is<op::SetDefault, op::DropDefault>()) return !concerns_old || old.family != Family::kDefault;
  if (action.is<op::SetNotNull>()) return !concerns_old || !old.is_not_null();
  if (action.is<op::DropNotNull>()) return !concerns_old || !may_be_primary_key(old);
  // DROP INDEX IF EXISTS finds nothing only once the key of that name is gone.
  if (action.is<op::DropConstraint>() || drops(action, ObjectKind::kIndex))
    return old.family != Family::kUnknown &&
           (old.name.empty() || (action.part != old.name && action.object.name != old.name));
  return action.is<op::CreateIndex, op::CreateTrigger, op::ValidateConstraint>() ||
         (action.is<op::CreateRoutine>() && !replaces(action));
}

// What needs none of a table's other constraints. A foreign key needs a key, and a write may need anything.
bool is_independent_of_keys(const Action& action) {
  if (action.is<op::AddColumn>()) return parts_of(action).empty();
  return action.is<op::CreateIndex, op::SetNotNull, op::SetDefault, op::DropDefault>() ||
         constraint_kind(action) == ConstraintKind::kCheck;
}

bool adds_key_or_reference(const Action& action) {
  return action.is<op::AddConstraint>() && constraint_kind(action) != ConstraintKind::kCheck;
}

}  // namespace

bool only_removes_protections(const Piece& piece) {
  return !piece.analysis.is_block && std::ranges::all_of(piece.analysis.actions, [](const Action& action) {
    return action.is<op::DropConstraint, op::DropNotNull, op::DropDefault>() || drops(action, ObjectKind::kIndex) ||
           drops(action, ObjectKind::kTrigger);
  });
}

bool needs_removal(const Piece& removal, const Piece& later) {
  // CASCADE also drops the foreign keys of tables that the migration does not name.
  const bool cascades = std::ranges::any_of(removal.analysis.actions, &Action::cascade);
  return std::ranges::any_of(removal.replacements, [&](const Piece::Replacement& replacement) {
    const Family family = replacement.old.family;
    return std::ranges::any_of(later.analysis.actions, [&](const Action& action) {
      if (!action.is<op::Write>()) return may_bind_to(replacement.old, action);
      return (family == Family::kKey && cascades) ||
             (family == Family::kReference && !can_write_beside(replacement, action));
    });
  });
}

bool can_outlast(const Piece& removal, const Piece& later) {
  if (removal.replacements.empty() || !only_removes_protections(removal)) return false;
  // A statement that drops several objects may also drop one without a successor, of which nothing is recorded.
  const auto is_recorded = [&](const Action& drop) {
    const std::string& name = drop.part.empty() ? drop.object.name : drop.part;
    return std::ranges::any_of(removal.replacements, [&](const Piece::Replacement& replacement) {
      return replacement.old.name == name || (replacement.old.name.empty() && replacement.old.uses(name));
    });
  };
  if (!std::ranges::all_of(removal.analysis.actions, is_recorded)) return false;
  if (later.kind == StepKind::kVerify && later.subject().is<op::Constraint, op::DropConstraint>()) return true;
  return std::ranges::all_of(removal.replacements, [&](const Piece::Replacement& replacement) {
    if (accepts_normalized_rows(replacement) && only_normalizes(later)) return true;
    return std::ranges::all_of(later.analysis.actions,
                               [&](const Action& action) { return works_beside(replacement, action); });
  });
}

bool can_pass_swap(const Piece& earlier, const Piece& later) {
  const Actions& first = earlier.analysis.actions;
  const Actions& second = later.analysis.actions;
  // SET NOT NULL and a primary key may rely on a validated CHECK, to avoid their scan.
  const auto may_use_proof = [](const Action& action) {
    return action.is<op::SetNotNull>() || (constraint_kind(action) == ConstraintKind::kPrimaryKey &&
                                           !action.get<op::AddConstraint>().using_index.empty());
  };
  if (later.is_in_swap && std::ranges::all_of(first, &Action::is<op::ValidateConstraint>))
    return std::ranges::none_of(second, may_use_proof);
  const bool builds_plain_index =
      earlier.kind == StepKind::kCreateIndex && constraint_kind(earlier.subject()) == ConstraintKind::kNone;
  if (later.is_in_swap && builds_plain_index)
    return std::ranges::all_of(second, &Action::is<op::AddConstraint, op::DropConstraint>);
  return earlier.is_in_swap && !earlier.outside() && std::ranges::all_of(first, adds_key_or_reference) &&
         (later.kind == StepKind::kVerify || std::ranges::all_of(second, is_independent_of_keys));
}

}  // namespace syzygy::migration
