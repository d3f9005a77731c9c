#include "applier/catalog.h"

#include "db/split_support.h"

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
  return session_.with_retries<bool>("look for data in " + describe(table), [&] {
    return in_read_transaction(db_, [&] { return db_.split_support()->holds_data(table, column); });
  });
}

}  // namespace syzygy::applier
