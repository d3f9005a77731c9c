#include "history/record_ahead.h"

#include <algorithm>
#include <utility>

#include "history/captured_table.h"
#include "migration/source/orm_facts.h"
#include "migration/source/step_identity.h"

namespace syzygy::history {
namespace {

// The steps before `add_until` are to be listed, except pending tool steps. Those from `remove_from` on are not.
struct ListingBounds {
  std::size_t add_until = 0;
  std::size_t remove_from = 0;
};

bool is_pending_tool_step(const KnownStep& step, const StepStates& states) {
  return step.captured.tool_reason && !states.is_applied(step.id);
}

ListingBounds bounds_of(const StepStates& states, const std::vector<KnownStep>& directory, const ListingGoal& goal) {
  std::size_t applied = directory.size();
  while (applied > 0 && !states.is_applied(directory[applied - 1].id)) --applied;
  const std::size_t count = std::min(std::max(applied, goal.count), directory.size());
  ListingBounds bounds{goal.reverts ? applied : count, goal.reverts ? count : directory.size()};
  // Only a step that runs may open a gap, because only its plan has shown that the configured command can fill one.
  const std::size_t passed = goal.begins ? count : applied;
  for (std::size_t i = 0; i < bounds.add_until; ++i) {
    if (!is_pending_tool_step(directory[i], states)) continue;
    const bool leaves_gap = migration::may_be_recorded_late(directory[i].captured);
    bounds.add_until = leaves_gap ? std::min(bounds.add_until, std::max(i, passed)) : i;
  }
  return bounds;
}

}  // namespace

std::vector<StepId> recorded_ahead_in(const std::vector<AuditEntry>& audit) {
  std::set<StepId, migration::IdOrder> steps;
  for (const AuditEntry& entry : audit) {
    if (entry.what == kRecordedAhead) steps.insert(entry.step);
    if (entry.what == kRecordRemoved) steps.erase(entry.step);
  }
  return {steps.begin(), steps.end()};
}

StepStates::StepStates(const Snapshot& snapshot)
    : ahead_(snapshot.recorded_ahead.begin(), snapshot.recorded_ahead.end()) {
  for (const AppliedRow& row : snapshot.applied) applied_.insert(row.step.id);
  for (const BegunStep& mark : snapshot.begun) {
    if (mark.ended.empty()) running_.insert(mark.id);
  }
}

void StepStates::note(const Step& step) {
  if (step.direction == Direction::kUp) {
    applied_.insert(step.id);
  } else {
    std::erase_if(applied_, [&](const StepId& id) { return migration::belongs_to(id, step.id); });
  }
}

ListingChange plan_listing(const CapturedTable& table, const StepStates& states,
                           const std::vector<KnownStep>& directory, const ListingGoal& goal) {
  const Listed listed(table, directory);
  const ListingBounds bounds = bounds_of(states, directory, goal);
  ListingChange change{to_string(table.table)};
  std::vector<const KnownStep*> added;
  std::vector<const KnownStep*> removed;
  for (std::size_t i = 0; i < directory.size(); ++i) {
    const KnownStep& step = directory[i];
    if (step.captured.records.empty()) continue;
    const bool is_ahead = states.is_recorded_ahead(step.id);
    const bool is_gap = is_pending_tool_step(step, states);
    // A revert of one stage can take back a tool step, and leave later migrations applied.
    const bool reopens_gap = is_gap && goal.reverts && migration::may_be_recorded_late(step.captured);
    if (reopens_gap && states.is_running(step.id)) continue;  // only its row shows whether the program has run
    if (i >= bounds.remove_from || reopens_gap) {
      if (!listed.has(step)) continue;
      removed.push_back(&step);
      if (is_ahead) change.removed.push_back(step.id);
    } else if (i < bounds.add_until && !is_gap) {
      const bool is_applied = states.is_applied(step.id);
      if (!listed.has(step) && !listed.may_be_newer()) added.push_back(&step);
      if (!is_applied && !is_ahead) change.recorded.push_back(step.id);
    }
  }
  change.queries = queries_to_list(table, directory, added, removed);
  return change;
}

ListingChange plan_listing(const db::SqlSyntax& db, const KeptTable& kept, const Snapshot& snapshot,
                           const std::vector<KnownStep>& directory, const ListingGoal& goal, const std::string& who) {
  const StepStates states(snapshot);
  const ListingBounds bounds = bounds_of(states, directory, goal);
  std::vector<StepId> listed = listed_steps(snapshot);
  ListingChange change{kept.table};
  const auto write = [&](const KnownStep& step, Direction direction) {
    const Step listing{step.id, direction, Stage::kPostDeploy, step.content, true};
    for (db::Query& query : queries_to_keep(db, kept, listing, directory, listed, Duration{0}, who)) {
      change.queries.push_back(std::move(query));
    }
  };
  const auto theirs = std::ranges::find_if(snapshot.foreign, &ForeignHistory::kept);
  for (const StepId& id : goal.deferred) {
    const auto step = std::ranges::find_if(directory, [&](const KnownStep& one) { return same_id(one.id, id); });
    if (step == directory.end() || states.is_applied(id)) continue;
    // A repeatable file may return to a text whose row a later one has superseded.
    const bool is_superseded = step->repeatable && theirs != snapshot.foreign.end() && !lists(*theirs, *step);
    if (states.is_recorded_ahead(id) && !is_superseded) continue;
    listed.push_back(id);
    write(*step, Direction::kUp);
    change.recorded.push_back(id);
  }
  for (std::size_t i = directory.size(); i-- > bounds.remove_from;) {
    const KnownStep& step = directory[i];
    if (!states.is_recorded_ahead(step.id)) continue;
    std::erase_if(listed, [&](const StepId& id) { return same_id(id, step.id); });
    write(step, Direction::kDown);
    change.removed.push_back(step.id);
  }
  return change;
}

std::vector<StepId> listed_steps(const Snapshot& snapshot) {
  const StepStates states(snapshot);
  std::vector<StepId> listed;
  for (const AppliedRow& row : snapshot.applied) listed.push_back(row.step.id);
  for (const StepId& id : snapshot.recorded_ahead) {
    if (!states.is_applied(id)) listed.push_back(id);
  }
  return listed;
}

std::optional<ToolDrift> tool_drift(const Snapshot& snapshot, const std::vector<KnownStep>& directory) {
  ToolDrift found;
  const auto kept = std::ranges::find_if(snapshot.foreign, &ForeignHistory::kept);
  if (snapshot.captured) {
    found = {"The migration tool", to_string(snapshot.captured->table), captured_drift(snapshot, directory)};
  } else if (kept != snapshot.foreign.end() && kept->readable && !directory.empty()) {
    found = {kept->tool, kept->table, drift_of(*kept, directory, listed_steps(snapshot))};
    const StepStates states(snapshot);
    std::erase_if(found.drift.reverted, [&](const StepId& id) { return !states.is_applied(id); });
  }
  if (found.drift.empty()) return std::nullopt;
  return found;
}

}  // namespace syzygy::history
