#include "workflow/daemon/activity_outbox.h"

#include <utility>

namespace syzygy::workflow {
namespace {

// Whether this process is still attached to it. A backfill inside a round keeps its process while it is paused.
bool is_attended(const activity::Backfill& backfill) {
  return backfill.state == activity::State::kRunning ||
         (backfill.state == activity::State::kPaused && !backfill.background);
}

}  // namespace

void ActivityOutbox::put(activity::Backfill backfill) {
  if (backfills_.size() >= activity::kBackfillsMax && !backfills_.contains(backfill.id)) return;
  auto& pending = backfills_[backfill.id];
  pending.value = std::move(backfill);
  pending.revision = ++revision_;
}

void ActivityOutbox::put_all(std::vector<activity::Backfill> backfills) {
  backfills_.clear();
  activity::Report report;
  for (const activity::Backfill& backfill : backfills) {
    if (!backfill.finished()) report.backfills.push_back(backfill);
  }
  report.all_backfills = report.backfills.size() <= activity::kBackfillsMax;
  for (auto newest = backfills.rbegin(); newest != backfills.rend(); ++newest) {
    if (newest->finished()) report.backfills.push_back(std::move(*newest));
  }
  if (report.backfills.size() > activity::kBackfillsMax) report.backfills.resize(activity::kBackfillsMax);
  all_ = std::move(report);
  all_revision_ = ++revision_;
}

void ActivityOutbox::put(activity::Hold hold) {
  activity::limit_evidence(hold);
  hold_ = std::move(hold);
  hold_released_ = false;
  hold_revision_ = ++revision_;
}

void ActivityOutbox::release_hold() {
  hold_.reset();
  hold_released_ = true;
  hold_revision_ = ++revision_;
}

void ActivityOutbox::close() {
  for (auto& [id, pending] : backfills_) {
    if (!is_attended(pending.value)) continue;
    pending.value.state = activity::State::kQueued;
    pending.revision = ++revision_;
  }
  if (hold_) {
    hold_->ended = true;
    hold_revision_ = ++revision_;
  }
}

std::vector<activity::Report> ActivityOutbox::reports() const {
  std::vector<activity::Report> reports;
  if (all_) reports.push_back(*all_);
  if (backfills_.empty() && !hold_ && !hold_released_) return reports;
  activity::Report& own = reports.emplace_back();
  for (const auto& [id, pending] : backfills_) own.backfills.push_back(pending.value);
  own.hold = hold_;
  own.hold_released = hold_released_;
  return reports;
}

void ActivityOutbox::delivered(std::uint64_t revision) {
  if (all_revision_ <= revision) all_.reset();
  std::erase_if(backfills_, [&](const auto& entry) {
    return entry.second.revision <= revision && !is_attended(entry.second.value);
  });
  if (hold_revision_ > revision) return;
  hold_released_ = false;
  if (hold_ && hold_->ended) hold_.reset();
}

}  // namespace syzygy::workflow
