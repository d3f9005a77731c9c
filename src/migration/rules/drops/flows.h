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
  // Where Trace::triggers has each of the schema's triggers.
  struct TriggerIndex {
    std::map<KnownTriggers::Id, HolderId> tables;
    std::map<HolderId, std::map<KnownTriggers::Id, std::size_t>> periods;  // the latest of each
  };

  Flows(Dialect dialect, const KnownTriggers& known, Trace& trace, Holders& holders, Routines& routines,
        TriggerIndex& index)
      : dialect_(dialect), known_(known), trace_(trace), holders_(holders), routines_(routines), index_(index) {}

  // The writes that split's backfills stand for, from here on.
  void set_authors_fills(const std::vector<RowWrite>& fills);
  // The triggers that are still disabled end here.
  void end_run(const Site& site);

  // `write` is one of `code`, and `table` its target. Returns the column or table that it writes.
  HolderId add(const RowWrite& write, const RowWrites& code, HolderId table, const Site& site, bool of_split);
  void add(Flow flow);
  // Everything that the code reads, including what the triggers read that it creates.
  Reading read_by(const RowWrites& code, const Analysis& analysis, std::size_t order);

  // `since` is as in Trigger.
  void create_trigger(KnownTriggers::Id id, const CodeDefinition& definition, const Site& site, std::size_t since,
                      bool of_split);
  // For an entry of KnownTriggers::changes(). False if the trigger is new.
  bool change_trigger(KnownTriggers::Id id, const Site& site);
  void skip_triggers(bool skips) { skips_triggers_ = skips; }

 private:
  Flow flow_of(const RowWrite& write, const NamesRead& shared, std::optional<HolderId> own, HolderId table,
               const Site& site);
  void note_condition(const std::set<std::string>& condition, const NamesRead& value, Flow& flow);
  RowWrites code_of(const CodeDefinition& trigger, bool of_split);
  std::vector<Flow> flows_of(const CodeDefinition& trigger, HolderId table, const Site& site, bool of_split);
  [[nodiscard]] CodeDefinition with_current_function(KnownTriggers::Id id, CodeDefinition definition) const;
  Trigger& period_of(KnownTriggers::Id id);
  void start(KnownTriggers::Id id, Trigger trigger);
  void fill_through_triggers(HolderId table, const Site& site);
  void fire(const RowWrite& write, const Flow& cause);

  Dialect dialect_;
  const KnownTriggers& known_;
  Trace& trace_;
  Holders& holders_;
  Routines& routines_;
  TriggerIndex& index_;
  std::set<KnownTriggers::Id> changed_;                 // by this run
  std::multimap<std::string, RowWrite> authors_fills_;  // by column
  bool skips_triggers_ = false;
};

}  // namespace syzygy::migration::drop_rule
