// backfill_record.h - what the target knows about a backfill: its definition, cursor, controls and worker. Plain
// values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/activity.h"
#include "base/ids.h"
#include "base/plan.h"
#include "base/time.h"
#include "migration/plan/backfills.h"

namespace syzygy::history {

// An operator's last decision.
enum class BackfillControl : std::uint8_t { kRun, kPause, kCancel };

// kQueued: incomplete, and nothing is working on it.
enum class BackfillState : std::uint8_t { kQueued, kRunning, kThrottled, kPaused, kFailed, kCancelled, kComplete };

// What the signals of load say. The numbers are not stored, so only the worker knows them.
struct BackfillThrottle {
  activity::Throttle by = activity::Throttle::kNone;
  std::string detail = {};   // why it waits
  std::string warning = {};  // which signals cannot be read, and why
  double value = 0;          // as in activity::Backfill
  double limit = 0;
  std::vector<activity::Throttle> unreadable = {};
};

struct BackfillRecord {
  // ---- the definition, from the round that started or queued it
  Step step;
  std::string name;
  RoundId round;
  Token token;
  bool background = false;
  std::string table;  // for display
  std::string statement;
  std::string settings;          // see db/backfilling.h
  std::vector<std::string> key;  // the names of its columns; empty for split's backfills, which go by pages

  // ---- the cursor. Both are join_key() of row data, and must not be logged.
  std::string last_key;  // the highest at the start; empty: the table had no rows
  std::string position;  // the end of the last committed batch; empty: none
  bool complete = false;

  // ---- estimates, in rows or pages
  std::uint64_t done = 0;
  std::uint64_t total = 0;
  std::uint64_t rate = 0;  // per second

  // ---- controls
  BackfillControl control = BackfillControl::kRun;
  bool edit_accepted = false;
  std::string changed_by;
  std::string reason;

  // ---- the fence. Every start, claim and control increments the revision, and every batch checks it.
  std::uint64_t revision = 0;
  IncarnationId incarnation;  // of the worker or applier; empty: none
  std::string worker;         // its name
  Duration lease{0};          // after this much silence, another worker may take over
  Duration idle{0};           // since the last batch or heartbeat, by the database's clock
  Duration age{0};            // since the start
  BackfillThrottle throttle;
  std::string error;  // why the last attempt failed; may quote row data

  [[nodiscard]] bool has_worker() const { return !complete && !incarnation.empty() && idle < lease; }
  [[nodiscard]] BackfillState state() const;
  [[nodiscard]] std::string_view unit() const { return key.empty() ? "page" : "row"; }
  [[nodiscard]] double percent() const;  // below 100 until it is complete
  // At the last rate. nullopt: unknown.
  [[nodiscard]] std::optional<Duration> time_left() const;
  [[nodiscard]] migration::IncompleteBackfill for_planner() const;
};

std::string_view to_string(BackfillState state);
std::string_view to_string(BackfillControl control);    // "run", "pause", "cancel"
std::string_view throttle_name(activity::Throttle by);  // "", "replica_lag", "wal_rate", "query", "round"

}  // namespace syzygy::history
