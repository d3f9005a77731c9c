// handovers.h - adds to a Trace the names that pass from a table in use to another relation, and what stays behind.
//
// Call each function before the schema applies the action. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "migration/rules/drops/holders.h"
#include "migration/rules/drops/trace.h"

namespace syzygy::migration::drop_rule {

class Handovers {
 public:
  struct View {
    ObjectName name;
    Reading reading;
  };
  struct Dependents {
    std::map<std::string, View> views;                   // by key_of()
    std::map<HolderId, std::set<std::string>> policies;  // by table
  };

  Handovers(const Schema& schema, Trace& trace, Holders& holders, Dependents& dependents)
      : schema_(schema), trace_(trace), holders_(holders), dependents_(dependents) {}

  // The release is about to rename or drop the table. False if running code does not know it by its present name.
  bool give_up_name(HolderId table);
  // The table has just been created or renamed.
  void take_name(HolderId table);
  void add_view(const ObjectName& name, Reading reading);
  // Any action. It follows the policies, and the renames and drops of views.
  void follow_dependent(const Action& action);
  void end_release();

  // Adds what the views of the table read.
  void add_shown_by_views(HolderId table, Reading& shown) const;

 private:
  struct Vacancy {
    HolderId table = 0;
    Handover handover;
  };

  [[nodiscard]] std::vector<const View*> views_of(HolderId table) const;
  std::vector<std::string> dependents_of(HolderId table);

  const Schema& schema_;
  Trace& trace_;
  Holders& holders_;
  Dependents& dependents_;
  std::map<std::string, Vacancy> vacancies_;  // by key_of() the name
  std::set<HolderId> moved_;                  // the tables of vacancies_
};

}  // namespace syzygy::migration::drop_rule
