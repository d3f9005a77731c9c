// throttle.h - reads the signals that make a backfill wait. Thread rules are those of Target.
#pragma once

#include <cstdint>
#include <optional>

#include "applier/backfill/pace.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "history/backfill_record.h"
#include "history/ledger.h"

namespace syzygy::applier {

class LoadSignals {
 public:
  // The references must outlive it. `outside_round`: it also waits while a round is being applied.
  LoadSignals(db::Driver& db, history::Ledger& ledger, const db::BackfillOptions& options, bool outside_round);

  // How long a reading stays valid.
  [[nodiscard]] Duration interval() const;
  // Costs a round trip for each signal that is configured. REQUIRES: no transaction.
  db::Sql<history::BackfillThrottle> read();

 private:
  db::Sql<void> read_round(history::BackfillThrottle& throttle);
  db::Sql<void> read_lag(history::BackfillThrottle& throttle);
  db::Sql<void> read_wal_rate(history::BackfillThrottle& throttle);
  db::Sql<void> read_query(history::BackfillThrottle& throttle);

  db::Driver& db_;
  history::Ledger& ledger_;
  const db::BackfillOptions& options_;
  bool outside_round_;
  std::optional<Token> open_claim_;  // at the last reading, 0 if there was none; nullopt before the first
  std::optional<db::Deadline> round_active_;
  WalBudget wal_;
  std::optional<std::uint64_t> wal_position_;
  db::Steady::time_point wal_read_;
};

}  // namespace syzygy::applier
