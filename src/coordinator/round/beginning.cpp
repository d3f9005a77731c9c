// Beginning a step: the applier asks the release gate once more, and the round stops there if it has closed.
#include <algorithm>

#include "base/step_order.h"
#include "round/gate.h"
#include "round/rules.h"

namespace syzygy::round {
namespace {

void note_backfill(Draft& draft, const Step& step) {
  auto& backfills = draft.record.annex.backfills;
  backfills.try_emplace(tag_of(step), StartedBackfill{draft.now, {}});
  if (backfills.size() <= kBackfillsMax) return;
  backfills.erase(std::ranges::min_element(backfills, {}, [](const auto& entry) { return entry.second.since; }));
}

void note_index_step(Draft& draft, const Step& step) {
  auto& steps = draft.record.annex.index_steps;
  steps.try_emplace(tag_of(step), draft.now);
  if (steps.size() <= kIndexStepsMax) return;
  steps.erase(std::ranges::min_element(steps, {}, [](const auto& entry) { return entry.second; }));
}

// Whether a release that lacks the backfill, and that `step` breaks, has run since then. An instance that is still
// running closes the gate by itself.
bool old_code_ran(const Record& record, const Round& round, const Step& step, const StepId& backfill, Instant since) {
  return std::ranges::any_of(record.gate.gone, [&](const auto& ended) {
    const auto& [release, when] = ended;
    const Release* known = record.catalog->find(release);
    const bool ships = known != nullptr && record.catalog->contains(known->steps, StepKey{backfill, ""});
    return when > since && !ships && breaks(record, round.plan, step, round.tolerates, release);
  });
}

void check_backfills(Record& record, const Round& round, const Step& step, const std::vector<StepId>& needed) {
  for (auto& [tag, backfill] : record.annex.backfills) {
    const StepId id = step_of_tag(tag);
    const bool depends = std::ranges::any_of(needed, [&](const StepId& one) { return same_id(one, id); });
    if (depends && old_code_ran(record, round, step, id, backfill.since)) backfill.holds.insert(tag_of(step));
  }
}

Reply step_reply(Verdict verdict, const Round& round, std::string notice = {}) {
  Reply reply = done(&round);
  reply.verdict = verdict;
  reply.notice = std::move(notice);
  return reply;
}

}  // namespace

std::string stop_at_gate(Draft& draft, Round& round, std::size_t from, const GateView& view) {
  std::string why =
      "the release gate has closed for migration " + round.plan.steps[view.step].id.value + ": " + why_not_clear(view);
  draft.stop(round, from, why);
  return why;
}

Reply on_begin_step(Draft& draft, const BeginStep& begin) {
  Record& record = draft.record;
  Round* round = draft.find(begin.round);
  if (round == nullptr) {
    Reply reply;
    reply.verdict = Verdict::kStop;
    return reply;
  }
  if (round->state != State::kApplying || round->sever ||
      !holds_grant(*round, begin.request.incarnation, begin.token)) {
    return step_reply(Verdict::kStop, *round);
  }
  if (begin.step_index >= round->plan.steps.size()) {
    return refused(ErrorCode::kInvalidArgument, "STEP_INVALID",
                   "step_index " + std::to_string(begin.step_index) + " is beyond the plan's " +
                       std::to_string(round->plan.steps.size()) + " steps");
  }
  const Step& step = round->plan.steps[begin.step_index];
  if (is_gated(round->plan, step)) {
    check_backfills(record, *round, step, begin.after_backfills);
    const GateView view = look_at_step(record, *round, begin.step_index, draft.now);
    if (view.only_unheard()) return step_reply(Verdict::kWait, *round, why_not_clear(view));
    if (view.shut) return step_reply(Verdict::kStop, *round, stop_at_gate(draft, *round, begin.step_index, view));
    if (begin.backfill && step.direction == Direction::kUp) note_backfill(draft, step);
    if (begin.only_indexes && step.direction == Direction::kUp) note_index_step(draft, step);
  }
  record.annex.asking = begin.token;
  record.annex.begun_step = begin.step_index;
  return step_reply(Verdict::kProceed, *round);
}

}  // namespace syzygy::round
