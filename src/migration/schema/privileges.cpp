#include "migration/schema/privileges.h"

#include <algorithm>
#include <utility>

#include "migration/schema/names.h"

namespace syzygy::migration {
namespace {

// ALL TABLES does not include sequences, although they share a namespace.
std::string key_of_all_like(const ObjectName& object) {
  return (object.kind == ObjectKind::kSequence ? "S" : "") + key_of({object.kind, object.schema, ""});
}

std::string record_key(const ObjectName& object) {
  return object.name.empty() ? key_of_all_like(object) : key_of(object);
}

std::string on_whole_object(const std::string& privilege) { return privilege.substr(0, privilege.find('(')); }

Privileges::Set all_privileges_on(ObjectKind kind) {
  switch (kind) {
    case ObjectKind::kTable:
      return {"select", "insert", "update", "delete", "truncate", "references", "trigger"};
    case ObjectKind::kSequence:
      return {"usage", "select", "update"};
    case ObjectKind::kSchema:
      return {"usage", "create"};
    case ObjectKind::kDatabase:
      return {"create", "connect", "temporary"};
    default:
      return {"usage"};
  }
}

bool names_all(const op::Rights& rights) { return rights.privileges.empty() && rights.on_columns.empty(); }

Privileges::Set privileges_named_by(const op::Rights& rights, ObjectKind kind) {
  if (kind == ObjectKind::kFunction) return {"execute" + rights.signature};
  if (names_all(rights)) return all_privileges_on(kind);
  // A privilege is listed even if it is limited to columns.
  std::multiset<std::string> whole(rights.privileges.begin(), rights.privileges.end());
  Privileges::Set named;
  for (const op::ColumnPrivilege& part : rights.on_columns) {
    if (const auto listed = whole.find(part.privilege); listed != whole.end()) whole.erase(listed);
    for (const char* privilege : {"select", "insert", "update", "references"}) {
      if (!part.privilege.empty() && part.privilege != privilege) continue;
      for (const std::string& column : part.columns) named.insert(std::string(privilege) + "(" + column + ")");
    }
  }
  named.insert(whole.begin(), whole.end());
  return named;
}

}  // namespace

bool is_revoke(const Action& action) {
  const auto* const revoke = action.as<op::Revoke>();
  return revoke != nullptr && !revoke->only_grant_option;
}

void Privileges::apply(const Action& action) {
  const auto* const rights = action.as<op::Rights>();
  if (rights == nullptr || rights->roles.empty()) return;
  if (action.is<op::DefaultPrivileges>()) {
    for (const std::string& role : rights->roles)
      defaults_[role].merge(privileges_named_by(*rights, ObjectKind::kTable));
    return;
  }
  const bool grants = action.is<op::Permit>();
  if (!grants && !is_revoke(action)) return;
  const Set named = privileges_named_by(*rights, action.on.kind);
  ++clock_;
  for (const std::string& role : rights->roles) {
    Changes& changes = records_[record_key(action.on)].roles[role];
    for (const std::string& privilege : named) changes[privilege] = {clock_, grants};
    if (grants) in_schema_[key_of_all_like(action.on) + role].insert(named.begin(), named.end());
  }
}

void Privileges::create(const ObjectName& object) { records_.insert_or_assign(key_of(object), Record{++clock_, {}}); }

void Privileges::rename(const ObjectName& from, const ObjectName& to) {
  auto moved = records_.extract(key_of(from));
  records_.insert_or_assign(key_of(to), moved ? std::move(moved.mapped()) : Record{});
}

const Privileges::Record& Privileges::record(const std::string& key) const {
  static const Record kNone{};
  const auto found = records_.find(key);
  return found != nullptr ? found->second : kNone;
}

bool Privileges::knows(const ObjectName& object) const { return records_.contains(record_key(object)); }

std::set<std::string> Privileges::roles_of(const ObjectName& object) const {
  std::set<std::string> roles;
  for (const std::string& key : {record_key(object), key_of_all_like(object)}) {
    for (const auto& entry : record(key).roles) roles.insert(entry.first);
  }
  return roles;
}

Privileges::Set Privileges::held(const ObjectName& object, const std::string& role) const {
  const Record& own = record(record_key(object));
  Changes last;
  for (const Record* one : {&own, &record(key_of_all_like(object))}) {
    const auto changes = one->roles.find(role);
    if (changes == one->roles.end()) continue;
    for (const auto& [privilege, change] : changes->second) {
      if (change.at > own.created && change.at > last[privilege].at) last[privilege] = change;
    }
  }
  Set granted;
  for (const auto& [privilege, change] : last) {
    // A REVOKE on the table also revokes the privilege on each column.
    const auto whole = last.find(on_whole_object(privilege));
    const bool revoked = whole != last.end() && !whole->second.granted && whole->second.at > change.at;
    if (change.granted && !revoked) granted.insert(privilege);
  }
  return granted;
}

Privileges::Set Privileges::by_default(const std::string& role) const {
  const auto found = defaults_.find(role);
  return found != defaults_.end() ? found->second : Set{};
}

Privileges::Set Privileges::taken_by(const Action& revoke, const std::string& role) const {
  const auto& rights = revoke.get<op::Rights>();
  Set known;
  if (names_all(rights) && revoke.on.kind != ObjectKind::kFunction) {
    known = held(revoke.on, role);
    const auto anywhere = in_schema_.find(key_of_all_like(revoke.on) + role);
    if (revoke.on.name.empty() && anywhere != in_schema_.end()) known = anywhere->second;
    if (!known.empty() && revoke.on.kind == ObjectKind::kTable) known.merge(by_default(role));
  }
  return known.empty() ? privileges_named_by(rights, revoke.on.kind) : known;
}

bool Privileges::covers(const Set& set, const std::string& privilege) {
  return set.contains(privilege) || set.contains(on_whole_object(privilege));
}

}  // namespace syzygy::migration
