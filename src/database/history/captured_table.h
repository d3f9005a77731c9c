// captured_table.h - the history table of a tool whose migrations were captured (migration/source/captured.h).
//
// Some tools keep a row for each migration, and Alembic only for the latest. Both are handled alike: a record adds its
// own row and removes those that it replaces, and a migration is listed if its record or a later one implies it. Only
// read_captured_table() touches the database.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "db/driver.h"
#include "history/foreign.h"
#include "history/records.h"

namespace syzygy::history {

// nullopt: no migration has a record. Error: MIGRATIONS_BAD_MARKER, if the records name different tables.
Result<std::optional<migration::ToolTable>> captured_table_of(const std::vector<migration::Migration>& directory);

// In the caller's transaction.
db::Sql<CapturedTable> read_captured_table(db::Driver& db, const migration::ToolTable& table);

// What a table says about the steps of a directory. Both must outlive it.
class Listed {
 public:
  Listed(const CapturedTable& table, const std::vector<KnownStep>& directory);

  // False for a step without a record.
  [[nodiscard]] bool has(const KnownStep& step) const;
  // An ID in the table that the directory does not know; nullptr if there is none.
  [[nodiscard]] const std::string* unknown() const { return unknown_; }
  // That ID may have replaced the directory's records, as for an older image. A missing one then means nothing.
  [[nodiscard]] bool may_be_newer() const { return unknown_ != nullptr && may_replace_; }

 private:
  std::set<std::string> implied_;
  const std::string* unknown_ = nullptr;
  bool may_replace_ = false;
};

// The statements that remove the records of `removed` and then add those of `added`, both in the directory's order. A
// row that is there already is no error.
std::vector<db::Query> queries_to_list(const CapturedTable& table, const std::vector<KnownStep>& directory,
                                       std::span<const KnownStep* const> added,
                                       std::span<const KnownStep* const> removed = {});

// A condition for Connection::require(). REQUIRES: table.exists.
db::Query is_unchanged(const CapturedTable& table);

// What the tool has applied or reverted itself. REQUIRES: snapshot.captured.
Drift captured_drift(const Snapshot& snapshot, const std::vector<KnownStep>& directory);

// The steps that the table lists, for an empty history. Errors: FOREIGN_UNKNOWN_VERSION, NOTHING_TO_ADOPT.
Result<std::vector<KnownStep>> plan_captured_adoption(const CapturedTable& table,
                                                      const std::vector<KnownStep>& directory,
                                                      const migration::CommandFlags& flags);

// FOREIGN_UNKNOWN_VERSION, if a pending step cannot be recorded because the table is at a migration that the directory
// lacks. REQUIRES: snapshot.captured.
std::optional<Error> refuses_unknown_head(const Snapshot& snapshot, const std::vector<KnownStep>& directory);

}  // namespace syzygy::history
