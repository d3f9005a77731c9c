// catalog.cpp - what planning needs to know about the target's schema.
#include <utility>

#include "applier/guarded_target.h"

namespace syzygy::migration {
namespace {

// Behind a pooler, the address's own settings apply only inside a transaction.
Sql<std::vector<std::string>> read_first_column(Driver& db, const Query& query) {
  const auto begun = db.begin_read();
  auto rows = begun ? db.query(query.sql, query.params) : std::unexpected(begun.error());
  db.rollback();
  if (!rows) return std::unexpected(rows.error());
  std::vector<std::string> values;
  for (Row& row : *rows) values.push_back(std::move(row[0]));
  return values;
}

}  // namespace

Result<std::vector<std::string>> GuardedTarget::definitions() {
  return reading<std::vector<std::string>>("read the schema",
                                           [&] { return read_first_column(*db_, db_->definitions()); });
}

Result<std::string> GuardedTarget::default_schema() {
  const auto names = reading<std::vector<std::string>>("read the search path",
                                                       [&] { return read_first_column(*db_, db_->default_schema()); });
  if (!names) return std::unexpected(names.error());
  return names->front();
}

}  // namespace syzygy::migration
