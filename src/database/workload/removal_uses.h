// removal_uses.h - decides whether a statement uses a removed name, directly or through views, routines and triggers.
//
// Pure. Objects are identified by name alone (mentions.h), so objects that share a name count as one.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "workload/mentions.h"
#include "workload/removals.h"

namespace syzygy::workload {

// The names through which statements depend on one removal.
class RemovalUses {
 public:
  RemovalUses(Removal removal, const Redefinitions& redefined, const migration::DependencyGraph& catalog);

  [[nodiscard]] const Removal& removal() const { return removal_; }

  // Nullopt if the statement does not use it. Otherwise the intermediary that it names ("view recent"), or "" if none.
  [[nodiscard]] std::optional<std::string> used_by(const migration::graph::Uses& statement) const;

  // Whether the statement names a table or column that does not exist, and that may have been renamed to the removed
  // one. pg_stat_statements keeps the first text that it saw, and counts later calls under it. `temporary` are the
  // tables that the application creates itself.
  [[nodiscard]] bool may_be_renamed_in(const Mentions& statement, const migration::DependencyGraph& catalog,
                                       const std::set<std::string>& temporary) const;

 private:
  using Routes = std::map<std::string, std::string>;  // for each name, what used_by() returns

  void add_members(const migration::DependencyGraph& catalog);
  // One pass over the definitions. False if it found nothing new.
  bool add_definitions(const Redefinitions& redefined, const migration::DependencyGraph& catalog);
  void add_derived(const std::string& object, const migration::graph::Definition& part);
  [[nodiscard]] bool breaks_bound(const migration::graph::Uses& bound) const;
  [[nodiscard]] bool names_lost_column(const std::string& table, const migration::graph::Uses& body) const;

  Removal removal_;
  Routes relations_;  // any use of them counts
  Routes routines_;
  Routes with_column_;                              // relations that have the removed column
  std::map<std::string, Mentions::Names> derived_;  // of each relation, the columns that it drops or changes
  Routes triggered_;                                // tables of which any write counts
  std::set<std::string> failing_;                   // the views and routines that use the removed name
};

}  // namespace syzygy::workload
