// dependents.h - decides whether a statement uses a removed name, directly or through views, routines and triggers.
//
// Pure. Objects are identified by name alone (mentions.h), so objects that share a name count as one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "workload/mentions.h"
#include "workload/removals.h"

namespace syzygy::workload {

// What the database says about the objects of its users.
struct ObjectCatalog {
  struct Routine {
    Mentions bound;  // resolved when it was created, so it follows a rename
    Mentions body;   // resolved at each call
    bool overloaded = false;
  };
  struct Trigger {
    std::string name;
    std::string table;
    std::string routine;
  };
  // An object in a schema or extension, or a table that inherits from another.
  struct Member {
    NameKind container_kind = NameKind::kSchema;
    std::string container;
    NameKind kind = NameKind::kRelation;
    std::string name;
  };
  // A column, domain or range that PostgreSQL drops together with its source.
  struct Derived {
    enum class Link : std::uint8_t {
      kType,       // the source is its type, whose attributes it contains
      kCascade,    // the source is its collation, or is used to generate it
      kAutomatic,  // likewise, but the drop needs no CASCADE (PostgreSQL 14)
    };
    std::string relation;  // or type
    std::string column;    // empty: the type itself
    Link link = Link::kCascade;
    Mentions source;
  };

  std::map<std::string, std::set<std::string>> columns;  // of each relation; not listed for partitions
  std::map<std::string, Mentions> views;                 // they follow a rename
  std::map<std::string, Routine> routines;
  std::vector<Trigger> triggers;
  std::vector<Member> members;
  std::vector<Derived> derived;
};

// The names through which statements depend on one removal.
class Dependents {
 public:
  Dependents(Removal removal, const Redefinitions& redefined, const ObjectCatalog& catalog);

  [[nodiscard]] const Removal& removal() const { return removal_; }

  // Nullopt if the statement does not use it. Otherwise the intermediary that it names ("view recent"), or "" if none.
  [[nodiscard]] std::optional<std::string> used_by(const Mentions& statement) const;

  // Whether the statement names a table or column that does not exist, and that may have been renamed to the removed
  // one. pg_stat_statements keeps the first text that it saw, and counts later calls under it. `temporary` are the
  // tables that the application creates itself.
  [[nodiscard]] bool may_be_renamed_in(const Mentions& statement, const ObjectCatalog& catalog,
                                       const std::set<std::string>& temporary) const;

 private:
  using Routes = std::map<std::string, std::string>;  // for each name, what used_by() returns

  void add_members(const ObjectCatalog& catalog);
  void add_derived(const ObjectCatalog& catalog);
  // One pass over the definitions. False if it found nothing new.
  bool add_definitions(const Redefinitions& redefined, const ObjectCatalog& catalog);
  [[nodiscard]] bool breaks_bound(const Mentions& definition) const;

  Removal removal_;
  Routes relations_;  // any use of them counts
  Routes routines_;
  Routes with_column_;                              // relations that have the removed column
  std::map<std::string, Mentions::Names> derived_;  // of each relation, the columns that it drops or changes
  Routes triggered_;                                // tables of which any write counts
  std::set<std::string> failing_;                   // the views and routines that use the removed name
};

}  // namespace syzygy::workload
