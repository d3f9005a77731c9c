// throttle.h - reads the signals that make a backfill wait. Thread rules are those of Target.
#pragma once

#include <cstdint>
#include <optional>

#include "applier/backfill/pace.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "history/backfill_record.h"
#include "history/ledger.h"

namespace syzygy::migration {

class LoadSignals {
 public:
  // The references must outlive it. `outside_round`: it also waits while a round is being applied.
  LoadSignals(Driver& db, Ledger& ledger, const BackfillOptions& options, bool outside_round);

  // How long a reading stays valid.
  [[nodiscard]] Duration interval() const;
  // Costs a round trip for each signal that is configured. REQUIRES: no transaction.
  Sql<BackfillThrottle> read();

 private:
  Sql<void> read_round(BackfillThrottle& throttle);
  Sql<void> read_lag(BackfillThrottle& throttle);
  Sql<void> read_wal_rate(BackfillThrottle& throttle);
  Sql<void> read_query(BackfillThrottle& throttle);

  Driver& db_;
  Ledger& ledger_;
  const BackfillOptions& options_;
  bool outside_round_;
  std::optional<Token> open_claim_;  // at the last reading, 0 if there was none; nullopt before the first
  std::optional<Deadline> round_active_;
  WalBudget wal_;
  std::optional<std::uint64_t> wal_position_;
  Steady::time_point wal_read_;
};

}  // namespace syzygy::migration
