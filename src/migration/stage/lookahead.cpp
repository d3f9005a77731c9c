#include "migration/stage/lookahead.h"

#include <algorithm>

#include "migration/schema/names.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

std::string trigger_key(const Action& action) { return key_of(action.on) + '\n' + action.object.name; }

// What an action removes from an object or restores to it. `what` is empty if no other action can undo it.
struct Exchange {
  std::string what;
  bool gives = false;
  bool both = false;  // the restoring action has no other effect
};

Exchange exchange_of(const Action& action) {
  const auto part = [&](char kind, const std::string& name) { return kind + key_of(action.object) + '\n' + name; };
  if (action.is<op::DropDefault>()) return {part('d', action.part), false, false};
  if (action.is<op::SetDefault>() && !action.is<op::SetExpression>()) return {part('d', action.part), true, false};
  if (action.is<op::DropConstraint>()) return {part('c', action.part), false, false};
  if (action.is<op::AddConstraint>())
    return {part('c', action.part.empty() ? servers_name(action) : action.part), true, false};
  if (const auto* const toggle = action.as<op::ToggleTriggers>()) return {part('t', action.part), toggle->enable, true};
  if (const auto* const security = action.as<op::RowSecurity>()) {
    return {part('r', security->force ? "FORCE" : "ENABLE"), action.is<op::EnableRowSecurity>(), true};
  }
  if (action.is<op::Create>()) return {'o' + key_of(action.object), true, false};
  const bool goes = action.is<op::RenameObject>() || (action.is<op::Drop>() && action.on.name.empty());
  return goes ? Exchange{'o' + key_of(action.object), false, false} : Exchange{};
}

bool same_or_unsaid(const std::string& a, const std::string& b) { return a == b || a.empty() || b.empty(); }

// What a migration does to one name.
struct Life {
  const Action* created = nullptr;
  bool dropped = false;
  bool simple = true;  // created once, then dropped once, never moved

  void note(const Action& action) {
    const bool same_signature = created != nullptr && signature_of(*created) == signature_of(action);
    if (creates_new(action)) {
      simple = simple && created == nullptr && !dropped && !action.if_exists;
      created = &action;
    } else if (action.is<op::Drop>()) {
      simple = simple && created != nullptr && !dropped && (signature_of(action).empty() || same_signature);
      dropped = true;
    } else if (action.is<op::CreateRoutine>() && !dropped && (created == nullptr || same_signature)) {
      created = &action;  // a helper, with OR REPLACE to make the file rerunnable
    } else {
      simple = false;
    }
  }
};

}  // namespace

Lookahead::Lookahead(const std::vector<Analysis>& migration, bool no_transaction) {
  const std::vector<Moment> moments = moments_of(migration, no_transaction);
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    if (action.is<op::EnableRowSecurity>()) secured_.insert(key_of(action.object));
    if (action.is<op::Permit>()) granted_.insert(key_of(action.on));
    if (action.is<op::Permit>() || is_revoke(action)) {
      Privileges& net = net_privileges_[moment.transaction];
      net.apply(action);
      if (is_revoke(action)) revokes_.emplace(&action, moment.transaction);
    }
    if (action.is<op::Create>() && constraint_kind(action) == ConstraintKind::kUnique) keyed_.insert(key_of(action.on));
  }
  // If nothing is dropped or renamed, nothing can be recreated.
  const bool things_go = std::ranges::any_of(
      moments, [](const Moment& moment) { return moment.action->is<op::Drop, op::RenameObject>(); });
  find_restored(moments, things_go);
  if (!things_go) return;
  find_recreated(moments);
  find_passing(moments);
  find_heirs(migration);
}

std::vector<Lookahead::Moment> Lookahead::moments_of(const std::vector<Analysis>& migration, bool no_transaction) {
  std::vector<Moment> moments;
  const std::vector<std::size_t> transactions = transactions_of(migration, no_transaction);
  for (std::size_t i = 0; i < migration.size(); ++i) {
    for (const Action* action : in_order(migration[i])) moments.push_back({action, &migration[i], transactions[i]});
  }
  return moments;
}

Lookahead::Recreation Lookahead::recreation_of(const Action& action) {
  return {action.on.name.empty() ? std::string() : key_of(action.on),
          action.object.kind == ObjectKind::kFunction ? signature_of(action) : std::string()};
}

void Lookahead::find_recreated(const std::vector<Moment>& moments) {
  std::set<std::string> dropped_triggers;
  std::set<std::string> made;                           // so far
  std::map<std::string, std::vector<Recreation>> gone;  // preexisting objects dropped so far
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    if (action.object.kind == ObjectKind::kTrigger && constraint_kind(action) == ConstraintKind::kNone) {
      if (action.is<op::Drop>()) dropped_triggers.insert(trigger_key(action));
      if (action.is<op::Create>() && dropped_triggers.contains(trigger_key(action)))
        replaced_.insert(trigger_key(action));
      continue;
    }
    if (action.object.name.empty() || action.temporary) continue;
    const bool goes = action.is<op::RenameObject>() || action.is<op::Drop>();
    if (!goes && !action.is<op::Create>()) continue;
    const std::string key = key_of(action.object);
    const Recreation its = recreation_of(action);
    const auto was = gone.find(key);
    if (goes && !made.contains(key)) gone[key].push_back(its);
    // A type is renamed to the name of a removed one, which is how Prisma changes an enum.
    if (action.is<op::RenameObject>() && action.object.kind == ObjectKind::kType &&
        gone.contains(key_of(name_after(action)))) {
      recreated_[key_of(name_after(action))].push_back({});
    }
    if (!action.is<op::Create>()) continue;
    if (was != gone.end() && std::ranges::any_of(was->second, [&](const Recreation& one) { return one.is(its); })) {
      // Only triggers call it, so it is replaced like a trigger.
      if (is_trigger_function(action)) {
        replaced_.insert(key);
      } else {
        recreated_[key].push_back({its.on, its.type, moment.statement});
      }
    }
    made.insert(key);
  }
}

void Lookahead::find_passing(const std::vector<Moment>& moments) {
  std::map<std::string, Life> lives;
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    if (!action.is<op::Create, op::Drop, op::RenameObject, op::SetSchema>()) continue;
    if (!action.on.name.empty() || action.object.name.empty()) continue;  // a part of a table that is in use
    lives[key_of(action.object)].note(action);
    if (action.is<op::RenameObject>()) lives[key_of(name_after(action))].simple = false;
  }
  for (const auto& [key, life] : lives) {
    if (life.simple && life.dropped) passing_.insert(key);
  }
  if (passing_.empty()) return;
  std::set<std::string> alive;
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    const std::string key = key_of(action.table());
    if (!passing_.contains(key)) continue;
    if (action.is<op::Create>() && action.on.name.empty()) {
      alive.insert(key);
    } else if (!alive.contains(key)) {
      passing_.erase(key);  // another object has that name at other times
    } else if (action.is<op::Drop>() && action.on.name.empty()) {
      alive.erase(key);
    }
  }
}

void Lookahead::find_restored(const std::vector<Moment>& moments, bool things_go) {
  std::map<std::string, Moment> later;
  for (std::size_t i = moments.size(); i-- > 0;) {
    const Moment& moment = moments[i];
    const Action& action = *moment.action;
    if (!things_go && action.is<op::Create>()) continue;
    if (action.is<op::SetNotNull>()) {  // filled by a later default
      const auto fills = later.find('d' + key_of(action.object) + '\n' + action.part);
      if (fills != later.end() && fills->second.transaction == moment.transaction) {
        back_.emplace(&action, fills->second.action);
      }
      continue;
    }
    if (action.is<op::RenameObject>()) later.insert_or_assign('o' + key_of(name_after(action)), moment);
    const Exchange exchange = exchange_of(action);
    if (exchange.what.empty()) continue;
    if (exchange.gives) {
      later.insert_or_assign(exchange.what, moment);
      continue;
    }
    const auto gives = later.find(exchange.what);
    if (gives == later.end()) continue;
    if (gives->second.transaction == moment.transaction) {
      back_.emplace(&action, gives->second.action);
      if (exchange.both) back_.emplace(gives->second.action, &action);
    }
    later.erase(gives);
  }
}

void Lookahead::find_heirs(const std::vector<Analysis>& migration) {
  std::set<std::string> dropped;  // later in the migration
  std::set<std::string> filled;   // from one of these
  std::set<std::string> moved;    // renamed, possibly to its name
  for (std::size_t i = migration.size(); i-- > 0;) {
    for (const Action& action : migration[i].actions) {
      const ObjectName& object = action.object;
      if (object.kind != ObjectKind::kTable || object.name.empty()) continue;
      if (action.is<op::Drop>() && !passes(object)) dropped.insert(key_of(object));
      const bool takes = action.is<op::Insert>()
                             ? reads_rows(action)
                             : creates_new(action) && (action.is<op::AsQuery, op::CreateTableLike>());
      const bool of_dropped =
          takes && !dropped.empty() && std::ranges::any_of(migration[i].names, [&](const ObjectName& name) {
            return !same_object(name, object) && dropped.contains(key_of(name));
          });
      if (of_dropped) filled.insert(key_of(object));
      if (action.is<op::RenameObject>()) moved.insert(key_of(object));
      const bool heir = filled.contains(key_of(object)) && !moved.contains(key_of(object));
      if (!creates_new(action) || !heir) continue;
      heirs_.insert(key_of(object));
      if (!object.schema.empty()) heirs_.insert(key_of({ObjectKind::kSchema, "", object.schema}));
    }
  }
}

bool Lookahead::Recreation::is(const Recreation& other) const {
  return same_or_unsaid(on, other.on) && same_or_unsaid(type, other.type);
}

bool Lookahead::passes(const ObjectName& object) const {
  return !passing_.empty() && !object.name.empty() && passing_.contains(key_of(object));
}

bool Lookahead::is_replaced(const Action& dropped) const {
  if (dropped.object.kind == ObjectKind::kFunction) return replaced_.contains(key_of(dropped.object));
  return dropped.object.kind == ObjectKind::kTrigger && replaced_.contains(trigger_key(dropped));
}

bool Lookahead::is_recreated(const Action& action) const {
  if (recreated_.empty()) return false;
  const auto has = [&](const ObjectName& object, const Recreation& its) {
    const auto found = object.name.empty() ? recreated_.end() : recreated_.find(key_of(object));
    return found != recreated_.end() &&
           std::ranges::any_of(found->second, [&](const Recreation& one) { return one.is(its); });
  };
  return has(action.object, recreation_of(action)) || has(action.on, {});
}

const Analysis* Lookahead::recreated_by(const Action& dropped) const {
  const auto all = recreated_.find(key_of(dropped.object));
  if (all == recreated_.end()) return nullptr;
  const auto found =
      std::ranges::find_if(all->second, [its = recreation_of(dropped)](const Recreation& one) { return one.is(its); });
  return found != all->second.end() ? found->by : nullptr;
}

const Action* Lookahead::restored_by(const Action& action) const {
  const auto found = back_.find(&action);
  return found != back_.end() ? found->second : nullptr;
}

bool Lookahead::takes_place_of_dropped(const ObjectName& object) const {
  return !heirs_.empty() && !object.name.empty() && heirs_.contains(key_of(object));
}

bool Lookahead::grants(const ObjectName& relation) const {
  return granted_.contains(key_of(relation)) || granted_.contains(key_of({relation.kind, relation.schema, ""}));
}

bool Lookahead::grants_again(const Action& revoke, const Privileges& before) const {
  const auto transaction = revokes_.find(&revoke);
  if (transaction == revokes_.end()) return false;
  const std::vector<std::string>& roles = revoke.get<op::Revoke>().roles;
  return !roles.empty() && std::ranges::all_of(roles, [&](const std::string& role) {
    const Privileges::Set kept = net_privileges_.at(transaction->second).held(revoke.on, role);
    return std::ranges::all_of(before.taken_by(revoke, role),
                               [&](const std::string& privilege) { return Privileges::covers(kept, privilege); });
  });
}

bool Lookahead::keys(const ObjectName& relation) const { return keyed_.contains(key_of(relation)); }

bool Lookahead::secures(const ObjectName& table) const { return secured_.contains(key_of(table)); }

}  // namespace syzygy::migration
