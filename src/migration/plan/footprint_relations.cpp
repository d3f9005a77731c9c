#include "migration/plan/footprint_relations.h"

#include <algorithm>

#include "migration/effects/operation_traits.h"
#include "migration/sql/visit.h"

namespace syzygy::migration::marking {
namespace {

// The detail of kKeys. A foreign key may list the columns in any order.
std::string key_detail(std::vector<std::string> columns) {
  std::ranges::sort(columns);
  std::string detail;
  for (const std::string& column : columns) (detail += column) += '\n';
  return detail;
}

bool is_view(ObjectKind kind) { return kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView; }

}  // namespace

void RelationMarks::follow(const Action& action) {
  const ObjectName& object = action.object;
  marks_.need(kItself, object);
  match(
      action, [&](const op::Create&) { create(action); }, [&](const op::Drop&) { drop(action); },
      [&](const op::Rename&) { rename(action); }, [&](const op::AddColumn&) { add_column(action); },
      [&](const op::DropColumn&) {
        change_column(object, action.part);
        free_constraints(object, action.part);
        take(object);
        if (action.cascade) marks_.change(kItself, object);
      },
      [&](const op::AlterColumnType&) {
        change_column(object, action.part);
        marks_.need(kStrict, object, action.part);
        marks_.need(kLaxer, object);
        marks_.need(kReaders, object);
        marks_.need_any(kAnyView);
      },
      [&](const InFamily<op::SetNotNull, op::DropNotNull, op::SetDefault, op::DropDefault> auto&) {
        alter_column(action);
      },
      [&](const op::AddConstraint& added) { add_constraint(action, added); },
      [&](const op::DropConstraint&) {
        marks_.change(kPart, object, action.part);
        marks_.change(kLaxer, object);
        lost_key_.insert(key_of(object));
        if (action.cascade) marks_.change(kItself, object);
      },
      [&](const op::ValidateConstraint&) { marks_.need(kPart, object, action.part); },
      [&](const op::Write&) { write_rows(action); },
      [&](const InFamily<op::Permit, op::Restrict> auto&) { marks_.change(kRights, object); },
      [&](const InFamily<op::Select, op::Session, op::Maintenance, op::Reindex> auto&) { marks_.need_all(object); },
      [&](const op::Adjust&) {
        marks_.need_all(object);
        marks_.change(kRights, object);
      },
      [&](const InFamily<op::SetSchema, op::AddEnumValue, op::Attach, op::Detach, op::Truncate, op::Begin, op::Commit,
                         op::Rollback, op::Savepoint, op::Opaque, op::Unknown> auto&) { change_as_a_whole(action); });
}

void RelationMarks::create(const Action& action) {
  marks_.change(kItself, action.object);
  if (const auto* const index = action.as<op::CreateIndex>()) {
    marks_.need(kItself, action.on);
    std::vector<std::string> columns = index->columns;
    if (!index->computed_from.empty()) std::erase(columns, "");  // the columns of its expressions are known
    columns.insert(columns.end(), index->computed_from.begin(), index->computed_from.end());
    marks_.need_columns(action.on, columns);
    for (const std::string& column : index->computed_from) marks_.need_values(action.on, column);
    marks_.need_parts(action.on, action);
    if (const KnownIndex* old = last_index(action.object)) {  // dropping its table or column frees the name
      marks_.need(kItself, old->table);
      marks_.need(kPart, old->table, action.object.name);  // or its constraint
      marks_.need_columns(old->table, old->columns);
      for (const std::string& column : old->computed_from) marks_.need(kColumn, old->table, column);
      for (const std::string& column : old->included) marks_.need(kColumn, old->table, column);
    }
    marks_.change(kPart, action.on, action.object.name);
    built_[action.object.name] = index->columns;
    if (constraint_kind(action) == ConstraintKind::kUnique) add_key(action.on, ConstraintKind::kUnique, index->columns);
    return;
  }
  marks_.need(kOther, action.object);  // a table also defines a row type
  if (!action.other.name.empty()) {    // LIKE, INHERITS, PARTITION OF
    marks_.need(kItself, action.other);
    marks_.need(kShape, action.other);
  }
  for (const Action& part : parts_of(action)) {
    if (!part.other.name.empty()) refer(part);
  }
}

void RelationMarks::drop(const Action& action) {
  const ObjectName& object = action.object;
  marks_.change(kItself, object);
  if (object.kind == ObjectKind::kIndex) {
    const KnownIndex* index = last_index(object);
    if (index == nullptr) return marks_.change_any(kAnyIndex);
    marks_.need(kItself, index->table);
    marks_.need_columns(index->table, index->columns);
    marks_.change(kPart, index->table, object.name);
    if (!index->unique) return;
    marks_.change(kTwice, index->table);
    lost_key_.insert(key_of(index->table));
  } else if (is_view(object.kind)) {
    const std::vector<ObjectName>* reads = before_.read_by(object);
    if (reads == nullptr) marks_.change_any(kAnyView);
    for (const ObjectName& one : reads != nullptr ? *reads : std::vector<ObjectName>()) marks_.change(kReaders, one);
    if (!action.cascade) take(object);
  } else if (object.kind == ObjectKind::kTable) {
    marks_.need_any(kAnyIndex);
    if (!action.cascade) take(object);
  }
}

void RelationMarks::rename(const Action& action) {
  const ObjectName& object = action.object;
  if (action.is<op::RenameObject>()) {
    marks_.change(kItself, object);
    marks_.change(kItself, name_after(action));
  } else if (action.is<op::RenameConstraint>()) {
    marks_.change(kPart, object, action.part);
    marks_.change(kPart, object, new_name_of(action));
  } else {
    change_column(object, action.part);
    change_column(object, new_name_of(action));
    if (before_.is_indexed(object, action.part)) marks_.change(kKeys, object);
  }
}

void RelationMarks::add_column(const Action& action) {
  const ObjectName& table = action.object;
  change_column(table, action.part);
  marks_.need_parts(table, action);
  for (const Action& part : parts_of(action))
    marks_.change(kPart, table, part.part.empty() ? servers_name(part) : part.part);
  if (action.get<op::AddColumn>().generated) marks_.need(kShape, table);
  note_keys(action);
}

void RelationMarks::alter_column(const Action& action) {
  marks_.need_column(action.object, action.part);
  if (action.is<op::SetDefault>()) marks_.need_values(action.object, action.part);
  marks_.change(kStrict, action.object, action.part);
  if (!action.is<op::DropNotNull>()) return;
  if (!marks_.is_exact()) return marks_.change(kLaxer, action.object);
  marks_.need(kLaxer, action.object);  // a primary key must be dropped first
  marks_.change(kNullable, action.object, action.part);
  marks_.change(kSomeNullable, action.object);
}

void RelationMarks::add_constraint(const Action& action, const op::AddConstraint& added) {
  const ObjectName& table = action.object;
  marks_.need_parts(table, action);
  marks_.need_columns(table, added.using_index.empty() ? added.columns : columns_of_key_index(action));
  marks_.change(kPart, table, action.part.empty() ? servers_name(action) : action.part);
  for (const std::string& column : added.columns) {
    marks_.change(kStrict, table, column);
    if (!added.check.empty()) marks_.need_values(table, column);
  }
  note_keys(action);
  marks_.change(kItself, {ObjectKind::kIndex, table.schema, added.using_index});
}

void RelationMarks::write_rows(const Action& action) {
  const ObjectName& table = action.object;
  marks_.need_all(table);
  if (action.is<op::Insert>()) marks_.need_for_rows(table);
  const auto* const update = action.as<op::Update>();
  if (update == nullptr || !marks_.changes_only_assigned(table, *update)) return marks_.change(kRows, table);
  marks_.change(kSomeValues, table);
  for (const std::string& column : update->assigned) marks_.change(kValues, table, column);
}

void RelationMarks::change_as_a_whole(const Action& action) {
  marks_.need_all(action.object);
  marks_.change(kItself, action.object);
  marks_.change(kItself, name_after(action));
  marks_.change(kItself, action.other);
}

void RelationMarks::change_column(const ObjectName& table, const std::string& column) {
  marks_.change(kColumn, table, column);
  marks_.change(kStrict, table, column);
  marks_.change(kShape, table);
  if (marks_.is_exact()) marks_.change(kPartOfShape, table, column);
}

void RelationMarks::free_constraints(const ObjectName& table, const std::string& column) {
  const KnownTable* known = before_.table(table);
  const auto* const names = known != nullptr ? look_up(known->on_column, column) : nullptr;
  if (names == nullptr) return;
  for (const std::string& name : *names) marks_.change(kPart, table, name);
}

void RelationMarks::take(const ObjectName& object) {
  marks_.need_any(kAnyIndex);
  marks_.need_any(kAnyView);
  marks_.need(kReaders, object);
}

void RelationMarks::note_keys(const Action& action) {
  refer(action);
  const ConstraintKind kind = constraint_kind(action);
  if (kind != ConstraintKind::kUnique && kind != ConstraintKind::kPrimaryKey) return;
  const auto* const key = action.as<op::AddConstraint>();
  if (key == nullptr) return add_key(action.object, kind, {action.part});
  add_key(action.object, kind, key->using_index.empty() ? key->columns : columns_of_key_index(action));
}

void RelationMarks::refer(const Action& foreign_key) {
  const ObjectName& table = foreign_key.other;
  marks_.need(kItself, table);
  marks_.need(kKeys, table);
  if (!marks_.is_exact()) return;
  if (const auto* const key = foreign_key.as<op::AddConstraint>())
    marks_.need(kKeys, table, key->referenced.empty() ? std::string(kPrimaryKey) : key_detail(key->referenced));
  for (const Action& part : parts_of(foreign_key)) refer(part);
}

void RelationMarks::add_key(const ObjectName& table, ConstraintKind kind, const std::vector<std::string>& columns) {
  if (!marks_.is_exact() || columns.empty() || lost_key_.contains(key_of(table))) return marks_.change(kKeys, table);
  marks_.change(kSomeKey, table);
  marks_.change(kKeys, table, key_detail(columns));
  if (kind == ConstraintKind::kPrimaryKey) marks_.change(kKeys, table, kPrimaryKey);
}

const KnownIndex* RelationMarks::last_index(const ObjectName& name) const {
  const KnownIndex* index = before_.index(name);
  return index != nullptr ? index : before_.former_index(name);
}

std::vector<std::string> RelationMarks::columns_of_key_index(const Action& key) const {
  if (!marks_.has_detail()) return {};
  const auto* const built = look_up(built_, key.get<op::AddConstraint>().using_index);
  if (marks_.is_exact() && built != nullptr) return *built;
  const KnownIndex* index = before_.index_taken_by(key);
  return index != nullptr ? index->columns : std::vector<std::string>{};
}

}  // namespace syzygy::migration::marking
