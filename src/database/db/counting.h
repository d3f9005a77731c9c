// counting.h - counts the rows that the statements of a migration write, including those of cascades and triggers.
//
// Between start() and stop(), every transaction with a submitted statement is counted. The readings travel with its own
// messages, so they cost no round trip, and one that fails only sets Counted::incomplete. Belongs to the Driver's
// thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "db/connection.h"
#include "db/counts.h"

namespace syzygy::db {

// The transaction IDs that were assigned meanwhile, to any session.
struct TransactionRange {
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

// Of the transactions that have committed.
struct Counted {
  std::map<std::string, RowCounts> tables;  // by qualified name, as SQL spells it
  bool incomplete = false;
  TransactionRange transactions;
  BlockingLocks locks;  // only in a rehearsal
};

class Counting {
 public:
  virtual ~Counting() = default;

  // Discards what has been counted.
  virtual void start() = 0;
  // Instead of start(), for statements that write no rows. They get no readings, and cost the next step none.
  virtual void skip() = 0;
  virtual Counted stop() = 0;
  // Whether the counts may include savepoints or exception blocks that were rolled back. `can_roll_back`: the
  // migration's own text has such a block. REQUIRES: no transaction.
  virtual bool may_have_rolled_back(TransactionRange transactions, bool can_roll_back) = 0;

  // The server's time for the readings before the last counted transaction and after it, when it held no lock.
  [[nodiscard]] virtual std::chrono::microseconds reading_time() const = 0;

  // As Connection::run(), which counts nothing. It begins one more transaction before the statement's.
  // REQUIRES: no transaction, and the statement is neither transaction control nor COPY.
  virtual Sql<void> run_counted(std::string_view statement, const RunOptions& options) = 0;
  // Deferred. Call it after submitting a statement that ends the transaction, and then call Connection::send().
  virtual void note_transaction_end() = 0;
  // Rows may have been written that no reading covers.
  virtual void note_uncounted() = 0;

  // From now on, the session's blocking locks are recorded, and the server's messages are withheld, because they may
  // quote rows.
  virtual void begin_rehearsal() = 0;
  // Deferred. In a rehearsal, dates the locks that the last statement has taken. It takes a snapshot.
  virtual void note_locks() = 0;
};

}  // namespace syzygy::db
