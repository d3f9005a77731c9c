// lookahead.h - scans a whole migration before its statements are classified.
//
// A statement alone can mislead: a dropped object may be recreated three lines later, and a change that the same
// transaction undoes is never visible. Pure; refers to the analyses that it was built from.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "migration/schema/privileges.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

class Lookahead {
 public:
  // REQUIRES: names are qualified (qualify()), and `migration` outlives this object.
  Lookahead(const std::vector<Analysis>& migration, bool no_transaction);

  // Whether the migration creates and then drops the object, like a temporary table. This includes a helper routine
  // that is created with OR REPLACE to make the file rerunnable.
  [[nodiscard]] bool passes(const ObjectName& object) const;
  // Whether a dropped trigger, or trigger function, is recreated later. Older servers need this in place of CREATE OR
  // REPLACE TRIGGER.
  [[nodiscard]] bool is_replaced(const Action& dropped) const;
  // Whether the action's object, or its table, is dropped or renamed and then recreated under the same name (and
  // signature). Triggers are excluded.
  [[nodiscard]] bool is_recreated(const Action& action) const;
  // The statement that recreates what this action drops; nullptr if there is none.
  [[nodiscard]] const Analysis* recreated_by(const Action& dropped) const;
  // The action in the same transaction that restores what this one removes: a default, constraint, type or view. For
  // temporarily disabled triggers and row security, it also maps the other way. Nullptr if there is none.
  [[nodiscard]] const Action* restored_by(const Action& action) const;
  // Whether the object is a copy of a table that the migration drops afterwards, which amounts to a move or rename, or
  // is the schema created for that copy.
  [[nodiscard]] bool takes_place_of_dropped(const ObjectName& object) const;
  // Whether the migration enables row-level security on the table.
  [[nodiscard]] bool secures(const ObjectName& table) const;
  // Whether the migration grants privileges on the relation or its whole schema, or creates a unique index on it.
  [[nodiscard]] bool grants(const ObjectName& relation) const;
  [[nodiscard]] bool keys(const ObjectName& relation) const;
  // Whether the action is a REVOKE whose transaction ends with everything granted again that it takes from `before`.
  [[nodiscard]] bool grants_again(const Action& revoke, const Privileges& before) const;

 private:
  struct Moment {
    const Action* action = nullptr;
    const Analysis* statement = nullptr;
    std::size_t transaction = 0;
  };
  struct Recreation {
    std::string on;    // the table of an index or policy, if the statement names it
    std::string type;  // a routine's signature
    const Analysis* by = nullptr;

    [[nodiscard]] bool is(const Recreation& other) const;
  };

  static std::vector<Moment> moments_of(const std::vector<Analysis>& migration, bool no_transaction);
  static Recreation recreation_of(const Action& action);
  void find_recreated(const std::vector<Moment>& moments);
  void find_passing(const std::vector<Moment>& moments);
  void find_restored(const std::vector<Moment>& moments, bool things_go);
  void find_heirs(const std::vector<Analysis>& migration);

  std::set<std::string> passing_;                             // by key_of()
  std::set<std::string> replaced_;                            // triggers, their functions
  std::map<std::string, std::vector<Recreation>> recreated_;  // by key_of()
  std::unordered_map<const Action*, const Action*> back_;
  std::map<std::size_t, Privileges> net_privileges_;        // by transaction
  std::unordered_map<const Action*, std::size_t> revokes_;  // their transactions
  std::set<std::string> secured_;                           // tables, by key_of()
  std::set<std::string> granted_;                           // the same
  std::set<std::string> keyed_;                             // the same
  std::set<std::string> heirs_;                             // tables and schemas, by key_of()
};

}  // namespace syzygy::migration
