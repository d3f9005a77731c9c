// activity.h - a target's backfills, --unused-for holds and tenants, as clients last reported them. Pure.
//
// The record is separate from the target's (round/round.h): it is only displayed, and no round depends on it. Reports
// can be lost and processes can die, so every entry expires.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/activity.h"
#include "base/result.h"

namespace syzygy::api {

inline constexpr Duration kActivityLease = std::chrono::seconds{90};  // a process that is silent for longer is gone
inline constexpr Duration kActivityLinger = std::chrono::hours{1};    // how long an entry is shown after it has ended
inline constexpr Duration kActivityAgeMax = std::chrono::days{30};    // of unfinished work without any report
inline constexpr std::size_t kHoldsMax = 20;                          // per target; a party has at most one

template <class Value>
struct Reported {
  Value value;
  std::string party;
  std::string host;
  Instant at;     // of the last report
  Instant since;  // when the backfill entered its state, the hold began, or tenants fell behind
};

struct ActivityRecord {
  std::vector<Reported<activity::Backfill>> backfills;
  std::vector<Reported<activity::Hold>> holds;
  // Only unfinished ones, and at most kBackfillsMax for all tenants: queued ones make room for the others.
  std::vector<Reported<activity::Backfill>> tenant_backfills = {};
  std::optional<Reported<activity::Tenants>> tenants = {};

  [[nodiscard]] bool empty() const {
    return backfills.empty() && holds.empty() && tenant_backfills.empty() && !tenants;
  }
};

// Checks the report, cleans its texts, clamps its numbers and removes row data. Errors: as in validation.h.
Result<void> check_activity(activity::Report& report);

// The record at `now`: a silent worker's backfill is queued, a silent process's hold or run has ended, and expired
// entries are gone.
ActivityRecord activity_at(ActivityRecord record, Instant now);

// Applies a checked report. At a limit, an entry that has ended is dropped if there is one, and otherwise the stalest.
ActivityRecord with_report(ActivityRecord record, const activity::Report& report, Instant now);

// One entry per migration: the most urgent among the target's own and its tenants'.
std::vector<Reported<activity::Backfill>> listed_backfills(const ActivityRecord& record);

// A record is stored in parts, because a daemon replaces a value that has fields which it does not know. A
// decoded kTenantWait has a `tenants` entry only if that has a wait, and nothing else of it.
enum class ActivityPart : std::uint8_t { kTarget, kTenants, kTenantWait };

// The stored form of one part. decode_activity() returns nullopt for damaged bytes and for a newer format.
std::string encode_activity(const ActivityRecord& record, ActivityPart part = ActivityPart::kTarget);
std::optional<ActivityRecord> decode_activity(std::string_view bytes, ActivityPart part = ActivityPart::kTarget);

}  // namespace syzygy::api
