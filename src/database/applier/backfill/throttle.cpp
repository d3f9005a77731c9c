#include "applier/backfill/throttle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "applier/progress.h"
#include "base/join.h"
#include "db/backfilling.h"

namespace syzygy::applier {
namespace {

using activity::Throttle;

constexpr Duration kSignalsEvery{500};
constexpr Duration kWalEvery{100};        // the burst between two readings is not limited
constexpr Duration kRoundSilence{3'000};  // a round that fails records nothing; this much silence counts as its end
constexpr double kMegabyte = 1 << 20;

// The first reason stays.
void hold_for(history::BackfillThrottle& throttle, Throttle by, std::string detail, double value = 0,
              double limit = 0) {
  if (throttle.by != Throttle::kNone) return;
  throttle.by = by;
  throttle.detail = std::move(detail);
  throttle.value = value;
  throttle.limit = limit;
}

void note_unreadable(history::BackfillThrottle& throttle, Throttle signal, const std::string& warning) {
  throttle.unreadable.push_back(signal);
  append_item(throttle.warning, "; ", warning);
}

}  // namespace

LoadSignals::LoadSignals(db::Driver& db, history::Ledger& ledger, const db::BackfillOptions& options,
                         bool outside_round)
    : db_(db), ledger_(ledger), options_(options), outside_round_(outside_round), wal_(options.max_wal_rate) {}

Duration LoadSignals::interval() const {
  return std::max(options_.max_wal_rate > 0 ? kWalEvery : kSignalsEvery, db_.latency() * 10);
}

db::Sql<history::BackfillThrottle> LoadSignals::read() {
  history::BackfillThrottle throttle;
  db::Sql<void> done;
  if (outside_round_) done = read_round(throttle);
  if (done && options_.max_lag.count() > 0) done = read_lag(throttle);
  if (done && options_.max_wal_rate > 0) done = read_wal_rate(throttle);
  if (done && !options_.pause_when.empty()) done = read_query(throttle);
  if (!done) return std::unexpected(done.error());
  return throttle;
}

// A round shows itself by a new claim, and by the locks of its steps. Those are looked up rather than tried, which
// would get in the applier's way.
db::Sql<void> LoadSignals::read_round(history::BackfillThrottle& throttle) {
  const auto claim = SYZYGY_TRY(ledger_.open_claim());
  const std::optional<Token> before = std::exchange(open_claim_, claim.value_or(Token{}));
  if (!claim) return {};
  bool active = before && before != open_claim_;
  if (!active && db_.sessions() != nullptr) {
    auto holder = db_.writer();
    if (holder && !*holder) holder = db_.step_lock_holder();
    if (!holder) return std::unexpected(holder.error());
    active = holder->has_value();
  }
  if (active) round_active_.emplace(kRoundSilence);
  if (round_active_ && !round_active_->over()) hold_for(throttle, Throttle::kMigration, "a migration is being applied");
  return {};
}

db::Sql<void> LoadSignals::read_lag(history::BackfillThrottle& throttle) {
  auto lag = db_.backfilling().replica_lag();
  if (!lag && lag.error().kind == db::SqlError::Kind::kLost) return std::unexpected(lag.error());
  if (!lag) lag = db::ReplicaLag{Duration{0}, lag.error().message};
  if (!lag->unreadable.empty()) {
    note_unreadable(throttle, Throttle::kReplicaLag, "replica lag cannot be read for --max-lag: " + lag->unreadable);
  }
  if (lag->longest > options_.max_lag) {
    using Seconds = std::chrono::duration<double>;
    hold_for(throttle, Throttle::kReplicaLag,
             "replica lag is " + readable_duration(lag->longest) + ", above --max-lag " +
                 readable_duration(options_.max_lag),
             Seconds(lag->longest).count(), Seconds(options_.max_lag).count());
  }
  return {};
}

db::Sql<void> LoadSignals::read_wal_rate(history::BackfillThrottle& throttle) {
  db::Replication* const replication = db_.replication();
  const db::Sql<std::uint64_t> position =
      replication != nullptr
          ? replication->log_position()
          : std::unexpected(db::SqlError{db::SqlError::Kind::kRefused, "it needs PostgreSQL", "", 0});
  if (!position) {
    if (position.error().kind == db::SqlError::Kind::kLost) return std::unexpected(position.error());
    note_unreadable(throttle, Throttle::kWalRate,
                    "the WAL rate cannot be read for --max-wal-rate: " + position.error().message);
    return {};
  }
  const auto now = db::Steady::now();
  const auto took = std::chrono::duration_cast<Micros>(now - std::exchange(wal_read_, now));
  if (wal_position_ && *position >= *wal_position_) wal_.add(*position - *wal_position_, took);
  wal_position_ = *position;
  if (wal_.exceeded()) {
    const auto limit = static_cast<double>(options_.max_wal_rate);
    hold_for(throttle, Throttle::kWalRate,
             fmt::format("the server writes {:.2f} MB of WAL per second, above --max-wal-rate {:.2f} MB",
                         wal_.rate() / kMegabyte, limit / kMegabyte),
             wal_.rate(), limit);
  }
  return {};
}

// A query that fails pauses the backfill: it may be failing because of the very load that it is meant to detect.
db::Sql<void> LoadSignals::read_query(history::BackfillThrottle& throttle) {
  const std::string& query = options_.pause_when;
  const auto rows = db_.backfilling().ask("select * from (" + query.substr(0, query.find_last_not_of("; \t\r\n") + 1) +
                                          "\n) as pause_when limit 1");
  if (!rows) {
    if (rows.error().kind == db::SqlError::Kind::kLost) return std::unexpected(rows.error());
    note_unreadable(throttle, Throttle::kQuery, "the query of --pause-when failed: " + rows.error().message);
    hold_for(throttle, Throttle::kQuery, "the query of --pause-when fails");
  } else if (!rows->empty() && !rows->front().empty() && asks_to_pause(rows->front().front())) {
    hold_for(throttle, Throttle::kQuery, "the query of --pause-when is true");
  }
  return {};
}

}  // namespace syzygy::applier
