#include "migration/sql/action.h"

#include <utility>

namespace syzygy::migration {

namespace {

const std::string kAbsent;

}  // namespace

Operation::Operation() = default;
Operation::Operation(const Operation&) = default;
Operation::Operation(Operation&&) noexcept = default;
Operation& Operation::operator=(const Operation&) = default;
Operation& Operation::operator=(Operation&&) noexcept = default;
Operation::~Operation() = default;

Action::Action() = default;
Action::Action(Operation what, ObjectName of) : operation(std::move(what)), object(std::move(of)) {}
Action::Action(const Action&) = default;
Action::Action(Action&&) noexcept = default;
Action& Action::operator=(const Action&) = default;
Action& Action::operator=(Action&&) noexcept = default;
Action::~Action() = default;
bool Action::operator==(const Action&) const = default;
bool op::Parts::operator==(const Parts&) const = default;

bool creates_new(const Action& action) { return action.is<op::Create>() && !replaces(action); }

bool replaces(const Action& action) {
  const auto* const created = action.as<op::Create>();
  return created != nullptr && created->or_replace;
}

bool is_temporary(const Action& action) {
  return action.is<op::Create>() &&
         (action.temporary || (action.object.kind == ObjectKind::kFunction && action.object.schema == "pg_temp"));
}

bool is_trigger_function(const Action& action) {
  const auto* const routine = action.as<op::CreateRoutine>();
  return routine != nullptr && routine->for_triggers;
}

ConstraintKind constraint_kind(const Action& action) {
  if (const auto* const constraint = action.as<op::Constraint>()) return constraint->kind;
  if (const auto* const column = action.as<op::AddColumn>()) return column->constraint;
  const auto* const trigger = action.as<op::CreateTrigger>();
  return trigger != nullptr && trigger->is_constraint ? ConstraintKind::kTrigger : ConstraintKind::kNone;
}

const std::string& signature_of(const Action& action) {
  const auto* const overload = action.as<op::Overload>();
  return overload != nullptr ? overload->signature : kAbsent;
}

std::span<const Action> parts_of(const Action& action) {
  const auto* const whole = action.as<op::Parts>();
  return whole != nullptr ? whole->parts : std::span<const Action>();
}

bool reads_rows(const Action& action) {
  const auto* const query = action.as<op::Query>();
  return query != nullptr && query->reads_rows;
}

std::span<const std::string> columns_of(const Action& action) {
  if (const auto* const update = action.as<op::Update>()) return update->assigned;
  if (const auto* const constraint = action.as<op::Constraint>()) return constraint->columns;
  return {&action.part, action.is<op::AddColumn>() ? 1U : 0U};
}

const std::string& new_name_of(const Action& action) {
  const auto* const rename = action.as<op::Rename>();
  return rename != nullptr ? rename->new_name : kAbsent;
}

ObjectName name_after(const Action& action) {
  ObjectName name = action.object;
  if (const auto* const rename = action.as<op::RenameObject>()) name.name = rename->new_name;
  if (const auto* const move = action.as<op::SetSchema>()) name.schema = move->schema;
  return name;
}

bool sets(const Action& action, std::string_view parameter) {
  const auto* const set = action.as<op::Set>();
  return set != nullptr && set->name == parameter;
}

bool is_set_local(const Action& action) {
  const auto* const set = action.as<op::Set>();
  return set != nullptr && set->local;
}

bool sets_timeout(const Action& action) {
  const auto* const set = action.as<op::Set>();
  return set != nullptr && set->name.ends_with("_timeout");
}

}  // namespace syzygy::migration
