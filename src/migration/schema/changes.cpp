// Applies actions to the schema.
#include <algorithm>
#include <array>
#include <iterator>

#include "migration/schema/builtin_types.h"
#include "migration/schema/schema.h"
#include "migration/sql/builtins.h"
#include "migration/sql/editing/column_substitution.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

KnownColumn column_of(const std::string& name, const op::AddColumn& column) {
  return {.name = name,
          .type = column.type,
          .not_null = column.not_null,
          .has_default = column.fills_itself,
          .collation = column.collation,
          .constant_default = column.constant_default,
          .generated = column.generated,
          .owns_sequence = column.serial || column.identity,
          .not_null_name = column.not_null_name,
          .default_value = static_cast<const op::Default&>(column)};
}

std::array<std::vector<std::string>*, 3> named_by(KnownIndex& index) {
  return {&index.columns, &index.computed_from, &index.included};
}

}  // namespace

void Schema::begin_migration(std::size_t plan, std::optional<Stage> stage) {
  ++migration_;
  plan_ = plan;
  stage_ = stage;
}

void Schema::share() {
  objects_.share();
  tables_.share();
  indexes_.share();
  former_indexes_.share();
  key_tables_.share();
  referrers_.share();
  typed_.share();
  routines_.share();
  privileges_.share();
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): try_emplace() moves it
void Schema::add(KnownTable table) {
  const std::string key = key_of(table.name);
  objects_.try_emplace(key, Known{.kind = ObjectKind::kTable});
  for (const auto& [name, column] : table.columns) note_type(key, column);
  tables_.try_emplace(key, std::move(table));
}

void Schema::add(KnownIndex index) {
  const std::string key = key_of(index.name);
  if (indexes_.contains(key)) return;
  objects_.try_emplace(key, Known{.kind = ObjectKind::kIndex});
  enter(std::move(index));
}

void Schema::add_domain(const ObjectName& domain, std::string type, bool constrained) {
  objects_.try_emplace(key_of(domain), Known{.kind = ObjectKind::kDomain, .type = std::move(type)});
  if (constrained) domains_.insert(domain.name);
}

KnownTable& Schema::touch(const ObjectName& name) {
  const auto [entry, added] = tables_.try_emplace(key_of(name));
  if (added) {
    entry->second.name = name;
    entry->second.whole = false;
  }
  return entry->second;
}

void Schema::note_type(const std::string& key, const KnownColumn& column) {
  const ObjectName type = type_named(column.type);
  if (!type.name.empty() && !is_servers_own(type.name)) typed_[type.name].emplace_back(key, column.name);
}

void Schema::for_each_effect(const Analysis& analysis,
                             const std::function<void(const Action&, const Action&)>& visit) const {
  for (const Action* action : in_order(analysis)) {
    const auto* const body = action->is<op::Opaque>() ? body_of(action->object) : nullptr;
    if (body == nullptr) {
      visit(*action, *action);
    } else {
      for (const Action& inner : std::vector(*body)) visit(inner, *action);  // copied: it may redefine the routine
    }
  }
}

void Schema::apply(const Analysis& analysis) {
  for_each_effect(analysis, [&](const Action& action, const Action&) { apply(action); });
  note_readers(analysis);
}

void Schema::apply(const std::string& statement, const Analysis& analysis) {
  apply(analysis);
  attachments_.apply(statement, analysis, *this);
}

void Schema::note_readers(const Analysis& analysis) {
  // In the plan hash of 0.8.0, such a call may have created what a later DROP ... IF EXISTS names.
  if (calls_rare_builtin(analysis)) assume_anything();
  if (analysis.actions.size() != 1) return;
  const ObjectName& view = analysis.actions.front().object;
  if (!analysis.actions.front().is<op::View>()) return;
  const auto known = objects_.find(key_of(view));
  if (known == nullptr) return;
  known->second.reads.clear();
  for (const ObjectName& name : analysis.names) {
    if (is_relation(name.kind) && !same_object(name, view)) known->second.reads.push_back(name);
  }
}

void Schema::note_routine(const Action& action) {
  const std::string key = key_of(action.object);
  if (const auto* const created = action.as<op::CreateRoutine>()) {
    routines_[key].insert_or_assign(created->signature, Routine(*created));
  } else if (action.is<op::Drop>() && !signature_of(action).empty()) {
    routines_[key].erase(signature_of(action));
  } else if (takes_away(action)) {
    routines_.erase(key);
  }
}

void Schema::apply(const Action& action) {
  triggers_.apply(action, *this, migration_);
  if (action.is<op::CreateTrigger>() && action.get<op::CreateTrigger>().fires_on_update) touch(action.on);
  if (action.object.kind == ObjectKind::kFunction) note_routine(action);
  privileges_.apply(action);
  if (!any_partition_) return change(action);
  const KnownIndex* known = action.object.kind == ObjectKind::kIndex ? index(action.object) : nullptr;
  const ObjectName table = known != nullptr ? known->table : action.table();
  change(action);
  recount(table);
}

void Schema::change(const Action& action) {
  match(
      action, [&](const InFamily<op::Create, op::CreateRestrictivePolicy> auto&) { create(action); },
      [&](const op::Drop&) { drop_object(action); }, [&](const op::Attach&) { inherit(action); },
      [&](const op::Detach&) { disinherit(action); },
      [&](const OneOf<op::RenameObject, op::SetSchema> auto&) { rename(action); },
      [&](const op::Rename&) { rename_part(action); },
      [&](const InFamily<op::Opaque, op::Unknown> auto&) {
        // A rule, or disabling triggers, affects only a known table.
        if (action.on.name.empty() && action.object.kind != ObjectKind::kTable) assume_anything();
      },
      [&](const op::AddEnumValue&) {
        const auto known = objects_.find(key_of(action.object));
        if (known != nullptr && !known->second.parts.empty()) known->second.parts.push_back(action.part);
      },
      [&](const InFamily<op::ColumnType, op::DropColumn, op::SetNotNull, op::DropNotNull, op::SetDefault,
                         op::DropDefault, op::AddConstraint, op::DropConstraint, op::ValidateConstraint,
                         op::AlterRoutine, op::Grant, op::Revoke, op::RowSecurity, op::Insert> auto&) {
        alter(action);
      },
      [&](const op::AlterSequence& altered) {
        if (!altered.increment.empty() && exists(action.other))
          objects_.at(key_of(action.other)).increment = altered.increment;
      },
      [](const op::Adjust&) {},
      [](const InFamily<op::ChangeRows, op::Truncate, op::Select, op::Reindex, op::Maintenance, op::Session, op::Begin,
                        op::Commit, op::Rollback, op::Savepoint> auto&) {});
}

void Schema::drop_object(const Action& action) {
  revoked_.erase(key_of(action.object));
  if (const std::string& signature = signature_of(action); !signature.empty() && exists(action.object)) {
    std::vector<std::string>& left = objects_.at(key_of(action.object)).parts;
    std::erase(left, signature);
    if (!left.empty()) return;
  }
  drop(action.object);
}

void Schema::inherit(const Action& action) {
  const auto* const partition = action.as<op::AttachPartition>();
  const ObjectName& parent = partition != nullptr ? action.object : action.other;
  const ObjectName& child = partition != nullptr ? action.other : action.object;
  if (partition == nullptr) {
    touch(child).whole = false;
    touch(parent).children.push_back(child);
  } else if (parent.kind == ObjectKind::kTable) {
    attach(child, parent, partition->is_default);
  }
  // Even a new table has existing rows once another table is attached to it.
  const auto known = objects_.find(key_of(parent));
  if (known != nullptr && use_of(child) != Use::kNew) known->second.perhaps = true;
}

void Schema::disinherit(const Action& action) {
  if (action.is<op::DetachPartition>()) {
    detach(touch(action.other));
  } else {
    std::erase_if(touch(action.other).children,
                  [&](const ObjectName& child) { return same_object(child, action.object); });
  }
}

// Uses the name that the server would generate.
void Schema::create_unnamed_index(const Action& action) {
  const auto& index = action.get<op::CreateIndex>();
  Action named = action;
  named.object.name = servers_name(action);
  if (!exists(named.object) && std::ranges::find(index.columns, "") == index.columns.end()) return create(named);
  unnamed_indexes_ = true;
  touch(action.on).count_index({.columns = index.columns, .computed_from = index.computed_from}, 1);
  named.object.name = servers_index_name(action, [&](const std::string& name) {
    const ObjectName taken{ObjectKind::kIndex, action.object.schema, name};
    return exists(taken) || indexes_.contains(key_of(taken));
  });
  create_index(named, true);
}

// Gives the object the definition of a CREATE.
void Schema::redefine(Known& old, const Action& action) {
  if (const auto* const routine = action.as<op::CreateRoutine>()) {
    old.stable = routine->stable;
    old.calls_rare_builtin = routine->calls_rare_builtin;
    old.type = routine->signature;
    old.body = routine->parts;
  } else {
    const auto* const members = members_of(action);
    old.parts = members != nullptr ? *members : std::vector<std::string>();
    if (const auto* const view = action.as<op::View>()) old.selected = expand(view->selection);
  }
}

void Schema::create(const Action& action) {
  const ObjectName& object = action.object;
  if (object.name.empty()) {
    if (action.is<op::CreateIndex>()) create_unnamed_index(action);
    return;
  }
  const std::string key = key_of(object);
  const bool routine = action.is<op::CreateRoutine>();
  const std::string& signature = signature_of(action);
  Known known{.kind = object.kind, .migration = migration_, .plan = plan_, .stage = stage_};
  known.temporary = action.temporary;
  known.perhaps = action.if_exists || replaces(action);
  if (const auto found = objects_.find(key); found != nullptr && !found->second.gone) {
    Known& old = found->second;
    if (routine && std::ranges::find(old.parts, signature) == old.parts.end()) {  // an overload
      old.parts.push_back(signature);
      redefine(old, action);
      if (!signature.empty()) objects_.insert_or_assign(key + signature, std::move(known));
      return;
    }
    if (action.if_exists) return;
    if (replaces(action)) {
      old.replaced_in = migration_;
      return redefine(old, action);
    }
  }
  if (const std::string detail = detail_of(action); !detail.empty()) objects_.insert_or_assign(key + detail, known);
  redefine(known, action);
  if (routine) known.parts = {signature};
  if (const auto* const sequence = action.as<op::SequenceOptions>()) known.increment = sequence->increment;
  if (action.is<op::CreateDomain>()) create_domain(action, known);
  objects_.insert_or_assign(key, std::move(known));
  if (is_relation(object.kind) && object.kind != ObjectKind::kIndex) privileges_.create(object);
  if (action.is<op::CreateTable, op::CreateDomain>()) create_table(action);
  if (action.is<op::CreateIndex>()) create_index(action);
}

void Schema::create_domain(const Action& action, Known& known) {
  const auto& domain = action.get<op::CreateDomain>();
  known.type = domain.base_type;
  if (domain.default_kind != DefaultKind::kNone) {
    known.body = {action};
  } else if (const Known* base = find(key_of(type_named(known.type))); base != nullptr && !known.type.ends_with("[]")) {
    known.body = base->body;
  }
  if (is_constrained_domain(known.type)) {
    domains_.insert(action.object.name);
  } else {
    domains_.erase(action.object.name);
  }
}

void Schema::create_index(const Action& action, bool guessed) {
  const auto& created = action.get<op::CreateIndex>();
  const bool unique = created.kind == ConstraintKind::kUnique;
  if (unique && !guessed && exists(action.on)) objects_.at(key_of(action.on)).keyed = true;
  enter({.name = action.object,
         .table = action.on,
         .columns = created.columns,
         .unique = unique,
         .null_passes = created.null_passes,
         .computed_from = created.computed_from,
         .check = created.check,
         .included = created.included,
         .method = created.method,
         .order = ++definitions_,
         .body = without_table_name(created.body, action.on.name),
         .guessed = guessed,
         .spared_by = created.spared_by});
}

void Schema::enter(KnownIndex index) {
  const std::string key = key_of(index.name);
  KnownTable& table = touch(index.table);
  table.count_index(index, 1);
  for (const auto* columns : named_by(index)) {
    for (const std::string& column : *columns) table.indexed[column].keys.push_back(key);
  }
  indexes_.insert_or_assign(key, std::move(index));
}

std::vector<KnownIndex> Schema::take_indexes(KnownTable& table, const std::string& column) {
  std::vector<KnownIndex> taken;
  KnownTable::Indexes* const its = look_up(table.indexed, column);
  if (its == nullptr) return taken;
  const auto has_it = [&](const auto* columns) { return std::ranges::find(*columns, column) != columns->end(); };
  for (const std::string& key : std::exchange(its->keys, {})) {
    const auto found = indexes_.find(key);
    if (found == nullptr || !same_object(found->second.table, table.name)) continue;
    if (std::ranges::none_of(named_by(found->second), has_it)) continue;
    table.count_index(found->second, -1);
    taken.push_back(std::move(indexes_.extract(key).mapped()));
  }
  return taken;
}

std::vector<KnownIndex> Schema::take_indexes(KnownTable& table) {
  std::vector<KnownIndex> taken;
  for (const auto& [column, its] : table.indexed)
    std::ranges::move(take_indexes(table, column), std::back_inserter(taken));
  return taken;
}

void Schema::lose(std::vector<KnownIndex> indexes) {
  for (KnownIndex& index : indexes) {
    if (index.guessed) continue;
    const std::string key = key_of(index.name);
    objects_[key].gone = true;
    former_indexes_.insert_or_assign(key, std::move(index));
  }
}

void Schema::create_table(const Action& action) {
  KnownTable table;
  table.name = action.object;
  if (const auto* const created = action.as<op::CreateTable>()) {
    table.partitioned = created->partitioned;
    table.placed_by = created->partition_key;
  }
  table.whole = !action.is<op::AsQuery>();
  if (!action.other.name.empty()) {
    unnamed_indexes_ = true;
    const KnownTable* like = this->table(action.other);
    table.whole = like != nullptr &&
                  !action.is<op::CreateChildTable>();  // it inherits any column that a parent has or gets later
    for (const auto& [name, column] : like != nullptr ? like->columns : decltype(like->columns)()) {
      KnownColumn copied = column;
      copied.since = copied.nullable_since = 0;
      copied.has_default = copied.has_default && !action.is<op::CreateTableLike>();
      table.add(std::move(copied));
    }
  }
  if (const auto old = tables_.find(key_of(action.object)); old != nullptr) set_share(old->second, {});
  tables_.insert_or_assign(key_of(action.object), std::move(table));
  if (action.is<op::CreateChildTable>()) touch(action.other).children.push_back(action.object);
  for (const Action& part : migration::parts_of(action)) alter(part);
  if (const auto* const partition = action.as<op::CreatePartition>())
    attach(action.object, action.other, partition->is_default);
}

void Schema::drop(const ObjectName& object) {
  const std::string key = key_of(object);
  if (const auto known = objects_.find(key); known != nullptr) {
    known->second.gone = true;
    known->second.body.clear();
  }
  if (!is_relation(object.kind)) return;
  if (const auto index = indexes_.find(key); index != nullptr) {
    KnownTable& table = touch(index->second.table);
    table.count_index(index->second, -1);
    const auto made = objects_.find(key);
    if (index->second.unique && !index->second.guessed && (made == nullptr || made->second.migration != migration_)) {
      table.note_dropped({.name = object.name,
                          .kind = ConstraintKind::kUnique,
                          .columns = index->second.columns,
                          .null_passes = index->second.null_passes,
                          .check = index->second.check,
                          .definition = {.body = index->second.body}},
                         migration_);
    }
    indexes_.erase(key);
  }
  drop_referrers(object, std::nullopt);
  if (auto table = tables_.extract(key)) {
    detach(table.mapped());
    lose(take_indexes(table.mapped()));
  }
}

void Schema::rename(const Action& action) {
  const ObjectName renamed = name_after(action);
  const std::string from = key_of(action.object);
  const std::string to = key_of(renamed);
  if (from == to) return;
  if (renamed.kind == ObjectKind::kSchema) assume_anything();  // its objects are not tracked
  revoked_.erase(from);
  privileges_.rename(action.object, renamed);
  Known moved{.kind = action.object.kind};
  if (const auto known = objects_.find(from); known != nullptr) {
    if (!known->second.gone) moved = known->second;
    known->second.gone = true;
  }
  moved.renamed_in = migration_;
  objects_.insert_or_assign(to, std::move(moved));
  if (is_relation(renamed.kind)) {
    if (auto table = tables_.extract(from)) {
      std::vector<KnownIndex> indexes = take_indexes(table.mapped());
      const ObjectName parent = table.mapped().parent;
      const bool as_default = detach(table.mapped());
      for (const std::string& partition : table.mapped().partitions) {
        if (const auto one = tables_.find(partition); one != nullptr) one->second.parent = renamed;
      }
      table.key() = to;
      table.mapped().name = renamed;
      for (const auto& [name, column] : table.mapped().columns) note_type(to, column);
      tables_.erase(to);
      tables_.insert(std::move(table));
      if (!parent.name.empty()) attach(renamed, parent, as_default);
      for (KnownIndex& index : indexes) {  // they move into its schema with it
        auto known = objects_.extract(key_of(index.name));
        index.table = renamed;
        index.name.schema = renamed.schema;
        if (known) objects_.insert_or_assign(key_of(index.name), std::move(known.mapped()));
        enter(std::move(index));
      }
      recount(renamed);
    }
    if (auto index = indexes_.extract(from)) {
      touch(index.mapped().table).count_index(index.mapped(), -1);
      index.mapped().name = renamed;
      enter(std::move(index.mapped()));
    }
    rename_in_definitions(action.object, renamed);
  }
  if (renamed.kind == ObjectKind::kType || renamed.kind == ObjectKind::kDomain) {
    retype(action.object, renamed);
    if (domains_.contains(action.object.name)) domains_.insert(renamed.name);
  }
}

// Columns keep their type when it is renamed.
void Schema::retype(const ObjectName& was, const ObjectName& is) {
  auto columns = typed_.extract(was.name);
  if (!columns) return;
  for (auto& [key, name] : columns.mapped()) {
    const auto table = tables_.find(key);
    KnownColumn* const column = table != nullptr ? look_up(table->second.columns, name) : nullptr;
    if (column == nullptr) continue;
    std::string& type = column->type;
    const ObjectName its = type_named(type);
    if (!same_object(its, {ObjectKind::kType, was.schema, was.name})) continue;
    const std::string schema = is.schema != was.schema ? is.schema : its.schema;
    type =
        (schema.empty() ? "" : schema + ".") + is.name + type.substr(std::min(type.find_first_of("[("), type.size()));
    typed_[is.name].emplace_back(key, name);
  }
}

void Schema::rename_constraint(KnownTable& table, const Action& action) {
  const std::string& new_name = new_name_of(action);
  if (const KnownColumn* required = column_required_by(action))
    table.columns.at(required->name).not_null_name = new_name;
  if (const KnownConstraint* known = look_up(table.constraints, action.part)) {
    KnownConstraint renamed = *known;
    table.remove_constraint(action.part);
    renamed.name = new_name;
    enlist(table, table.add(std::move(renamed)));
  }
  rename_definition(table, action.part, new_name);
}

void Schema::rename_part(const Action& action) {
  const std::string& new_name = new_name_of(action);
  if (const auto known = objects_.find(key_of(action.object)); known != nullptr) {  // of an enum, of a view
    std::ranges::replace(known->second.parts, action.part, new_name);
    if (known->second.selected.erase(action.part) > 0) known->second.selected.insert(new_name);
  }
  const auto rename_in = [&](ConstraintKind kind, std::optional<std::string>& body) {
    body = substitute_in_body(kind, body, action.part, new_name);
  };
  if (action.is<op::RenameColumn>()) {
    change_referrers(action.object, action.part, [&](KnownConstraint& one) {
      std::ranges::replace(one.definition.target_columns, action.part, new_name);
      rename_in(one.kind, one.definition.body);
    });
  }
  const auto found = tables_.find(key_of(action.object));
  if (found == nullptr) return;
  KnownTable& table = found->second;
  if (action.is<op::RenameConstraint>()) return rename_constraint(table, action);
  if (auto column = table.columns.extract(action.part)) {
    column.key() = column.mapped().name = new_name;
    note_type(found->first, column.mapped());
    table.columns.insert(std::move(column));
  }
  std::ranges::replace(table.placed_by, action.part, new_name);
  std::vector<KnownIndex> indexes = take_indexes(table, action.part);
  if (auto count = table.indexed.extract(action.part)) table.indexed[new_name] = std::move(count.mapped());
  for (KnownIndex& index : indexes) {
    for (auto* columns : named_by(index)) std::ranges::replace(*columns, action.part, new_name);
    std::ranges::replace(index.spared_by, action.part, new_name);
    index.check = with_column_renamed(std::move(index.check), action.part, new_name);
    rename_in(ConstraintKind::kNone, index.body);
    enter(std::move(index));
  }
  auto theirs = table.on_column.extract(action.part);
  if (!theirs) return;
  for (const std::string& name : theirs.mapped()) {
    KnownConstraint& constraint = table.constraints.at(name);
    std::ranges::replace(constraint.columns, action.part, new_name);
    if (constraint.only_not_null == action.part) constraint.only_not_null = new_name;
    constraint.check = with_column_renamed(std::move(constraint.check), action.part, new_name);
    rename_in(constraint.kind, constraint.definition.body);
  }
  theirs.key() = new_name;
  table.on_column.insert(std::move(theirs));
}

void Schema::alter(const Action& action) {
  const ObjectName& object = action.object;
  if (object.kind == ObjectKind::kDomain) return alter_domain(action);
  if (action.on.kind == ObjectKind::kFunction) return note_rights(action);
  if (action.is<op::Permit>() && exists(action.on)) objects_.at(key_of(action.on)).granted = true;
  if (const auto* const routine = action.as<op::AlterRoutine>();
      routine != nullptr && routine->stable && exists(object)) {
    objects_.at(key_of(object)).stable = *routine->stable;
  }
  if (object.kind == ObjectKind::kTable && !object.name.empty()) alter_table(action);
}

void Schema::note_rights(const Action& action) {
  const auto& rights = action.get<op::Rights>();
  const std::string key = key_of(action.on);
  if (is_revoke(action)) {
    for (const std::string& role : rights.roles) revoked_[key].emplace(rights.signature, role);
  } else if (action.on.name.empty()) {  // to all of a schema
    revoked_.clear();
  } else if (const auto its = revoked_.find(key); its != revoked_.end()) {
    std::erase_if(its->second, [&](const auto& one) { return std::ranges::count(rights.roles, one.second) > 0; });
  }
}

// A domain is modelled as a table with one column.
void Schema::alter_domain(const Action& action) {
  const ObjectName& domain = action.object;
  const bool defaults = action.is<op::SetDefault, op::DropDefault>();
  if (defaults && exists(domain)) objects_.at(key_of(domain)).body = {action};
  KnownTable& its = touch(domain);
  if (action.is<op::SetNotNull>()) its.add(KnownColumn{.name = "value", .not_null = true});
  if (action.is<op::DropNotNull>()) its.columns.clear();
  if (action.is<op::AddConstraint, op::DropConstraint>()) alter_table(action);
  const Known* known = find(key_of(domain));
  if (!its.columns.empty() || !its.constraints.empty()) {
    domains_.insert(domain.name);
  } else if (its.whole && known != nullptr && !is_constrained_domain(known->type)) {
    domains_.erase(domain.name);
  }
}

void Schema::attach(const ObjectName& partition, const ObjectName& parent, bool as_default) {
  any_partition_ = true;
  set_share(touch(partition), {});
  touch(partition).parent = parent;
  touch(parent).partitions.insert(key_of(partition));
  if (as_default) touch(parent).default_partition = key_of(partition);
  recount(partition);
}

void Schema::set_share(KnownTable& partition, KnownTable::ColumnUses share) {
  const auto parent = tables_.find(key_of(partition.parent));
  const KnownTable::ColumnUses old = std::exchange(partition.in_parent, {});
  if (parent == nullptr || !parent->second.partitions.contains(key_of(partition.name))) return;
  const auto add = [&](const KnownTable::ColumnUses& uses, int times) {
    for (const auto& [column, use] : uses) {
      KnownTable::ColumnUse& sum = parent->second.in_partitions[column];
      sum.indexed += times * use.indexed;
      sum.computed += times * use.computed;
      sum.checked += times * use.checked;
    }
  };
  add(old, -1);
  add(share, 1);
  partition.in_parent = std::move(share);
}

void Schema::recount(const ObjectName& table) {
  const auto found = tables_.find(key_of(table));
  if (found == nullptr || found->second.parent.name.empty()) return;
  set_share(found->second, found->second.column_uses());
}

bool Schema::detach(KnownTable& partition) {
  set_share(partition, {});
  const auto parent = tables_.find(key_of(std::exchange(partition.parent, {})));
  if (parent == nullptr) return false;
  parent->second.partitions.erase(key_of(partition.name));
  const bool was_default = parent->second.default_partition == key_of(partition.name);
  if (was_default) parent->second.default_partition.clear();
  return was_default;
}

void Schema::alter_table(const Action& action) {
  if (const auto* const column = action.as<op::AddColumn>()) return add_column(action, *column);
  if (const auto* const constraint = action.as<op::AddConstraint>()) return add_constraint(action, *constraint);
  if (action.is<op::DropConstraint>()) return drop_constraint(action);
  if (action.is<op::DropColumn>()) {
    lose(take_indexes(touch(action.object), action.part));
    touch(action.object).remove_column(action.part);
    drop_referrers(action.object, action.part);
  } else if (action.is<op::ValidateConstraint>()) {
    if (KnownConstraint* known = look_up(touch(action.object).constraints, action.part)) known->valid = true;
  } else if (const auto* const security = action.as<op::RowSecurity>()) {
    KnownTable& table = touch(action.object);
    (security->force ? table.forces_row_security : table.row_security) = action.is<op::EnableRowSecurity>();
  } else if (const auto* const insert = action.as<op::Insert>()) {
    if (insert->only_values && touch(action.object).seeded_in == 0) touch(action.object).seeded_in = migration_;
  } else {
    alter_column(action);
  }
}

void Schema::alter_column(const Action& action) {
  const std::string key = key_of(action.object);
  const auto table = tables_.find(key);
  KnownColumn* const known = table != nullptr ? look_up(table->second.columns, action.part) : nullptr;
  if (action.is<op::SetNotNull>() || (known == nullptr && action.is<op::DropDefault>())) {
    touch(action.object).omittable.erase(action.part);
  }
  if (known == nullptr) {
    if (action.is<op::DropNotNull, op::SetDefault>()) touch(action.object).omittable.insert(action.part);
  } else if (const auto* const changed = action.as<op::AlterColumnType>()) {
    known->type = changed->type;
    known->collation = changed->collation;
    note_type(key, *known);
  } else if (action.is<op::SetNotNull, op::DropNotNull>()) {
    if (known->not_null && action.is<op::DropNotNull>()) known->nullable_since = migration_;
    const auto* const set = action.as<op::SetNotNull>();
    if (!known->not_null) known->not_null_name = set != nullptr ? set->constraint_name : "";
    known->not_null = set != nullptr;
  } else if (action.is<op::SetDefault, op::DropDefault>()) {
    const bool has_one = action.is<op::SetDefault>();
    if (has_one && !known->has_default) known->default_since = migration_;
    known->has_default = has_one;
    known->default_value = has_one ? action.get<op::Default>() : op::Default{};
    known->constant_default = known->took_default = false;
    known->owns_sequence = action.is<op::AddIdentity>() || (known->owns_sequence && has_one);
    known->generated = known->generated && has_one;
  }
}

void Schema::add_column(const Action& action, const op::AddColumn& column) {
  const ObjectName& object = action.object;
  KnownTable& table = touch(object);
  if (table.columns.contains(action.part)) {
    if (action.if_exists) return;
    table.remove_column(action.part);  // opaque code must have dropped it, or the statement would fail
  }
  KnownColumn added = column_of(action.part, column);
  added.since = migration_;
  const Known* made = find(key_of(object));
  added.perhaps = action.if_exists && (!table.whole || (made != nullptr && made->perhaps));
  if (column.serial || column.identity) {
    Action sequence(op::CreateOther{{}, {column.serial ? "1" : ""}},
                    {ObjectKind::kSequence, object.schema, servers_name({object.name, action.part, "seq"})});
    sequence.if_exists = true;  // where that name is taken, the server chooses another one
    create(sequence);
  }
  note_type(key_of(object), added);
  table.add(std::move(added));
  for (const Action& part : column.parts) alter(part);
}

void Schema::add_constraint(const Action& action, const op::AddConstraint& constraint) {
  KnownConstraint added{.name = action.part.empty() ? servers_name(action) : action.part,
                        .kind = constraint.kind,
                        .columns = constraint.columns,
                        .only_not_null = constraint.only_not_null,
                        .other = action.other,
                        .valid = !constraint.not_valid,
                        .null_passes = constraint.null_passes,
                        .cascade = constraint.has_action,
                        .deferrable = constraint.deferrable,
                        .check = constraint.check,
                        .since = migration_,
                        .on_delete = constraint.on_delete};
  if (const KnownIndex* taken = index_taken_by(action)) {
    added.columns = taken->columns;
    if (action.part.empty()) added.name = constraint.using_index;
  }
  KnownTable& table = touch(action.object);
  if (constraint.kind == ConstraintKind::kPrimaryKey) {
    for (const std::string& key : added.columns) {
      if (KnownColumn* known = look_up(table.columns, key)) known->not_null = true;
    }
  }
  std::string name = added.name;
  define(table, table.add(std::move(added)), action, std::move(name));
}

const KnownColumn* Schema::column_required_by(const Action& action) const {
  const KnownTable* table = find_table(action.object);
  if (table == nullptr || action.part.empty() || table->constraints.contains(action.part)) return nullptr;
  for (const auto& [name, column] : table->columns) {
    const bool by_server = column.not_null_name.empty() && action.part.ends_with("_not_null");
    if (column.not_null &&
        action.part == (by_server ? servers_name({action.object.name, name, "not_null"}) : column.not_null_name))
      return &column;
  }
  return nullptr;
}

void Schema::drop_constraint(const Action& action) {
  // With IF EXISTS, a server before version 18 drops nothing.
  if (const KnownColumn* required = action.if_exists ? nullptr : column_required_by(action)) {
    Action drop(op::DropNotNull{}, action.object);
    drop.part = required->name;
    alter_column(drop);
  }
  KnownTable& table = touch(action.object);
  const KnownConstraint* known = look_up(table.constraints, action.part);
  if (known == nullptr || known->since != migration_) {
    KnownConstraint dropped = known != nullptr ? *known : KnownConstraint{.name = action.part};
    if (dropped.kind == ConstraintKind::kForeignKey) dropped.definition = {};  // only compare_keys() needs one
    table.note_dropped(std::move(dropped), migration_);
  }
  if (action.cascade && known != nullptr) drop_foreign_keys_to(action.object, *known);
  if (const KnownConstraint* defined = table.defined(action.part)) table.constraints.at(defined->name).definition = {};
  // Dropping a constraint that was added USING INDEX drops that index.
  const KnownIndex* its = known != nullptr ? index({ObjectKind::kIndex, action.object.schema, action.part}) : nullptr;
  if (its != nullptr && its->unique && known->kind != ConstraintKind::kCheck &&
      known->kind != ConstraintKind::kForeignKey) {
    table.count_index(*its, -1);
    lose({std::move(indexes_.extract(key_of(its->name)).mapped())});
  }
  table.remove_constraint(action.part);
}

}  // namespace syzygy::migration
