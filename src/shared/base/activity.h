// activity.h - what a client reports about backfills, tenants, and migrations that --unused-for holds. Plain values.
//
// They are only displayed. proto/syzygy/v1/activity.proto documents the fields, and has the same enum numbers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace syzygy::activity {

inline constexpr std::size_t kBackfillsMax = 50;  // of a report, and of a target
inline constexpr std::size_t kEvidenceMax = 10;   // of a hold; the rest is only counted
inline constexpr std::size_t kStatementBytesMax = 1'000;
inline constexpr std::size_t kFailedNamesMax = 20;        // of tenants; the rest are only counted
inline constexpr std::size_t kTenantBackfillsMax = 100;   // of a report
inline constexpr std::size_t kListedTenantsMax = 20'000;  // of a report

enum class State : std::uint8_t { kQueued = 1, kRunning, kPaused, kFailed, kDone, kCancelled };
enum class Throttle : std::uint8_t { kNone, kReplicaLag, kWalRate, kQuery, kLock, kMigration, kOther };

struct Backfill {
  std::string id = {};
  std::string name = {};
  std::string table = {};
  State state = State::kQueued;
  bool background = false;
  double percent = 0;
  std::uint64_t rows = 0;
  double rows_per_second = 0;
  std::optional<Duration> remaining = {};
  Throttle throttle = Throttle::kNone;
  double throttle_value = 0;  // seconds of lag, or bytes of WAL per second
  double throttle_limit = 0;
  std::vector<Throttle> unreadable = {};
  std::string actor = {};
  std::string reason = {};  // the operator's or, for kFailed, the database's error
  std::string tenant = {};  // set by the daemon, from TenantBackfills; empty: the target itself

  [[nodiscard]] bool finished() const { return state == State::kDone || state == State::kCancelled; }
};

struct Evidence {
  // Every kind but kCalled and kRunning means that usage is unknown.
  enum class Kind : std::uint8_t { kOther, kCalled, kRunning, kReset, kVanished, kUnreadable, kUnchecked };
  Kind kind = Kind::kOther;
  std::string object = {};     // "column orders.note"
  std::string statement = {};  // without literals and comments
  std::string role = {};
  std::uint64_t calls = 0;
  std::string server = {};  // "primary", "db-2:5432"; never a URL
};

struct Hold {
  std::string id = {};
  std::string name = {};
  Duration window{0};
  Duration remaining{0};
  std::vector<Evidence> evidence = {};  // most important first; empty: only the window has not ended
  std::uint32_t evidence_omitted = 0;
  bool ended = false;
};

// Keeps the first kEvidenceMax, and counts the rest.
inline void limit_evidence(Hold& hold) {
  if (hold.evidence.size() <= kEvidenceMax) return;
  hold.evidence_omitted += static_cast<std::uint32_t>(hold.evidence.size() - kEvidenceMax);
  hold.evidence.resize(kEvidenceMax);
}

struct TenantWait {
  std::string tenant = {};
  std::string holder = {};  // describes the session that holds the lock; empty if that is not visible
  std::uint32_t pid = 0;    // of that session; 0 unless it is in the target's own database
};

struct Tenants {
  enum class Work : std::uint8_t { kOther, kPreDeploy, kPostDeploy, kRevert };
  std::uint32_t total = 0;
  std::uint32_t behind = 0;  // includes the failed
  std::uint32_t failed = 0;
  std::vector<std::string> failed_names = {};
  std::string step = {};
  Work work = Work::kOther;
  bool django = false;
  bool ended = false;
  std::optional<TenantWait> wait = {};
};

struct TenantBackfills {
  std::string tenant = {};
  std::vector<Backfill> backfills = {};
  bool all_backfills = false;
};

// One call to the daemon.
struct Report {
  std::string party = {};
  std::string host = {};
  std::vector<Backfill> backfills = {};
  bool all_backfills = false;
  std::optional<Hold> hold = {};
  bool hold_released = false;
  std::optional<Tenants> tenants = {};
  std::vector<TenantBackfills> tenant_backfills = {};
  std::vector<std::string> listed_tenants = {};
};

}  // namespace syzygy::activity
