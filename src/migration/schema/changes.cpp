// What happens to the schema, statement by statement.
#include <algorithm>
#include <array>

#include "migration/schema/schema.h"
#include "migration/sql/readers.h"

namespace syzygy {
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
          .collation = action.collation};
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
  if (!indexes_.try_emplace(key, index).second) return;
  objects_.try_emplace(key, Known{.kind = ObjectKind::kIndex});
  touch(index.table).count_index(index, 1);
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

void Schema::apply(const Meaning& meaning) {
  for (const Action* action : in_order(meaning)) {
    const auto* const body = action->kind == ActionKind::kOpaque ? body_of(action->object) : nullptr;
    if (body == nullptr) {
      apply(*action);
    } else {
      for (const Action& inner : std::vector(*body)) apply(inner);  // which may define that routine anew
    }
  }
  note_readers(meaning);
}

void Schema::note_readers(const Meaning& meaning) {
  if (meaning.actions.size() != 1) return;
  const ObjectName& view = meaning.actions.front().object;
  if (view.kind != ObjectKind::kView && view.kind != ObjectKind::kMaterializedView) return;
  const ActionKind kind = meaning.actions.front().kind;
  const auto known = objects_.find(key_of(view));
  if ((kind != ActionKind::kCreate && kind != ActionKind::kReplace) || known == objects_.end()) return;
  known->second.reads.clear();
  for (const ObjectName& name : meaning.names) {
    if (is_relation(name.kind) && !same_object(name, view)) known->second.reads.push_back(name);
  }
}

void Schema::apply(const Action& action) {
  switch (action.kind) {
    case ActionKind::kCreate:
    case ActionKind::kReplace:
      return create(action);
    case ActionKind::kDrop:
      if (action.object.kind == ObjectKind::kFunction && !action.type.empty() && exists(action.object)) {
        std::vector<std::string>& left = objects_.at(key_of(action.object)).parts;
        std::erase(left, action.type);
        if (!left.empty()) return;
      }
      return drop(action.object);
    case ActionKind::kAttachPartition: {
      // However new a table is: the rows of one that is put below it are not.
      const bool inherits = action.note == "INHERIT";
      if (inherits) touch(action.object).whole = false;
      const auto parent = objects_.find(key_of(inherits ? action.other : action.object));
      if (parent != objects_.end() && use_of(inherits ? action.object : action.other) != Use::kNew) {
        parent->second.perhaps = true;
      }
      return;
    }
    case ActionKind::kRename:
      return action.part.empty() ? rename(action) : rename_part(action);
    case ActionKind::kSetSchema:
      return rename(action);
    case ActionKind::kOpaque:
    case ActionKind::kUnknown:
      // Of a rule, or of triggers that are turned off, it is known whose they are.
      if (action.on.name.empty() && action.object.kind != ObjectKind::kTable) assume_anything();
      return;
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
    // Under the name that the server gives it; that of an expression is not guessed.
    std::vector<std::string_view> words{action.on.name};
    words.insert(words.end(), action.columns.begin(), action.columns.end());
    words.emplace_back("idx");
    Action named = action;
    named.object.name = servers_name(words);
    if (!exists(named.object) && std::ranges::find(action.columns, "") == action.columns.end()) return create(named);
    return touch(action.on).count_index({.columns = action.columns, .computed_from = action.computed_from}, 1);
  }
  const std::string key = key_of(object);
  const bool routine = object.kind == ObjectKind::kFunction;
  Known known{.kind = object.kind, .migration = migration_, .plan = plan_, .stage = stage_};
  known.temporary = action.temporary;
  known.perhaps = action.if_exists || action.kind == ActionKind::kReplace;
  if (const auto found = objects_.find(key); found != objects_.end() && !found->second.gone) {
    Known& old = found->second;
    if (routine && std::ranges::find(old.parts, action.type) == old.parts.end()) {  // one more of that name
      old.parts.push_back(action.type);
      old.type = action.type;
      old.body = action.parts;
      if (!action.type.empty()) objects_.insert_or_assign(key + action.type, std::move(known));
      return;
    }
    if (action.if_exists) return;
    if (action.kind == ActionKind::kReplace) {
      old.replaced_in = migration_;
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
    if (!action.parts.empty() || is_constrained_domain(action.type)) {
      domains_.insert(object.name);
    } else {
      domains_.erase(object.name);
    }
  }
  objects_.insert_or_assign(key, std::move(known));
  if (object.kind == ObjectKind::kTable) create_table(action);
  if (object.kind == ObjectKind::kIndex) {
    KnownIndex index{.name = object,
                     .table = action.on,
                     .columns = action.columns,
                     .unique = action.constraint == ConstraintKind::kUnique,
                     .null_passes = action.null_passes,
                     .computed_from = action.computed_from,
                     .check = action.check};
    touch(action.on).count_index(index, 1);
    indexes_.insert_or_assign(key, std::move(index));
  }
}

void Schema::create_table(const Action& action) {
  KnownTable table;
  table.name = action.object;
  table.partitioned = action.new_name == "PARTITION BY";
  if (table.partitioned) table.placed_by = action.computed_from;
  table.whole = action.note != "AS";
  if (!action.other.name.empty()) {
    const KnownTable* like = this->table(action.other);
    table.whole = like != nullptr && action.note != "INHERITS";  // it has what any of its parents has, or gets later
    for (const auto& [name, column] : like != nullptr ? like->columns : decltype(like->columns)()) {
      KnownColumn copied = column;
      copied.since = copied.nullable_since = 0;
      copied.has_default = copied.has_default && action.note != "LIKE";
      table.add(std::move(copied));
    }
  }
  tables_.insert_or_assign(key_of(action.object), std::move(table));
  for (const Action& part : action.parts) alter(part);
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
  tables_.erase(key);
}

void Schema::rename(const Action& action) {
  ObjectName renamed = action.object;
  (action.kind == ActionKind::kSetSchema ? renamed.schema : renamed.name) = action.new_name;
  const std::string from = key_of(action.object);
  const std::string to = key_of(renamed);
  if (from == to) return;
  Known moved{.kind = action.object.kind};
  if (const auto known = objects_.find(from); known != objects_.end()) {
    if (!known->second.gone) moved = known->second;
    known->second.gone = true;
  }
  moved.renamed_in = migration_;
  objects_.insert_or_assign(to, std::move(moved));
  if (is_relation(renamed.kind)) {
    if (auto table = tables_.extract(from)) {
      table.key() = to;
      table.mapped().name = renamed;
      for (const auto& [name, column] : table.mapped().columns) note_type(to, column);
      tables_.erase(to);
      tables_.insert(std::move(table));
    }
    if (auto index = indexes_.extract(from)) {
      index.key() = to;
      index.mapped().name = renamed;
      indexes_.erase(to);
      indexes_.insert(std::move(index));
    }
  }
  if (renamed.kind == ObjectKind::kType || renamed.kind == ObjectKind::kDomain) {
    retype(action.object, renamed);
    if (domains_.contains(action.object.name)) domains_.insert(renamed.name);
  }
}

// Columns are of their type, whatever it is called.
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
  if (action.object.kind == ObjectKind::kType) {
    const auto known = objects_.find(key_of(action.object));
    if (known != objects_.end()) std::ranges::replace(known->second.parts, action.part, action.new_name);
    return;
  }
  const auto found = tables_.find(key_of(action.object));
  if (found == tables_.end()) return;
  KnownTable& table = found->second;
  if (action.note == "constraint") {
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
  if (auto count = table.indexed.extract(action.part)) {
    count.key() = action.new_name;
    table.indexed.insert(std::move(count));
  }
  auto theirs = table.on_column.extract(action.part);
  if (!theirs) return;
  for (const std::string& name : theirs.mapped()) {
    KnownConstraint& constraint = table.constraints.at(name);
    std::ranges::replace(constraint.columns, action.part, action.new_name);
    if (constraint.only_not_null == action.part) constraint.only_not_null = action.new_name;
    constraint.check.clear();  // speaks of the old name
  }
  theirs.key() = action.new_name;
  table.on_column.insert(std::move(theirs));
}

void Schema::alter(const Action& action) {
  const ObjectName& object = action.object;
  const bool constrains = action.kind == ActionKind::kAddConstraint || action.kind == ActionKind::kSetNotNull;
  if (object.kind == ObjectKind::kDomain && constrains) domains_.insert(object.name);
  const bool defaults = action.kind == ActionKind::kSetDefault || action.kind == ActionKind::kDropDefault;
  if (object.kind == ObjectKind::kDomain && defaults && exists(object)) objects_.at(key_of(object)).body = {action};
  if (object.kind != ObjectKind::kTable || object.name.empty()) return;
  const auto column = [&]() -> KnownColumn* {
    const auto table = tables_.find(key_of(object));
    return table != tables_.end() ? look_up(table->second.columns, action.part) : nullptr;
  };
  switch (action.kind) {
    case ActionKind::kAddColumn: {
      KnownTable& table = touch(object);
      if (table.columns.contains(action.part)) {
        if (action.if_exists) return;
        table.remove_column(action.part);  // by what could not be followed: else the statement would fail
      }
      KnownColumn added = column_of(action);
      added.since = migration_;
      const Known* made = find(key_of(object));
      added.perhaps = action.if_exists && (!table.whole || (made != nullptr && made->perhaps));
      note_type(key_of(object), added);
      table.add(std::move(added));
      for (const Action& part : action.parts) alter(part);
      return;
    }
    case ActionKind::kDropColumn:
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
      return;
    case ActionKind::kDropNotNull:
      if (KnownColumn* known = column()) {
        if (known->not_null) known->nullable_since = migration_;
        known->not_null = false;
      }
      return;
    case ActionKind::kSetDefault:
    case ActionKind::kDropDefault:
      if (KnownColumn* known = column()) {
        const bool sets = action.kind == ActionKind::kSetDefault;
        if (sets && !known->has_default) known->default_since = migration_;
        known->has_default = sets;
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
                            .check = action.check,
                            .since = migration_};
      if (const KnownIndex* taken =
              action.using_index.empty() ? nullptr : index({ObjectKind::kIndex, object.schema, action.using_index})) {
        added.columns = taken->columns;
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
      return table.remove_constraint(action.part);
    }
    case ActionKind::kValidateConstraint:
      if (KnownConstraint* known = look_up(touch(object).constraints, action.part)) known->valid = true;
      return;
    case ActionKind::kRestrict:
    case ActionKind::kGrant:
      if (action.new_name == "ENABLE") touch(object).row_security = action.kind == ActionKind::kRestrict;
      return;
    default:
      return;
  }
}

}  // namespace syzygy
