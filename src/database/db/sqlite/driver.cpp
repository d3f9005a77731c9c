// driver.cpp - SQLite behind driver.h. There is only one writer, so BEGIN IMMEDIATE serves as the row lock.
//
// The step lock is an flock on FILE-syzygy, next to the database. The kernel releases it when its holder dies, and it
// is independent of transactions, as VACUUM and PRAGMA require. The file is never removed, because two processes could
// then lock different files of the same name. A missing database file is an empty target; the first write creates it.
#include <fcntl.h>
#include <sqlite3.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "address/sqlite.h"
#include "base/name.h"
#include "base/process.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "db/sqlite/backfilling.h"

namespace syzygy::db {
namespace {

constexpr Duration kBusyPause{1};                  // between two attempts on a busy file
constexpr int kCacheBytesMax = 64 << 20;           // of dirty pages, before they spill to the file
constexpr std::uintmax_t kWalBytesMax = 16 << 20;  // a larger WAL is truncated after a commit
constexpr Duration kReadersMax{20};                // to wait for readers while writers are blocked

// Identifies this machine or container.
std::string machine() {
  std::string id;
  for (const char* file : {"/etc/machine-id", "/proc/sys/kernel/random/boot_id"}) {
    if (id.empty()) std::getline(std::ifstream(file), id);
  }
  return host_name() + "\n" + id;
}

struct CloseDatabase {
  void operator()(sqlite3* db) const { sqlite3_close_v2(db); }
};
struct FinalizeStatement {
  void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};
using Database = std::unique_ptr<sqlite3, CloseDatabase>;
using Prepared = std::unique_ptr<sqlite3_stmt, FinalizeStatement>;

class LockFile {
 public:
  LockFile() = default;
  ~LockFile() { close(); }
  LockFile(const LockFile&) = delete;
  LockFile& operator=(const LockFile&) = delete;

  // False if another process holds it. The error is errno.
  std::expected<bool, int> take(const std::string& path, StepLock mode, bool create) {
    const int fd = ::open(path.c_str(), O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0), 0666);
    // It has never been locked, and a process that locks it now checks the fence first.
    if (fd < 0 && errno == ENOENT && !create) return true;
    if (fd < 0) return std::unexpected(errno);
    if (::flock(fd, (mode == StepLock::kShared ? LOCK_SH : LOCK_EX) | LOCK_NB) != 0) {
      const int error = errno;
      ::close(fd);
      if (error == EWOULDBLOCK) return false;
      return std::unexpected(error);
    }
    close();
    fd_ = fd;
    return true;
  }
  void close() {
    if (fd_ >= 0) ::close(fd_);
    fd_ = -1;
  }
  [[nodiscard]] bool held() const { return fd_ >= 0; }

 private:
  int fd_ = -1;
};

class SqliteDriver final : public Driver {
 public:
  SqliteDriver(address::Sqlite address, TargetOptions options)
      : address_(std::move(address)), path_(address_.path), options_(std::move(options)) {}

  [[nodiscard]] std::string describe() const override { return "SQLite " + ascii_excerpt(path_, 200); }

  Backfilling& backfilling() override { return backfilling_; }
  [[nodiscard]] bool has_single_writer() const override { return true; }

  Result<void> connect() override {
    if (connected_ && (db_ != nullptr || !std::filesystem::exists(path_))) return {};
    std::error_code error;
    const auto kind = std::filesystem::status(path_, error).type();
    if (kind == std::filesystem::file_type::not_found) {
      const auto directory = directory_of(path_);
      if (!std::filesystem::is_directory(directory, error)) {
        return failure(ErrorCode::kUnavailable, "DATABASE_UNREACHABLE",
                       describe() + ": the directory " + ascii_excerpt(directory.string(), 200) +
                           " does not exist. Create it, or check the path in --database.");
      }
      SYZYGY_TRY(refuse_another_file());
      connected_ = true;
      return {};
    }
    if (kind == std::filesystem::file_type::directory) {
      return failure(ErrorCode::kUnavailable, "DATABASE_UNREACHABLE",
                     describe() + " is a directory, not a database file. Put the path of the file in --database.");
    }
    if (auto opened = open(writes() ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY); !opened) {
      return failure(ErrorCode::kPermissionDenied, "DATABASE_REFUSED",
                     describe() + " cannot be opened: " + opened.error().message +
                         ". Check the path in --database and the file's permissions.");
    }
    connected_ = true;
    return {};
  }
  void disconnect() override {
    db_.reset();
    lock_.close();
    connected_ = false;
  }
  [[nodiscard]] bool connected() const override { return connected_; }

  Sql<Rows> query(std::string_view sql, const std::vector<std::string>& params = {}) override {
    SYZYGY_TRY(usable());
    if (db_ == nullptr) return Rows{};
    return rows_of(sql, params, {});
  }
  Sql<std::vector<Rows>> query_all(const std::vector<Query>& queries) override {
    std::vector<Rows> all;
    for (const Query& one : queries) {
      auto rows = SYZYGY_TRY(query(one.sql, one.params));
      all.push_back(std::move(rows));
    }
    return all;
  }
  Sql<void> write(const Query& one) override {
    SYZYGY_TRY(query(one.sql, one.params));
    return {};
  }
  Sql<void> write_foreign(const ForeignWrite& change, const RunOptions& options) override {
    if (!change.if_exists.empty()) {
      const auto exists = SYZYGY_TRY(has_table(change.if_exists));
      if (!exists) return {};
    }
    auto done = write({"savepoint syzygy_foreign"});
    for (const Query& one : change.queries) {
      if (done) done = write(one);
    }
    if (!done) {
      const bool tolerated = !change.warning.empty() && done.error().kind == SqlError::Kind::kRefused;
      // RAISE(ROLLBACK) has ended the whole transaction.
      if (!tolerated || !write({"rollback to syzygy_foreign"})) return done;
      if (options.on_warning) options.on_warning(change.warning + ". Cause: " + done.error().message);
      done = change.instead ? write(*change.instead) : Sql<void>{};
    }
    return done ? write({"release syzygy_foreign"}) : done;
  }
  Sql<void> require(const Query& condition) override {
    const auto rows = SYZYGY_TRY(query("select 1 where " + condition.sql, condition.params));
    if (!rows.empty()) return {};
    return std::unexpected(
        SqlError{SqlError::Kind::kUnmet, "the fence or the history is not what the applier expected", "", 0});
  }

  [[nodiscard]] std::string took(Duration measured) const override { return std::to_string(measured.count()); }
  [[nodiscard]] std::string table(std::string_view name) const override {
    return options_.schema + "_" + std::string(name);
  }
  [[nodiscard]] std::string now() const override {
    return "cast((julianday('now') - 2440587.5) * 86400000 as integer)";
  }
  [[nodiscard]] std::string millis(std::string_view column) const override { return std::string(column); }
  [[nodiscard]] std::string row_lock(bool) const override { return ""; }

  Sql<void> begin_read() override { return simple("begin"); }
  Sql<void> end_read(bool) override { return commit(); }
  Sql<void> begin_write(const std::vector<Submitted>&) override {
    SYZYGY_TRY(usable());
    if (db_ == nullptr) SYZYGY_TRY(open(SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE));
    if (!std::exchange(file_is_set_, true)) SYZYGY_TRY(apply_pragmas(true));
    return simple("begin immediate");
  }
  Sql<void> commit() override {
    auto done = simple("commit");
    if (done) shorten_wal();
    return done;
  }
  // Every commit is durable.
  Sql<void> commit_unflushed(const RunOptions&) override { return commit(); }
  Sql<void> flush(const RunOptions&, const std::optional<Query>&) override { return {}; }
  void rollback() override {
    if (in_transaction() && !simple("rollback")) disconnect();
  }
  [[nodiscard]] bool in_transaction() const override {
    return db_ != nullptr && sqlite3_get_autocommit(db_.get()) == 0;
  }

  Sql<void> submit(const Submitted& statement, const RunOptions& options) override {
    if (options.stop.stop_requested()) return std::unexpected(SqlError{SqlError::Kind::kCancelled, "cancelled", "", 0});
    if (options.on_statement) options.on_statement(statement.index);
    return run(statement.text, options);
  }
  Sql<void> close_step(bool) override {
    if (in_transaction()) return {};
    return std::unexpected(
        SqlError{SqlError::Kind::kRefused, "no transaction is active", "", 0, Origin{Origin::Part::kStepEnd}});
  }
  // The connection is reopened after a non-transactional step. An atomic one can leave only temporary objects.
  Sql<void> reset_session() override {
    if (db_ == nullptr) return {};
    auto left = SYZYGY_TRY(query(
        "select 'drop ' || type || ' if exists temp.\"' || replace(name, '\"', '\"\"') || '\"' from sqlite_temp_master "
        "where type in ('table', 'view', 'trigger') and substr(name, 1, 7) <> 'sqlite_' order by type desc",
        {}));
    for (const Row& row : left) SYZYGY_TRY(simple(row[0]));
    return {};
  }

  Sql<void> run(std::string_view statement, const RunOptions& options) override {
    SYZYGY_TRY(usable());
    struct Watch {
      const RunOptions& options;
      Duration report_at;
      Steady::time_point began = Steady::now();
    };
    Watch watch{options, options_.report_after};
    sqlite3_progress_handler(
        db_.get(), 1000,
        [](void* one) {
          auto& seen = *static_cast<Watch*>(one);
          if (seen.options.stop.stop_requested()) return 1;
          const Duration waited = since(seen.began);
          if (seen.options.on_waiting && waited > seen.report_at) {
            seen.report_at = waited + std::min(waited, Duration{60'000});
            seen.options.on_waiting(waited, true);
          }
          return 0;
        },
        &watch);
    auto rows = rows_of(statement, {}, options.stop);
    if (db_ != nullptr) sqlite3_progress_handler(db_.get(), 0, nullptr, nullptr);
    if (!rows) return std::unexpected(rows.error());
    return {};
  }
  Sql<void> prepare_outside(Duration timeout) override {
    SYZYGY_TRY(usable());
    if (db_ != nullptr && timeout.count() > 0) wait_when_busy(db_.get(), timeout);
    return {};
  }

  Sql<bool> try_step_lock(StepLock mode) override {
    if (lock_.held()) return true;
    return taken(lock_.take(lock_path(), mode, true));
  }
  Sql<void> release_step_lock() override {
    disconnect();  // also discards the step's PRAGMAs and ATTACHes
    return {};
  }
  Sql<bool> step_lock_free(StepLock mode) override {
    if (lock_.held()) return true;
    LockFile probe;
    return taken(probe.take(lock_path(), mode, false));
  }
  Sql<std::optional<Blocker>> step_lock_holder() override {
    LockFile probe;
    auto shared = SYZYGY_TRY(taken(probe.take(lock_path(), StepLock::kShared, false)));
    Blocker blocker;
    blocker.break_glass = !shared;
    blocker.session = "a process that holds the lock on " + ascii_excerpt(lock_path(), 200);
    return blocker;
  }
  Sql<std::optional<Blocker>> writer() override {
    Blocker blocker;
    blocker.session = "a process that is writing to " + ascii_excerpt(path_, 200);
    return blocker;
  }

  Sql<Found> find_own_tables(bool) override {
    auto rows =
        SYZYGY_TRY(query("select exists (select 1 from pragma_table_info($2) where name = 'target') from sqlite_master "
                         "where type = 'table' and name = $1",
                         {table("meta"), table("fence")}));
    Found found;
    found.schema = !rows.empty();
    found.has_target = found.schema && rows.front()[0] == "1";
    return found;
  }
  Sql<bool> lock_for_prepare() override { return true; }  // BEGIN IMMEDIATE suffices
  [[nodiscard]] std::string ddl(std::string_view text) const override {
    std::string sql(text);
    const auto fill = [&](std::string_view what, const std::string& with) {
      for (std::size_t at = sql.find(what); at != std::string::npos; at = sql.find(what, at + with.size())) {
        sql.replace(at, what.size(), with);
      }
    };
    fill("{seq}", "integer primary key autoincrement");
    fill("{at}", "bigint");
    fill("{index}", options_.schema + "_");
    fill("{schema}", options_.schema + "_");
    return sql;
  }

  Sql<bool> has_table(const std::string& table) override {
    auto rows =
        SYZYGY_TRY(query("select 1 from sqlite_master where type = 'table' and '\"' || name || '\"' = $1", {table}));
    return !rows.empty();
  }
  [[nodiscard]] std::string bytes(std::string_view hex) const override { return "x'" + std::string(hex) + "'"; }
  [[nodiscard]] std::string column_type(const std::string& table, const std::string& column) const override {
    std::string name;  // without its double quotes, for a string
    for (const char c : table) name.append(c == '"' ? 0 : c == '\'' ? 2 : 1, c);
    return "(select lower(type) from pragma_table_info('" + name + "') where lower(name) = '" + column + "')";
  }
  [[nodiscard]] Query tables_with(const std::vector<std::string>& columns) const override {
    std::string list;
    for (const std::string& column : columns) list += (list.empty() ? "'" : ",'") + column + "'";
    return {
        "select '\"' || m.name || '\"', m.name, lower(c.name), lower(c.type), 't' from sqlite_master m "
        "join pragma_table_info(m.name) c where m.type = 'table' and substr(m.name, 1, length($1)) <> $1 "
        "and exists (select 1 from pragma_table_info(m.name) w where lower(w.name) in (" +
            list + ")) order by m.name, c.cid",
        {options_.schema + "_"}};
  }

  Sql<std::vector<migration::ExistingObject>> existing_objects() override {
    auto rows =
        SYZYGY_TRY(query("select name from sqlite_master where substr(name, 1, 7) not in ('sqlite_', 'syzygy_') and "
                         "substr(tbl_name, 1, 7) <> 'syzygy_'",
                         {}));
    std::vector<migration::ExistingObject> objects;
    for (const Row& row : rows) objects.push_back({"main", row[0], true});
    return objects;
  }

  // SQLite's catalog consists of the statements themselves.
  Sql<migration::DependencyGraph> dependency_graph() override {
    const auto rows = SYZYGY_TRY(query("select sql from sqlite_master where sql is not null", {}));
    migration::DependencyGraph graph(migration::Dialect::kSqlite);
    for (const Row& row : rows) graph.read(row[0]);
    return graph;
  }

  [[nodiscard]] Query default_schema() const override { return {"select 'main'"}; }

  std::string advice(const SqlError& error) override {
    if (error.kind != SqlError::Kind::kReadOnly) return "";
    if (address_.open == address::Sqlite::Open::kReadOnly) {
      return "The --database URL has mode=ro. Remove it, or use mode=rw.";
    }
    return ::access(path_.c_str(), W_OK) == 0
               ? ""
               : "The file is read-only. To make it writable, run:\n  chmod u+w " + path_;
  }
  std::string advice(const SqlError& error, const migration::Analysis&, bool) override { return advice(error); }

  Result<Identity> identity() override {
    std::error_code error;
    const auto canonical = std::filesystem::weakly_canonical(path_, error);
    Identity identity;
    identity.system = "sqlite";
    identity.database = error ? path_ : canonical.string();
    // Several machines can share one file, so another place does not imply a copy.
    identity.place = place_of({machine(), identity.database});
    return identity;
  }
  std::vector<Finding> diagnose() override;

 private:
  [[nodiscard]] static std::filesystem::path directory_of(const std::string& path) {
    const auto parent = std::filesystem::path(path).parent_path();
    return parent.empty() ? std::filesystem::path(".") : parent;
  }
  [[nodiscard]] std::string lock_path() const { return path_ + "-syzygy"; }
  [[nodiscard]] bool writes() const { return address_.open != address::Sqlite::Open::kReadOnly; }

  // For a missing file: an error, unless the URL can mean that it should be created.
  [[nodiscard]] Result<void> refuse_another_file() const {
    const auto refuse = [&](const std::string& why) {
      return failure(ErrorCode::kUnavailable, "DATABASE_UNREACHABLE", describe() + " does not exist" + why);
    };
    if (address_.open != address::Sqlite::Open::kCreate) {
      return refuse(", and the --database URL has mode=" + std::string(writes() ? "rw" : "ro") +
                    ". To create the file, use mode=rwc or no mode.");
    }
    // SQLAlchemy's way to write a path in this directory.
    const std::string here = path_.substr(1);
    std::error_code error;
    // In /, both are the same path, where another process may have just created the file.
    const bool another = std::filesystem::absolute(here, error).lexically_normal() != path_;
    if (address_.three_slashes && another && !here.starts_with('/') && std::filesystem::is_regular_file(here, error)) {
      return refuse(", but " + ascii_excerpt(here, 200) + " exists in this directory. Pass --database sqlite:" + here +
                    " to use it, or sqlite:" + path_ + " to create a new file.");
    }
    return {};
  }

  // `of_file` selects the pragmas that are stored in the file instead of those of the session.
  Sql<void> apply_pragmas(bool of_file) {
    for (const auto& [name, value] : address_.pragmas) {
      if ((name == "journal_mode" || name == "auto_vacuum") != of_file) continue;
      SYZYGY_TRY(simple("pragma " + name + " = " + value));
    }
    return {};
  }

  Sql<bool> taken(std::expected<bool, int> result) const {
    if (result) return *result;
    return std::unexpected(
        SqlError{SqlError::Kind::kPermissionDenied,
                 "the lock file " + ascii_excerpt(lock_path(), 200) + ": " + std::strerror(result.error()), "", 0});
  }

  // SQLite's busy timeout slows to ten attempts a second, and so misses the short gaps of a busy writer.
  void wait_when_busy(sqlite3* db, Duration max) {
    busy_max_ = max;
    sqlite3_busy_handler(
        db,
        [](void* self, int looks) {
          if (looks * kBusyPause >= static_cast<SqliteDriver*>(self)->busy_max_) return 0;
          pause(kBusyPause, {});
          return 1;
        },
        this);
  }

  // Without a WAL, readers are blocked once a transaction writes to the file. By default SQLite does that after 2 MB,
  // in the middle of the migration.
  void keep_readers() {
    const auto size = rows_of("pragma page_size", {}, {});
    const int page = size && !size->empty() ? std::atoi((*size)[0][0].c_str()) : 0;
    if (page <= 0) return;
    // Made odd, because SQLite reads a number whose low eight bits are 0 as "off".
    static_cast<void>(simple("pragma cache_spill = " + std::to_string(kCacheBytesMax / page | 1)));
  }

  // SQLite reuses a WAL, but never shrinks it while the application has the file open.
  void shorten_wal() {
    std::error_code error;
    const auto size = std::filesystem::file_size(path_ + "-wal", error);
    if (error || size <= kWalBytesMax) return;
    const Duration before = busy_max_;
    wait_when_busy(db_.get(), kReadersMax);
    static_cast<void>(simple("pragma wal_checkpoint(passive)"));  // the slow part; does not block writers
    static_cast<void>(simple("pragma wal_checkpoint(truncate)"));
    wait_when_busy(db_.get(), before);
  }

  [[nodiscard]] Sql<void> usable() const {
    if (connected_) return {};
    return std::unexpected(SqlError{SqlError::Kind::kLost, "the file is not open", "", 0});
  }

  Sql<void> open(int flags) {
    sqlite3* raw = nullptr;
    const int code = sqlite3_open_v2(path_.c_str(), &raw, flags | SQLITE_OPEN_EXRESCODE, nullptr);
    Database db(raw);
    if (code != SQLITE_OK) {
      return std::unexpected(
          SqlError{SqlError::Kind::kPermissionDenied, raw == nullptr ? "out of memory" : sqlite3_errmsg(raw), "", 0});
    }
    wait_when_busy(db.get(), options_.lock_timeout);
    db_ = std::move(db);
    connected_ = true;
    // The first read detects a file that is not a database.
    auto probed = rows_of("pragma schema_version", {}, {});
    if (!probed && probed.error().kind != SqlError::Kind::kLockTimeout) {
      SqlError error = probed.error();
      disconnect();
      return std::unexpected(std::move(error));
    }
    keep_readers();
    return apply_pragmas(false);
  }

  Sql<void> simple(std::string_view sql) {
    SYZYGY_TRY(usable());
    if (db_ == nullptr) return {};  // reading what does not exist yet
    SYZYGY_TRY(rows_of(sql, {}, {}));
    return {};
  }

  SqlError error_of(int code, std::string_view sql) {
    SqlError error{SqlError::Kind::kRefused, sqlite3_errmsg(db_.get()), "", 0};
    const int offset = sqlite3_error_offset(db_.get());
    if (offset >= 0) {
      const auto end = sql.begin() + std::min<std::ptrdiff_t>(offset, std::ssize(sql));
      error.line = static_cast<std::size_t>(std::count(sql.begin(), end, '\n')) + 1;
    }
    switch (code & 0xff) {
      case SQLITE_BUSY:
      case SQLITE_LOCKED:
        error.kind = SqlError::Kind::kLockTimeout;
        break;
      case SQLITE_INTERRUPT:
        error.kind = SqlError::Kind::kCancelled;
        break;
      case SQLITE_READONLY:
        error.kind = SqlError::Kind::kReadOnly;
        break;
      case SQLITE_PERM:
      case SQLITE_CANTOPEN:
      case SQLITE_AUTH:
        error.kind = SqlError::Kind::kPermissionDenied;
        break;
      case SQLITE_IOERR:
        // The outcome of a COMMIT is unknown until the file is read again.
        error.kind = SqlError::Kind::kLost;
        disconnect();
        break;
      default:
        break;
    }
    return error;
  }

  Sql<Rows> rows_of(std::string_view sql, const std::vector<std::string>& params, const std::stop_token& stop) {
    sqlite3_stmt* raw = nullptr;
    const char* tail = nullptr;
    int code = sqlite3_prepare_v2(db_.get(), sql.data(), static_cast<int>(sql.size()), &raw, &tail);
    Prepared statement(raw);
    if (code != SQLITE_OK) return std::unexpected(error_of(code, sql));
    if (raw == nullptr) return Rows{};
    const std::string_view rest = sql.substr(static_cast<std::size_t>(tail - sql.data()));
    if (rest.find_first_not_of(" \t\r\n;") != std::string_view::npos) {
      return std::unexpected(
          SqlError{SqlError::Kind::kRefused, "more than one statement where one was expected", "", 0});
    }
    for (std::size_t i = 0; i < params.size(); ++i) {
      const int index = sqlite3_bind_parameter_index(raw, ("$" + std::to_string(i + 1)).c_str());
      if (index == 0) continue;
      sqlite3_bind_text64(raw, index, params[i].data(), params[i].size(), SQLITE_TRANSIENT, SQLITE_UTF8);
    }
    Rows rows;
    while ((code = sqlite3_step(raw)) == SQLITE_ROW) {
      Row row;
      for (int i = 0; i < sqlite3_column_count(raw); ++i) {
        const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(raw, i));
        row.emplace_back(text == nullptr ? "" : text);
      }
      // A migration's SELECT may return any number of rows, so they are discarded.
      if (!stop.stop_possible()) rows.push_back(std::move(row));
    }
    if (code != SQLITE_DONE) return std::unexpected(error_of(code, sql));
    return rows;
  }

  address::Sqlite address_;
  std::string path_;
  TargetOptions options_;
  Database db_;  // null while connected to a file that does not exist
  LockFile lock_;
  SqliteBackfilling backfilling_{*this};
  bool connected_ = false;
  bool file_is_set_ = false;  // the persistent pragmas are applied
  Duration busy_max_{0};      // the wait for the write lock
};

std::vector<Finding> SqliteDriver::diagnose() {
  std::vector<Finding> findings;
  findings.push_back({"server version", true, std::string("SQLite ") + sqlite3_libversion(), ""});
  const std::string directory = directory_of(path_).string();
  const bool directory_ok = ::access(directory.c_str(), W_OK | X_OK) == 0;
  findings.push_back({"rights to migrate", directory_ok,
                      directory_ok ? "the directory " + directory + " can be written"
                                   : "the directory " + directory +
                                         " cannot be written, and SQLite needs to create files next to the database",
                      directory_ok ? "" : "chmod u+wx " + directory});
  if (db_ == nullptr) {
    findings.push_back({"writable", true, "the file does not exist yet: the first migration creates it", ""});
    return findings;
  }
  const bool read_only = sqlite3_db_readonly(db_.get(), "main") == 1;
  findings.push_back({"writable", !read_only, read_only ? "the file is read-only" : "the file can be written",
                      read_only ? "chmod u+w " + path_ : ""});
  return findings;
}

}  // namespace

Result<std::unique_ptr<Driver>> sqlite_driver(const std::string& url, const TargetOptions& options) {
  auto address = SYZYGY_TRY(address::read_sqlite(url));
  TargetOptions own = options;
  for (const auto& [name, value] : address.pragmas) {
    if (name == "busy_timeout") own.lock_timeout = Duration{std::atoi(value.c_str())};
  }
  return std::make_unique<SqliteDriver>(std::move(address), std::move(own));
}

}  // namespace syzygy::db
