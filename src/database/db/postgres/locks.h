// locks.h - PostgreSQL's table locks: their holders according to pg_locks, and how to take them within a budget.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "db/capabilities.h"
#include "db/pacing.h"

namespace syzygy::db {

class PostgresTransactions;

// Describes a session, from a row that begins with pid, application_name, state and the transaction's age in seconds.
Blocker postgres_blocker(const Row& row);
Blocker autovacuum_blocker(const std::string& pid, bool prevents_wraparound);

// Modes as pg_locks names them.
bool conflict_in_pg_locks(std::string_view one, std::string_view other);

class PostgresLocks final : public TableLocking {
 public:
  explicit PostgresLocks(PostgresTransactions& db) : db_(db) {}

  Sql<LockSurvey> survey(const LockRequest& request) override;
  Sql<std::vector<LockHolder>> holders(const std::vector<FoundLock>& locks) override;
  Sql<std::optional<Blocker>> holder_of(const migration::Analysis& analysis) override;
  Sql<Duration> interrupt_autovacuum(const std::vector<FoundLock>& tables, const std::vector<LockHolder>& workers,
                                     const std::stop_token& stop) override;
  Sql<void> acquire(const std::vector<FoundLock>& tables, const LockBudget& budget, const Origin& origin) override;
  Sql<void> limit_lock_wait(Duration max) override;

 private:
  void append_holders(const Rows& rows, std::vector<LockHolder>& holders) const;

  PostgresTransactions& db_;
  std::map<std::string, Steady::time_point> interrupted_;  // autovacuum's transactions, and when they were last asked
};

}  // namespace syzygy::db
