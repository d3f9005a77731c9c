// record_ahead.h - lists deferred steps in another tool's history table before they are applied. Pure.
//
// An application that runs its tool at start-up then finds nothing pending, and cannot apply a post-deploy step past
// the release gate. Syzygy's history remains the truth. An audit entry tells such a row from one that the tool wrote;
// its `what` is a stored format, so never change it.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "db/driver.h"
#include "history/foreign.h"
#include "history/records.h"
#include "migration/source/order.h"

namespace syzygy::history {

inline constexpr std::string_view kRecordedAhead = "record-ahead";
inline constexpr std::string_view kRecordRemoved = "record-removed";
inline constexpr std::string_view kRecordRewritten = "record-rewritten";
// Written when a kept table is created or first adopted. Without migrates_at_startup, 0.8.0 takes a row that is
// recorded ahead for one that the tool has applied, so a history that it may still use gets such rows only with that
// setting.
inline constexpr std::string_view kRecordsAheadByDefault = "records-ahead";

// For Snapshot::recorded_ahead.
std::vector<StepId> recorded_ahead_in(const std::vector<AuditEntry>& audit);

// A snapshot, indexed by step.
class StepStates {
 public:
  explicit StepStates(const Snapshot& snapshot);

  [[nodiscard]] bool is_applied(const StepId& id) const { return applied_.contains(id); }
  [[nodiscard]] bool is_recorded_ahead(const StepId& id) const { return ahead_.contains(id); }  // or was
  [[nodiscard]] bool is_running(const StepId& id) const { return running_.contains(id); }       // or was interrupted
  // The step has just been applied or reverted.
  void note(const Step& step);

 private:
  std::set<StepId, migration::IdOrder> applied_;
  std::set<StepId, migration::IdOrder> ahead_;
  std::set<StepId, migration::IdOrder> running_;
};

// Which steps the tool's table is to list. It lists those up to the last applied one, but never a pending tool step.
// Unless its tool can fill that gap later, the list ends there.
struct ListingGoal {
  std::size_t count = 0;  // the directory's first steps, except that it ends before a pending tool step
  bool reverts = false;   // instead of adding those, remove the later ones
  // Those of them that a plan has deferred. A kept table gets no others, because a baseline replaces some steps.
  std::vector<StepId> deferred = {};
  bool begins = false;  // the last of them is about to run, and so passes a pending tool step as an applied one does
  // The migrations whose rows in a kept table are to have the directory's checksum, which a correction may have
  // changed.
  std::vector<StepId> unfinished = {};
};

struct ListingChange {
  std::string table = {};  // for messages
  std::vector<db::Query> queries = {};
  std::vector<StepId> recorded = {};   // ahead
  std::vector<StepId> removed = {};    // of those that were recorded ahead
  std::vector<StepId> rewritten = {};  // with another checksum
  std::vector<StepId> exposed =
      {};  // deferred, but not recorded, because neither the project nor its history asks for it

  [[nodiscard]] bool empty() const { return queries.empty() && recorded.empty() && removed.empty(); }
};

ListingChange plan_listing(const CapturedTable& table, const StepStates& states,
                           const std::vector<KnownStep>& directory, const ListingGoal& goal);
// The same for the kept table of a tool that runs SQL files.
ListingChange plan_listing(const db::SqlSyntax& db, const KeptTable& kept, const Snapshot& snapshot,
                           const std::vector<KnownStep>& directory, const ListingGoal& goal, const std::string& who);

// The steps that a kept table should list: the applied ones, and those that are recorded ahead.
std::vector<StepId> listed_steps(const Snapshot& snapshot);

// What another tool has done to the captured or kept table by itself.
struct ToolDrift {
  std::string tool;  // "The migration tool" for a captured table
  std::string table;
  Drift drift;
};
// nullopt: nothing.
std::optional<ToolDrift> tool_drift(const Snapshot& snapshot, const std::vector<KnownStep>& directory);

}  // namespace syzygy::history
