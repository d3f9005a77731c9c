// visibility.h - PostgreSQL's search path and row-level security.
#pragma once

#include "db/capabilities.h"
#include "db/postgres/transactions.h"

namespace syzygy::db {

class PostgresVisibility final : public Visibility {
 public:
  PostgresVisibility(PostgresTransactions& db, const migration::ProjectSchemas& schemas) : db_(db), schemas_(schemas) {}

  [[nodiscard]] std::string working_schema() const override;
  [[nodiscard]] std::string empty_search_path() const override;
  [[nodiscard]] std::string has_tables(std::string_view schema) const override;
  [[nodiscard]] std::string identities_in(std::string_view schema) const override;
  [[nodiscard]] std::string has_table_of(std::string_view schema, std::string_view identities) const override;
  [[nodiscard]] std::string is_schema_of(std::string_view schema, std::string_view identities) const override;
  [[nodiscard]] std::string identity_of(std::string_view table) const override;
  Sql<bool> has_schema(const std::string& name) override;
  Sql<void> make_project_schemas() override;
  Sql<void> begin_row_guard(const RowAccess& access, const Origin& origin) override;
  Sql<void> end_row_guard() override;
  Sql<bool> policies_allow_all(const RowAccess& access) override;

  // Call for each new session.
  void forget() { schemas_seen_ = false; }

 private:
  Sql<void> make_schema(const std::string& schema, const std::string& role);

  PostgresTransactions& db_;
  const migration::ProjectSchemas& schemas_;
  bool schemas_seen_ = false;  // all of the project's schemas existed
};

}  // namespace syzygy::db
