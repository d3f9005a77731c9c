#include "daemon/target_gauges.h"

#include <algorithm>
#include <utility>

namespace syzygy::daemon {

void TargetGauges::see(const engine::TargetState& state) {
  const round::Record& record = state.record;
  std::vector<api::Alert> before;
  {
    const std::lock_guard lock(mutex_);
    before = targets_[record.target].alerts;
  }
  Seen seen;
  seen.epoch = state.epoch;
  seen.revision = record.revision;
  seen.alerts = api::alerts_of(record, api::kDefaultPatience, before);
  const api::Attention attention = api::cause_of(record, state.frozen).attention;
  seen.requires_action = attention == api::Attention::kNeedsSomebody;
  seen.can_stall = api::can_stall(record, attention);
  for (const round::Round& r : record.rounds) {
    if (r.state == round::State::kIndeterminate) seen.indeterminate = true;
    if (round::is_final(r.state)) continue;
    seen.waiting_parties += static_cast<std::size_t>(std::ranges::count_if(r.members, round::is_present));
  }
  for (const auto& [instance, presence] : record.gate.presences.all()) {
    if (presence.silent && !record.archived) ++seen.silent_instances;
  }
  const std::lock_guard lock(mutex_);
  Seen& known = targets_[record.target];
  // An unreadable record has no revision.
  if (state.frozen || known.epoch != seen.epoch || known.revision <= seen.revision) known = std::move(seen);
}

void TargetGauges::add(const Seen& seen, Instant now, Totals& all) {
  using Kind = api::Alert::Kind;
  all.waiting_parties += seen.waiting_parties;
  all.silent_instances += seen.silent_instances;
  if (seen.indeterminate) ++all.indeterminate_targets;
  bool requires_action = seen.requires_action;
  bool stuck = false;
  for (const api::Alert& alert : seen.alerts) {
    const Duration age = now - alert.since;
    if (alert.is_stuck() && alert.from <= now) stuck = true;
    if (seen.can_stall && alert.is_stalled() && alert.from <= now) requires_action = true;
    if (alert.kind == Kind::kFailed) ++all.failed_targets;
    if (alert.kind == Kind::kIncompatible) ++all.incompatible_targets;
    if (alert.kind == Kind::kStoreLost && age < api::kStoreLossLasts) ++all.targets_with_lost_store;
    if (alert.kind == Kind::kRejected) ++all.rejected_regions;
    if (alert.kind == Kind::kWaiting) all.oldest_wait = std::max(all.oldest_wait, age);
    if (alert.kind == Kind::kOverdue) all.oldest_pending_post_deploy = std::max(all.oldest_pending_post_deploy, age);
  }
  if (stuck) ++all.stuck_targets;
  if (requires_action) ++all.targets_requiring_action;
}

TargetGauges::Totals TargetGauges::totals(Instant now) const {
  const std::lock_guard lock(mutex_);
  Totals all;
  for (const auto& [target, seen] : targets_) add(seen, now, all);
  return all;
}

std::map<TargetName, TargetGauges::Totals> TargetGauges::by_target(Instant now) const {
  const std::lock_guard lock(mutex_);
  std::map<TargetName, Totals> each;
  for (const auto& [target, seen] : targets_) add(seen, now, each[target]);
  return each;
}

std::vector<TargetName> TargetGauges::with_silent_instances() const {
  const std::lock_guard lock(mutex_);
  std::vector<TargetName> names;
  for (const auto& [target, seen] : targets_) {
    if (seen.silent_instances > 0) names.push_back(target);
  }
  return names;
}

}  // namespace syzygy::daemon
