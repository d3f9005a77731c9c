// connection.h - one session with a target database: queries, transactions and the statements of a migration.
//
// A Connection belongs to one thread. It never reconnects by itself: after an error of kind kLost it is disconnected,
// and every call except connect() returns kLost again. Parameters are $1, $2, ... as text, and NULL reads as "".
//
// Deferred calls. Inside a transaction, a call marked "deferred" may only queue its statement. The next call that is
// not deferred sends the whole queue as one message and returns the first error, with the Origin of the statement that
// caused it. A transaction made of deferred calls thus costs one round trip, and the server has all of it, including
// the COMMIT, before it takes any lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "base/coded_message.h"
#include "base/result.h"
#include "base/time.h"
#include "db/types.h"

namespace syzygy::db {

// The purpose of a statement, for error reports.
struct Origin {
  enum class Part : std::uint8_t { kBegin, kCondition, kHistory, kOtherHistory, kMigration, kStepEnd, kCommit };
  Part part = Part::kHistory;
  std::size_t statement = 0;                       // kMigration: its index in the step
  std::optional<std::size_t> lock = std::nullopt;  // kMigration: the lock that was requested on its behalf
};

struct SqlError {
  enum class Kind : std::uint8_t {
    kRefused,           // the database rejected the statement
    kPermissionDenied,  // ... for lack of a privilege
    kReadOnly,          // ... because it is a standby or a read-only file
    kLockTimeout,       // a lock timeout, deadlock or serialization failure: the transaction can be retried
    kYielded,           // cancelled in favour of the sessions that it blocked: likewise
    kCancelled,         // cancelled on request
    kLost,              // the connection is gone, and the outcome of the statement is unknown
    kUnmet,             // the condition of require() was false
  };
  Kind kind = Kind::kRefused;
  std::string message;                          // the database's message, without a trailing newline
  std::string state;                            // SQLSTATE; "" for SQLite
  std::size_t line = 0;                         // within the statement, from 1; 0 if the database does not say
  std::optional<Origin> origin = std::nullopt;  // set if the statement was not the one of the call that failed
  CodedMessage coded = {};                      // set if `message` is Syzygy's own, and the other parties may see it
  bool rows_filtered = false;                   // refused, because row-level security would have filtered its rows
  std::string unkept = {};                      // what Keeping::check_losses() has found
  std::string vacuumed_table = {};              // as in StatementStatus, if the statement was seen to wait there
  std::string without_rows = {};  // a form of PostgreSQL's message that quotes no row; empty if it sent none
};

template <class T>
using Sql = std::expected<T, SqlError>;
using Row = std::vector<std::string>;
using Rows = std::vector<Row>;

struct Query {
  std::string sql;
  std::vector<std::string> params = {};
};

// The queries that a repeated read needed after its first round trip, the last time. nullopt: not known.
using FollowUps = std::optional<std::vector<Query>>;

// A change to another tool's history table, which takes effect as a whole or not at all.
struct ForeignWrite {
  std::string if_exists;  // nothing is done unless this table exists; empty: no condition
  std::vector<Query> queries;
  // If set, a refusal (by a trigger, or for lack of a privilege) is not an error: `instead` runs, and on_warning gets
  // this text with the database's message.
  std::string warning;
  std::optional<Query> instead;
};

// What a second session sees of a running statement.
struct StatementStatus {
  bool running = true;           // false: the server has finished it, or has not received it
  std::string unavailable;       // why there is no second session; if set, nothing else is known
  std::optional<Blocker> ahead;  // the session that it waits for
  std::string vacuumed_table;    // if that is autovacuum: the table, as the database numbers it
  int behind = 0;                // sessions that wait for it
  Duration behind_for{0};        // the longest of those waits
  std::optional<Blocker> first_behind;
  std::string phase;           // "building index: scanning table"; "" if the server reports none
  std::optional<double> done;  // from 0 to 1
};

// For statements that may take long. The callbacks run on the calling thread.
struct RunOptions {
  std::stop_token stop;
  std::function<void(std::size_t index)> on_statement;  // a submitted statement has started
  std::function<void(const std::string&)> on_notice;
  std::function<void(const std::string&)> on_warning;  // raised by Syzygy's own checks
  // Called at growing intervals. `answers`: the server accepts new connections.
  std::function<void(Duration waited, bool answers)> on_waiting;
  // Returns true to cancel the statement in favour of the sessions behind it.
  std::function<bool(const StatementStatus& seen)> on_status;
  Duration observe_within{0};  // on_status must notice a session that has waited this long; 0: no requirement
};

// One statement of a migration.
struct Submitted {
  std::string_view text;
  std::size_t index = 0;
  bool announce = false;  // call on_statement as it starts, not merely in order. This may take a snapshot.
};

class Connection {
 public:
  virtual ~Connection() = default;

  [[nodiscard]] virtual std::string describe() const = 0;
  // Does nothing while connected. Replaces an idle session that the server has visibly closed, unless it held a lock.
  virtual Result<void> connect() = 0;
  virtual void disconnect() = 0;
  [[nodiscard]] virtual bool connected() const = 0;
  // The shortest round trip seen so far.
  [[nodiscard]] virtual Duration latency() const { return Duration{0}; }

  // ---- Syzygy's own SQL
  virtual Sql<Rows> query(std::string_view sql, const std::vector<std::string>& params = {}) = 0;
  // All in one round trip.
  virtual Sql<std::vector<Rows>> query_all(const std::vector<Query>& queries) = 0;
  // The same, and that round trip also rolls the transaction back. So does an error. REQUIRES: a transaction.
  Sql<std::vector<Rows>> query_and_roll_back(std::vector<Query> queries);
  // Deferred.
  virtual Sql<void> write(const Query& query) = 0;
  // Deferred.
  virtual Sql<void> write_foreign(const ForeignWrite& change, const RunOptions& options) = 0;
  // Deferred. Fails with kUnmet unless the SQL condition is true.
  virtual Sql<void> require(const Query& condition) = 0;

  // ---- transactions
  // Deferred. One snapshot until the transaction ends.
  virtual Sql<void> begin_read() = 0;
  // Calls begin_read() and `body`, and updates `follow_ups`. If the body needs no other follow-ups than those, all of
  // it may take one round trip, including end_read(false). Otherwise it may run twice, so it must only query.
  virtual Sql<void> read_ahead(FollowUps& follow_ups, const std::function<Sql<void>()>& body);
  // Ends either. With `durable`, also waits until what it saw would survive a crash, if this role can arrange that.
  virtual Sql<void> end_read(bool durable) = 0;
  // Deferred. `prelude` runs before anything takes a snapshot. kLockTimeout if the database has one writer and is busy.
  virtual Sql<void> begin_write(const std::vector<Submitted>& prelude = {}) = 0;
  // For a short transaction. Durable on return.
  virtual Sql<void> commit() = 0;
  // Releases the locks without waiting for the disk or for standbys. Not durable before flush().
  virtual Sql<void> commit_unflushed(const RunOptions& options) = 0;
  // Makes every earlier commit durable, and checks that `proof` holds on the server that did so. Every failure is
  // kLost, because those commits may or may not survive.
  virtual Sql<void> flush(const RunOptions& options, const std::optional<Query>& proof) = 0;
  virtual void rollback() = 0;
  [[nodiscard]] virtual bool in_transaction() const = 0;

  // ---- the statements of a migration
  // Deferred. The callbacks in `options` must remain usable until the queue is sent.
  virtual Sql<void> submit(const Submitted& statement, const RunOptions& options) = 0;
  // Sends the queue.
  virtual Sql<void> send() { return {}; }
  // Deferred. The statements between the two cannot end the transaction unnoticed. The second also runs deferred
  // triggers if `with_triggers`.
  virtual Sql<void> open_step() { return {}; }
  virtual Sql<void> close_step(bool with_triggers) = 0;
  // Deferred. Discards what the migration left in the session: role, search_path, timeouts, temporary tables.
  virtual Sql<void> reset_session() = 0;
  // Exactly one statement, by itself.
  virtual Sql<void> run(std::string_view statement, const RunOptions& options) = 0;
  // Lets the following statements outside a transaction write, and wait this long for a lock. 0: without limit.
  virtual Sql<void> prepare_outside(Duration lock_timeout) = 0;
};

}  // namespace syzygy::db
