// privileges.h - the privileges that a sequence of GRANT and REVOKE statements leaves to each role.
//
// A privilege is spelled "select", or with its column or signature: "select(email)", "execute(int4)". The role "" is
// PUBLIC. Ownership, role membership and grant options are not modelled. ON ALL TABLES IN SCHEMA is stored once, so no
// operation grows with the number of objects. A value type; not thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include "migration/schema/shared_map.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

class Privileges {
 public:
  using Set = std::set<std::string>;

  // Records a GRANT, REVOKE or ALTER DEFAULT PRIVILEGES, and ignores other actions.
  void apply(const Action& action);
  // A new object starts without privileges. Those of a dropped object are kept until then.
  void create(const ObjectName& object);
  void rename(const ObjectName& from, const ObjectName& to);

  // Whether an object of that name was created or named in a statement.
  [[nodiscard]] bool knows(const ObjectName& object) const;
  // The roles that were granted or denied anything on the object. An object without a name means all of its schema.
  [[nodiscard]] std::set<std::string> roles_of(const ObjectName& object) const;
  [[nodiscard]] Set held(const ObjectName& object, const std::string& role) const;
  // What a new table or view may receive from ALTER DEFAULT PRIVILEGES, in any schema.
  [[nodiscard]] Set by_default(const std::string& role) const;

  // What the role loses by `revoke`. For REVOKE ALL, that is what it is known to hold, if anything is known.
  [[nodiscard]] Set taken_by(const Action& revoke, const std::string& role) const;

  // Whether the set has the privilege itself, or the one on the whole table or on all signatures.
  static bool covers(const Set& set, const std::string& privilege);
  void share() { records_.share(); }  // see Schema

 private:
  struct Change {
    std::size_t at = 0;
    bool granted = false;
  };
  using Changes = std::map<std::string, Change>;  // the last one, by privilege
  struct Record {
    std::size_t created = 0;
    std::map<std::string, Changes> roles;
  };

  [[nodiscard]] const Record& record(const std::string& key) const;  // empty if there is none

  SharedMap<Record> records_;                       // of objects, and of all objects of a kind in a schema
  std::unordered_map<std::string, Set> in_schema_;  // everything ever granted there, by kind, schema and role
  std::map<std::string, Set> defaults_;             // by role
  std::size_t clock_ = 0;
};

// Whether the action is a REVOKE of privileges or of a role.
bool is_revoke(const Action& action);

}  // namespace syzygy::migration
