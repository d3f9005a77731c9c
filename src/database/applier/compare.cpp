#include "applier/compare.h"

#include <algorithm>
#include <optional>

#include "applier/repeat.h"
#include "base/join.h"

namespace syzygy::applier {
namespace {

const history::AppliedRow* applied(const history::Snapshot& snapshot, const StepId& id) {
  const auto it =
      std::ranges::find_if(snapshot.applied, [&](const history::AppliedRow& row) { return same_id(row.step.id, id); });
  return it == snapshot.applied.end() ? nullptr : &*it;
}

const history::BegunStep* begun(const history::Snapshot& snapshot, const StepId& id) {
  const auto it =
      std::ranges::find_if(snapshot.begun, [&](const history::BegunStep& one) { return same_id(one.id, id); });
  return it == snapshot.begun.end() ? nullptr : &*it;
}

std::string listed(const std::vector<StepId>& ids) {
  const std::string text = join_text(ids, ", ", &StepId::value);
  return text.empty() ? "nothing" : text;
}

// An adopted row may have no checksum.
bool has_other_checksum(const history::AppliedRow* row, const Step& step) {
  return row != nullptr && !row->step.content.empty() && row->step.content != step.content;
}

// A mark with a message has ended, by an error or an operator's decision. The round that set it resumes only after a
// stop: a failed statement would fail again, and starting over could repeat committed ones.
bool has_failed_in(const RoundId& round, const Step& step, const history::Snapshot& snapshot) {
  const history::BegunStep* mark = begun(snapshot, step.id);
  return mark != nullptr && mark->round == round && !step.atomic && mark->ended != kResumable;
}

Comparison compare_opaque(const Plan& plan, const RoundId& round, const history::ClaimRow& last_run) {
  if (last_run.round != round) return SuffixPending{0};
  if (plan.on_applier_lost != OnApplierLost::kRetry) {
    return OutcomeUnknown{"the result of a wrapped command cannot be read from the database"};
  }
  if (!last_run.ended) return OutcomeUnknown{"the previous run may still have database sessions"};
  return SuffixPending{0};
}

Comparison compare_steps(const std::vector<Step>& steps, const RoundId& round, const history::Snapshot& snapshot) {
  std::vector<StepId> done;
  std::vector<StepId> pending;
  std::vector<StepId> by_this_round;
  bool resumable = true;
  for (const Step& step : steps) {
    if (!history::is_done(snapshot, step)) {
      // The mark of any round counts: a round that the store has lost may have been interrupted.
      if (const history::BegunStep* mark = unfinished(snapshot, step.id)) return BegunUnfinished{step.id, mark->round};
      if (has_failed_in(round, step, snapshot)) resumable = false;
      pending.push_back(step.id);
      continue;
    }
    if (!pending.empty()) resumable = false;
    done.push_back(step.id);
    const history::AppliedRow* row = applied(snapshot, step.id);
    if (row != nullptr && row->round == round) by_this_round.push_back(step.id);
    if (has_other_checksum(row, step)) {
      return CannotResume{by_this_round,
                          "step " + step.id.value + " is applied, but its checksum differs from this round's plan ( " +
                              row->step.content.substr(0, 12) + ", not " + step.content.substr(0, 12) + ")"};
    }
  }
  if (pending.empty()) return NothingPending{};
  if (resumable) return SuffixPending{done.size()};
  // A reverted step leaves no row that names the round, so every reverted step is attributed to this one.
  return CannotResume{
      steps.front().direction == Direction::kDown ? done : by_this_round,
      "this round's plan cannot be resumed (done: " + listed(done) + "; not done: " + listed(pending) + ")"};
}

}  // namespace

const history::BegunStep* unfinished(const history::Snapshot& snapshot, const StepId& id) {
  const history::BegunStep* mark = begun(snapshot, id);
  return mark != nullptr && mark->ended.empty() ? mark : nullptr;
}

std::optional<StepId> first_missing(const Plan& plan, const history::Snapshot& snapshot) {
  if (plan.opaque) return std::nullopt;
  for (const Step& step : plan.steps) {
    if (has_other_checksum(applied(snapshot, step.id), step) || !history::is_done(snapshot, step)) return step.id;
  }
  return std::nullopt;
}

Comparison compare(const Plan& plan, const RoundId& round, const history::Snapshot& snapshot,
                   const history::ClaimRow& last_run) {
  if (snapshot.outcome.has_value()) return OutcomeInTarget{snapshot.outcome->outcome};
  if (plan.opaque) return compare_opaque(plan, round, last_run);
  Comparison found = compare_steps(plan.steps, round, snapshot);
  if (std::holds_alternative<SuffixPending>(found) && last_run.round == round && !last_run.fenced && !last_run.ended) {
    return OutcomeUnknown{"the previous run was unfenced and may still be running"};
  }
  return found;
}

}  // namespace syzygy::applier
