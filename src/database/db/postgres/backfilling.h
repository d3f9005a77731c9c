// backfilling.h - db/backfilling.h for PostgreSQL.
#pragma once

#include "db/backfilling.h"

namespace syzygy::db {

class PostgresBackfilling final : public Backfilling {
 public:
  PostgresBackfilling(Connection& db, Duration lock_timeout) : db_(db), lock_timeout_(lock_timeout) {}

  [[nodiscard]] migration::Dialect dialect() const override { return migration::Dialect::kPostgres; }
  Sql<std::string> current_settings(const std::vector<std::string>& sets) override;
  [[nodiscard]] std::string under_policies(std::string settings) const override;
  Sql<Rows> read(const std::string& settings, const Query& query) override;
  Sql<void> apply_settings(const std::string& settings, bool by_index) override;
  Sql<void> limit_statement_time(Duration max) override;
  Sql<TableFacts> describe_table(const std::string& settings, const migration::BatchedStatement& statement) override;
  Sql<std::vector<Definition>> look_up(const std::string& settings, const migration::BatchedStatement& statement,
                                       const std::vector<migration::ObjectName>& relations,
                                       const std::vector<std::string>& functions) override;
  Sql<std::uint64_t> estimate_rows(const std::string& settings, const std::string& from) override;
  [[nodiscard]] std::string literal_of(const std::string& column) const override;
  [[nodiscard]] std::string confined(const std::string& update, const std::string& range) const override;
  [[nodiscard]] std::optional<RowLocking> row_locking(const std::string& rows, const std::string& key) const override;
  Sql<ReplicaLag> replica_lag() override;
  Sql<Rows> ask(const std::string& query) override;
  Sql<void> copy_privileges(const std::string& from, const std::string& to) override;
  Sql<void> limit_readers(const std::string& table, const std::string& columns, const std::string& source) override;

 private:
  Sql<std::vector<Rows>> read_all(const std::string& settings, std::vector<Query> queries);

  Connection& db_;
  Duration lock_timeout_;
};

}  // namespace syzygy::db
