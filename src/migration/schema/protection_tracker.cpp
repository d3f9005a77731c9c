#include "migration/schema/protection_tracker.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "migration/schema/table_indexes.h"
#include "migration/sql/postgres/conditions.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

std::optional<Protection::Family> family_of(ConstraintKind kind) {
  switch (kind) {
    case ConstraintKind::kCheck:
      return Protection::Family::kCondition;
    case ConstraintKind::kForeignKey:
      return Protection::Family::kReference;
    case ConstraintKind::kUnique:
    case ConstraintKind::kPrimaryKey:
    case ConstraintKind::kExclude:
      return Protection::Family::kKey;
    case ConstraintKind::kNone:
    case ConstraintKind::kTrigger:
      break;
  }
  return std::nullopt;
}

// An expression counts with the columns that the index computes from.
std::vector<std::string> plain_columns(std::vector<std::string> columns, std::span<const std::string> computed_from) {
  if (std::erase(columns, "") == 0) return columns;
  for (const std::string& column : computed_from) {
    if (std::ranges::count(columns, column) == 0) columns.push_back(column);
  }
  return columns;
}

Protection of_column(Protection::Family family, const ObjectName& table, const std::string& column) {
  return {.family = family, .table = table, .columns = {column}};
}

Protection of_trigger(const ObjectName& table, const std::string& name, const op::CreateTrigger& trigger) {
  return {.family = Protection::Family::kTrigger,
          .table = table,
          .name = name,
          .events = {trigger.fires_on_insert, trigger.fires_on_update.has_value(), trigger.fires_on_delete},
          .other = trigger.function};
}

class ProtectionTracker {
 public:
  explicit ProtectionTracker(const Schema& before) : before_(before) {}

  void load(const ObjectName& name) {
    const KnownTable* table = name.name.empty() ? nullptr : before_.find_table(name);
    if (table == nullptr || !loaded_.insert(key_of(name)).second) return;
    for (const auto& [column, known] : table->columns) {
      if (known.not_null) lifetimes_.push_back({of_column(Family::kCondition, table->name, column)});
      if ((known.has_default || known.owns_sequence) && !known.generated)
        lifetimes_.push_back({of_column(Family::kDefault, table->name, column)});
    }
    for (const auto& [constraint, known] : table->constraints) load_constraint(table->name, known);
    for (const KnownIndex* index : indexes_of(before_, *table)) {
      if (!index->unique || find(table->name, index->name.name) != nullptr) continue;
      lifetimes_.push_back({{Family::kKey, table->name, index->name.name,
                             plain_columns(index->columns, index->computed_from), ConstraintKind::kUnique}});
    }
    for (const KnownTrigger* trigger : before_.triggers().of(name)) {
      if (trigger->fires_for_application())
        lifetimes_.push_back({of_trigger(table->name, trigger->name, trigger->definition)});
    }
  }

  void follow(const Action& action, std::size_t position) {
    position_ = position;
    if (action.is<op::Rename>()) return rename(action);
    if (action.is<op::Drop>()) return drop_object(action);
    if (action.is<op::DropColumn>()) return drop_column(action);
    if (action.is<op::DropConstraint>()) return drop_constraint(action);
    if (action.is<op::DropNotNull>()) return end(find_of_column(Family::kCondition, action.object, action.part));
    if (action.is<op::DropDefault>()) return end(find_of_column(Family::kDefault, action.object, action.part));
    if (action.is<op::SetNotNull>()) return add_to_column(Family::kCondition, action.object, action.part);
    if (action.is<op::SetDefault>()) return add_to_column(Family::kDefault, action.object, action.part);
    if (action.is<op::CreateTrigger>()) return add_trigger(action);
    if (action.is<op::CreatePolicy, op::CreateRestrictivePolicy>())
      return add({Family::kPolicy, action.on, action.object.name});
    if (action.is<op::Constraint>()) return add_constraint(action.table(), action);
    if (!action.is<op::AddColumn>()) return;
    for (const Action& part : parts_of(action)) {
      if (part.is<op::Constraint>()) add_constraint(action.object, part);
    }
  }

  std::vector<Lifetime> lifetimes() && { return std::move(lifetimes_); }

 private:
  using Family = Protection::Family;

  void load_constraint(const ObjectName& table, const KnownConstraint& known) {
    const std::optional<Family> family = family_of(known.kind);
    if (!family) return;
    const bool is_proved = known.kind == ConstraintKind::kCheck && known.valid;
    lifetimes_.push_back({{.family = *family,
                           .table = table,
                           .name = known.name,
                           .columns = plain_columns(known.columns, {}),
                           .kind = known.kind,
                           .other = known.other,
                           .referenced = known.definition.target_columns,
                           .condition = is_proved ? known.check : ""}});
  }

  Lifetime* find_live(const std::function<bool(const Protection&)>& matches) {
    const auto found = std::ranges::find_if(
        lifetimes_, [&](const Lifetime& lifetime) { return !lifetime.removed && matches(lifetime.protection); });
    return found != lifetimes_.end() ? &*found : nullptr;
  }
  // Among constraints and unique indexes.
  Lifetime* find(const ObjectName& table, const std::string& name) {
    return find_live([&](const Protection& protection) {
      return protection.name == name && !name.empty() && protection.kind != ConstraintKind::kNone &&
             same_object(protection.table, table);
    });
  }
  // The trigger or policy that the action names.
  Lifetime* find_named(const Action& action) {
    const Family family = action.object.kind == ObjectKind::kPolicy ? Family::kPolicy : Family::kTrigger;
    return find_live([&](const Protection& protection) {
      return protection.family == family && protection.name == action.object.name &&
             same_object(protection.table, action.on);
    });
  }
  Lifetime* find_index(const ObjectName& index) {
    return find_live([&](const Protection& key) {
      return key.family == Family::kKey && same_object({ObjectKind::kIndex, key.table.schema, key.name}, index);
    });
  }
  Lifetime* find_of_column(Family family, const ObjectName& table, const std::string& column) {
    return find_live([&](const Protection& protection) {
      return protection.family == family && protection.kind == ConstraintKind::kNone && protection.uses(column) &&
             same_object(protection.table, table);
    });
  }

  // ---- Additions

  void add(Protection protection) { lifetimes_.push_back({std::move(protection), position_}); }

  // SET DEFAULT replaces a default in one statement, so to a writer it is the same one.
  void add_to_column(Family family, const ObjectName& table, const std::string& column) {
    if (find_of_column(family, table, column) == nullptr) add(of_column(family, table, column));
  }

  void add_trigger(const Action& action) {
    if (find_named(action) == nullptr)  // otherwise OR REPLACE
      add(of_trigger(action.on, action.object.name, action.get<op::CreateTrigger>()));
  }

  void add_constraint(const ObjectName& table, const Action& action) {
    const auto& constraint = action.get<op::Constraint>();
    const std::optional<Family> family = family_of(constraint.kind);
    if (!family) return;
    Protection protection{.family = *family,
                          .table = table,
                          .name = action.is<op::CreateIndex>() ? action.object.name : action.part,
                          .columns = plain_columns(constraint.columns, constraint.computed_from),
                          .kind = constraint.kind,
                          .other = action.other,
                          .condition = constraint.kind == ConstraintKind::kCheck ? constraint.check : ""};
    protection.accepts_null =
        constraint.kind == ConstraintKind::kCheck && constraint.null_passes && protection.columns.size() == 1;
    if (action.if_exists && find(table, protection.name) != nullptr) return;
    if (const auto* const added = action.as<op::AddConstraint>()) {
      protection.referenced = added->referenced;
      take_index(added->using_index, protection);
    }
    if (constraint.kind == ConstraintKind::kPrimaryKey) {
      for (const std::string& column : protection.columns) add_to_column(Family::kCondition, table, column);
    }
    add(std::move(protection));
  }

  // The index lives on in the key, so its end is no removal.
  void take_index(const std::string& name, Protection& key) {
    Lifetime* index = find(key.table, name);
    if (index == nullptr) return;
    key.columns = index->protection.columns;
    if (key.name.empty()) key.name = name;
    index->added = index->added.value_or(0);
    end(index);
  }

  // ---- Removals

  void end(Lifetime* lifetime) const {
    if (lifetime != nullptr) lifetime->removed = position_;
  }

  void end_all(const std::function<bool(const Protection&)>& matches) {
    while (Lifetime* lifetime = find_live(matches)) end(lifetime);
  }

  void end_key(Lifetime* lifetime, bool cascades) {
    end(lifetime);
    if (lifetime == nullptr || !cascades || lifetime->protection.family != Family::kKey) return;
    const Protection& key = lifetime->protection;
    end_all([&](const Protection& reference) {
      return reference.family == Family::kReference && same_object(reference.other, key.table) &&
             (reference.referenced.empty() ? key.kind == ConstraintKind::kPrimaryKey
                                           : std::ranges::is_permutation(reference.referenced, key.columns));
    });
  }

  void drop_constraint(const Action& drop) {
    if (Lifetime* known = find(drop.object, drop.part)) return end_key(known, drop.cascade);
    if (const KnownColumn* required = before_.column_required_by(drop))
      return end(find_of_column(Family::kCondition, drop.object, required->name));
    // IF EXISTS usually precedes the first ADD of a constraint. Only an unknown table may really have it.
    if (!drop.if_exists || before_.table(drop.object) == nullptr)
      lifetimes_.push_back({{.table = drop.object, .name = drop.part}, std::nullopt, position_});
  }

  // The schema does not list a table's policies.
  void drop_policy(const Action& drop) {
    if (Lifetime* own = find_named(drop)) return end(own);
    if (!drop.if_exists || before_.may_exist(drop))
      lifetimes_.push_back({{Family::kPolicy, drop.on, drop.object.name}, std::nullopt, position_});
  }

  void drop_column(const Action& drop) {
    end_all([&](const Protection& protection) {
      const bool refers_to_it =
          same_object(protection.other, drop.object) && std::ranges::count(protection.referenced, drop.part) > 0;
      return refers_to_it || (same_object(protection.table, drop.object) && protection.uses(drop.part));
    });
  }

  // Whether the protection calls the function, or draws from the sequence.
  [[nodiscard]] bool needs(const Protection& protection, const ObjectName& object) const {
    if (protection.family == Family::kTrigger) return same_object(protection.other, object);
    if (protection.family == Family::kDefault) {
      Action removal(op::DropDefault{}, protection.table);
      removal.part = protection.columns.front();
      return std::ranges::any_of(before_.attachments().released_by(removal),
                                 [&](const ObjectName& used) { return same_object(used, object); });
    }
    const std::optional<Dependent> known = before_.dependent(protection.table, protection.name);
    return known && known->body && !protection.uses(object.name) && has_any_name(*known->body, {&object.name, 1});
  }

  void drop_object(const Action& drop) {
    const ObjectName& object = drop.object;
    if (object.kind == ObjectKind::kTrigger) return end(find_named(drop));
    if (object.kind == ObjectKind::kPolicy) return drop_policy(drop);
    if (object.kind == ObjectKind::kIndex) return end_key(find_index(object), drop.cascade);
    if (object.kind == ObjectKind::kTable) {
      // A new table of that name is another table.
      std::erase_if(lifetimes_,
                    [&](const Lifetime& lifetime) { return same_object(lifetime.protection.table, object); });
      end_all([&](const Protection& protection) { return same_object(protection.other, object); });
    } else if (drop.cascade && (object.kind == ObjectKind::kFunction || object.kind == ObjectKind::kSequence)) {
      end_all([&](const Protection& protection) { return needs(protection, object); });
    }
  }

  // ---- Renames

  static void rename_column(const Action& action, Protection& protection) {
    const std::string& name = new_name_of(action);
    if (same_object(protection.other, action.object)) std::ranges::replace(protection.referenced, action.part, name);
    if (!same_object(protection.table, action.object)) return;
    std::ranges::replace(protection.columns, action.part, name);
    protection.condition = with_column_renamed(std::move(protection.condition), action.part, name);
  }

  Lifetime* renamed_by(const Action& action) {
    if (action.is<op::RenameConstraint>()) return find(action.object, action.part);
    if (belongs_to_table(action.object.kind)) return find_named(action);
    return action.object.kind == ObjectKind::kIndex ? find_index(action.object) : nullptr;
  }

  void rename(const Action& action) {
    if (Lifetime* renamed = renamed_by(action)) renamed->protection.name = new_name_of(action);
    for (Lifetime& lifetime : lifetimes_) {
      Protection& protection = lifetime.protection;
      if (action.is<op::RenameColumn>()) rename_column(action, protection);
      if (!action.is<op::RenameObject>()) continue;
      if (same_object(protection.table, action.object)) protection.table.name = new_name_of(action);
      if (same_object(protection.other, action.object)) protection.other.name = new_name_of(action);
    }
  }

  const Schema& before_;
  std::set<std::string> loaded_;  // tables, by key_of()
  std::vector<Lifetime> lifetimes_;
  std::size_t position_ = 0;
};

}  // namespace

void place_actions(const Analysis& statement, std::size_t position, std::vector<PlacedAction>& actions) {
  for (const Action* action : in_order(statement)) actions.push_back({position, action});
}

bool may_remove_protection(const Action& action) {
  const ObjectKind kind = action.object.kind;
  if (action.is<op::Drop>())
    return kind == ObjectKind::kIndex || kind == ObjectKind::kTrigger || kind == ObjectKind::kPolicy || action.cascade;
  return action.is<op::DropConstraint, op::DropNotNull, op::DropDefault, op::DropColumn>();
}

std::vector<Lifetime> lifetimes_in(std::span<const PlacedAction> actions, const Schema& before) {
  if (std::ranges::none_of(actions, [](const PlacedAction& placed) { return may_remove_protection(*placed.action); }))
    return {};
  ProtectionTracker tracker(before);
  for (const PlacedAction& placed : actions) {
    tracker.load(placed.action->table());
    if (const KnownIndex* index = before.index(placed.action->object)) tracker.load(index->table);
  }
  for (const PlacedAction& placed : actions) tracker.follow(*placed.action, placed.position);
  return std::move(tracker).lifetimes();
}

}  // namespace syzygy::migration
