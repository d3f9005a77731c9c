#include "api/activity.h"

#include <algorithm>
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

void put_backfill(ActivityRecord& record, const activity::Report& report, activity::Backfill backfill, Instant now) {
  const auto known =
      std::ranges::find_if(record.backfills, [&](const auto& one) { return one.value.id == backfill.id; });
  const bool is_known = known != record.backfills.end();
  const bool same_state = is_known && known->value.state == backfill.state;
  if (report.all_backfills) {
    if (!is_known && backfill.finished()) return;                           // it may have finished long ago
    if (same_state && backfill.state == activity::State::kRunning) return;  // the worker knows more
  }
  settle(backfill);
  ReportedBackfill entry{std::move(backfill), report.party, report.host, now, same_state ? known->since : now};
  if (is_known) {
    *known = std::move(entry);
    return;
  }
  make_room(record.backfills, activity::kBackfillsMax, [](const activity::Backfill& one) { return one.finished(); });
  record.backfills.push_back(std::move(entry));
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
  if (report.backfills.size() > activity::kBackfillsMax) {
    return failure(ErrorCode::kInvalidArgument, "FIELD_INVALID",
                   "a report can have at most " + std::to_string(activity::kBackfillsMax) +
                       " backfills; send the others in another report, without all_backfills",
                   {{"field", "backfills"}});
  }
  if (report.hold && report.hold_released) {
    return failure(ErrorCode::kInvalidArgument, "FIELD_INVALID", "hold and hold_released are both set; set only one",
                   {{"field", "hold_released"}});
  }
  clean_label(report.host);
  for (activity::Backfill& backfill : report.backfills) {
    SYZYGY_TRY(check_activity_name("backfills.id", "migration", backfill.id));
    clean_backfill(backfill);
  }
  if (!report.hold) return {};
  clean_hold(*report.hold);
  return check_activity_name("hold.id", "migration", report.hold->id);
}

ActivityRecord activity_at(ActivityRecord record, Instant now) {
  std::erase_if(record.backfills, [&](const ReportedBackfill& entry) { return has_expired(entry, now); });
  for (ReportedBackfill& entry : record.backfills) {
    if (entry.value.state != activity::State::kRunning || now - entry.at < kActivityLease) continue;
    entry.value.state = activity::State::kQueued;
    entry.since = entry.at;
    settle(entry.value);
  }
  std::erase_if(record.holds, [&](const ReportedHold& entry) { return now - entry.at >= kActivityLinger; });
  for (ReportedHold& entry : record.holds) {
    if (now - entry.at >= kActivityLease) entry.value.ended = true;
  }
  return record;
}

ActivityRecord with_report(ActivityRecord record, const activity::Report& report, Instant now) {
  record = activity_at(std::move(record), now);
  if (report.all_backfills) {
    std::erase_if(record.backfills, [&](const ReportedBackfill& entry) {
      const bool listed =
          std::ranges::find(report.backfills, entry.value.id, &activity::Backfill::id) != report.backfills.end();
      return !listed && entry.value.background && !entry.value.finished();
    });
  }
  for (const activity::Backfill& backfill : report.backfills) put_backfill(record, report, backfill, now);
  if (report.hold) put_hold(record, report, now);
  if (report.hold_released) {
    std::erase_if(record.holds, [&](const ReportedHold& one) { return one.party == report.party || one.value.ended; });
  }
  return activity_at(std::move(record), now);
}

}  // namespace syzygy::api
