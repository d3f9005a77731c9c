#include "applier/catalog.h"

namespace syzygy::applier {
namespace {

// Behind a pooler, the address's own settings apply only inside a transaction.
template <class Read>
auto in_read_transaction(db::Driver& db, const Read& read) {
  const auto begun = db.begin_read();
  auto result = begun ? read() : std::unexpected(begun.error());
  db.rollback();
  return result;
}

}  // namespace

Result<migration::DependencyGraph> CatalogReader::definitions() {
  return session_.with_retries<migration::DependencyGraph>(
      "read the schema", [&] { return in_read_transaction(db_, [&] { return db_.dependency_graph(); }); });
}

Result<std::string> CatalogReader::default_schema() {
  const db::Query query = db_.default_schema();
  const auto rows = SYZYGY_TRY(session_.with_retries<db::Rows>("read the search path", [&] {
    return in_read_transaction(db_, [&] { return db_.query(query.sql, query.params); });
  }));
  return rows.front().front();
}

Result<bool> CatalogReader::holds_data(const migration::ObjectName& table, const std::string& column) {
  const std::string name = migration::sql_name(table);
  const std::string condition = column.empty() ? "" : " WHERE num_nonnulls(" + migration::sql_name(column) + ") > 0";
  const auto find_data = [&]() -> db::Sql<db::Rows> {
    auto exists = db_.query(
        "SELECT 1 FROM pg_catalog.pg_attribute WHERE attrelid = to_regclass($1) AND $2::text IN ('', attname::text)",
        {name, column});
    if (!exists || exists->empty()) return exists;
    return db_.query("SELECT 1 WHERE row_security_active($1::text) OR EXISTS (SELECT FROM " + name + condition + ")",
                     {name});
  };
  const auto rows = SYZYGY_TRY(session_.with_retries<db::Rows>("look for data in " + describe(table),
                                                               [&] { return in_read_transaction(db_, find_data); }));
  return !rows.empty();
}

}  // namespace syzygy::applier
