// activity_cause.h - describes backfills, --unused-for holds and tenants (activity.h), and says what to do about them.
// Status, the dashboard and notifications all show this text. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/activity.h"
#include "api/cause.h"

namespace syzygy::api {

// Only `attention`, `text`, `next` and `since` are set. REQUIRES: the entry is from activity_at(record, now).
Cause backfill_cause(const std::string& target, const Reported<activity::Backfill>& entry, Instant now);
Cause hold_cause(const Reported<activity::Hold>& entry);
Cause tenants_cause(const std::string& target, const Reported<activity::Tenants>& entry);

// What to append to the cause of a listed backfill: a space and its state in the other tenants, or nothing.
std::string other_tenants_text(const ActivityRecord& record, const activity::Backfill& listed);

// One sentence. It does not include the statement.
std::string evidence_text(const activity::Evidence& evidence);

// A background backfill that has failed, or has no worker. Like an Alert (alerts.h), it may start in the future: a
// running backfill has one that its next report replaces.
struct BackfillAlert {
  std::string occurrence;  // differs between occurrences, in all targets; the same on every daemon
  Instant from;
  Cause cause;
};

// A missing worker is reported after `delay`. A worker could not report to a daemon that was down, so it also gets a
// full lease from `listening_since`.
std::vector<BackfillAlert> backfill_alerts(const std::string& target, const ActivityRecord& record, Duration delay,
                                           Instant listening_since);

}  // namespace syzygy::api
