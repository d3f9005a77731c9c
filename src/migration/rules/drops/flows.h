// flows.h - adds the flows and the triggers to a Trace, for the writes of statements and of what they fire. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "migration/rules/drops/holders.h"
#include "migration/rules/drops/routines.h"
#include "migration/rules/drops/trace.h"

namespace syzygy::migration::drop_rule {

class Flows {
 public:
  Flows(Dialect dialect, Trace& trace, Holders& holders, Routines& routines)
      : dialect_(dialect), trace_(trace), holders_(holders), routines_(routines) {}

  // Before a migration, or its first step. `fills` are its author's writes, if it has steps.
  void begin_migration(const std::vector<RowWrite>& fills);
  // The triggers that are still disabled end here.
  void end_run(const Site& site);

  // `write` is one of `code`, and `table` its target. Returns the column or table that it writes.
  HolderId add(const RowWrite& write, const RowWrites& code, HolderId table, const Site& site, bool of_split);
  void add(Flow flow);
  // Everything that the code reads, including what the triggers read that it creates.
  Reading read_by(const RowWrites& code, const Analysis& analysis, std::size_t order);

  // `since` is as in Trigger.
  void create_trigger(const Action& created, const CodeDefinition& definition, const Site& site, std::size_t since,
                      bool of_split);
  // A DROP, rename, ENABLE or DISABLE.
  void change_trigger(const Action& action, const Site& site);
  // The triggers that call it end, or continue with its new code.
  void change_function(const Action& action, const Site& site);
  void skip_triggers(bool skips) { skips_triggers_ = skips; }

 private:
  struct Live {
    std::size_t index = 0;  // in Trace::triggers
    bool of_split = false;
    bool is_disabled = false;
  };
  using LiveTriggers = std::map<std::string, Live>;  // by name

  Flow flow_of(const RowWrite& write, const NamesRead& shared, std::optional<HolderId> own, HolderId table,
               const Site& site);
  void note_condition(const std::set<std::string>& condition, const NamesRead& value, Flow& flow);
  RowWrites code_of(const CodeDefinition& trigger, bool of_split);
  std::vector<Flow> flows_of(const CodeDefinition& trigger, HolderId table, const Site& site, bool of_split);
  void start(HolderId table, const std::string& name, Trigger trigger, bool of_split);
  void end(HolderId table, const std::string& name, const Site& site);
  void fill_through_triggers(HolderId table, const Site& site);
  void fire(const RowWrite& write, const Flow& cause);

  Dialect dialect_;
  Trace& trace_;
  Holders& holders_;
  Routines& routines_;
  std::map<HolderId, LiveTriggers> live_;
  std::map<std::string, std::set<std::pair<HolderId, std::string>>> callers_;  // of each function; may be outdated
  std::set<HolderId> toggled_;                          // the tables on which this run has disabled a trigger
  std::multimap<std::string, RowWrite> authors_fills_;  // by column
  bool skips_triggers_ = false;
};

}  // namespace syzygy::migration::drop_rule
