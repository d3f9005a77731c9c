#include "applier/compare.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "applier/repeat.h"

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
  std::string text;
  for (const StepId& id : ids) text += (text.empty() ? "" : ", ") + id.value;
  return text.empty() ? "nothing" : text;
}

}  // namespace

const history::BegunStep* unfinished(const history::Snapshot& snapshot, const StepId& id) {
  const history::BegunStep* mark = begun(snapshot, id);
  return mark != nullptr && mark->ended.empty() ? mark : nullptr;
}

std::optional<StepId> first_missing(const Plan& plan, const history::Snapshot& snapshot) {
  if (plan.opaque) return std::nullopt;
  for (const Step& step : plan.steps) {
    const history::AppliedRow* row = applied(snapshot, step.id);
    const bool other = row != nullptr && !row->step.content.empty() && row->step.content != step.content;
    if (other || !history::is_done(snapshot, step)) return step.id;
  }
  return std::nullopt;
}

Comparison compare(const Plan& plan, const RoundId& round, const history::Snapshot& snapshot,
                   const history::ClaimRow& last_run) {
  if (snapshot.outcome.has_value()) return OutcomeInTarget{snapshot.outcome->outcome};

  const bool ran_before = last_run.round == round;
  if (plan.opaque) {
    if (!ran_before) return SuffixPending{0};
    if (plan.on_applier_lost != OnApplierLost::kRetry) {
      return OutcomeUnknown{"the result of a wrapped command cannot be read from the database"};
    }
    if (!last_run.ended) return OutcomeUnknown{"the previous run may still have database sessions"};
    return SuffixPending{0};
  }

  std::vector<StepId> done;
  std::vector<StepId> left;
  std::vector<StepId> by_this_round;
  std::optional<std::size_t> first_left;
  bool suffix = true;
  for (std::size_t i = 0; i < plan.steps.size(); ++i) {
    const Step& step = plan.steps[i];
    const history::AppliedRow* row = applied(snapshot, step.id);
    if (!history::is_done(snapshot, step)) {
      // The mark of any round counts: a round that the store has lost may have been interrupted.
      if (const history::BegunStep* mark = unfinished(snapshot, step.id)) return BegunUnfinished{step.id, mark->round};
      // A mark with a message has ended, by an error or an operator's decision. This round resumes only after a stop: a
      // failed statement would fail again, and starting over could repeat committed ones.
      const history::BegunStep* mark = begun(snapshot, step.id);
      if (mark != nullptr && mark->round == round && !step.atomic && mark->ended != kResumable) suffix = false;
      if (!first_left) first_left = i;
      left.push_back(step.id);
      continue;
    }
    if (first_left) suffix = false;
    done.push_back(step.id);
    if (row != nullptr && row->round == round) by_this_round.push_back(step.id);
    if (row != nullptr && !row->step.content.empty() && row->step.content != step.content) {
      return CannotResume{by_this_round,
                          "step " + step.id.value + " is applied, but its checksum differs from this round's plan ( " +
                              row->step.content.substr(0, 12) + ", not " + step.content.substr(0, 12) + ")"};
    }
  }
  // A reverted step leaves no row that names the round, so every reverted step is attributed to this one.
  if (!plan.steps.empty() && plan.steps.front().direction == Direction::kDown) by_this_round = done;

  if (!first_left) return NothingPending{};
  if (!suffix) {
    return CannotResume{by_this_round, "this round's plan cannot be resumed (done: " + listed(done) +
                                           "; not done: " + listed(left) + ")"};
  }
  if (ran_before && !last_run.fenced && !last_run.ended) {
    return OutcomeUnknown{"the previous run was unfenced and may still be running"};
  }
  return SuffixPending{*first_left};
}

}  // namespace syzygy::applier
