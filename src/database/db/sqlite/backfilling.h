// backfilling.h - db/backfilling.h for SQLite.
#pragma once

#include "db/backfilling.h"

namespace syzygy::db {

class SqliteBackfilling final : public Backfilling {
 public:
  explicit SqliteBackfilling(Connection& db) : db_(db) {}

  [[nodiscard]] migration::Dialect dialect() const override { return migration::Dialect::kSqlite; }
  Sql<std::string> current_settings(const std::vector<std::string>& sets) override;
  Sql<Rows> read(const std::string& settings, const Query& query) override;
  Sql<void> apply_settings(const std::string& settings, bool by_index) override;
  Sql<void> limit_statement_time(Duration) override { return {}; }
  Sql<TableFacts> describe_table(const std::string& settings, const migration::BatchedStatement& statement) override;
  Sql<std::vector<Definition>> look_up(const std::string& settings, const migration::BatchedStatement& statement,
                                       const std::vector<migration::ObjectName>& relations,
                                       const std::vector<std::string>& functions) override;
  Sql<std::uint64_t> estimate_rows(const std::string& settings, const std::string& from) override;
  [[nodiscard]] std::string literal_of(const std::string& column) const override;
  [[nodiscard]] std::string confined(const std::string& update, const std::string& range) const override;
  Sql<ReplicaLag> replica_lag() override;
  Sql<Rows> ask(const std::string& query) override;
  Sql<void> copy_privileges(const std::string& from, const std::string& to) override;

 private:
  Connection& db_;
};

}  // namespace syzygy::db
