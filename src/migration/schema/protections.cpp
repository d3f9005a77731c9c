#include "migration/schema/protections.h"

#include <algorithm>
#include <utility>

#include "migration/schema/names.h"
#include "migration/sql/analysis.h"
#include "migration/sql/postgres/conditions.h"

namespace syzygy::migration {
namespace {

using Family = Protection::Family;

bool share_event(const Protection::Events& a, const Protection::Events& b) {
  return (a.insert && b.insert) || (a.update && b.update) || (a.remove && b.remove);
}

bool is_constraint_or_key(const Protection& protection) { return protection.kind != ConstraintKind::kNone; }

bool succeeds(const Protection& added, const Protection& old) {
  if (!same_object(added.table, old.table)) return false;
  if (old.family == Family::kUnknown) return is_constraint_or_key(added);
  if (old.family == Family::kTrigger)
    return added.family == Family::kTrigger && (share_event(added.events, old.events) || added.name == old.name);
  if (old.is_not_null() && added.accepts_null) return false;
  if (old.family == Family::kPolicy) return added.family == Family::kPolicy;
  // What takes the old name replaces the old constraint, even if the two have nothing else in common.
  if (is_constraint_or_key(added) && !old.name.empty() && added.name == old.name) return true;
  if (added.kind == ConstraintKind::kPrimaryKey && old.kind == ConstraintKind::kPrimaryKey) return true;
  return added.family == old.family && std::ranges::find_first_of(added.columns, old.columns) != added.columns.end();
}

// A trigger that rejects rows may give way to a CHECK.
bool takes_over_from_trigger(const Protection& added, const Protection& old) {
  return old.family == Family::kTrigger && (old.events.insert || old.events.update) &&
         added.kind == ConstraintKind::kCheck && same_object(added.table, old.table);
}

std::vector<Lifetime> remaining_additions(std::span<const Lifetime> lifetimes, const Protection& old,
                                          bool (*matches)(const Protection&, const Protection&)) {
  std::vector<Lifetime> found;
  for (const Lifetime& lifetime : lifetimes) {
    if (lifetime.added && !lifetime.removed && matches(lifetime.protection, old)) found.push_back(lifetime);
  }
  return found;
}

std::string condition_of(const Protection& protection) {
  if (!protection.is_not_null()) return protection.condition;
  const std::string check = "ALTER TABLE t ADD CHECK (" + sql_name(protection.columns.front()) + " IS NOT NULL)";
  return analyze_statement(Dialect::kPostgres, check).actions.front().get<op::Constraint>().check;
}

// Whether a step has added something that does the same work by then, such as the index that a key takes later, or the
// CHECK that proves a NOT NULL.
bool has_stand_in(std::span<const Lifetime> lifetimes, const Protection& wanted, std::size_t step) {
  return std::ranges::any_of(lifetimes, [&](const Lifetime& lifetime) {
    const Protection& other = lifetime.protection;
    return lifetime.added && lifetime.exists_after(step) && other.family == wanted.family &&
           other.family != Family::kTrigger && same_object(other.table, wanted.table) &&
           std::ranges::is_permutation(other.columns, wanted.columns);
  });
}

std::optional<Gap> gap_before(const Lifetime& successor, const Lifetime& old, std::span<const Lifetime> lifetimes) {
  const std::size_t added = successor.added.value_or(0);
  const std::size_t removed = old.removed.value_or(0);
  if (successor.protection.family == Family::kTrigger && added < removed)
    return Gap{old.protection, successor.protection, added, removed, true};
  for (std::size_t step = removed; step < added; ++step) {
    if (!has_stand_in(lifetimes, successor.protection, step) && !has_stand_in(lifetimes, old.protection, step))
      return Gap{old.protection, successor.protection, step, added};
  }
  return std::nullopt;
}

std::string name_in_table(const Protection& protection) {
  if (protection.family == Family::kTrigger) return "trigger " + protection.name;
  if (protection.family == Family::kPolicy) return "policy " + protection.name;
  if (protection.family == Family::kDefault) return "the default of column " + protection.columns.front();
  if (protection.is_not_null()) return "NOT NULL on column " + protection.columns.front();
  if (protection.name.empty()) return "a new constraint";
  return (protection.family == Family::kKey ? "key " : "constraint ") + protection.name;
}

}  // namespace

bool Protection::uses(const std::string& column) const { return std::ranges::count(columns, column) > 0; }

std::string Protection::description() const { return name_in_table(*this) + " of " + describe(table); }

std::vector<Succession> successions_in(std::span<const Lifetime> lifetimes) {
  std::vector<Succession> successions;
  for (const Lifetime& old : lifetimes) {
    if (old.added || !old.removed) continue;
    std::vector<Lifetime> successors = remaining_additions(lifetimes, old.protection, succeeds);
    if (successors.empty()) successors = remaining_additions(lifetimes, old.protection, takes_over_from_trigger);
    if (!successors.empty()) successions.push_back({old, std::move(successors)});
  }
  return successions;
}

bool implies(const Protection& premise, const Protection& wanted) {
  return premise.family == Family::kCondition && wanted.family == Family::kCondition &&
         implies(condition_of(premise), condition_of(wanted));
}

std::string Gap::description() const {
  const std::string span = " from step " + std::to_string(from) + " until step " + std::to_string(until);
  if (is_doubled) return old.description() + " and its successor, " + name_in_table(successor) + ", both fire" + span;
  return old.description() + " is missing" + span + " adds its successor, " + name_in_table(successor);
}

std::vector<Gap> gaps_in(std::span<const Lifetime> lifetimes) {
  std::vector<Gap> gaps;
  for (const Succession& succession : successions_in(lifetimes)) {
    if (succession.old.protection.family == Family::kUnknown) continue;
    for (const Lifetime& successor : succession.successors) {
      std::optional<Gap> gap = gap_before(successor, succession.old, lifetimes);
      if (!gap) continue;
      gaps.push_back(std::move(*gap));
      break;
    }
  }
  return gaps;
}

}  // namespace syzygy::migration
