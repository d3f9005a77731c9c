#include "dropped/session.h"

#include <chrono>
#include <cstdlib>

#include "address/address.h"
#include "db/keeping.h"
#include "db/pacing.h"
#include "db/postgres/keeping.h"

namespace syzygy::dropped {
namespace {

constexpr Duration kBriefWait{20};
constexpr Duration kStatementMax = std::chrono::hours{24};

// Asks "interrupt autovacuum" for the table $1, its partitions and its children.
constexpr const char* kRequestForTable =
    "with recursive tree (oid) as (select $1::pg_catalog.regclass::pg_catalog.oid "
    "union select inhrelid from pg_catalog.pg_inherits join tree on inhparent = tree.oid) "
    "select pg_catalog.set_config('syzygy.request', pg_catalog.jsonb_build_object('relations', "
    "pg_catalog.jsonb_agg(oid))::text, true) from tree";

// The server quotes a value in the detail of a violated constraint, and in the message of a failed conversion or of a
// trigger.
db::SqlError without_values(db::SqlError error, db::ErrorClass error_class) {
  if (error.state.starts_with("23")) {
    error.message = error.message.substr(0, std::min(error.message.find("DETAIL: "), error.message.find("CONTEXT: ")));
    error.message.resize(error.message.find_last_not_of(" ;\n") + 1);
  } else if (error_class == db::ErrorClass::kInvalidData || error_class == db::ErrorClass::kRaised) {
    error.message = "the server rejected a value with SQLSTATE " + error.state + "; its log has the details";
  }
  return error;
}

std::unexpected<Error> denied(const db::SqlError& error, std::string_view doing) {
  return failure(ErrorCode::kPermissionDenied, "DATABASE_REFUSED",
                 "could not " + std::string(doing) + ": " + error.message + "\nRun this command as a role that " +
                     (error.rows_filtered ? "has BYPASSRLS, and " : "") + "owns the copy and the table.");
}

}  // namespace

Result<CopySession> CopySession::open(const std::string& url, db::TargetOptions options) {
  if (address::kind_of(url) != address::Kind::kPostgres) {
    return failure(ErrorCode::kInvalidArgument, "DATABASE_URL_INVALID",
                   "copies of dropped data are kept only in PostgreSQL; pass --database postgresql://user@host/db");
  }
  options.answer_timeout = kStatementMax;  // a query may read a whole table
  auto db = SYZYGY_TRY(db::postgres_driver(url, options));
  SYZYGY_TRY(db->connect());
  return CopySession(std::move(db), std::move(options));
}

Result<void> CopySession::run(std::string_view doing, const std::function<db::Sql<void>()>& transaction) {
  const db::Deadline patience(options_.lock_patience.count() > 0 ? options_.lock_patience : kStatementMax);
  Backoff delays(options_.retry_delay_min, options_.retry_delay_max);
  while (!options_.quit.stop_requested()) {
    const db::Sql<void> done = transaction();
    if (done) return {};
    db_->rollback();
    const db::SqlError& error = done.error();
    if (error.kind == db::SqlError::Kind::kUnmet) {
      return refusal("COPY_BUSY", "another command has changed the copy meanwhile; wait for it, then rerun this one");
    }
    if (options_.quit.stop_requested()) break;
    if (error.kind == db::SqlError::Kind::kPermissionDenied) return denied(error, doing);
    if (error.kind != db::SqlError::Kind::kLockTimeout || patience.over())
      return std::unexpected(db::to_error(without_values(error, db_->classify(error.state)), *db_, doing));
    static_cast<void>(db::pause(delays.pause(db::chance()), options_.quit));
  }
  return failure(ErrorCode::kCancelled, "STOPPED", "interrupted by a signal; rerun this command to continue");
}

Result<void> CopySession::write(std::string_view doing, const std::function<db::Sql<void>()>& body) {
  return run(doing, [&]() -> db::Sql<void> {
    SYZYGY_TRY(db_->begin_write());
    SYZYGY_TRY(db_->keeping()->prepare());
    SYZYGY_TRY(body());
    return db_->commit();
  });
}

Result<db::Rows> CopySession::read(std::string_view doing, const std::string& query,
                                   const std::vector<std::string>& params) {
  db::Rows rows;
  const auto read_rows = [&]() -> db::Sql<void> {
    SYZYGY_TRY(db_->begin_read());
    SYZYGY_TRY(db_->keeping()->prepare());
    rows = SYZYGY_TRY(db_->query(query, params));
    return db_->end_read(false);
  };
  SYZYGY_TRY(run(doing, read_rows));
  return rows;
}

Result<std::uint64_t> CopySession::count(std::string_view doing, const std::string& query) {
  const auto rows = SYZYGY_TRY(read(doing, query));
  return std::strtoull(rows.front().front().c_str(), nullptr, 10);
}

Result<db::Rows> CopySession::read_as_application(std::string_view doing, const std::string& query) {
  db::Rows rows;
  const auto read_rows = [&]() -> db::Sql<void> {
    SYZYGY_TRY(use_application_path());
    rows = SYZYGY_TRY(db_->query(query));
    return {};
  };
  SYZYGY_TRY(write(doing, read_rows));
  return rows;
}

Result<bool> CopySession::accepts(const std::string& statement) {
  bool is_accepted = false;
  const auto try_statement = [&]() -> db::Sql<void> {
    is_accepted = SYZYGY_TRY(attempt({statement}));
    return {};
  };
  SYZYGY_TRY(write("try a statement", try_statement));
  return is_accepted;
}

// The reason satisfies the guard. Through a pooler it would reach another client, so the guard may refuse there.
Result<void> CopySession::attempt_alone(std::string_view doing, const std::string& statement) {
  return run(doing, [&]() -> db::Sql<void> {
    SYZYGY_TRY(db_->prepare_outside(options_.lock_patience));
    if (db_->why_no_step_lock().empty()) SYZYGY_TRY(db_->query("set syzygy.reason = 'copies of dropped data'"));
    db::RunOptions waits;
    waits.stop = options_.quit;
    const db::Sql<void> done = db_->run(statement, waits);
    using enum db::SqlError::Kind;
    return done || done.error().kind == kLost || done.error().kind == kCancelled ? done : db::Sql<void>{};
  });
}

db::Sql<void> CopySession::use_application_path() {
  return execute("select set_config('search_path', current_setting('syzygy.search_path'), true)");
}

db::Sql<void> CopySession::execute(const std::string& statement) { return db_->write({statement}); }

db::Sql<bool> CopySession::attempt(const std::vector<std::string>& statements) {
  SYZYGY_TRY(db_->query("savepoint syzygy"));
  for (const std::string& statement : statements) SYZYGY_TRY(execute(statement));
  const auto done = db_->query("release syzygy");
  if (done) return true;
  const db::SqlError::Kind kind = done.error().kind;
  if (kind != db::SqlError::Kind::kRefused && kind != db::SqlError::Kind::kPermissionDenied)
    return std::unexpected(done.error());
  SYZYGY_TRY(db_->query("rollback to syzygy"));
  SYZYGY_TRY(db_->query("release syzygy"));
  return false;
}

db::Sql<void> CopySession::wait_briefly() { return db_->table_locking()->limit_lock_wait(kBriefWait); }

db::Sql<void> CopySession::prepare_to_alter(const std::string& table) {
  SYZYGY_TRY(db_->write({kRequestForTable, {table}}));
  SYZYGY_TRY(db_->write({db::shared_block("interrupt autovacuum")}));
  return wait_briefly();
}

std::unexpected<Error> refusal(std::string reason, std::string message) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message));
}

}  // namespace syzygy::dropped
