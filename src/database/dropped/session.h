// session.h - the connection of the commands that list, restore and remove copies. It needs no fence.
//
// Belongs to one thread. No error quotes a value of a row.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "db/driver.h"

namespace syzygy::dropped {

class CopySession {
 public:
  // Errors: DATABASE_URL_INVALID, also for another database than PostgreSQL, and those of connecting.
  static Result<CopySession> open(const std::string& url, db::TargetOptions options);

  [[nodiscard]] const db::TargetOptions& options() const { return options_; }
  [[nodiscard]] std::string describe() const { return db_->describe(); }
  db::Connection& db() { return *db_; }

  // Runs `body` in a transaction with the settings of "copy settings" in copies.sql, and repeats it after a lock
  // timeout for up to options.lock_patience. `doing` completes "could not ...". Errors: COPY_BUSY if a condition of
  // Connection::require() is false, STOPPED, and those of db::to_error().
  Result<void> write(std::string_view doing, const std::function<db::Sql<void>()>& body);
  // One query in a transaction of that kind that only reads.
  Result<db::Rows> read(std::string_view doing, const std::string& query, const std::vector<std::string>& params = {});

  // The same for a query whose result is one number.
  Result<std::uint64_t> count(std::string_view doing, const std::string& query);
  // The same with the application's search path, on which the operators of its types are found.
  Result<db::Rows> read_as_application(std::string_view doing, const std::string& query);
  // Whether the server runs the statement without an error.
  Result<bool> accepts(const std::string& statement);
  // Outside a transaction. It is no error if the server refuses the statement, or a lock.
  Result<void> attempt_alone(std::string_view doing, const std::string& statement);

  // ---- inside write()
  db::Sql<void> use_application_path();
  db::Sql<void> execute(const std::string& statement);
  // Runs all of the statements, or none if the server refuses one. Returns which.
  db::Sql<bool> attempt(const std::vector<std::string>& statements);
  // From now on, a wait for a lock ends before the queries behind it are held up noticeably.
  db::Sql<void> wait_briefly();
  // Makes a lock on the table free of autovacuum, without blocking a query, and then calls wait_briefly().
  db::Sql<void> prepare_to_alter(const std::string& table);

 private:
  CopySession(std::unique_ptr<db::Driver> db, db::TargetOptions options)
      : db_(std::move(db)), options_(std::move(options)) {}

  Result<void> run(std::string_view doing, const std::function<db::Sql<void>()>& transaction);

  std::unique_ptr<db::Driver> db_;
  db::TargetOptions options_;
};

// A refusal to restore or remove a copy.
std::unexpected<Error> refusal(std::string reason, std::string message);

}  // namespace syzygy::dropped
