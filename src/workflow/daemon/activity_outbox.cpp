#include "workflow/daemon/activity_outbox.h"

#include <utility>

namespace syzygy::workflow {
namespace {

// Whether this process is still attached to it. A backfill inside a round keeps its process while it is paused.
bool is_attended(const activity::Backfill& backfill) {
  return backfill.state == activity::State::kRunning ||
         (backfill.state == activity::State::kPaused && !backfill.background);
}

// Tenants share reports, so that a thousand of them take a few calls.
void add_to_reports(activity::TenantBackfills list, std::vector<activity::Report>& reports) {
  if (list.tenant.empty()) {
    reports.push_back({.backfills = std::move(list.backfills), .all_backfills = list.all_backfills});
    return;
  }
  if (reports.empty() || reports.back().tenant_backfills.size() == activity::kTenantBackfillsMax)
    reports.emplace_back();
  reports.back().tenant_backfills.push_back(std::move(list));
}

}  // namespace

void ActivityOutbox::put(activity::Backfill backfill, const std::string& tenant) {
  auto& own = backfills_[tenant].own;
  if (own.size() >= activity::kBackfillsMax && !own.contains(backfill.id)) return;
  auto& pending = own[backfill.id];
  pending.value = std::move(backfill);
  pending.revision = ++revision_;
}

void ActivityOutbox::put_all(std::vector<activity::Backfill> backfills, const std::string& tenant) {
  activity::TenantBackfills read{.tenant = tenant};
  for (const activity::Backfill& backfill : backfills) {
    if (!backfill.finished()) read.backfills.push_back(backfill);
  }
  read.all_backfills = read.backfills.size() <= activity::kBackfillsMax;
  for (auto newest = backfills.rbegin(); newest != backfills.rend(); ++newest) {
    if (newest->finished()) read.backfills.push_back(std::move(*newest));
  }
  if (read.backfills.size() > activity::kBackfillsMax) read.backfills.resize(activity::kBackfillsMax);
  backfills_[tenant] = {.read = std::move(read), .read_revision = ++revision_, .own = {}};
}

void ActivityOutbox::put_listed(std::vector<std::string> tenants) {
  if (tenants.size() > activity::kListedTenantsMax) return;
  listed_ = std::move(tenants);
  listed_revision_ = ++revision_;
}

void ActivityOutbox::put(activity::Tenants tenants) {
  if (tenants.failed_names.size() > activity::kFailedNamesMax) tenants.failed_names.resize(activity::kFailedNamesMax);
  tenants_ = std::move(tenants);
  tenants_revision_ = ++revision_;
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
  for (auto& [tenant, backfills] : backfills_) {
    for (auto& [id, pending] : backfills.own) {
      if (!is_attended(pending.value)) continue;
      pending.value.state = activity::State::kQueued;
      pending.revision = ++revision_;
    }
  }
  if (tenants_) {
    tenants_->ended = true;
    tenants_revision_ = ++revision_;
  }
  if (hold_) {
    hold_->ended = true;
    hold_revision_ = ++revision_;
  }
}

std::vector<activity::Report> ActivityOutbox::reports() const {
  std::vector<activity::Report> reports;
  for (const auto& [tenant, backfills] : backfills_) {
    if (backfills.read) add_to_reports(*backfills.read, reports);
    activity::TenantBackfills own{.tenant = tenant};
    for (const auto& [id, pending] : backfills.own) own.backfills.push_back(pending.value);
    if (!own.backfills.empty()) add_to_reports(std::move(own), reports);
  }
  if (!hold_ && !hold_released_ && !tenants_ && listed_.empty()) return reports;
  activity::Report& first = reports.empty() ? reports.emplace_back() : reports.front();
  first.hold = hold_;
  first.hold_released = hold_released_;
  first.tenants = tenants_;
  first.listed_tenants = listed_;
  return reports;
}

void ActivityOutbox::delivered(std::uint64_t revision) {
  for (auto& [tenant, backfills] : backfills_) {
    if (backfills.read_revision <= revision) backfills.read.reset();
    std::erase_if(backfills.own, [&](const auto& entry) {
      return entry.second.revision <= revision && !is_attended(entry.second.value);
    });
  }
  std::erase_if(backfills_, [](const auto& entry) { return !entry.second.read && entry.second.own.empty(); });
  if (listed_revision_ <= revision) listed_.clear();
  // A region that waits must not repeat "none is behind" while another region applies.
  if (tenants_ && tenants_revision_ <= revision && (tenants_->ended || tenants_->behind == 0)) tenants_.reset();
  if (hold_revision_ > revision) return;
  hold_released_ = false;
  if (hold_ && hold_->ended) hold_.reset();
}

}  // namespace syzygy::workflow
