// Applies actions to the schema.
#include <algorithm>
#include <array>
#include <iterator>

#include "migration/schema/schema.h"
#include "migration/sql/conditions.h"

namespace syzygy::migration {
namespace {

bool is_servers_own(std::string_view type) {
  static constexpr auto kOwn = std::to_array<std::string_view>(
      {"bigserial", "bool", "bpchar",    "bytea",       "date", "float4", "float8",  "inet",
       "int2",      "int4", "int8",      "interval",    "json", "jsonb",  "numeric", "serial",
       "text",      "time", "timestamp", "timestamptz", "uuid", "varchar"});
  static_assert(std::ranges::is_sorted(kOwn));
  return std::ranges::binary_search(kOwn, type);
}

KnownColumn column_of(const Action& action) {
  return {.name = action.part,
          .type = action.type,
          .not_null = action.not_null,
          .has_default = action.fills_itself,
          .collation = action.collation,
          .constant_default = action.constant_default,
          .generated = action.generated,
          .owns_sequence = action.serial || action.identity};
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

void Schema::add(KnownTable table) {
  const std::string key = key_of(table.name);
  objects_.try_emplace(key, Known{.kind = ObjectKind::kTable});
  for (const auto& [name, column] : table.columns) note_type(key, column);
  tables_.emplace(key, std::move(table));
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

void Schema::apply(const Analysis& analysis) {
  for (const Action* action : in_order(analysis)) {
    const auto* const body = action->kind == ActionKind::kOpaque ? body_of(action->object) : nullptr;
    if (body == nullptr) {
      apply(*action);
    } else {
      for (const Action& inner : std::vector(*body)) apply(inner);  // copied: it may redefine the routine
    }
  }
  note_readers(analysis);
}

void Schema::note_readers(const Analysis& analysis) {
  if (analysis.actions.size() != 1) return;
  const ObjectName& view = analysis.actions.front().object;
  if (view.kind != ObjectKind::kView && view.kind != ObjectKind::kMaterializedView) return;
  const ActionKind kind = analysis.actions.front().kind;
  const auto known = objects_.find(key_of(view));
  if ((kind != ActionKind::kCreate && kind != ActionKind::kReplace) || known == objects_.end()) return;
  known->second.reads.clear();
  for (const ObjectName& name : analysis.names) {
    if (is_relation(name.kind) && !same_object(name, view)) known->second.reads.push_back(name);
  }
}

void Schema::note_trigger(const Action& action) {
  if (action.fires_on_update) {
    touch(action.on).update_triggers.insert_or_assign(action.object.name, *action.fires_on_update);
    return;
  }
  const auto table = tables_.find(key_of(action.on));
  const bool ends =
      action.kind == ActionKind::kDrop || action.kind == ActionKind::kReplace || action.kind == ActionKind::kRename;
  if (table == tables_.end() || !ends) return;
  auto trigger = table->second.update_triggers.extract(action.object.name);
  if (!trigger || action.kind != ActionKind::kRename) return;
  trigger.key() = action.new_name;
  table->second.update_triggers.insert(std::move(trigger));
}

void Schema::note_routine(const Action& action) {
  const std::string key = key_of(action.object);
  if (action.kind == ActionKind::kCreate || action.kind == ActionKind::kReplace) {
    routines_[key].insert_or_assign(action.type, Routine(action));
  } else if (action.kind == ActionKind::kDrop && !action.type.empty()) {
    routines_[key].erase(action.type);
  } else if (takes_away(action)) {
    routines_.erase(key);
  }
}

void Schema::apply(const Action& action) {
  if (action.object.kind == ObjectKind::kTrigger) note_trigger(action);
  if (action.object.kind == ObjectKind::kFunction) note_routine(action);
  privileges_.apply(action);
  if (!any_partition_) return change(action);
  const KnownIndex* known = action.object.kind == ObjectKind::kIndex ? index(action.object) : nullptr;
  const ObjectName table = known != nullptr ? known->table : action.on.name.empty() ? action.object : action.on;
  change(action);
  recount(table);
}

void Schema::change(const Action& action) {
  switch (action.kind) {
    case ActionKind::kCreate:
    case ActionKind::kReplace:
      return create(action);
    case ActionKind::kDrop:
      revoked_.erase(key_of(action.object));
      if (action.object.kind == ObjectKind::kFunction && !action.type.empty() && exists(action.object)) {
        std::vector<std::string>& left = objects_.at(key_of(action.object)).parts;
        std::erase(left, action.type);
        if (!left.empty()) return;
      }
      return drop(action.object);
    case ActionKind::kAttachPartition: {
      // Even a new table has existing rows once another table is attached to it.
      const bool inherits = action.detail == ActionDetail::kInherit;
      if (inherits) touch(action.object).whole = false;
      if (inherits) touch(action.other).children.push_back(action.object);
      if (!inherits && action.object.kind == ObjectKind::kTable)
        attach(action.other, action.object, action.default_partition);
      const auto parent = objects_.find(key_of(inherits ? action.other : action.object));
      if (parent != objects_.end() && use_of(inherits ? action.object : action.other) != Use::kNew) {
        parent->second.perhaps = true;
      }
      return;
    }
    case ActionKind::kDetachPartition:
      if (action.detail == ActionDetail::kNoInherit) {
        std::erase_if(touch(action.other).children,
                      [&](const ObjectName& child) { return same_object(child, action.object); });
      } else {
        detach(touch(action.other));
      }
      return;
    case ActionKind::kRename:
      return action.part.empty() ? rename(action) : rename_part(action);
    case ActionKind::kSetSchema:
      return rename(action);
    case ActionKind::kOpaque:
    case ActionKind::kUnknown:
      // A rule, or disabling triggers, affects only a known table.
      if (action.on.name.empty() && action.object.kind != ObjectKind::kTable) assume_anything();
      return;
    case ActionKind::kRestrict:
      return action.object.kind == ObjectKind::kPolicy ? create(action) : alter(action);
    case ActionKind::kAddEnumValue:
      if (const auto known = objects_.find(key_of(action.object)); known != objects_.end()) {
        if (!known->second.parts.empty()) known->second.parts.push_back(action.part);
      }
      return;
    default:
      return alter(action);
  }
}

void Schema::create(const Action& action) {
  const ObjectName& object = action.object;
  if (object.name.empty()) {
    if (object.kind != ObjectKind::kIndex) return;
    // Use the name that the server would generate. Names of expression indexes are not guessed.
    std::vector<std::string_view> words{action.on.name};
    words.insert(words.end(), action.columns.begin(), action.columns.end());
    words.emplace_back("idx");
    Action named = action;
    named.object.name = servers_name(words);
    if (!exists(named.object) && std::ranges::find(action.columns, "") == action.columns.end()) return create(named);
    unnamed_indexes_ = true;
    return touch(action.on).count_index({.columns = action.columns, .computed_from = action.computed_from}, 1);
  }
  const std::string key = key_of(object);
  const bool routine = object.kind == ObjectKind::kFunction;
  Known known{.kind = object.kind, .migration = migration_, .plan = plan_, .stage = stage_};
  known.stable = action.default_kind == DefaultKind::kStable;
  known.temporary = action.temporary;
  known.perhaps = action.if_exists || action.kind == ActionKind::kReplace;
  if (const auto found = objects_.find(key); found != objects_.end() && !found->second.gone) {
    Known& old = found->second;
    if (routine && std::ranges::find(old.parts, action.type) == old.parts.end()) {  // an overload
      old.parts.push_back(action.type);
      old.stable = known.stable;
      old.type = action.type;
      old.body = action.parts;
      if (!action.type.empty()) objects_.insert_or_assign(key + action.type, std::move(known));
      return;
    }
    if (action.if_exists) return;
    if (action.kind == ActionKind::kReplace) {
      old.replaced_in = migration_;
      old.stable = known.stable;
      if (routine) {
        old.type = action.type;
        old.body = action.parts;
      } else {
        old.parts = action.columns;
      }
      return;
    }
  }
  if (const std::string detail = detail_of(action); !detail.empty()) objects_.insert_or_assign(key + detail, known);
  if (object.kind != ObjectKind::kIndex) known.parts = action.columns;
  if (routine) {
    known.parts = {action.type};
    known.type = action.type;
    known.body = action.parts;
  }
  if (object.kind == ObjectKind::kDomain) {
    known.type = action.type;
    if (action.default_kind != DefaultKind::kNone) {
      known.body = {action};
    } else if (const Known* base = find(key_of(type_named(action.type)));
               base != nullptr && !action.type.ends_with("[]")) {
      known.body = base->body;
    }
    if (is_constrained_domain(action.type)) {
      domains_.insert(object.name);
    } else {
      domains_.erase(object.name);
    }
  }
  objects_.insert_or_assign(key, std::move(known));
  if (is_relation(object.kind) && object.kind != ObjectKind::kIndex) privileges_.create(object);
  if (object.kind == ObjectKind::kTable || object.kind == ObjectKind::kDomain) create_table(action);
  if (object.kind == ObjectKind::kIndex) create_index(action);
}

void Schema::create_index(const Action& action) {
  if (action.constraint == ConstraintKind::kUnique && exists(action.on)) objects_.at(key_of(action.on)).keyed = true;
  KnownIndex index{.name = action.object,
                   .table = action.on,
                   .columns = action.columns,
                   .unique = action.constraint == ConstraintKind::kUnique,
                   .null_passes = action.null_passes,
                   .computed_from = action.computed_from,
                   .check = action.check,
                   .method = action.type};
  for (const Action& part : action.parts) std::ranges::copy(part.columns, std::back_inserter(index.included));
  enter(std::move(index));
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
    if (found == indexes_.end() || !same_object(found->second.table, table.name)) continue;
    if (std::ranges::none_of(named_by(found->second), has_it)) continue;
    table.count_index(found->second, -1);
    taken.push_back(std::move(indexes_.extract(found).mapped()));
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
    const std::string key = key_of(index.name);
    objects_[key].gone = true;
    former_indexes_.insert_or_assign(key, std::move(index));
  }
}

void Schema::create_table(const Action& action) {
  KnownTable table;
  table.name = action.object;
  table.partitioned = action.new_name == "PARTITION BY";
  if (table.partitioned) table.placed_by = action.computed_from;
  table.whole = action.detail != ActionDetail::kAsQuery;
  if (!action.other.name.empty()) {
    unnamed_indexes_ = true;
    const KnownTable* like = this->table(action.other);
    table.whole = like != nullptr &&
                  action.detail != ActionDetail::kInherits;  // it inherits any column that a parent has or gets later
    for (const auto& [name, column] : like != nullptr ? like->columns : decltype(like->columns)()) {
      KnownColumn copied = column;
      copied.since = copied.nullable_since = 0;
      copied.has_default = copied.has_default && action.detail != ActionDetail::kLike;
      table.add(std::move(copied));
    }
  }
  if (const auto old = tables_.find(key_of(action.object)); old != tables_.end()) set_share(old->second, {});
  tables_.insert_or_assign(key_of(action.object), std::move(table));
  if (action.detail == ActionDetail::kInherits) touch(action.other).children.push_back(action.object);
  for (const Action& part : action.parts) alter(part);
  if (action.detail == ActionDetail::kPartitionOf) attach(action.object, action.other, action.default_partition);
}

void Schema::drop(const ObjectName& object) {
  const std::string key = key_of(object);
  if (const auto known = objects_.find(key); known != objects_.end()) {
    known->second.gone = true;
    known->second.body.clear();
  }
  if (!is_relation(object.kind)) return;
  if (const auto index = indexes_.find(key); index != indexes_.end()) {
    KnownTable& table = touch(index->second.table);
    table.count_index(index->second, -1);
    const auto made = objects_.find(key);
    if (index->second.unique && (made == objects_.end() || made->second.migration != migration_)) {
      table.note_dropped({.name = object.name,
                          .kind = ConstraintKind::kUnique,
                          .columns = index->second.columns,
                          .null_passes = index->second.null_passes,
                          .check = index->second.check},
                         migration_);
    }
    indexes_.erase(index);
  }
  if (auto table = tables_.extract(key)) {
    detach(table.mapped());
    lose(take_indexes(table.mapped()));
  }
}

void Schema::rename(const Action& action) {
  ObjectName renamed = action.object;
  (action.kind == ActionKind::kSetSchema ? renamed.schema : renamed.name) = action.new_name;
  const std::string from = key_of(action.object);
  const std::string to = key_of(renamed);
  if (from == to) return;
  if (renamed.kind == ObjectKind::kSchema) assume_anything();  // its objects are not tracked
  revoked_.erase(from);
  privileges_.rename(action.object, renamed);
  Known moved{.kind = action.object.kind};
  if (const auto known = objects_.find(from); known != objects_.end()) {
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
        if (const auto one = tables_.find(partition); one != tables_.end()) one->second.parent = renamed;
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
    KnownColumn* const column = table != tables_.end() ? look_up(table->second.columns, name) : nullptr;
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

void Schema::rename_part(const Action& action) {
  if (const auto known = objects_.find(key_of(action.object)); known != objects_.end()) {  // of an enum, of a view
    std::ranges::replace(known->second.parts, action.part, action.new_name);
  }
  const auto found = tables_.find(key_of(action.object));
  if (found == tables_.end()) return;
  KnownTable& table = found->second;
  if (action.detail == ActionDetail::kConstraint) {
    const auto constraint = table.constraints.find(action.part);
    if (constraint == table.constraints.end()) return;
    KnownConstraint renamed = constraint->second;
    table.remove_constraint(action.part);
    renamed.name = action.new_name;
    return table.add(std::move(renamed));
  }
  if (auto column = table.columns.extract(action.part)) {
    column.key() = column.mapped().name = action.new_name;
    note_type(found->first, column.mapped());
    table.columns.insert(std::move(column));
  }
  std::ranges::replace(table.placed_by, action.part, action.new_name);
  for (auto& [name, columns] : table.update_triggers) std::ranges::replace(columns, action.part, action.new_name);
  std::vector<KnownIndex> indexes = take_indexes(table, action.part);
  if (auto count = table.indexed.extract(action.part)) table.indexed[action.new_name] = std::move(count.mapped());
  for (KnownIndex& index : indexes) {
    for (auto* columns : named_by(index)) std::ranges::replace(*columns, action.part, action.new_name);
    index.check = with_column_renamed(std::move(index.check), action.part, action.new_name);
    enter(std::move(index));
  }
  auto theirs = table.on_column.extract(action.part);
  if (!theirs) return;
  for (const std::string& name : theirs.mapped()) {
    KnownConstraint& constraint = table.constraints.at(name);
    std::ranges::replace(constraint.columns, action.part, action.new_name);
    if (constraint.only_not_null == action.part) constraint.only_not_null = action.new_name;
    constraint.check = with_column_renamed(std::move(constraint.check), action.part, action.new_name);
  }
  theirs.key() = action.new_name;
  table.on_column.insert(std::move(theirs));
}

void Schema::alter(const Action& action) {
  const ObjectName& object = action.object;
  if (object.kind == ObjectKind::kDomain) return alter_domain(action);
  if (action.on.kind == ObjectKind::kFunction) return note_rights(action);
  if (action.kind == ActionKind::kGrant && exists(action.on)) objects_.at(key_of(action.on)).granted = true;
  if (object.kind == ObjectKind::kFunction && action.default_kind != DefaultKind::kNone && exists(object)) {
    objects_.at(key_of(object)).stable = action.default_kind == DefaultKind::kStable;
  }
  if (object.kind == ObjectKind::kTable && !object.name.empty()) alter_table(action);
}

void Schema::note_rights(const Action& action) {
  const std::string key = key_of(action.on);
  if (action.detail == ActionDetail::kRevoke) {
    for (const std::string& role : action.roles) revoked_[key].emplace(action.type, role);
  } else if (action.on.name.empty()) {  // to all of a schema
    revoked_.clear();
  } else if (const auto its = revoked_.find(key); its != revoked_.end()) {
    std::erase_if(its->second, [&](const auto& one) { return std::ranges::count(action.roles, one.second) > 0; });
  }
}

// A domain is modelled as a table with one column.
void Schema::alter_domain(const Action& action) {
  const ObjectName& domain = action.object;
  const bool defaults = action.kind == ActionKind::kSetDefault || action.kind == ActionKind::kDropDefault;
  if (defaults && exists(domain)) objects_.at(key_of(domain)).body = {action};
  KnownTable& its = touch(domain);
  if (action.kind == ActionKind::kSetNotNull) its.add(KnownColumn{.name = "value", .not_null = true});
  if (action.kind == ActionKind::kDropNotNull) its.columns.clear();
  if (action.kind == ActionKind::kAddConstraint || action.kind == ActionKind::kDropConstraint) alter_table(action);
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
  if (parent == tables_.end() || !parent->second.partitions.contains(key_of(partition.name))) return;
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
  if (found == tables_.end() || found->second.parent.name.empty()) return;
  set_share(found->second, found->second.column_uses());
}

bool Schema::detach(KnownTable& partition) {
  set_share(partition, {});
  const auto parent = tables_.find(key_of(std::exchange(partition.parent, {})));
  if (parent == tables_.end()) return false;
  parent->second.partitions.erase(key_of(partition.name));
  const bool was_default = parent->second.default_partition == key_of(partition.name);
  if (was_default) parent->second.default_partition.clear();
  return was_default;
}

void Schema::alter_table(const Action& action) {
  const ObjectName& object = action.object;
  const auto column = [&]() -> KnownColumn* {
    const auto table = tables_.find(key_of(object));
    return table != tables_.end() ? look_up(table->second.columns, action.part) : nullptr;
  };
  switch (action.kind) {
    case ActionKind::kAddColumn: {
      KnownTable& table = touch(object);
      if (table.columns.contains(action.part)) {
        if (action.if_exists) return;
        table.remove_column(action.part);  // opaque code must have dropped it, or the statement would fail
      }
      KnownColumn added = column_of(action);
      added.since = migration_;
      const Known* made = find(key_of(object));
      added.perhaps = action.if_exists && (!table.whole || (made != nullptr && made->perhaps));
      if (action.serial || action.identity) {
        Action sequence;
        sequence.object = {ObjectKind::kSequence, object.schema, servers_name({object.name, action.part, "seq"})};
        sequence.if_exists = true;  // where that name is taken, the server chooses another one
        create(sequence);
      }
      note_type(key_of(object), added);
      table.add(std::move(added));
      for (const Action& part : action.parts) alter(part);
      return;
    }
    case ActionKind::kDropColumn:
      lose(take_indexes(touch(object), action.part));
      return touch(object).remove_column(action.part);
    case ActionKind::kAlterColumnType:
      if (KnownColumn* known = column()) {
        known->type = action.type;
        known->collation = action.collation;
        note_type(key_of(object), *known);
      }
      return;
    case ActionKind::kSetNotNull:
      if (KnownColumn* known = column()) known->not_null = true;
      touch(object).omittable.erase(action.part);
      return;
    case ActionKind::kDropNotNull:
      if (KnownColumn* known = column()) {
        if (known->not_null) known->nullable_since = migration_;
        known->not_null = false;
      } else {
        touch(object).omittable.insert(action.part);
      }
      return;
    case ActionKind::kSetDefault:
    case ActionKind::kDropDefault:
      if (KnownColumn* known = column()) {
        const bool sets = action.kind == ActionKind::kSetDefault;
        if (sets && !known->has_default) known->default_since = migration_;
        known->has_default = sets;
        known->constant_default = false;
        known->owns_sequence = action.identity || (known->owns_sequence && sets);
        known->generated = known->generated && sets;
      } else if (action.kind == ActionKind::kSetDefault) {
        touch(object).omittable.insert(action.part);
      } else {
        touch(object).omittable.erase(action.part);
      }
      return;
    case ActionKind::kAddConstraint: {
      KnownConstraint added{.name = action.part.empty() ? servers_name(action) : action.part,
                            .kind = action.constraint,
                            .columns = action.columns,
                            .only_not_null = action.only_not_null,
                            .other = action.other,
                            .valid = !action.not_valid,
                            .null_passes = action.null_passes,
                            .cascade = action.cascade,
                            .deferrable = action.deferrable,
                            .check = action.check,
                            .since = migration_,
                            .on_delete = action.on_delete};
      if (const KnownIndex* taken =
              action.using_index.empty() ? nullptr : index({ObjectKind::kIndex, object.schema, action.using_index})) {
        added.columns = taken->columns;
        if (action.part.empty()) added.name = action.using_index;
      }
      KnownTable& table = touch(object);
      if (action.constraint == ConstraintKind::kPrimaryKey) {
        for (const std::string& key : added.columns) {
          if (KnownColumn* known = look_up(table.columns, key)) known->not_null = true;
        }
      }
      return table.add(std::move(added));
    }
    case ActionKind::kDropConstraint: {
      KnownTable& table = touch(object);
      const KnownConstraint* known = look_up(table.constraints, action.part);
      if (known == nullptr || known->since != migration_) {
        table.note_dropped(known != nullptr ? *known : KnownConstraint{.name = action.part}, migration_);
      }
      // Dropping a constraint that was added USING INDEX drops that index.
      if (const KnownIndex* its = known != nullptr ? index({ObjectKind::kIndex, object.schema, action.part}) : nullptr;
          its != nullptr && its->unique && known->kind != ConstraintKind::kCheck &&
          known->kind != ConstraintKind::kForeignKey) {
        table.count_index(*its, -1);
        lose({std::move(indexes_.extract(key_of(its->name)).mapped())});
      }
      return table.remove_constraint(action.part);
    }
    case ActionKind::kValidateConstraint:
      if (KnownConstraint* known = look_up(touch(object).constraints, action.part)) known->valid = true;
      return;
    case ActionKind::kRestrict:
    case ActionKind::kGrant:
      if (action.new_name == "ENABLE") touch(object).row_security = action.kind == ActionKind::kRestrict;
      if (action.new_name == "FORCE") touch(object).forces_row_security = action.kind == ActionKind::kRestrict;
      return;
    case ActionKind::kInsert:
      if (action.detail == ActionDetail::kInsertsValues && touch(object).seeded_in == 0)
        touch(object).seeded_in = migration_;
      return;
    default:
      return;
  }
}

}  // namespace syzygy::migration
