// capabilities.h - what only some kinds of database can do. Driver returns null for those that it lacks.
//
// Each object belongs to its Driver and uses its Connection; "deferred" is defined in connection.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "db/connection.h"
#include "db/table_locks.h"
#include "migration/sql/analysis.h"

namespace syzygy::db {

// An existing table that one of the locks of a LockRequest applies to.
struct FoundLock {
  std::size_t wanted = 0;  // index in LockRequest::wanted
  std::string table;       // as the database numbers it
  migration::LockMode mode = migration::LockMode::kNone;
  bool certain = false;   // the statement will lock it, and acquire() can lock it first
  bool lockable = false;  // acquire() can lock it first, whether or not the statement would
};

// A transaction that holds a conflicting lock.
struct LockHolder {
  std::string transaction;  // differs between two transactions of one session
  std::string table;
  Blocker blocker;
  bool cancellable = false;          // an autovacuum for interrupt_autovacuum()
  bool prevents_wraparound = false;  // an autovacuum that has outlasted that
};

struct LockSurvey {
  std::vector<FoundLock> found;     // by `wanted`; parents before their partitions
  std::vector<LockHolder> holders;  // the oldest first, each once
};

// The total time that a transaction may spend waiting in acquire().
struct LockBudget {
  Duration wait{0};          // 0: the session's own lock timeout
  Duration after_work{0};    // replaces `wait` once the transaction is this old, because a retry then costs more
  bool holds_locks = false;  // it has locked a table already, so that waiting can deadlock
};

// For databases in which a session that waits for a lock blocks all that arrive after it.
class TableLocking {
 public:
  virtual ~TableLocking() = default;

  // One round trip, outside a transaction. Leaves no lock or snapshot behind.
  virtual Sql<LockSurvey> survey(const LockRequest& request) = 0;
  // The holders alone, for a physical standby of the server that was surveyed.
  virtual Sql<std::vector<LockHolder>> holders(const std::vector<FoundLock>& locks) = 0;
  // A session that holds any lock on a table that the statement names.
  virtual Sql<std::optional<Blocker>> holder_of(const migration::Analysis& analysis) = 0;
  // Outside a transaction. Makes the `workers` leave the tables, without blocking a query. Returns 0, unless the role
  // may not lock such a table. The statement must then wait that long in the queue itself.
  virtual Sql<Duration> interrupt_autovacuum(const std::vector<FoundLock>& tables,
                                             const std::vector<LockHolder>& workers, const std::stop_token& stop) = 0;
  // Deferred. Locks the tables in order, and gives up before the server would abort another session as deadlocked.
  virtual Sql<void> acquire(const std::vector<FoundLock>& tables, const LockBudget& budget, const Origin& origin) = 0;
  // Deferred. Limits each lock wait of the following statements in this transaction.
  virtual Sql<void> limit_lock_wait(Duration max) = 0;
};

// For databases in which a statement can commit a part of its work, or a restart can lose a commit.
class Recovery {
 public:
  virtual ~Recovery() = default;

  // How many transactions this session has begun, from an arbitrary start. nullopt: unknown.
  virtual std::optional<std::uint64_t> transactions_begun() = 0;
  // The statement that completes this one, if it was interrupted and cannot be repeated.
  virtual Sql<std::optional<std::string>> rest_of(const migration::Analysis& analysis) = 0;
  // Whether the index that the statement builds is there and valid, or the one that it drops is gone.
  virtual Sql<bool> is_index_done(const migration::Analysis& analysis) = 0;
  // The session that is building the statement's index right now. The index is INVALID until then, and must stay.
  virtual Sql<std::optional<Blocker>> index_builder(const migration::Analysis& analysis) = 0;
  // Drops the INVALID indexes that a failed run of the statement left, and returns their names.
  virtual Sql<std::vector<std::string>> drop_invalid_indexes(const migration::Analysis& analysis) = 0;
  // A condition that holds until the server is restarted, recovers from a crash, or is replaced.
  virtual Sql<Query> same_server() = 0;
};

// For databases with a server whose sessions can be listed and ended.
class Sessions {
 public:
  virtual ~Sessions() = default;

  virtual Sql<bool> terminate(int pid) = 0;
  // Ends the last lost session if the server still has it and it is idle, so that a message delayed in the network
  // cannot run later. Best effort.
  virtual void end_lost_session() = 0;
  virtual Sql<SessionsLeft> sessions_named(const std::string& name) = 0;
  // For a wrapped tool. `options` is the value of PGOPTIONS that it would otherwise get.
  virtual std::vector<std::pair<std::string, std::string>> exec_environment(const Grant& grant,
                                                                            std::string_view options) = 0;
};

// What a statement does with rows, as far as its text shows. Names are unqualified.
struct RowAccess {
  std::set<std::string> read;  // tables and views, like the next three
  std::set<std::string> updated;
  std::set<std::string> deleted;
  std::set<std::string> inserted;
  std::set<std::string> functions;
  std::set<std::string> schemas;  // that qualify any of these names
  // The tables, as SQL, on which it may validate a foreign key, each with the constraint's name unless it adds that.
  std::set<std::pair<std::string, std::string>> validated;
  bool unknown = false;         // it may reach any table, as dynamic SQL does
  bool catches_errors = false;  // it may continue after the server has refused a query

  bool operator==(const RowAccess&) const = default;
};

// For databases in which the session decides which objects a statement reaches.
class Visibility {
 public:
  virtual ~Visibility() = default;

  // A query for one row: `schema`, in which unqualified objects are created; `default_of`, the role whose default
  // search path selected it, or '' if the connection chose the path; `path`, an array of the schemas on it; and
  // `occupied`, whether `schema` has any table.
  [[nodiscard]] virtual std::string working_schema() const = 0;
  // A query that returns a row only if no schema on the search path has a table: `schema`, the working schema, or the
  // default one if none exists.
  [[nodiscard]] virtual std::string empty_search_path() const = 0;
  // A condition: the schema that the SQL expression names has a table or view that belongs to no extension.
  [[nodiscard]] virtual std::string has_tables(std::string_view schema) const = 0;
  // An expression for text that identifies that schema and its oldest tables, as objects and not by name. A failover
  // and pg_upgrade keep the identity of a table; a restore from a dump does not.
  [[nodiscard]] virtual std::string identities_in(std::string_view schema) const = 0;
  // Conditions on such text: that schema has one of the tables; it is the same schema.
  [[nodiscard]] virtual std::string has_table_of(std::string_view schema, std::string_view identities) const = 0;
  [[nodiscard]] virtual std::string is_schema_of(std::string_view schema, std::string_view identities) const = 0;
  // An expression for the identity of one table, given as SQL spells it.
  [[nodiscard]] virtual std::string identity_of(std::string_view table) const = 0;
  virtual Sql<bool> has_schema(const std::string& name) = 0;
  // Creates the schemas that the project's settings name, in the caller's transaction.
  virtual Sql<void> make_project_schemas() = 0;
  // Deferred. Until end_row_guard() or the end of the transaction, a statement with that access fails with
  // SqlError::rows_filtered if row-level security would filter its rows. This call may fail so instead.
  virtual Sql<void> begin_row_guard(const RowAccess& access, const Origin& origin) = 0;
  // Deferred.
  virtual Sql<void> end_row_guard() = 0;
  // Whether policies apply to that access, and plainly allow every row. REQUIRES: no transaction.
  virtual Sql<bool> policies_allow_all(const RowAccess& access) = 0;
};

// For databases with triggers on DDL.
class DdlGuarding {
 public:
  virtual ~DdlGuarding() = default;

  // From now on, this session's writes present the token to the guard.
  virtual void present(const Grant& grant) = 0;
  [[nodiscard]] virtual std::string install_script(const DdlGuard& guard) const = 0;
  [[nodiscard]] virtual std::string removal_script() const = 0;
  // Runs one of those, in the caller's transaction.
  virtual Sql<void> run_script(const std::string& script) = 0;
  virtual Sql<DdlGuard> read_guard() = 0;
};

// For databases with physical standbys.
class Replication {
 public:
  virtual ~Replication() = default;

  // Of a primary, the end of its log; of a standby, how far it has replayed that.
  virtual Sql<std::uint64_t> log_position() = 0;
};

}  // namespace syzygy::db
