// backfilling.h - what a backfill needs from a kind of database: facts about its table, and the signals of load.
//
// The object belongs to its Driver and uses its Connection. `settings` is what current_settings() returned when the
// backfill started. Unless a call is marked deferred (connection.h), it REQUIRES that no transaction is open, and it
// leaves no lock behind.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "db/connection.h"
#include "migration/sql/editing/batch_key.h"

namespace syzygy::db {

using TableFacts = migration::BatchedTable;
using Definition = migration::UsedDefinition;

struct ReplicaLag {
  Duration longest{0};
  std::string unreadable = {};  // why it is unknown for some or all standbys
};

// Two statements of one transaction. The second gets a new snapshot, which has what the rows' writers have committed.
struct RowLocking {
  std::string statement;  // locks the rows
  std::string is_locked;  // a condition for the second one, which excludes the rows that have appeared since
};

class Backfilling {
 public:
  virtual ~Backfilling() = default;

  [[nodiscard]] virtual migration::Dialect dialect() const = 0;

  // The settings on which the meaning of a statement depends, in a form to store, so that every worker uses the same.
  // `sets` are the migration's own SET statements, which apply to the result but not to the session.
  virtual Sql<std::string> current_settings(const std::vector<std::string>& sets) = 0;
  // The same settings, except that row-level security applies instead of stopping the statement.
  [[nodiscard]] virtual std::string under_policies(std::string settings) const { return settings; }
  // A query that should follow an index. It waits for a lock no longer than the lock timeout.
  virtual Sql<Rows> read(const std::string& settings, const Query& query) = 0;
  // Deferred. Applies the settings to the rest of the transaction. `by_index`: rule out a scan of the whole table.
  virtual Sql<void> apply_settings(const std::string& settings, bool by_index) = 0;
  // Deferred. Where the database can, it cancels a later statement of the transaction that takes longer.
  virtual Sql<void> limit_statement_time(Duration max) = 0;

  virtual Sql<TableFacts> describe_table(const std::string& settings, const migration::BatchedStatement& statement) = 0;
  virtual Sql<std::vector<Definition>> look_up(const std::string& settings,
                                               const migration::BatchedStatement& statement,
                                               const std::vector<migration::ObjectName>& relations,
                                               const std::vector<std::string>& functions) = 0;
  // `from` is SQL. Exact for a small table.
  virtual Sql<std::uint64_t> estimate_rows(const std::string& settings, const std::string& from) = 0;
  // An expression for the column's value as an SQL literal.
  [[nodiscard]] virtual std::string literal_of(const std::string& column) const = 0;
  // The UPDATE, made to fail if it stores a row for which `range` is false. Needed only after Trigger::changes_row.
  [[nodiscard]] virtual std::string confined(const std::string& update, const std::string& range) const = 0;
  // `rows` is "TABLE AS ALIAS WHERE ...", and `key` has its qualified columns. Nullopt if there is only one writer.
  [[nodiscard]] virtual std::optional<RowLocking> row_locking(const std::string& /*rows*/,
                                                              const std::string& /*key*/) const {
    return std::nullopt;
  }

  virtual Sql<ReplicaLag> replica_lag() = 0;
  // A SELECT that a user wrote. PostgreSQL runs it read-only and with a time limit.
  virtual Sql<Rows> ask(const std::string& query) = 0;

  // Deferred. Grants on one of Syzygy's tables what each role may do with another.
  virtual Sql<void> copy_privileges(const std::string& from, const std::string& to) = 0;
  // Deferred. The roles that only read one of Syzygy's tables, and cannot read `source`, keep just these columns of it.
  // All are SQL. It does nothing unless this role owns the table.
  virtual Sql<void> limit_readers(const std::string& /*table*/, const std::string& /*columns*/,
                                  const std::string& /*source*/) {
    return {};
  }
};

}  // namespace syzygy::db
