// Queries on the schema. changes.cpp has the updates.
#include "migration/schema/schema.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "migration/sql/postgres/conditions.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kLivedWithMax = 32;  // constraints compared with a new one
constexpr int kDomainsMax = 16;            // levels of nested domains

}  // namespace

std::string Schema::detail_of(const Action& action) {
  if (action.object.kind == ObjectKind::kFunction) return signature_of(action);
  return belongs_to_table(action.object.kind) && !action.on.name.empty() ? "\n" + action.on.name : std::string();
}

const Schema::Known* Schema::find(const std::string& key) const {
  const auto found = objects_.find(key);
  return found != nullptr && !found->second.gone ? &found->second : nullptr;
}

const KnownTable* Schema::find_table(const ObjectName& name) const {
  const auto found = tables_.find(key_of(name));
  return found != nullptr ? &found->second : nullptr;
}

const KnownTable* Schema::peek_table(const ObjectName& name) const { return tables_.peek(key_of(name)); }

const KnownTable* Schema::table(const ObjectName& name) const {
  const KnownTable* found = find_table(name);
  return found != nullptr && found->whole ? found : nullptr;
}

const KnownColumn* Schema::column(const ObjectName& name, std::string_view column) const {
  const KnownTable* found = find_table(name);
  return found != nullptr ? found->column(column) : nullptr;
}

const KnownConstraint* Schema::constraint(const ObjectName& name, std::string_view constraint) const {
  const KnownTable* found = find_table(name);
  return found != nullptr ? look_up(found->constraints, constraint) : nullptr;
}

const KnownIndex* Schema::index(const ObjectName& name) const {
  const auto found = indexes_.find(key_of(name));
  return found != nullptr && !found->second.guessed ? &found->second : nullptr;
}

const KnownIndex* Schema::index_taken_by(const Action& action) const {
  const auto* const key = action.as<op::AddConstraint>();
  if (key == nullptr || key->using_index.empty()) return nullptr;
  return index({ObjectKind::kIndex, action.object.schema, key->using_index});
}

const KnownIndex* Schema::former_index(const ObjectName& name) const {
  const auto found = former_indexes_.find(key_of(name));
  return found != nullptr ? &found->second : nullptr;
}

std::vector<const KnownTable*> Schema::partitions_of(const ObjectName& name) const {
  std::vector<const KnownTable*> found;
  const KnownTable* parent = find_table(name);
  if (parent == nullptr) return found;
  for (const std::string& key : parent->partitions) {
    if (const auto one = tables_.find(key); one != nullptr) found.push_back(&one->second);
  }
  return found;
}

const KnownConstraint* Schema::primary_key_of(const ObjectName& name) const {
  const KnownTable* known = find_table(name);
  if (known == nullptr) return nullptr;
  const auto key = std::ranges::find(known->constraints, ConstraintKind::kPrimaryKey,
                                     [](const auto& named) { return named.second.kind; });
  return key == known->constraints.end() ? nullptr : &key->second;
}

std::vector<std::pair<const KnownTable*, const KnownConstraint*>> Schema::foreign_keys_to(
    const ObjectName& name) const {
  return foreign_keys_to_any({name});
}

std::vector<std::pair<const KnownTable*, const KnownConstraint*>> Schema::foreign_keys_to_any(
    const std::vector<ObjectName>& tables) const {
  std::multimap<std::string_view, const ObjectName*> named;
  for (const ObjectName& table : tables) named.emplace(table.name, &table);
  std::vector<std::pair<const KnownTable*, const KnownConstraint*>> found;
  const auto refers = [&](const auto& one) {
    if (one.second.kind != ConstraintKind::kForeignKey) return false;
    const auto [first, last] = named.equal_range(one.second.other.name);
    return std::any_of(first, last, [&](const auto& table) { return same_object(one.second.other, *table.second); });
  };
  const auto has_one = [&](const KnownTable& table) { return std::ranges::any_of(table.constraints, refers); };
  for (const KnownTable* referring : tables_.where(has_one)) {
    for (const auto& one : referring->constraints) {
      if (refers(one)) found.emplace_back(referring, &one.second);
    }
  }
  std::ranges::sort(found, {}, [](const auto& pair) { return std::tie(pair.first->name, pair.second->name); });
  return found;
}

std::vector<std::pair<const KnownTable*, const KnownColumn*>> Schema::columns_of_type(const ObjectName& type) const {
  std::vector<std::pair<const KnownTable*, const KnownColumn*>> found;
  const auto has_type = [&](const auto& one) { return same_object(type_named(one.second.type), type); };
  const auto has_one = [&](const KnownTable& table) { return std::ranges::any_of(table.columns, has_type); };
  for (const KnownTable* table : tables_.where(has_one)) {
    for (const auto& one : table->columns) {
      if (has_type(one)) found.emplace_back(table, &one.second);
    }
  }
  std::ranges::sort(found, {}, [](const auto& pair) { return std::tie(pair.first->name, pair.second->name); });
  return found;
}

const KnownTable* Schema::default_partition_of(const ObjectName& name) const {
  const KnownTable* parent = find_table(name);
  const auto found = parent != nullptr ? tables_.find(parent->default_partition) : nullptr;
  return found != nullptr ? &found->second : nullptr;
}

KnownTable::ColumnUse Schema::use_in_partitions(const ObjectName& name, std::string_view column) const {
  KnownTable::ColumnUse use;
  const KnownTable* parent = find_table(name);
  if (parent == nullptr) return use;
  if (const auto* const its = look_up(parent->in_partitions, column)) use = *its;
  if (const auto* const any = look_up(parent->in_partitions, "")) use.indexed += any->indexed;
  return use;
}

bool Schema::has_index_like(const KnownTable& table, const op::CreateIndex& created) const {
  const auto* const its = created.columns.empty() ? nullptr : look_up(table.indexed, created.columns.front());
  if (its == nullptr || std::ranges::find(created.columns, "") != created.columns.end()) return false;
  return std::ranges::any_of(its->keys, [&](const std::string& key) {
    const auto found = indexes_.find(key);
    if (found == nullptr || found->second.guessed) return false;
    const KnownIndex& one = found->second;
    return same_object(one.table, table.name) && one.columns == created.columns && one.check == created.check &&
           one.method == created.method && one.included.size() == created.included.size() &&
           one.unique == (created.kind == ConstraintKind::kUnique);
  });
}

bool Schema::is_granted(const ObjectName& relation) const {
  const Known* known = find(key_of(relation));
  return known != nullptr && known->granted;
}

bool Schema::is_keyed(const ObjectName& relation) const {
  const Known* known = find(key_of(relation));
  return known != nullptr && known->keyed;
}

std::optional<bool> Schema::is_omittable(const ObjectName& name, std::string_view column) const {
  const KnownTable* found = find_table(name);
  if (found == nullptr) return std::nullopt;
  if (const KnownColumn* known = found->column(column))
    return !known->not_null || known->has_default || known->took_default;
  if (found->omittable.contains(column)) return true;
  return std::nullopt;
}

const std::map<std::string, Routine>& Schema::overloads_of(const ObjectName& routine) const {
  static const std::map<std::string, Routine> kNoOverloads;
  const auto found = routines_.find(key_of(routine));
  return found != nullptr ? found->second : kNoOverloads;
}

const Routine* Schema::routine(const Action& action) const {
  const auto& overloads = overloads_of(action.object);
  const std::string& signature = signature_of(action);
  const auto found = signature.empty() && overloads.size() == 1 ? overloads.begin() : overloads.find(signature);
  return found != overloads.end() ? &found->second : nullptr;
}

bool Schema::is_stable(const ObjectName& routine) const {
  return body_of(routine) != nullptr && find(key_of(routine))->stable;
}

bool Schema::is_revoked(const Action& revoke) const {
  if (!revoke.is<op::Rights>()) return false;
  const auto& rights = revoke.get<op::Rights>();
  const auto found = revoked_.find(key_of(revoke.on));
  return found != revoked_.end() && std::ranges::all_of(rights.roles, [&](const std::string& role) {
           return found->second.contains({rights.signature, role});
         });
}

bool Schema::is_indexed(const ObjectName& name, std::string_view column) const {
  const KnownTable* found = find_table(name);
  if (found == nullptr) return false;
  const auto* const own = look_up(found->indexed, column);
  if (own != nullptr && (own->all > 0 || own->computed > 0)) return true;
  const auto* const expressions = look_up(found->indexed, "");
  return expressions != nullptr && expressions->all > expressions->computed;  // one whose columns are not known
}

bool Schema::is_constrained(const ObjectName& name, std::string_view column) const {
  const KnownTable* found = find_table(name);
  if (found == nullptr) return false;
  if (const auto* const named = look_up(found->on_column, column); named != nullptr && !named->empty()) return true;
  const auto* const indexes = look_up(found->indexed, column);
  return indexes != nullptr && std::ranges::any_of(indexes->keys, [&](const std::string& key) {
           const auto index = indexes_.find(key);
           return index != nullptr && index->second.unique;
         });
}

bool Schema::is_computed_with(const ObjectName& name, std::string_view column) const {
  const KnownTable* found = find_table(name);
  const auto* const indexes = found != nullptr ? look_up(found->indexed, column) : nullptr;
  return indexes != nullptr && indexes->computed > 0;
}

bool Schema::finds_one(const ObjectName& name, const std::vector<std::string>& by) const {
  const KnownTable* found = find_table(name);
  if (found == nullptr) return false;
  return std::ranges::any_of(by, [&](const std::string& column) {
    const auto* const indexes = look_up(found->indexed, column);
    if (indexes != nullptr && indexes->unique > 0) return true;
    const auto* const named = look_up(found->on_column, column);
    return named != nullptr && std::ranges::any_of(*named, [&](const std::string& one) {
             const KnownConstraint& key = found->constraints.at(one);
             return (key.kind == ConstraintKind::kPrimaryKey || key.kind == ConstraintKind::kUnique) &&
                    std::ranges::all_of(
                        key.columns, [&](const std::string& part) { return std::ranges::find(by, part) != by.end(); });
           });
  });
}

const KnownConstraint* Schema::check_on(const ObjectName& name, std::string_view column) const {
  const KnownTable* found = find_table(name);
  const auto* const named = found != nullptr ? look_up(found->on_column, column) : nullptr;
  if (named == nullptr) return nullptr;
  for (const std::string& one : *named) {
    const KnownConstraint& constraint = found->constraints.at(one);
    if (constraint.kind == ConstraintKind::kCheck && constraint.valid) return &constraint;
  }
  return nullptr;
}

std::string Schema::stored_as(std::string_view type) const {
  std::string stored(type);
  for (int i = 0; i < kDomainsMax && !stored.ends_with("[]"); ++i) {
    const Known* known = find(key_of(type_named(stored)));
    if (known == nullptr || known->type.empty()) break;
    stored = known->type;
  }
  return stored;
}

bool Schema::is_proved_not_null(const ObjectName& name, std::string_view column) const {
  const KnownTable* found = find_table(name);
  const auto* const named = found != nullptr ? look_up(found->on_column, column) : nullptr;
  return named != nullptr && std::ranges::any_of(*named, [&](const std::string& one) {
           const KnownConstraint& constraint = found->constraints.at(one);
           return constraint.valid && constraint.kind == ConstraintKind::kCheck &&
                  (constraint.only_not_null == column || keeps_null_out(constraint.check, column));
         });
}

bool Schema::is_constrained_domain(std::string_view type) const {
  const auto dot = type.rfind('.');
  return domains_.contains(dot == std::string_view::npos ? type : type.substr(dot + 1));
}

bool Schema::may_reject_null(std::string_view type) const {
  const auto rejects = [](const auto& named) { return !named.second.null_passes; };
  for (int i = 0; i < kDomainsMax && !type.ends_with("[]") && is_constrained_domain(type); ++i) {
    const KnownTable* domain = table(type_named(type));
    const Known* known = find(key_of(type_named(type)));
    if (domain == nullptr || known == nullptr) return true;  // its constraints are not known
    if (!domain->columns.empty() || std::ranges::any_of(domain->constraints, rejects)) return true;
    type = known->type;
  }
  return false;
}

bool Schema::is_small(const ObjectName& name) const {
  const KnownTable* found = find_table(name);
  return found != nullptr && found->bytes && *found->bytes <= kSmallBytes;
}

const std::vector<Action>* Schema::body_of(const ObjectName& routine) const {
  if (routine.kind == ObjectKind::kDomain) {  // a domain's body is the action that set its default
    const Known* domain = find(key_of(routine));
    return domain != nullptr && !domain->body.empty() ? &domain->body : nullptr;
  }
  const Known* known = routine.kind == ObjectKind::kFunction ? find(key_of(routine)) : nullptr;
  // For a routine, `parts` lists the signatures of its overloads and `type` is that of the stored body. Calls to
  // overloaded routines cannot be resolved.
  const bool alone = known != nullptr && known->parts.size() == 1 && known->parts.front() == known->type;
  return alone ? &known->body : nullptr;
}

bool Schema::has_rare_builtin(const ObjectName& routine) const {
  const Known* known = find(key_of(routine));
  return known != nullptr && !known->gone && known->calls_rare_builtin;
}

const std::vector<std::string>* Schema::parts_of(const ObjectName& object) const {
  const Known* known = find(key_of(object));
  return known != nullptr && !known->parts.empty() ? &known->parts : nullptr;
}

std::string Schema::increment_of(const ObjectName& sequence) const {
  const Known* known = find(key_of(sequence));
  return known != nullptr ? known->increment : "";
}

std::set<std::string> Schema::expand(const op::Selection& selection) const {
  std::set<std::string> columns(selection.named.begin(), selection.named.end());
  for (const ObjectName& relation : selection.all_of) {
    const Known* view = find(key_of(relation));
    if (view != nullptr && !view->selected.empty()) {
      columns.insert(view->selected.begin(), view->selected.end());
    } else if (const KnownTable* whole = table(relation)) {
      for (const auto& [name, column] : whole->columns) columns.insert(name);
    } else {
      return {};
    }
  }
  return columns;
}

std::optional<ViewChange> Schema::view_change(const Action& created) const {
  const auto* const view = created.as<op::View>();
  const auto old = view != nullptr ? objects_.find(key_of(created.object)) : nullptr;
  if (old == nullptr || !old->second.gone) return std::nullopt;
  const std::set<std::string>& before = old->second.selected;
  const std::set<std::string> after = expand(view->selection);
  if (before.empty() || after.empty()) return std::nullopt;
  ViewChange change;
  std::ranges::set_difference(after, before, std::back_inserter(change.gained));
  std::ranges::set_difference(before, after, std::back_inserter(change.lost));
  return change;
}

const std::vector<ObjectName>* Schema::read_by(const ObjectName& view) const {
  const Known* known = find(key_of(view));
  return known != nullptr && !known->reads.empty() ? &known->reads : nullptr;
}

bool Schema::exists(const ObjectName& object) const { return !object.name.empty() && find(key_of(object)) != nullptr; }

bool Schema::was_dropped(const ObjectName& object) const {
  const auto found = objects_.find(key_of(object));
  return found != nullptr && found->second.gone;
}

ObjectKind Schema::kind_of(const ObjectName& object) const {
  const Known* known = find(key_of(object));
  return known != nullptr && known->kind != ObjectKind::kNone ? known->kind : object.kind;
}

bool Schema::may_exist(const ObjectName& object) const {
  if (object.name.empty() || others_ == Others::kAnything || objects_.contains(key_of(object))) return true;
  const bool listed = object.kind == ObjectKind::kTable || object.kind == ObjectKind::kIndex;
  return others_ == Others::kNoTables && !listed;
}

bool Schema::may_exist(const Action& dropped) const {
  if (unnamed_indexes_ && dropped.object.kind == ObjectKind::kIndex && dropped.object.name.contains("_idx"))
    return true;
  if (others_ != Others::kNothing || dropped.object.kind != ObjectKind::kPolicy) return may_exist(dropped.object);
  if (objects_.contains(key_of(dropped.object) + detail_of(dropped))) return true;
  // Ownership is not tracked across a rename of the object or its table.
  const auto was_renamed = [&](const ObjectName& name) {
    const auto known = objects_.find(key_of(name));
    return known != nullptr && known->second.renamed_in != 0;
  };
  return was_renamed(dropped.object) || was_renamed(dropped.on);
}

bool Schema::revokes_trigger_function(const Action& action) const {
  if (!action.is<op::Revoke>() || action.on.kind != ObjectKind::kFunction) return false;
  const std::map<std::string, Routine>& overloads = overloads_of(action.on);
  const bool has_no_arguments = signature_of(action).empty() || signature_of(action) == "()";
  return has_no_arguments && overloads.size() == 1 && overloads.begin()->second.for_triggers;
}

bool Schema::is_own(const ObjectName& relation) const {
  const Known* known = is_relation(relation.kind) ? find(key_of(relation)) : nullptr;
  return known != nullptr && known->migration != 0 && !known->perhaps;
}

bool Schema::is_new(const ObjectName& object) const {
  const Known* known = object.name.empty() ? nullptr : find(key_of(object));
  if (known == nullptr) return false;
  return known->temporary || known->migration == migration_ ||
         (plan_ != 0 && known->plan == plan_ && known->stage && known->stage == stage_);
}

Use Schema::use_of(const std::string& key) const {
  const Known* known = find(key);
  if (known == nullptr) return Use::kInUse;
  if (known->temporary) return Use::kTemporary;
  if (known->migration != migration_) return Use::kInUse;
  return known->perhaps ? Use::kPerhapsNew : Use::kNew;
}

Use Schema::use_of(const ObjectName& object) const {
  return object.name.empty() ? Use::kInUse : use_of(key_of(object));
}

Use Schema::use_of(const Action& action) const {
  if (action.on.kind == ObjectKind::kFunction)
    return use_of(key_of(action.on) + signature_of(action));  // privileges on it
  return action.object.name.empty() ? Use::kInUse : use_of(key_of(action.object) + detail_of(action));
}

bool Schema::is_renamed(const ObjectName& object) const {
  const Known* known = object.name.empty() ? nullptr : find(key_of(object));
  return known != nullptr && known->renamed_in == migration_;
}

bool Schema::is_replaced(const ObjectName& object) const {
  const Known* known = object.name.empty() ? nullptr : find(key_of(object));
  return known != nullptr && known->replaced_in == migration_;
}

Use Schema::use_of_column(const ObjectName& table, std::string_view name) const {
  const KnownColumn* known = column(table, name);
  if (known == nullptr || known->since != migration_) return Use::kInUse;
  return known->perhaps || use_of(table) == Use::kPerhapsNew ? Use::kPerhapsNew : Use::kNew;
}

bool Schema::starts_null(const ObjectName& table, std::string_view name) const {
  const KnownColumn* known = column(table, name);
  return known != nullptr && known->since == migration_ && !known->not_null && !known->has_default;
}

std::vector<const KnownConstraint*> Schema::lived_with(const ObjectName& of, const std::string& constraint,
                                                       const std::vector<std::string>& columns) const {
  std::vector<const KnownConstraint*> found;
  const KnownTable* table = find_table(of);
  if (table == nullptr) return found;
  if (table->dropped_in == migration_) {
    if (const auto* const same = look_up(table->dropped, constraint)) found.push_back(same);
    for (const auto& [name, gone] : table->dropped) {
      if (found.size() >= kLivedWithMax / 2) break;
      if (name != constraint) found.push_back(&gone);
    }
  }
  std::size_t looked = 0;
  for (const std::string& column : columns) {
    const auto* const named = look_up(table->on_column, column);
    if (named == nullptr) continue;
    for (const std::string& name : *named) {
      if (++looked > kLivedWithMax) return found;
      const KnownConstraint& one = table->constraints.at(name);
      if (one.since != migration_) found.push_back(&one);
    }
  }
  return found;
}

bool takes_away(const Action& action) {
  return action.is<op::Drop, op::Rename, op::SetSchema, op::DropColumn, op::AlterColumnType, op::DropDefault,
                   op::DropConstraint, op::Detach, op::ChangeRows, op::Truncate>();
}

const std::vector<std::string>* members_of(const Action& created) {
  if (const auto* const view = created.as<op::View>()) return &view->columns;
  const auto* const type = created.as<op::CreateEnum>();
  return type != nullptr ? &type->values : nullptr;
}

bool starts_null(const Action& added) {
  const auto* const column = added.as<op::AddColumn>();
  return column != nullptr && !column->not_null && !column->fills_itself;
}

bool holds_for_old_code(const op::Constraint& constraint, const std::function<bool(const std::string&)>& is_null) {
  if (!constraint.null_passes || constraint.columns.empty()) return false;
  return constraint.kind == ConstraintKind::kCheck ? std::ranges::all_of(constraint.columns, is_null)
                                                   : std::ranges::any_of(constraint.columns, is_null);
}

}  // namespace syzygy::migration
