// confining.h - db/confining.h on PostgreSQL. The transaction's locks show which objects it may have changed, so no
// query scans the catalog.
#pragma once

#include "db/confining.h"
#include "db/postgres/transactions.h"

namespace syzygy::db {

class PostgresConfining final : public Confining {
 public:
  explicit PostgresConfining(PostgresTransactions& db) : db_(db) {}

  Sql<migration::NamedObjects> find(const std::set<std::string>& names, const migration::TenantLayout& layout) override;
  [[nodiscard]] std::string in_shared_schema(std::string_view creation) const override;
  Sql<void> watch(const migration::TenantLayout& layout) override;
  Sql<void> check(const migration::TenantLayout& layout, const StepId& migration) override;
  Sql<void> require_schema(const std::string& schema) override;

 private:
  PostgresTransactions& db_;
};

}  // namespace syzygy::db
