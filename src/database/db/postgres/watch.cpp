#include "db/postgres/watch.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>

#include "db/pacing.h"
#include "db/postgres/estimate.h"
#include "db/postgres/locks.h"
#include "db/shared_sql.h"

namespace syzygy::db {
namespace {

constexpr Duration kAnswerMax{5'000};
constexpr Duration kConnectAgain{5'000};

// The sessions that wait for a table or row lock that $1 holds or has requested. pg_blocking_pids() briefly stops all
// locking, so it is called only for the applier's session.
constexpr std::string_view kBehind =
    "with l as materialized (select * from pg_catalog.pg_locks where locktype in ('relation', 'transactionid')) "
    "select w.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), '', w.mode, o.mode, w.locktype "
    "from l o join l w on not w.granted and w.pid <> o.pid and w.locktype = o.locktype "
    "and w.database is not distinct from o.database and w.relation is not distinct from o.relation "
    "and w.transactionid is not distinct from o.transactionid "
    "left join pg_catalog.pg_stat_activity a on a.pid = w.pid where o.pid = $1::int";

constexpr std::string_view kAhead =
    "select b.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
    "coalesce(extract(epoch from pg_catalog.clock_timestamp() - a.xact_start)::bigint::text, '') "
    "from pg_catalog.unnest(case when exists (select from pg_catalog.pg_locks where pid = $1::int and not granted) "
    "then pg_catalog.pg_blocking_pids($1::int) end) b (pid) left join pg_catalog.pg_stat_activity a on a.pid = b.pid "
    "order by a.xact_start limit 1";

constexpr std::string_view kProgress =
    "select phase, command like '%CONCURRENTLY', case when phase like '%tuples in tree' "
    "then tuples_done::float8 / nullif(tuples_total, 0) else blocks_done::float8 / nullif(blocks_total, 0) end, "
    "partitions_done, partitions_total, 'index' from pg_catalog.pg_stat_progress_create_index where pid = $1::int "
    "union all select phase, false, heap_blks_scanned::float8 / nullif(heap_blks_total, 0), 0, 0, 'vacuum' "
    "from pg_catalog.pg_stat_progress_vacuum where pid = $1::int "
    "union all select phase, false, heap_blks_scanned::float8 / nullif(heap_blks_total, 0), 0, 0, 'cluster' "
    "from pg_catalog.pg_stat_progress_cluster where pid = $1::int limit 1";

// A state that this role may not see counts as running.
constexpr std::string_view kRunningDirectly =
    "select pid from pg_catalog.pg_stat_activity where pid = $1::int and coalesce(state, '') not like 'idle%'";
constexpr std::string_view kRunningPooled =
    "select pid from pg_catalog.pg_locks left join pg_catalog.pg_stat_activity using (pid) where locktype = 'advisory' "
    "and classid = 0 and objid = $1::pg_catalog.oid and objsubid = 1 and coalesce(state, '') not like 'idle%'";

class StatementObserver {
 public:
  explicit StatementObserver(int pid) : pid_(std::to_string(pid)), estimate_(pid) {}

  Sql<StatementStatus> observe(PostgresSession& session) {
    StatementStatus seen;
    const auto behind = SYZYGY_TRY(session.one(kBehind, {pid_}));
    const auto now = Steady::now();
    std::map<std::string, Steady::time_point> waiting;
    for (const Row& row : behind) {
      if (row[6] == "relation" && !conflict_in_pg_locks(row[4], row[5])) continue;
      const auto known = waiting_.find(row[0]);
      const auto since_when = known == waiting_.end() ? now : known->second;
      waiting.emplace(row[0], since_when);
      const Duration waited = std::chrono::duration_cast<Duration>(now - since_when);
      if (!seen.first_behind || waited > seen.behind_for) {
        seen.behind_for = waited;
        seen.first_behind = postgres_blocker(row);
      }
    }
    waiting_ = std::move(waiting);
    seen.behind = static_cast<int>(waiting_.size());

    const auto ahead = SYZYGY_TRY(session.one(kAhead, {pid_}));
    if (!ahead.empty()) {
      seen.ahead = postgres_blocker(ahead.front());
      if (seen.ahead->pid == 0) seen.ahead->session = "a prepared transaction";
      const auto vacuums = SYZYGY_TRY(session.one(expanded_sql("awaited autovacuum"), {pid_}));
      if (!vacuums.empty()) {
        const Row& vacuum = vacuums.front();
        seen.vacuumed_table = vacuum[0];
        seen.ahead = autovacuum_blocker(vacuum[1], vacuum[2] == "t");
      }
    }

    const auto progress = SYZYGY_TRY(session.one(kProgress, {pid_}));
    if (!progress.empty()) {
      const Row& row = progress.front();
      seen.phase = row[0];
      const double share = std::clamp(std::strtod(row[2].c_str(), nullptr), 0.0, 1.0);
      seen.done = row[5] == "index" ? share_of_index(row[0], row[1] == "t", share) : std::optional(share);
      const double partitions = std::strtod(row[4].c_str(), nullptr);
      if (partitions > 0) {
        seen.done = std::min(1.0, (std::strtod(row[3].c_str(), nullptr) + seen.done.value_or(0)) / partitions);
      }
    } else if (auto guess = seen.ahead ? std::nullopt : estimate_.sample(session)) {
      seen.phase = std::move(guess->phase);
      seen.done = guess->done;
    }
    return seen;
  }

 private:
  std::string pid_;
  PostgresEstimate estimate_;
  std::map<std::string, Steady::time_point> waiting_;  // by pid: when the wait was first seen
};

}  // namespace

std::optional<double> share_of_index(std::string_view phase, bool concurrently, double share_of_phase) {
  struct Part {
    std::string_view phase;
    double from;
    double to;
  };
  // Reading the table takes longest; a concurrent build reads it twice.
  static constexpr std::array kAtOnce = {Part{"building index: scanning table", 0, 0.6},
                                         Part{"building index: sorting live tuples", 0.6, 0.6},
                                         Part{"building index: loading tuples in tree", 0.7, 1}};
  static constexpr std::array kConcurrently = {Part{"waiting for writers before build", 0, 0},
                                               Part{"building index: scanning table", 0, 0.4},
                                               Part{"building index: sorting live tuples", 0.4, 0.4},
                                               Part{"building index: loading tuples in tree", 0.45, 0.6},
                                               Part{"waiting for writers before validation", 0.6, 0.6},
                                               Part{"index validation: scanning index", 0.6, 0.65},
                                               Part{"index validation: sorting tuples", 0.65, 0.65},
                                               Part{"index validation: scanning table", 0.7, 1},
                                               Part{"waiting for old snapshots", 1, 1}};
  const auto find = [&](const auto& parts) -> std::optional<double> {
    const auto part = std::ranges::find(parts, phase, &Part::phase);
    if (part == parts.end()) return std::nullopt;
    return part->from + share_of_phase * (part->to - part->from);
  };
  return concurrently ? find(kConcurrently) : find(kAtOnce);
}

PostgresWatch::PostgresWatch(const PostgresAddress& address)
    : thread_([this, address](const std::stop_token& over) { work(address, over); }) {}

void PostgresWatch::follow(const std::optional<Subject>& subject) {
  const std::lock_guard lock(mutex_);
  subject_ = subject;
  seen_.reset();
  ++generation_;
  changed_.notify_all();
}

std::optional<StatementStatus> PostgresWatch::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(seen_, std::nullopt);
}

void PostgresWatch::work(const PostgresAddress& address, const std::stop_token& over) {
  std::unique_ptr<PostgresSession> session;
  std::optional<StatementObserver> observer;
  const auto observe = [&](const std::optional<Subject>& subject) -> std::expected<StatementStatus, std::string> {
    if (session == nullptr || session->closed()) {
      auto opened = PostgresSession::open(address, {.answer_max = kAnswerMax, .quit_max = Duration{0}, .quit = over});
      if (!opened) return std::unexpected(opened.error().message);
      session = std::move(*opened);
    }
    StatementStatus seen;
    if (!subject) return seen;
    const auto running = subject->key == 0 ? session->one(kRunningDirectly, {std::to_string(subject->pid)})
                                           : session->one(kRunningPooled, {std::to_string(subject->key)});
    if (!running) return std::unexpected(running.error().message);
    seen.running = !running->empty();
    if (!seen.running) return seen;
    if (!observer) observer.emplace(std::atoi(running->front()[0].c_str()));
    auto details = observer->observe(*session);
    if (!details) return std::unexpected(details.error().message);
    return std::move(*details);
  };

  std::unique_lock lock(mutex_);
  for (std::uint64_t generation = 0; !over.stop_requested();) {
    if (std::exchange(generation, generation_) != generation_) observer.reset();
    const std::optional<Subject> subject = subject_;
    lock.unlock();
    auto seen = observe(subject);
    lock.lock();
    const auto changed = [&] { return generation != generation_; };
    if (!subject) {
      changed_.wait(lock, over, changed);
    } else if (!changed()) {
      seen_ = seen.value_or(StatementStatus{});
      if (!seen) seen_->unavailable = seen.error();
      changed_.wait_for(lock, over, seen ? subject->every : kConnectAgain, changed);
    }
  }
}

}  // namespace syzygy::db
