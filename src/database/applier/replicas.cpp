#include "applier/replicas.h"

#include <algorithm>
#include <iterator>

#include "applier/progress.h"
#include "db/pacing.h"

namespace syzygy::applier {
namespace {

constexpr Duration kReplayPoll{50};

Result<void> check_follows(db::Driver& replica, db::Driver& primary) {
  SYZYGY_TRY(replica.connect());
  const auto theirs = SYZYGY_TRY(replica.identity());
  SYZYGY_TRY(primary.connect());
  const auto ours = SYZYGY_TRY(primary.identity());
  // After a failover it may be the primary itself, which is harmless.
  const bool same = theirs.place == ours.place && theirs.database == ours.database;
  if (same && primary.replication() != nullptr && (theirs.standby || !theirs.place.empty())) return {};
  return failure(ErrorCode::kInvalidArgument, "NOT_A_REPLICA",
                 "--replica names " + replica.describe() + ", which is not a physical standby of " +
                     primary.describe() +
                     ". Correct the URL, or leave it out: logical subscribers do not receive schema changes.");
}

// "" if it has replayed the log up to `position`.
std::string why_behind(db::Driver& replica, db::Driver& primary, std::uint64_t position) {
  if (auto follows = check_follows(replica, primary); !follows) return follows.error().message;
  const auto replayed = replica.replication()->log_position();
  if (!replayed) return replayed.error().message;
  return *replayed >= position ? "" : "it is " + std::to_string(position - *replayed) + " bytes behind";
}

}  // namespace

Result<Replicas> Replicas::open(const db::TargetOptions& options) {
  Replicas replicas;
  for (const std::string& url : options.replicas) {
    auto driver = db::postgres_driver(url, options);
    if (!driver) {
      driver.error().message = "--replica must be a URL like that of --database. " + driver.error().message;
      return std::unexpected(driver.error());
    }
    replicas.all_.push_back({std::move(*driver)});
  }
  return replicas;
}

Result<void> Replicas::check(db::Driver& primary) {
  for (Replica& replica : all_) {
    auto follows = check_follows(*replica.db, primary);
    if (!follows && follows.error().code != ErrorCode::kUnavailable) return follows;
  }
  return {};
}

std::vector<db::LockHolder> Replicas::holders(const std::vector<db::FoundLock>& locks, const OnProgress& progress) {
  std::vector<db::FoundLock> replayed;
  std::ranges::copy_if(locks, std::back_inserter(replayed),
                       [](const db::FoundLock& lock) { return lock.mode == migration::LockMode::kAccessExclusive; });
  std::vector<db::LockHolder> all;
  for (Replica& replica : all_) {
    if (replica.skipped || replayed.empty()) continue;
    const std::string name = replica.db->describe();
    const auto connected = replica.db->connect();
    auto holders = replica.db->table_locking()->holders(replayed);
    if (!holders) {
      replica.skipped = true;
      report(progress, Progress::Kind::kWarning,
             "cannot check the locks of replica " + name +
                 "; continuing without: " + (connected ? holders.error().message : connected.error().message));
      continue;
    }
    for (db::LockHolder& holder : *holders) {
      holder.transaction += " " + name;
      holder.blocker.session += " on replica " + name;
      holder.blocker.pid = 0;  // on the primary, that pid is another session
      holder.cancellable = false;
      all.push_back(std::move(holder));
    }
  }
  return all;
}

Result<void> Replicas::await(db::Driver& primary, const db::TargetOptions& options, const OnProgress& progress,
                             const std::stop_token& stop) {
  if (all_.empty() || primary.replication() == nullptr) return {};
  SYZYGY_TRY(primary.connect());
  const auto position = primary.replication()->log_position();
  if (!position) return std::unexpected(db::to_error(position.error(), primary, "read the position of the log"));
  const auto began = db::Steady::now();
  Duration report_at{1'000};
  for (Replica& replica : all_) {
    for (std::string why; !(why = why_behind(*replica.db, primary, *position)).empty();) {
      const Duration waited = db::since(began);
      const std::string name = replica.db->describe();
      if (waited >= report_at) {
        report_at =
            waited + std::clamp(waited, options.report_after, std::max(options.report_after, kReportIntervalMax));
        report(progress, Progress::Kind::kWaiting, "waiting for replica " + name + ": " + why,
               CodedMessage{"REPLICA_AWAITED", {{"database", name}}});
      }
      const bool over = options.lock_patience.count() > 0 && waited >= options.lock_patience;
      if (!over && db::pause(replica.db->connected() ? kReplayPoll : options.poll_interval, stop)) continue;
      return failure(ErrorCode::kUnavailable, "REPLICA_BEHIND",
                     "The primary is up to date, but replica " + name + " has not caught up after " +
                         readable_duration(waited) + " (" + why +
                         "). Check its replication, then rerun the command; --lock-patience sets how long to wait.");
    }
  }
  return {};
}

std::vector<db::Finding> Replicas::diagnose(db::Driver& primary) {
  std::vector<db::Finding> findings;
  for (Replica& replica : all_) {
    const auto follows = check_follows(*replica.db, primary);
    findings.push_back({"replica", follows.has_value(),
                        follows ? replica.db->describe() + " follows the primary" : follows.error().message, ""});
  }
  return findings;
}

}  // namespace syzygy::applier
