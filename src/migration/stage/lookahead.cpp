#include "migration/stage/lookahead.h"

#include <algorithm>

#include "migration/schema/names.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

bool makes(const Action& action) { return action.kind == ActionKind::kCreate || action.kind == ActionKind::kReplace; }
bool renames(const Action& action) { return action.kind == ActionKind::kRename && action.part.empty(); }

std::string trigger_key(const Action& action) { return key_of(action.on) + '\n' + action.object.name; }

ObjectName renamed(const Action& action) { return {action.object.kind, action.object.schema, action.new_name}; }

// What an action removes from an object or restores to it. `what` is empty if no other action can undo it.
struct Exchange {
  std::string what;
  bool gives = false;
  bool both = false;  // the restoring action has no other effect
};

Exchange exchange_of(const Action& action) {
  const auto part = [&](char kind, const std::string& name) { return kind + key_of(action.object) + '\n' + name; };
  switch (action.kind) {
    case ActionKind::kDropDefault:
      return {part('d', action.part), false, false};
    case ActionKind::kSetDefault:
      return action.detail == ActionDetail::kSetExpression ? Exchange{} : Exchange{part('d', action.part), true, false};
    case ActionKind::kDropConstraint:
      return {part('c', action.part), false, false};
    case ActionKind::kAddConstraint:
      return {part('c', action.part.empty() ? servers_name(action) : action.part), true, false};
    case ActionKind::kOpaque:  // triggers that are turned off and on
      if (action.object.kind != ObjectKind::kTable || action.new_name.empty()) return {};
      return {part('t', action.part), action.new_name == "ENABLE", true};
    case ActionKind::kGrant:
    case ActionKind::kRestrict:  // row security
      if (action.object.kind != ObjectKind::kTable || action.new_name.empty()) return {};
      return {part('r', action.new_name), action.kind == ActionKind::kRestrict, true};
    case ActionKind::kDrop:
      return action.on.name.empty() ? Exchange{'o' + key_of(action.object), false, false} : Exchange{};
    case ActionKind::kCreate:
    case ActionKind::kReplace:
      return {'o' + key_of(action.object), true, false};
    case ActionKind::kRename:
      return action.part.empty() ? Exchange{'o' + key_of(action.object), false, false} : Exchange{};
    default:
      return {};
  }
}

bool same_or_unsaid(const std::string& a, const std::string& b) { return a == b || a.empty() || b.empty(); }

}  // namespace

Lookahead::Lookahead(const std::vector<Analysis>& migration, bool no_transaction) {
  const std::vector<Moment> moments = moments_of(migration, no_transaction);
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    if (action.kind == ActionKind::kRestrict && action.detail == ActionDetail::kEnableRowSecurity)
      secured_.insert(key_of(action.object));
    if (action.kind == ActionKind::kGrant) granted_.insert(key_of(action.on));
    if (action.kind == ActionKind::kGrant || is_revoke(action)) {
      Privileges& net = net_privileges_[moment.transaction];
      net.apply(action);
      if (is_revoke(action)) revokes_.emplace(&action, moment.transaction);
    }
    if (makes(action) && action.constraint == ConstraintKind::kUnique) keyed_.insert(key_of(action.on));
  }
  // If nothing is dropped or renamed, nothing can be recreated.
  const bool things_go = std::ranges::any_of(moments, [](const Moment& moment) {
    return moment.action->kind == ActionKind::kDrop || renames(*moment.action);
  });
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
          action.object.kind == ObjectKind::kFunction ? action.type : std::string()};
}

void Lookahead::find_recreated(const std::vector<Moment>& moments) {
  std::set<std::string> dropped_triggers;
  std::set<std::string> made;                           // so far
  std::map<std::string, std::vector<Recreation>> gone;  // preexisting objects dropped so far
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    if (action.object.kind == ObjectKind::kTrigger && action.constraint == ConstraintKind::kNone) {
      if (action.kind == ActionKind::kDrop) dropped_triggers.insert(trigger_key(action));
      if (makes(action) && dropped_triggers.contains(trigger_key(action))) replaced_.insert(trigger_key(action));
      continue;
    }
    if (action.object.name.empty() || action.temporary) continue;
    const bool goes = renames(action) || action.kind == ActionKind::kDrop;
    if (!goes && !makes(action)) continue;
    const std::string key = key_of(action.object);
    const Recreation its = recreation_of(action);
    const auto was = gone.find(key);
    if (goes && !made.contains(key)) gone[key].push_back(its);
    // A type is renamed to the name of a removed one, which is how Prisma changes an enum.
    if (renames(action) && action.object.kind == ObjectKind::kType && gone.contains(key_of(renamed(action)))) {
      recreated_[key_of(renamed(action))].push_back({});
    }
    if (!makes(action)) continue;
    if (was != gone.end() && std::ranges::any_of(was->second, [&](const Recreation& one) { return one.is(its); })) {
      // Only triggers call it, so it is replaced like a trigger.
      if (action.detail == ActionDetail::kTriggerFunction) {
        replaced_.insert(key);
      } else {
        recreated_[key].push_back({its.on, its.type, moment.statement});
      }
    }
    made.insert(key);
  }
}

void Lookahead::find_passing(const std::vector<Moment>& moments) {
  struct Life {
    const Action* created = nullptr;
    bool dropped = false;
    bool simple = true;  // created once, then dropped once, never moved
  };
  std::map<std::string, Life> lives;
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    const bool moves = renames(action) || action.kind == ActionKind::kSetSchema;
    if (!moves && !makes(action) && action.kind != ActionKind::kDrop) continue;
    if (!action.on.name.empty() || action.object.name.empty()) continue;  // a part of a table that is in use
    Life& life = lives[key_of(action.object)];
    const bool helper = action.kind == ActionKind::kReplace && action.object.kind == ObjectKind::kFunction &&
                        !life.dropped && (life.created == nullptr || life.created->type == action.type);
    if (helper) {
      life.created = &action;
    } else if (moves || action.kind == ActionKind::kReplace) {
      life.simple = false;
      if (renames(action)) lives[key_of(renamed(action))].simple = false;
    } else if (action.kind == ActionKind::kCreate) {
      life.simple = life.simple && life.created == nullptr && !life.dropped && !action.if_exists;
      life.created = &action;
    } else {
      life.simple = life.simple && life.created != nullptr && !life.dropped &&
                    (action.type.empty() || life.created->type == action.type);
      life.dropped = true;
    }
  }
  for (const auto& [key, life] : lives) {
    if (life.simple && life.dropped) passing_.insert(key);
  }
  if (passing_.empty()) return;
  std::set<std::string> alive;
  for (const Moment& moment : moments) {
    const Action& action = *moment.action;
    const std::string key = key_of(action.on.name.empty() ? action.object : action.on);
    if (!passing_.contains(key)) continue;
    if (makes(action) && action.on.name.empty()) {
      alive.insert(key);
    } else if (!alive.contains(key)) {
      passing_.erase(key);  // another object has that name at other times
    } else if (action.kind == ActionKind::kDrop && action.on.name.empty()) {
      alive.erase(key);
    }
  }
}

void Lookahead::find_restored(const std::vector<Moment>& moments, bool things_go) {
  std::map<std::string, Moment> later;
  for (std::size_t i = moments.size(); i-- > 0;) {
    const Moment& moment = moments[i];
    const Action& action = *moment.action;
    if (!things_go && makes(action)) continue;
    if (action.kind == ActionKind::kSetNotNull) {  // filled by a later default
      const auto fills = later.find('d' + key_of(action.object) + '\n' + action.part);
      if (fills != later.end() && fills->second.transaction == moment.transaction) {
        back_.emplace(&action, fills->second.action);
      }
      continue;
    }
    if (renames(action)) later.insert_or_assign('o' + key_of(renamed(action)), moment);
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
      if (action.kind == ActionKind::kDrop && !passes(object)) dropped.insert(key_of(object));
      const bool takes = action.kind == ActionKind::kInsert
                             ? action.reads_rows
                             : action.kind == ActionKind::kCreate &&
                                   (action.detail == ActionDetail::kAsQuery || action.detail == ActionDetail::kLike);
      const bool of_dropped =
          takes && !dropped.empty() && std::ranges::any_of(migration[i].names, [&](const ObjectName& name) {
            return !same_object(name, object) && dropped.contains(key_of(name));
          });
      if (of_dropped) filled.insert(key_of(object));
      if (renames(action)) moved.insert(key_of(object));
      const bool heir = filled.contains(key_of(object)) && !moved.contains(key_of(object));
      if (action.kind != ActionKind::kCreate || !heir) continue;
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
  if (transaction == revokes_.end() || revoke.roles.empty()) return false;
  return std::ranges::all_of(revoke.roles, [&](const std::string& role) {
    const Privileges::Set kept = net_privileges_.at(transaction->second).held(revoke.on, role);
    return std::ranges::all_of(before.taken_by(revoke, role),
                               [&](const std::string& privilege) { return Privileges::covers(kept, privilege); });
  });
}

bool Lookahead::keys(const ObjectName& relation) const { return keyed_.contains(key_of(relation)); }

bool Lookahead::secures(const ObjectName& table) const { return secured_.contains(key_of(table)); }

}  // namespace syzygy::migration
