// counting.h - db/counting.h on PostgreSQL, with the queries of shared_sql/counts.sql.
//
// The session's counters are read before BEGIN and after COMMIT, in the same message, so no lock is held meanwhile.
// Each reading is a block that catches its own errors, and returns its result as a notice.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "db/counting.h"
#include "db/postgres/lock_log.h"

namespace syzygy::db {

class PostgresTransactions;

class PostgresCounting final : public Counting {
 public:
  using Statements = std::vector<std::string>;

  explicit PostgresCounting(PostgresTransactions& db) : db_(db) {}

  void start() override;
  void skip() override { is_skipping_ = true; }
  Counted stop() override;
  bool may_have_rolled_back(TransactionRange transactions, bool can_roll_back) override;
  [[nodiscard]] std::chrono::microseconds reading_time() const override { return reading_time_; }
  Sql<void> run_counted(std::string_view statement, const RunOptions& options) override;
  void note_transaction_end() override;
  void note_uncounted() override { counted_.incomplete = true; }
  void begin_rehearsal() override;
  void note_locks() override;

  // ---- for PostgresTransactions
  void on_connected(bool has_plpgsql, bool has_many_tables);
  // What must precede the message that has a submitted statement. `has_begun`: the server is in its transaction.
  Statements before_message(bool has_begun);
  [[nodiscard]] Statements before_commit() const;
  Statements after_commit() { return closing(has_many_tables_); }
  // Takes the readings of a message, and its result.
  void on_reply(const std::vector<std::string>& readings, const Sql<void>& result);
  // The transaction is rolled back.
  void on_rollback();
  // The session has run a statement without readings.
  void forget_baseline() {
    baseline_.reset();
    is_unused_ = false;
  }

 private:
  enum class Phase : std::uint8_t { kIdle, kOpen, kClosing };  // of the transaction that is being counted
  struct Baseline {
    std::map<RelationId, RowCounts> tables;
    std::uint64_t next_transaction = 0;
  };

  Statements closing(bool only_written);
  [[nodiscard]] Statements lock_reading() const;
  [[nodiscard]] Statements as_reading(const std::string& body) const;
  [[nodiscard]] bool resets_counters() const;
  void take_baseline(const migration::JsonValue& counters);
  void take_result(const migration::JsonValue& counters);

  PostgresTransactions& db_;
  bool has_plpgsql_ = false;
  bool has_many_tables_ = false;
  bool is_unused_ = false;  // the session has run no migration yet, so its counters are 0
  bool is_rehearsal_ = false;
  bool is_started_ = false;
  bool is_skipping_ = false;
  Phase phase_ = Phase::kIdle;
  std::optional<Baseline> baseline_;  // between transactions, it is set only if the counters are known to be 0
  std::chrono::microseconds reading_time_{0};
  Counted counted_;
  LockLog lock_log_;
};

}  // namespace syzygy::db
