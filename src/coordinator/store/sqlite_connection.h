// sqlite_connection.h - wraps SQLite's API for the store: a connection and its prepared statements.
//
// Not thread-safe: the owner guards a Connection and its statements with one mutex. Every Error names the file and
// gives advice, so callers return it unchanged. For codes and reasons, see error_of().
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace syzygy::store {

class Connection;

// A prepared statement. Bind, step and read columns, then reset it (Cursor does) to release its snapshot.
class PreparedStatement {
 public:
  PreparedStatement() = default;

  // Bound values are not copied and must stay valid until the reset.
  PreparedStatement& bind(int index, std::string_view text);
  PreparedStatement& bind_blob(int index, std::string_view bytes);
  PreparedStatement& bind(int index, std::uint64_t number);

  // Returns true if a row is available, false when done.
  Result<bool> step();
  void reset();

  [[nodiscard]] std::string_view blob(int column) const;  // valid until the next step or reset; also for text
  [[nodiscard]] std::uint64_t number(int column) const;

 private:
  friend class Connection;
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
  };

  const Connection* connection_ = nullptr;
  std::unique_ptr<sqlite3_stmt, Finalize> statement_;
};

// Resets a statement at the end of its use.
class Cursor {
 public:
  explicit Cursor(PreparedStatement& statement) : statement_(statement) {}
  ~Cursor() { statement_.reset(); }
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;
  PreparedStatement* operator->() { return &statement_; }

 private:
  PreparedStatement& statement_;
};

class Connection {
 public:
  // Opens an existing file.
  static Result<std::unique_ptr<Connection>> open(const std::filesystem::path& file);

  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  Result<void> execute(const char* sql) const;
  [[nodiscard]] Result<PreparedStatement> prepare(std::string_view sql) const;
  // The first column of the first row, as text; "" without a row.
  [[nodiscard]] Result<std::string> ask(std::string_view sql) const;
  [[nodiscard]] bool in_transaction() const { return sqlite3_get_autocommit(database_.get()) == 0; }

  // Whether the statement that just failed ran out of space before it finished writing, and so committed nothing.
  [[nodiscard]] bool last_write_did_not_fit() const;

  // Call after a commit. If the commit grew the log file, preallocates as much again (at most 1 MiB), because syncing a
  // new file length costs as much as syncing the data. A failure only loses the optimisation: SQLite ignores everything
  // in the log but its own frames.
  void lengthen_log();

  // Converts this connection's last SQLite failure:
  //   CORRUPT, NOTADB             kDataLoss          STORE_CORRUPT
  //   ERROR, CONSTRAINT           kDataLoss          STORE_CORRUPT (the SQL is fixed, so the tables were altered)
  //   FULL, ENOSPC, EDQUOT, EFBIG kResourceExhausted STORE_FULL
  //   READONLY, CANTOPEN, EACCES  kResourceExhausted STORE_READ_ONLY
  //   BUSY, LOCKED                kUnavailable       STORE_BUSY
  //   NOMEM                       kUnavailable       STORE_OUT_OF_MEMORY
  //   anything else               kUnavailable       STORE_IO
  [[nodiscard]] Error error_of(int code) const;

 private:
  struct Close {
    void operator()(sqlite3* database) const { sqlite3_close_v2(database); }
  };

  [[nodiscard]] int system_errno(int code) const;

  explicit Connection(std::filesystem::path file) : file_(std::move(file)) {}

  std::filesystem::path file_;
  std::unique_ptr<sqlite3, Close> database_;
  sqlite3_int64 log_size_ = 0;
};

// A STORE_CORRUPT error. `what` completes "The store file PATH ...", without a full stop.
Error store_corrupt(const std::filesystem::path& file, const std::string& what);

}  // namespace syzygy::store
