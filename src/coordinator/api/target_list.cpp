#include "api/target_list.h"

#include <algorithm>
#include <utility>

#include "api/alerts.h"
#include "api/service.h"
#include "round/view.h"

namespace syzygy::api {

TargetSummary summarize(const engine::TargetState& state) {
  const round::Record& record = state.record;
  TargetSummary out;
  out.name = record.target.value;
  out.revision = record.revision;
  if (const round::Round* r = foremost(record)) {
    out.state = r->state;
    out.present = round::counted(record, *r).size();
    out.needed = r->effective.parties;
  }
  out.text = summary(record);
  out.cause = cause_of(record, state.frozen);
  out.archived = record.archived;
  out.paused = record.gate.paused.has_value();
  out.store_lost = has_lost_store(record);
  out.changed_at = state.at;
  return out;
}

void TargetList::see(const engine::Update& update) {
  if (update.state->gone) {
    const std::lock_guard lock(mutex_);
    known_.erase(update.state->record.target.value);
  } else if (update.is_initial) {
    remember(*update.state);
  }
}

TargetSummaryPtr TargetList::remember(const engine::TargetState& state) {
  auto summary = std::make_shared<TargetSummary>(summarize(state));
  summary->changed_at = state.record.now;  // state.at may be when the record was read
  const std::lock_guard lock(mutex_);
  known_[summary->name] = {state.commit, summary};
  return summary;
}

TargetSummaryPtr TargetList::find(const Stored& target) const {
  const std::lock_guard lock(mutex_);
  const auto known = known_.find(target.name);
  return known != known_.end() && known->second.commit == target.commit ? known->second.summary : nullptr;
}

// The first `limit` wanted targets.
Result<std::vector<TargetList::Stored>> TargetList::scan(const std::string& prefix, std::string after,
                                                         std::size_t limit, const Filter& wanted) {
  std::vector<Stored> found;
  // If the first scan does not suffice, the caller has no access to some of the targets, and perhaps to most.
  for (std::size_t at_once = limit;; at_once = std::max(limit, kPageSizeMax)) {
    const auto some = SYZYGY_TRY(engine_.scan_targets(prefix, after, at_once));
    for (const Stored& target : some) {
      if (wanted(target.name)) found.push_back(target);
      if (found.size() == limit) return found;
    }
    if (some.size() < at_once) return found;
    after = some.back().name;
  }
}

Result<TargetPage> TargetList::page(const std::string& prefix, const std::string& after, std::size_t limit,
                                    const Filter& wanted) {
  auto stored = SYZYGY_TRY(scan(prefix, after, limit + 1, wanted));
  TargetPage page;
  page.more = stored.size() > limit;
  if (page.more) stored.pop_back();
  std::vector<std::string> changed;
  for (const Stored& target : stored) {
    if (TargetSummaryPtr summary = find(target)) {
      page.targets.push_back(std::move(summary));
    } else {
      changed.push_back(target.name);
    }
  }
  SYZYGY_TRY(engine_.read_targets(changed, [&](const auto& state) { page.targets.push_back(remember(state)); }));
  std::ranges::sort(page.targets, {}, &TargetSummary::name);
  page.now = SYZYGY_TRY(engine_.now());
  return page;
}

}  // namespace syzygy::api
