// driver.h - what the applier needs from a kind of database: a Connection, the three interfaces below, and any of the
// optional ones in capabilities.h. Threads and lost connections are as in connection.h.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "db/capabilities.h"
#include "db/connection.h"
#include "db/options.h"
#include "db/types.h"
#include "migration/plan/plan.h"

namespace syzygy::db {

// The fragments in which Syzygy's own SQL differs between databases.
class SqlSyntax {
 public:
  virtual ~SqlSyntax() = default;

  [[nodiscard]] virtual std::string table(std::string_view name) const = 0;     // syzygy.fence, syzygy_fence
  [[nodiscard]] virtual std::string now() const = 0;                            // a value for an `at` column
  [[nodiscard]] virtual std::string millis(std::string_view column) const = 0;  // such a column in milliseconds
  // The milliseconds that a step took, given that `measured` had passed when this expression was queued.
  [[nodiscard]] virtual std::string took(Duration measured) const = 0;
  [[nodiscard]] virtual std::string row_lock(bool nowait) const = 0;        // the end of a SELECT that locks
  [[nodiscard]] virtual std::string bytes(std::string_view hex) const = 0;  // a binary literal
  // An expression for the type of a column, in lower case. `table` is spelled as in Catalog::ForeignTable.
  [[nodiscard]] virtual std::string column_type(const std::string& table, const std::string& column) const = 0;
  [[nodiscard]] virtual std::string ddl(std::string_view text) const = 0;  // fills {schema}, {index}, {seq} and {at}
};

// What exists in the database.
class Catalog {
 public:
  virtual ~Catalog() = default;

  virtual Result<Identity> identity() = 0;  // without what the fence row says

  struct Found {
    bool schema = false;      // Syzygy's tables exist
    bool has_target = false;  // the fence has the column that layout 2 added
    bool readable = true;     // if false, `message` says why
    std::string message;
  };
  // May repeat what this session has found before, unless `again`.
  virtual Sql<Found> find_own_tables(bool again) = 0;
  // Keeps other processes from creating Syzygy's tables until the transaction ends. False: another one is doing so.
  virtual Sql<bool> lock_for_prepare() = 0;
  // Creates whatever must exist before those tables.
  virtual Sql<void> create_schema() { return {}; }

  struct ForeignTable {
    std::string table;                 // as SQL must spell it
    std::string name;                  // unqualified
    std::vector<std::string> columns;  // in lower case
    std::vector<std::string> types;    // of each column
    bool readable = true;
  };
  // Finds other tools' tables that have one of these columns: those on the search path, those in a schema with
  // hardly anything else, and Hasura's. Returns a row per column, by table: table, name, column, type, readable.
  [[nodiscard]] virtual Query tables_with(const std::vector<std::string>& columns) const = 0;
  // `table` is spelled as in ForeignTable.
  virtual Sql<bool> has_table(const std::string& table) = 0;
  // The objects that belong neither to the system, to an extension nor to Syzygy.
  virtual Sql<std::vector<migration::ExistingObject>> existing_objects() = 0;
  // Locks no table of the application, so a running migration does not delay it.
  virtual Sql<migration::DependencyGraph> dependency_graph() = 0;
  // A query for the schema in which this session creates unqualified objects; "" if there is none.
  [[nodiscard]] virtual Query default_schema() const = 0;
};

enum class StepLock : std::uint8_t { kShared, kExclusive };

// The step lock fences work outside a transaction. It belongs to the session, and ends with it.
class StepLocking {
 public:
  virtual ~StepLocking() = default;

  // Why this session cannot hold it (a pooler), or "". REQUIRES: connected.
  [[nodiscard]] virtual std::string why_no_step_lock() const { return ""; }
  virtual Sql<bool> try_step_lock(StepLock mode) = 0;
  virtual Sql<void> release_step_lock() = 0;
  // Could it be taken in that mode? Inside a transaction, the answer holds until its end.
  virtual Sql<bool> step_lock_free(StepLock mode) = 0;
  virtual Sql<std::optional<Blocker>> step_lock_holder() = 0;
  // The session that holds the fence row, or its equivalent.
  virtual Sql<std::optional<Blocker>> writer() = 0;
};

// The errors that callers treat specially, whatever codes a database has for them.
enum class ErrorClass : std::uint8_t {
  kOther,
  kCopyTooLarge,  // see Keeping::take_copy()
  kDeadlock,
  kDuplicateObject,  // a table, column, schema, function or other object exists already
  kInsufficientPrivilege,
  kInvalidData,    // a value does not convert, or a row violates a constraint
  kQueryCanceled,  // by a statement timeout or an operator
  kRaised,         // by a trigger or another routine
  kSerializationFailure,
  kUndefinedTable,
};

class Backfilling;   // backfilling.h
class Confining;     // confining.h
class Counting;      // counting.h
class Keeping;       // keeping.h
class SplitSupport;  // split_support.h

class Driver : public Connection, public SqlSyntax, public Catalog, public StepLocking {
 public:
  virtual Backfilling& backfilling() = 0;
  virtual TableLocking* table_locking() { return nullptr; }
  virtual Recovery* recovery() { return nullptr; }
  virtual Sessions* sessions() { return nullptr; }
  virtual Visibility* visibility() { return nullptr; }
  virtual DdlGuarding* ddl_guarding() { return nullptr; }
  virtual Replication* replication() { return nullptr; }
  virtual SplitSupport* split_support() { return nullptr; }
  virtual Keeping* keeping() { return nullptr; }
  virtual Counting* counting() { return nullptr; }
  virtual Confining* confining() { return nullptr; }

  // Whether the database had the schema syzygy_rehearsal when this session began.
  [[nodiscard]] virtual bool is_rehearsal_copy() const { return false; }

  // Whether a write transaction excludes every other one. Writers then poll for the lock instead of queueing for it.
  [[nodiscard]] virtual bool has_single_writer() const { return false; }

  // The major version of a PostgreSQL server; otherwise 0. REQUIRES: connected.
  [[nodiscard]] virtual int server_version() const { return 0; }

  // Of a SqlError::state. A database without such codes has only kOther.
  [[nodiscard]] virtual ErrorClass classify(std::string_view /*state*/) const { return ErrorClass::kOther; }
  // The error for a lock wait that the client has ended, as if the database had.
  [[nodiscard]] virtual SqlError lock_timeout_error(std::string message) const {
    return {SqlError::Kind::kLockTimeout, std::move(message), "", 0};
  }

  // Commands that fix the error, or "". REQUIRES: no transaction, because it may query the database.
  virtual std::string advice(const SqlError& error) = 0;
  // The same for a statement of a migration. `atomic`: it ran in the step's transaction.
  virtual std::string advice(const SqlError& error, const migration::Analysis& analysis, bool atomic) = 0;
  virtual std::vector<Finding> diagnose() = 0;
};

// Identity::place, from the values that distinguish this database from every other.
std::string place_of(const std::vector<std::string>& traits);

Result<std::unique_ptr<Driver>> postgres_driver(const std::string& url, const TargetOptions& options);
Result<std::unique_ptr<Driver>> sqlite_driver(const std::string& url, const TargetOptions& options);

// The Error of a call that changed nothing. `doing` completes "could not ...". If nothing can be written, its metadata
// has "read_only". REQUIRES: no transaction.
Error to_error(const SqlError& error, Driver& driver, std::string_view doing);

}  // namespace syzygy::db
