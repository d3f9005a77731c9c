#include "api/activity.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "api/redaction.h"
#include "api/validation.h"
#include "base/name.h"

namespace syzygy::api {
namespace {

using ReportedBackfill = Reported<activity::Backfill>;
using ReportedHold = Reported<activity::Hold>;

Result<void> check_activity_name(const char* field, std::string_view what, std::string_view value) {
  auto checked = check_name(what, value);
  if (!checked) checked.error().metadata["field"] = field;
  return checked;
}

void clean_label(std::string& text) { text = clean_text(text, kLabelBytesMax); }

void clamp_reading(double& value, double most) { value = std::isnan(value) ? 0 : std::clamp(value, 0.0, most); }

void clean_backfill(activity::Backfill& backfill) {
  constexpr double kReadingMax = 1e12;
  constexpr std::size_t kReasonBytesMax = 1'000;
  for (std::string* text : {&backfill.name, &backfill.table, &backfill.actor}) clean_label(*text);
  if (backfill.state == activity::State::kFailed) backfill.reason = redact_error(backfill.reason);
  backfill.reason = clean_text(backfill.reason, kReasonBytesMax);
  clamp_reading(backfill.percent, 100);
  for (double* value : {&backfill.rows_per_second, &backfill.throttle_value, &backfill.throttle_limit}) {
    clamp_reading(*value, kReadingMax);
  }
  auto& unreadable = backfill.unreadable;
  std::erase(unreadable, activity::Throttle::kNone);
  std::ranges::sort(unreadable);
  unreadable.erase(std::unique(unreadable.begin(), unreadable.end()), unreadable.end());
}

void clean_hold(activity::Hold& hold) {
  clean_label(hold.name);
  activity::limit_evidence(hold);
  for (activity::Evidence& evidence : hold.evidence) {
    for (std::string* text : {&evidence.object, &evidence.role, &evidence.server}) clean_label(*text);
    evidence.statement = clean_text(evidence.statement, activity::kStatementBytesMax);
  }
}

std::unexpected<Error> invalid_activity(const char* field, std::string message) {
  return failure(ErrorCode::kInvalidArgument, "FIELD_INVALID", std::move(message), {{"field", field}});
}

Result<void> check_backfills(std::vector<activity::Backfill>& backfills, const std::string& tenant) {
  if (backfills.size() > activity::kBackfillsMax) {
    return invalid_activity("backfills", "a report can have at most " + std::to_string(activity::kBackfillsMax) +
                                             " backfills; send the others in another report, without all_backfills");
  }
  for (activity::Backfill& backfill : backfills) {
    SYZYGY_TRY(check_activity_name("backfills.id", "migration", backfill.id));
    clean_backfill(backfill);
    backfill.tenant = tenant;
  }
  return {};
}

Result<void> check_tenant_backfills(activity::Report& report) {
  if (report.tenant_backfills.size() > activity::kTenantBackfillsMax) {
    return invalid_activity("tenant_backfills", "tenant_backfills can have at most " +
                                                    std::to_string(activity::kTenantBackfillsMax) +
                                                    " entries; send the others in another report");
  }
  if (report.listed_tenants.size() > activity::kListedTenantsMax) {
    return invalid_activity("listed_tenants", "listed_tenants can have at most " +
                                                  std::to_string(activity::kListedTenantsMax) + " names; omit it");
  }
  for (std::string& name : report.listed_tenants) clean_label(name);
  for (activity::TenantBackfills& list : report.tenant_backfills) {
    clean_label(list.tenant);
    if (list.tenant.empty()) {
      return invalid_activity("tenant_backfills.tenant", "tenant_backfills.tenant is empty; name the tenant");
    }
    SYZYGY_TRY(check_backfills(list.backfills, list.tenant));
  }
  return {};
}

Result<void> check_tenants(activity::Tenants& tenants) {
  if (tenants.failed > tenants.behind || tenants.behind > tenants.total) {
    return invalid_activity(
        "tenants", "the counts of tenants are inconsistent; total must include behind, and behind must include failed");
  }
  clean_label(tenants.step);
  if (tenants.wait) {
    clean_label(tenants.wait->tenant);
    clean_label(tenants.wait->holder);
  }
  auto& names = tenants.failed_names;
  names.resize(std::min({names.size(), std::size_t{tenants.failed}, activity::kFailedNamesMax}));
  for (std::string& name : names) clean_label(name);
  return {};
}

// Clears what describes a worker's current batch.
void settle(activity::Backfill& backfill) {
  if (backfill.state == activity::State::kRunning) return;
  backfill.rows_per_second = 0;
  backfill.throttle = activity::Throttle::kNone;
  backfill.throttle_value = 0;
  backfill.throttle_limit = 0;
  backfill.unreadable.clear();
  if (backfill.finished()) backfill.remaining.reset();
  if (backfill.state == activity::State::kDone) backfill.percent = 100;
}

bool has_expired(const ReportedBackfill& entry, Instant now) {
  const activity::Backfill& backfill = entry.value;
  if (backfill.finished()) return now - entry.since >= kActivityLinger;
  if (backfill.background) return now - entry.at >= kActivityAgeMax;
  // Without its process, a backfill inside a round is described by the round.
  if (backfill.state == activity::State::kFailed) return now - entry.since >= kActivityLinger;
  return backfill.state == activity::State::kQueued || now - entry.at >= kActivityLease;
}

template <class Entry, class Ended>
void make_room(std::vector<Entry>& entries, std::size_t most, Ended ended) {
  if (entries.size() < most) return;
  entries.erase(
      std::ranges::min_element(entries, {}, [&](const Entry& one) { return std::pair(!ended(one.value), one.at); }));
}

void age_backfills(std::vector<ReportedBackfill>& entries, Instant now) {
  std::erase_if(entries, [&](const ReportedBackfill& entry) { return has_expired(entry, now); });
  for (ReportedBackfill& entry : entries) {
    if (entry.value.state != activity::State::kRunning || now - entry.at < kActivityLease) continue;
    entry.value.state = activity::State::kQueued;
    entry.since = entry.at;
    settle(entry.value);
  }
}

// `is_read`: the entry comes from a reading of the database, and not from its worker.
void put_backfill(std::vector<ReportedBackfill>& entries, ReportedBackfill entry, bool is_read) {
  activity::Backfill& backfill = entry.value;
  const auto known = std::ranges::find_if(entries, [&](const ReportedBackfill& other) {
    return other.value.id == backfill.id && other.value.tenant == backfill.tenant;
  });
  const bool is_known = known != entries.end();
  const bool same_state = is_known && known->value.state == backfill.state;
  if (is_read) {
    if (!is_known && backfill.finished()) return;                           // it may have finished long ago
    if (same_state && backfill.state == activity::State::kRunning) return;  // the worker knows more
  }
  settle(backfill);
  if (same_state) entry.since = known->since;
  if (is_known) {
    *known = std::move(entry);
    return;
  }
  make_room(entries, activity::kBackfillsMax, [](const activity::Backfill& other) {
    return other.tenant.empty() ? other.finished() : other.state == activity::State::kQueued;
  });
  entries.push_back(std::move(entry));
}

// Whether a complete list of its tenant's backfills shows that the entry no longer exists.
bool is_gone(const ReportedBackfill& entry, const std::vector<activity::Backfill>& all) {
  const bool listed = std::ranges::find(all, entry.value.id, &activity::Backfill::id) != all.end();
  return !listed && entry.value.background && !entry.value.finished();
}

// A worker takes the tenants in turn, so those that wait for it have not been without a worker.
void note_worker(std::vector<ReportedBackfill>& entries, Instant now) {
  for (ReportedBackfill& entry : entries) {
    if (entry.value.state == activity::State::kQueued) entry.since = now;
  }
}

void put_tenant_backfills(std::vector<ReportedBackfill>& entries, const activity::Report& report,
                          const activity::TenantBackfills& list, Instant now) {
  const auto remove = [&](const auto& matches) {
    std::erase_if(entries,
                  [&](const ReportedBackfill& entry) { return entry.value.tenant == list.tenant && matches(entry); });
  };
  if (list.all_backfills) remove([&](const ReportedBackfill& entry) { return is_gone(entry, list.backfills); });
  for (const activity::Backfill& backfill : list.backfills) {
    if (backfill.finished()) {
      remove([&](const ReportedBackfill& entry) { return entry.value.id == backfill.id; });
    } else {
      put_backfill(entries, {backfill, report.party, report.host, now, now}, list.all_backfills);
    }
    const bool was_worked_on = backfill.state == activity::State::kRunning || backfill.state == activity::State::kDone;
    if (was_worked_on && backfill.background && !list.all_backfills) note_worker(entries, now);
  }
}

void put_tenants(ActivityRecord& record, Reported<activity::Tenants> entry) {
  using Work = activity::Tenants::Work;
  if (record.tenants) {
    const activity::Tenants& before = record.tenants->value;
    const activity::Tenants& after = entry.value;
    // A scheduled run compares the tenants with the lead, which this work reaches last.
    const bool lead_is_last = before.work == Work::kPreDeploy || before.work == Work::kRevert;
    if (before.behind > 0 && lead_is_last && after.behind == 0 && after.work == Work::kPostDeploy) return;
    if ((before.behind > 0) == (after.behind > 0)) entry.since = record.tenants->since;
  }
  record.tenants = std::move(entry);
}

bool is_more_urgent(const ReportedBackfill& entry, const ReportedBackfill& other) {
  using activity::State;
  constexpr std::array kByUrgency = {State::kFailed, State::kRunning, State::kQueued, State::kPaused};
  const State state = entry.value.state;
  if (state != other.value.state) {
    return std::ranges::find(kByUrgency, state) < std::ranges::find(kByUrgency, other.value.state);
  }
  // The first failure, so that it alerts once. Otherwise the latest sign of a worker.
  return state == State::kFailed ? entry.since < other.since
                                 : std::pair(entry.since, entry.at) > std::pair(other.since, other.at);
}

void put_hold(ActivityRecord& record, const activity::Report& report, Instant now) {
  Instant since = now;
  for (const ReportedHold& entry : record.holds) {
    if (entry.party == report.party && entry.value.id == report.hold->id) since = entry.since;
  }
  std::erase_if(record.holds, [&](const ReportedHold& one) { return one.party == report.party; });
  make_room(record.holds, kHoldsMax, [](const activity::Hold& one) { return one.ended; });
  record.holds.push_back({*report.hold, report.party, report.host, now, since});
  std::ranges::sort(record.holds, {}, &ReportedHold::party);
}

}  // namespace

Result<void> check_activity(activity::Report& report) {
  if (!report.party.empty()) SYZYGY_TRY(check_activity_name("party", "party", report.party));
  if (report.hold && report.hold_released) {
    return invalid_activity("hold_released", "hold and hold_released are both set; set only one");
  }
  clean_label(report.host);
  SYZYGY_TRY(check_backfills(report.backfills, ""));
  SYZYGY_TRY(check_tenant_backfills(report));
  if (report.tenants) SYZYGY_TRY(check_tenants(*report.tenants));
  if (!report.hold) return {};
  clean_hold(*report.hold);
  return check_activity_name("hold.id", "migration", report.hold->id);
}

ActivityRecord activity_at(ActivityRecord record, Instant now) {
  age_backfills(record.backfills, now);
  age_backfills(record.tenant_backfills, now);
  std::erase_if(record.holds, [&](const ReportedHold& entry) { return now - entry.at >= kActivityLinger; });
  for (ReportedHold& entry : record.holds) {
    if (now - entry.at >= kActivityLease) entry.value.ended = true;
  }
  if (record.tenants) {
    const Duration silence = now - record.tenants->at;
    if (silence >= kActivityLease) record.tenants->value.ended = true;
    if (record.tenants->value.ended) record.tenants->value.wait.reset();
    if (silence >= (record.tenants->value.behind > 0 ? kActivityAgeMax : kActivityLinger)) record.tenants.reset();
  }
  return record;
}

ActivityRecord with_report(ActivityRecord record, const activity::Report& report, Instant now) {
  record = activity_at(std::move(record), now);
  if (report.all_backfills) {
    std::erase_if(record.backfills, [&](const ReportedBackfill& entry) { return is_gone(entry, report.backfills); });
  }
  for (const activity::Backfill& backfill : report.backfills) {
    put_backfill(record.backfills, {backfill, report.party, report.host, now, now}, report.all_backfills);
  }
  if (const auto& listed = report.listed_tenants; !listed.empty()) {
    std::erase_if(record.tenant_backfills, [&](const ReportedBackfill& entry) {
      return std::ranges::find(listed, entry.value.tenant) == listed.end();
    });
  }
  for (const auto& list : report.tenant_backfills) put_tenant_backfills(record.tenant_backfills, report, list, now);
  if (report.tenants) put_tenants(record, {*report.tenants, report.party, report.host, now, now});
  if (report.hold) put_hold(record, report, now);
  if (report.hold_released) {
    std::erase_if(record.holds, [&](const ReportedHold& one) { return one.party == report.party || one.value.ended; });
  }
  return activity_at(std::move(record), now);
}

std::vector<Reported<activity::Backfill>> listed_backfills(const ActivityRecord& record) {
  std::vector<ReportedBackfill> listed = record.backfills;
  for (const ReportedBackfill& entry : record.tenant_backfills) {
    const auto same = std::ranges::find_if(listed, [&](const auto& other) { return other.value.id == entry.value.id; });
    if (same == listed.end()) {
      listed.push_back(entry);
    } else if (is_more_urgent(entry, *same)) {
      *same = entry;
    }
  }
  return listed;
}

}  // namespace syzygy::api
