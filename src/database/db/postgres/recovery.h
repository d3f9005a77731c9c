// recovery.h - what an interrupted statement leaves behind in PostgreSQL, and how to clear or complete it.
#pragma once

#include "db/capabilities.h"
#include "db/postgres/transactions.h"

namespace syzygy::db {

class PostgresRecovery final : public Recovery {
 public:
  explicit PostgresRecovery(PostgresTransactions& db) : db_(db) {}

  std::optional<std::uint64_t> transactions_begun() override;
  Sql<std::optional<std::string>> rest_of(const migration::Analysis& analysis) override;
  Sql<bool> is_index_done(const migration::Analysis& analysis) override;
  Sql<std::optional<Blocker>> index_builder(const migration::Analysis& analysis) override;
  Sql<std::vector<std::string>> drop_invalid_indexes(const migration::Analysis& analysis) override;
  Sql<Query> same_server() override;

 private:
  PostgresTransactions& db_;
};

}  // namespace syzygy::db
