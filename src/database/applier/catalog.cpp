#include "applier/catalog.h"

#include <utility>

namespace syzygy::applier {
namespace {

// Behind a pooler, the address's own settings apply only inside a transaction.
db::Sql<std::vector<std::string>> read_first_column(db::Driver& db, const db::Query& query) {
  const auto begun = db.begin_read();
  auto rows = begun ? db.query(query.sql, query.params) : std::unexpected(begun.error());
  db.rollback();
  if (!rows) return std::unexpected(rows.error());
  std::vector<std::string> values;
  for (db::Row& row : *rows) values.push_back(std::move(row[0]));
  return values;
}

}  // namespace

Result<std::vector<std::string>> CatalogReader::definitions() {
  return session_.with_retries<std::vector<std::string>>("read the schema",
                                                         [&] { return read_first_column(db_, db_.definitions()); });
}

Result<std::string> CatalogReader::default_schema() {
  const auto names = session_.with_retries<std::vector<std::string>>(
      "read the search path", [&] { return read_first_column(db_, db_.default_schema()); });
  if (!names) return std::unexpected(names.error());
  return names->front();
}

}  // namespace syzygy::applier
