// destination.h - the table that a restore fills, as the catalog has it now, and the checks that precede the filling.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dropped/definitions.h"
#include "dropped/description.h"
#include "dropped/restore.h"

namespace syzygy::dropped {

struct LiveColumn {
  std::string name;
  int number = 0;
  std::string type;
  std::string bare_type;  // without domain and length
  std::string constant;   // SQL for the value that it gave the existing rows, or would give them; empty if none
  std::string sequence;   // of a serial or identity column
  bool not_null = false;
  bool is_generated = false;
  std::string first_value = {};  // SQL for what a default such as now() gave the existing rows; empty if not known
};

struct LiveTable {
  std::string oid;
  std::string name;  // for messages
  std::string sql;
  std::string rows_sql;  // for FROM and UPDATE: without the tables that inherit from it
  std::string owner;
  std::uint64_t bytes = 0;
  bool is_published = false;
  std::string root;  // of a partition: the table at the top, as SQL
  std::vector<LiveColumn> columns;
  Copy described;  // as a copy of it would describe it

  [[nodiscard]] bool is_original(const Copy& copy) const { return copy.has_original_oids && oid == copy.relation; }
  [[nodiscard]] const LiveColumn* column(std::string_view column_name) const;
  // If this is still the table that was copied, it follows a rename of the column.
  [[nodiscard]] const LiveColumn* successor_of(const Copy& copy, const KeptColumn& kept) const;
};

// `table` is an SQL expression for its OID. nullopt if there is no such table.
Result<std::optional<LiveTable>> read_table(CopySession& session, const std::string& table);
// The same for one that the restore has seen before. Errors: COPY_BUSY.
Result<LiveTable> require_table(CopySession& session, const std::string& table);
// An expression for read_table().
std::string table_named(const std::string& sql_name);

// A condition on `live` and `kept` that uses a unique index on the live columns, which correspond to the copy's key.
// Empty if there is no such index.
Result<std::string> key_condition(CopySession& session, const Copy& copy, const LiveTable& table,
                                  const std::vector<const LiveColumn*>& key);

// An expression for the value that `kept` has for the column, as that type.
std::string kept_value(const KeptColumn& column, const std::string& type);

// Errors: RESTORE_TYPE_MISSING if a type no longer exists.
Result<void> require_types(CopySession& session, const std::vector<const KeptColumn*>& columns);
// Errors: RESTORE_DOES_NOT_FIT if kept_value() would fail for a value, or would change it.
Result<void> require_fit(CopySession& session, const Copy& copy, const KeptColumn& column, const std::string& type,
                         const Statements& remedy = {});

// The triggers and rules that a restore would fire.
struct FiredTriggers {
  std::string names = {};      // empty: none
  bool can_be_skipped = true;  // by session_replication_role, without skipping a foreign key
  std::string role = {};       // this session's, as SQL
};
// `columns` are those that the batches update, or none if they insert.
Result<FiredTriggers> read_fired_triggers(CopySession& session, const LiveTable& table,
                                          const std::vector<std::string>& columns);
Result<bool> may_skip_triggers(CopySession& session, const FiredTriggers& fired);
// The end of a refusal, which names the privilege to skip them if that would help.
std::string grant_to_skip(const FiredTriggers& fired);

// Whether the batches must turn triggers off. Errors: RESTORE_FIRES_TRIGGERS if that is not possible, and the operator
// has not allowed them.
Result<bool> must_skip_triggers(CopySession& session, const LiveTable& table, const std::vector<std::string>& columns,
                                const RestoreOptions& options);

// ---- inside CopySession::write()

// For ColumnPlace.
db::Sql<bool> has_sequence(CopySession& session, const KeptColumn& column);
// Leaves out each group of which the server refuses a statement.
db::Sql<void> apply_groups(CopySession& session, const StatementGroups& groups);

}  // namespace syzygy::dropped
