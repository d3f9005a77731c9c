#include "round/failures.h"

#include <algorithm>
#include <ranges>

#include "base/step_order.h"
#include "round/gate.h"
#include "round/support.h"

namespace syzygy::round {
namespace {

bool is_applied(const Record& record, const StepId& id) {
  return record.catalog->is_applied(id) ||
         std::ranges::any_of(record.history.steps, [&](const StepId& applied) { return same_id(applied, id); });
}

// A vote that has only expired still counts here.
bool is_wanted(const Record& record, const StepFailure& failure) {
  const auto plans_it = [&](const Round& round) {
    return !is_final(round.state) && has_step(round.plan, failure.step);
  };
  const auto voted_for_it = [&](const auto& entry) {
    return supports(*record.catalog, entry.second, key_of(failure.step), Instant{});
  };
  return failure.unvoted || std::ranges::any_of(record.rounds, plans_it) ||
         std::ranges::any_of(record.ballots, voted_for_it);
}

void forget_failure(Record& record, const StepId& id) {
  std::erase_if(record.annex.failures, [&](const StepFailure& failure) { return same_id(failure.step.id, id); });
}

}  // namespace

bool has_step(const Plan& plan, const Step& step) {
  return std::ranges::any_of(plan.steps, [&](const Step& other) { return tag_of(other) == tag_of(step); });
}

void update_failures(Record& record, const Round& ended, std::span<const Step> done) {
  for (const Step& step : done) forget_failure(record, step.id);
  if (ended.state != State::kFailed || ended.sever || ended.plan.opaque || !is_forward(ended.plan)) return;
  const auto step = std::ranges::find(ended.plan.steps, ended.outcome->failed_step, &Step::id);
  if (step == ended.plan.steps.end()) return;
  forget_failure(record, step->id);
  StepFailure& failure = record.annex.failures.emplace_back();
  failure.round = ended.id;
  failure.step = *step;
  failure.party = ended.outcome->applier;
  failure.message = ended.outcome->message;
  failure.at = record.now;
  failure.unvoted = true;
  for (const Member& member : ended.members) {
    if (ended.last_run && member.incarnation == ended.last_run->incarnation) failure.host = member.host;
    if (member.vote_until != Instant{}) failure.unvoted = false;
  }
  if (record.annex.failures.size() > kFailuresMax) record.annex.failures.erase(record.annex.failures.begin());
}

void withdraw_failures(Record& record, const PartyName& party, const StepSet& shipped) {
  for (StepFailure& failure : record.annex.failures) {
    if (failure.party == party && !record.catalog->contains(shipped, key_of(failure.step))) failure.unvoted = false;
  }
}

bool abort_failures(Record& record, const Plan* plan) {
  bool any = false;
  for (StepFailure& failure : record.annex.failures) {
    if (plan != nullptr ? !has_step(*plan, failure.step) : !is_unresolved(record, failure)) continue;
    any = failure.aborted = true;
  }
  return any;
}

bool is_unresolved(const Record& record, const StepFailure& failure) {
  return !failure.aborted && !is_applied(record, failure.step.id) && is_wanted(record, failure);
}

const StepFailure* unresolved_failure(const Record& record) {
  for (const StepFailure& failure : record.annex.failures | std::views::reverse) {
    if (is_unresolved(record, failure)) return &failure;
  }
  return nullptr;
}

}  // namespace syzygy::round
