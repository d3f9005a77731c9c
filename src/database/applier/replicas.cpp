#include "applier/replicas.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <optional>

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

// Aurora, for example, has no functions for the position of the log.
bool is_refusal(const db::SqlError& error) {
  return error.kind == db::SqlError::Kind::kRefused || error.kind == db::SqlError::Kind::kPermissionDenied;
}

// How far the primary has come.
struct ReplayGoal {
  std::optional<std::uint64_t> log_position;  // nullopt if the server refuses to tell
  std::string history_table;
  std::string application;
  std::uint64_t history_row = 0;  // the application's newest; each step, and each revert, ends by adding one
};

// 0 if there is none.
db::Sql<std::uint64_t> newest_history_row(db::Driver& server, const ReplayGoal& goal) {
  const bool has_history = SYZYGY_TRY(server.has_table(goal.history_table));
  if (!has_history) return 0;
  const db::Rows rows = SYZYGY_TRY(server.query(
      "select coalesce(max(seq), 0) from " + goal.history_table + " where application = $1", {goal.application}));
  return std::strtoull(rows.front()[0].c_str(), nullptr, 10);
}

db::Sql<ReplayGoal> read_goal(db::Driver& primary, const std::string& application) {
  ReplayGoal goal{std::nullopt, primary.table("history"), application};
  const auto position = primary.replication()->log_position();
  if (!position && !is_refusal(position.error())) return std::unexpected(position.error());
  if (position) goal.log_position = *position;
  goal.history_row = SYZYGY_TRY(newest_history_row(primary, goal));
  return goal;
}

// "" if the replica has reached the goal.
db::Sql<std::string> lag_of(db::Driver& replica, const ReplayGoal& goal) {
  if (const auto& position = goal.log_position) {
    const auto replayed = replica.replication()->log_position();
    if (replayed)
      return *replayed >= *position ? "" : "it is " + std::to_string(*position - *replayed) + " bytes behind";
    if (!is_refusal(replayed.error())) return std::unexpected(replayed.error());
  }
  const std::uint64_t row = SYZYGY_TRY(newest_history_row(replica, goal));
  return row >= goal.history_row ? "" : "its history lacks the latest migration";
}

std::string why_behind(db::Driver& replica, db::Driver& primary, const ReplayGoal& goal) {
  if (auto follows = check_follows(replica, primary); !follows) return follows.error().message;
  const auto lag = lag_of(replica, goal);
  return lag ? *lag : lag.error().message;
}

// Whether `migrate` could wait for it.
Result<void> check_awaitable(db::Driver& replica, db::Driver& primary) {
  SYZYGY_TRY(check_follows(replica, primary));
  const auto goal = read_goal(primary, "");
  if (!goal) return std::unexpected(db::to_error(goal.error(), primary, "read the history"));
  const auto lag = lag_of(replica, *goal);
  if (lag) return {};
  return failure(ErrorCode::kPermissionDenied, "REPLICA_BEHIND",
                 "cannot tell whether " + replica.describe() + " has caught up: " + lag.error().message +
                     ". Connect to it as a role that can read " + goal->history_table + ".");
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
      all.push_back(std::move(holder));
    }
  }
  return all;
}

Result<void> Replicas::await(db::Driver& primary, const db::TargetOptions& options, const OnProgress& progress,
                             const std::stop_token& stop) {
  if (all_.empty() || primary.replication() == nullptr) return {};
  SYZYGY_TRY(primary.connect());
  const auto goal = read_goal(primary, options.application);
  if (!goal) return std::unexpected(db::to_error(goal.error(), primary, "read the position of the primary"));
  const auto began = db::Steady::now();
  Duration report_at{1'000};
  for (Replica& replica : all_) {
    for (std::string why; !(why = why_behind(*replica.db, primary, *goal)).empty();) {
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
    const auto follows = check_awaitable(*replica.db, primary);
    findings.push_back({"replica", follows.has_value(),
                        follows ? replica.db->describe() + " follows the primary" : follows.error().message, ""});
  }
  return findings;
}

}  // namespace syzygy::applier
