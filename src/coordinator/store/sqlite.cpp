#include "store/sqlite.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <tuple>
#include <utility>

#include "base/encoding.h"
#include "base/name.h"
#include "base/reasons.h"
#include "base/sha256.h"
#include "store/directory_lock.h"
#include "store/sqlite_connection.h"

namespace syzygy::store {
namespace {

constexpr std::uint32_t kApplicationId = 0x53595a59;  // "SYZY", in the file's header
constexpr std::uint64_t kSchemaVersion = 1;           // user_version, in the file's header

// Keys are blobs, compared bytewise. `record` has an integer primary key so that a page holds up to 4 kB of a row
// inline. Keyed by the blob, rows above 1 kB would cost an overflow page per commit (measured: twice the pages, 20%
// CPU). Records are never deleted, so the highest counter in the table is the highest ever committed. meta.settled
// counts the commits of settle().
constexpr const char* kCreate = R"(
  BEGIN IMMEDIATE;
  CREATE TABLE meta (
    id       INTEGER PRIMARY KEY CHECK (id = 1),
    epoch    TEXT NOT NULL,
    checksum TEXT NOT NULL,
    settled  INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE record (
    id        INTEGER PRIMARY KEY,
    key       BLOB NOT NULL UNIQUE,
    epoch     TEXT NOT NULL,
    counter   INTEGER NOT NULL,
    commit_id TEXT NOT NULL,
    revision  INTEGER NOT NULL,  -- the newest that history ever had for this key
    bytes     BLOB NOT NULL,
    checksum  TEXT NOT NULL
  ) STRICT;
  CREATE TABLE history (
    key      BLOB,
    revision INTEGER,
    bytes    BLOB NOT NULL,
    checksum TEXT NOT NULL,
    PRIMARY KEY (key, revision)
  ) STRICT, WITHOUT ROWID;
  INSERT INTO meta (id, epoch, checksum, settled) VALUES (1, '{epoch}', '{checksum}', 0);
  PRAGMA application_id = {application};
  PRAGMA user_version = {version};
  COMMIT;
)";

// The single writer also checkpoints: the commit that fills the log to 4000 pages (16 MB) copies it back. With SQLite's
// default of 1000, every commit of 512 records would do so (measured: a third slower).
constexpr const char* kWriterSettings = R"(
  PRAGMA synchronous = FULL;
  PRAGMA wal_autocheckpoint = 4000;
  PRAGMA cache_size = -32768;
  PRAGMA secure_delete = OFF;
  PRAGMA trusted_schema = OFF;
  PRAGMA cell_size_check = ON;
)";
constexpr const char* kReaderSettings = R"(
  PRAGMA query_only = ON;
  PRAGMA cache_size = -16384;
  PRAGMA trusted_schema = OFF;
  PRAGMA cell_size_check = ON;
)";

constexpr const char* kSelectRecord =
    "SELECT key, epoch, counter, commit_id, revision, bytes, checksum FROM record WHERE key = ?1";
constexpr const char* kSelectVersion = "SELECT epoch, counter, commit_id, revision FROM record WHERE key = ?1";
constexpr const char* kInsertRecord =
    "INSERT INTO record (key, epoch, counter, commit_id, revision, bytes, checksum) VALUES (?1, ?2, ?3, ?4, ?5, ?6, "
    "?7)";
constexpr const char* kUpdateRecord =
    "UPDATE record SET epoch = ?2, counter = ?3, commit_id = ?4, revision = ?5, bytes = ?6, checksum = ?7 WHERE key = "
    "?1";
constexpr const char* kInsertHistory = "INSERT INTO history (key, revision, bytes, checksum) VALUES (?1, ?2, ?3, ?4)";
constexpr const char* kTrimHistory = "DELETE FROM history WHERE key = ?1 AND revision < ?2";
constexpr const char* kScan =
    "SELECT key, epoch, counter, commit_id FROM record WHERE key >= ?1 AND key < ?2 ORDER BY key LIMIT ?3";
constexpr const char* kSelectHistory =
    "SELECT key, revision, bytes, checksum FROM history WHERE key = ?1 AND revision > ?2 ORDER BY revision LIMIT ?3";
constexpr const char* kSettle = "UPDATE meta SET settled = settled + 1";

// Covers the whole row. 64 bits detect corruption, not tampering.
std::string checksum_of(Writer row) {
  std::string digits = sha256_hex(std::move(row).bytes());
  digits.resize(16);
  return digits;
}

std::string epoch_checksum(std::string_view epoch) {
  Writer row;
  row.string(epoch);
  return checksum_of(std::move(row));
}

std::string record_checksum(std::string_view key, const Version& version, std::uint64_t revision,
                            std::string_view bytes) {
  Writer row;
  row.string(key);
  row.string(version.epoch);
  row.number(version.counter);
  row.string(version.commit);
  row.number(revision);
  row.string(bytes);
  return checksum_of(std::move(row));
}

std::string history_checksum(std::string_view key, std::uint64_t revision, std::string_view bytes) {
  Writer row;
  row.string(key);
  row.number(revision);
  row.string(bytes);
  return checksum_of(std::move(row));
}

Version version_at(const PreparedStatement& row, int column) {
  return {std::string(row.blob(column)), row.number(column + 1), std::string(row.blob(column + 2))};
}

bool record_holds(const PreparedStatement& row) {
  return row.blob(6) == record_checksum(row.blob(0), version_at(row, 1), row.number(4), row.blob(5));
}

bool history_holds(const PreparedStatement& row) {
  return row.blob(3) == history_checksum(row.blob(0), row.number(1), row.blob(2));
}

Error row_is_damaged(const std::filesystem::path& file, const char* what, std::string_view key) {
  return store_corrupt(file, fmt::format("is damaged ({} '{}' does not match its checksum)", what, ascii_excerpt(key)));
}

// --- Opening ---------------------------------------------------------------------------------------------------------

Result<std::filesystem::path> normal(const std::filesystem::path& directory) {
  std::error_code error;
  auto path = std::filesystem::absolute(directory, error).lexically_normal();
  if (directory.empty() || error || directory.native().find('\0') != std::string::npos)
    return failure(
        ErrorCode::kInvalidArgument, reasons::kStorePathInvalid,
        "'" + ascii_excerpt(directory.native(), 400) +
            "' is not a valid directory name. Specify one with --store sqlite:DIRECTORY; it is created if missing.");
  return path.has_filename() ? path : path.parent_path();
}

// The file `epoch` marks a directory that has held a store. If it exists, a missing or empty store file means data
// loss, not a first start.
Result<bool> held_a_store(const std::filesystem::path& directory) {
  const auto file = directory / "epoch";
  struct stat found{};
  if (stat(file.c_str(), &found) == 0) return true;
  if (errno == ENOENT) return false;
  return std::unexpected(storage_error(errno, "access", file));
}

Result<void> note_epoch(const std::filesystem::path& directory, const std::string& epoch) {
  const auto file = directory / "epoch";
  const auto fresh = directory / "epoch.new";
  const int descriptor = ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (descriptor < 0) return std::unexpected(storage_error(errno, "create", fresh));
  const std::string line = epoch + "\n";
  const bool written = write(descriptor, line.data(), line.size()) == static_cast<ssize_t>(line.size()) &&
                       fsync(descriptor) == 0 && rename(fresh.c_str(), file.c_str()) == 0;
  const int error_number = errno;
  close(descriptor);
  if (!written) return std::unexpected(storage_error(error_number, "write", file));
  const int parent = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (parent >= 0) {
    fsync(parent);
    close(parent);
  }
  return {};
}

// Creates the file with mode 0600 before SQLite can; SQLite gives its other files the same mode.
Result<void> make_file(const std::filesystem::path& file, bool held) {
  const int descriptor = ::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600);
  if (descriptor < 0) return std::unexpected(storage_error(errno, "open the store file", file));
  struct stat found{};
  const int stated = fstat(descriptor, &found);
  close(descriptor);
  if (stated != 0) return std::unexpected(storage_error(errno, "access the store file", file));
  if (!S_ISREG(found.st_mode))
    return failure(
        ErrorCode::kInvalidArgument, reasons::kStorePathInvalid,
        "The store file " + ascii_excerpt(file.native(), 400) +
            " is not a regular file. Move it elsewhere, or choose another directory with --store sqlite:DIRECTORY.",
        {{"path", file.native()}});
  if (found.st_size <= 1 && held)  // SQLite also treats a one-byte file as empty
    return failure(ErrorCode::kDataLoss, "STORE_LOST",
                   fmt::format("The store file {} is missing or empty, but {} previously held a store. Restore it from "
                               "a backup, or remove {} to start with an empty store.",
                               ascii_excerpt(file.native(), 400), ascii_excerpt(file.parent_path().native(), 400),
                               ascii_excerpt((file.parent_path() / "epoch").native(), 400)),
                   {{"path", file.native()}});
  return {};
}

Result<void> create_schema(const Connection& connection) {
  const std::string epoch = mint_epoch();
  const std::string sql = fmt::format(kCreate, fmt::arg("epoch", epoch), fmt::arg("checksum", epoch_checksum(epoch)),
                                      fmt::arg("application", kApplicationId), fmt::arg("version", kSchemaVersion));
  return connection.execute(sql.c_str());
}

// Checks the application id and version in the file's header, and initialises an empty file.
Result<void> claim_file(const Connection& connection, const std::filesystem::path& file) {
  const auto application = SYZYGY_TRY(connection.ask("PRAGMA application_id"));
  const auto version = SYZYGY_TRY(connection.ask("PRAGMA user_version"));
  const auto things = SYZYGY_TRY(connection.ask("SELECT count(*) FROM sqlite_schema"));
  const std::string where = ascii_excerpt(file.native(), 400);

  const bool empty = application == "0" && version == "0" && things == "0";
  if (!empty && application != std::to_string(kApplicationId))
    return failure(ErrorCode::kDataLoss, reasons::kStoreForeign,
                   fmt::format("{} is another program's database (its application id is {}, Syzygy's is {}). Move it "
                               "elsewhere, or choose another directory with --store sqlite:DIRECTORY.",
                               where, application, kApplicationId),
                   {{"path", file.native()}});
  const auto number = std::strtoll(version.c_str(), nullptr, 10);
  if (!empty && number > static_cast<long long>(kSchemaVersion))
    return failure(ErrorCode::kDataLoss, "STORE_NEWER",
                   fmt::format("The store file {} has version {} and was written by a newer syzygyd; this one supports "
                               "version {}. Run the newer syzygyd, or restore the backup from before the upgrade.",
                               where, number, kSchemaVersion),
                   {{"path", file.native()}, {"version", version}});
  if (!empty && number < 1) return std::unexpected(store_corrupt(file, "is damaged (its version is " + version + ")"));

  const auto mode = SYZYGY_TRY(connection.ask("PRAGMA journal_mode = WAL"));
  if (mode != "wal")
    return failure(ErrorCode::kFailedPrecondition, "STORE_NO_WAL",
                   "The filesystem of " + where +
                       " does not support SQLite's write-ahead log, which needs shared memory; it may be a network "
                       "filesystem. Choose a directory on a local disk with --store sqlite:DIRECTORY.",
                   {{"path", file.native()}});
  return empty ? create_schema(connection) : Result<void>();
}

Result<std::string> epoch_of(const Connection& connection, const std::filesystem::path& file) {
  auto meta = SYZYGY_TRY(connection.prepare("SELECT epoch, checksum FROM meta"));
  const auto row = SYZYGY_TRY(meta.step());
  if (!row || meta.blob(1) != epoch_checksum(meta.blob(0)))
    return std::unexpected(store_corrupt(file, "is damaged (its epoch does not match its checksum)"));
  return std::string(meta.blob(0));
}

// Verifies the pages and indexes with SQLite's integrity check, and every row against its checksum. Returns the highest
// counter.
Result<std::uint64_t> check_file(const Connection& connection, const std::filesystem::path& file) {
  const auto pages = SYZYGY_TRY(connection.ask("PRAGMA integrity_check(1)"));
  if (pages != "ok") return std::unexpected(store_corrupt(file, "is damaged (" + ascii_excerpt(pages, 300) + ")"));

  std::uint64_t counter = 0;
  auto records =
      SYZYGY_TRY(connection.prepare("SELECT key, epoch, counter, commit_id, revision, bytes, checksum FROM record"));
  for (;;) {
    const auto row = SYZYGY_TRY(records.step());
    if (!row) break;
    if (!record_holds(records)) return std::unexpected(row_is_damaged(file, "record", records.blob(0)));
    counter = std::max(counter, records.number(2));
  }
  auto history = SYZYGY_TRY(connection.prepare("SELECT key, revision, bytes, checksum FROM history"));
  for (;;) {
    const auto row = SYZYGY_TRY(history.step());
    if (!row) return counter;
    if (!history_holds(history)) return std::unexpected(row_is_damaged(file, "history of", history.blob(0)));
  }
}

Result<void> run(PreparedStatement& statement) {
  Cursor cursor(statement);
  SYZYGY_TRY(cursor->step());
  return {};
}

}  // namespace

// Member order matters: statements are destroyed first, then connections, then the lock.
struct SqliteStore::Files {
  std::filesystem::path directory;
  std::filesystem::path file;
  DirectoryLock lock;
  std::string epoch;
  std::uint64_t counter = 0;

  std::unique_ptr<Connection> writer;
  PreparedStatement begin, commit, rollback, version, insert, update, append, trim, settle;

  std::unique_ptr<Connection> reader;
  PreparedStatement load, scan, history;

  Files(std::filesystem::path d, DirectoryLock l)
      : directory(std::move(d)), file(directory / "syzygy.db"), lock(std::move(l)) {}

  Result<void> open();

  // begin_writing() first retries a rollback that failed. Both REQUIRE: writing_ is held.
  Result<void> begin_writing();
  void roll_back();
};

Result<void> SqliteStore::Files::begin_writing() {
  if (writer->in_transaction()) SYZYGY_TRY(run(rollback));
  return run(begin);
}

void SqliteStore::Files::roll_back() {
  // Many errors roll back automatically. If this rollback fails, begin_writing() retries it and reports the error.
  if (writer->in_transaction()) [[maybe_unused]]
    const auto ended = run(rollback);
}

Result<void> SqliteStore::Files::open() {
  const auto held = SYZYGY_TRY(held_a_store(directory));
  SYZYGY_TRY(make_file(file, held));

  writer = SYZYGY_TRY(Connection::open(file));
  SYZYGY_TRY(claim_file(*writer, file));
  SYZYGY_TRY(writer->execute(kWriterSettings));
  counter = SYZYGY_TRY(check_file(*writer, file));
  epoch = SYZYGY_TRY(epoch_of(*writer, file));

  reader = SYZYGY_TRY(Connection::open(file));
  SYZYGY_TRY(reader->execute(kReaderSettings));

  const std::tuple<Connection&, const char*, PreparedStatement&> statements[] = {
      {*writer, "BEGIN IMMEDIATE", begin}, {*writer, "COMMIT", commit},      {*writer, "ROLLBACK", rollback},
      {*writer, kSelectVersion, version},  {*writer, kInsertRecord, insert}, {*writer, kUpdateRecord, update},
      {*writer, kInsertHistory, append},   {*writer, kTrimHistory, trim},    {*writer, kSettle, settle},
      {*reader, kSelectRecord, load},      {*reader, kScan, scan},           {*reader, kSelectHistory, history}};
  for (const auto& [connection, sql, statement] : statements) statement = SYZYGY_TRY(connection.prepare(sql));
  return note_epoch(directory, epoch);
}

Result<std::unique_ptr<SqliteStore>> SqliteStore::open(const std::filesystem::path& directory) {
  auto path = SYZYGY_TRY(normal(directory));
  auto lock = SYZYGY_TRY(DirectoryLock::acquire(path));
  auto files = std::make_unique<Files>(std::move(path), std::move(lock));
  SYZYGY_TRY(files->open());
  return std::unique_ptr<SqliteStore>(new SqliteStore(std::move(files)));
}

SqliteStore::SqliteStore(std::unique_ptr<Files> files) : files_(std::move(files)), counter_(files_->counter) {}
SqliteStore::~SqliteStore() = default;

// --- Reading ---------------------------------------------------------------------------------------------------------

// A commit with an unknown outcome must be settled before any read: see settle().
Result<void> SqliteStore::before_reading() {
  if (!unsettled_) return {};
  const std::lock_guard lock(writing_);
  return settle();
}

Result<std::optional<Loaded>> SqliteStore::load(const std::string& key) {
  SYZYGY_TRY(before_reading());
  const std::lock_guard lock(reading_);
  Cursor row(files_->load);
  const auto found = SYZYGY_TRY(row->bind_blob(1, key).step());
  if (!found) return std::nullopt;
  if (!record_holds(files_->load)) return std::unexpected(row_is_damaged(files_->file, "record", key));
  return Loaded{version_at(files_->load, 1), std::string(row->blob(5))};
}

Result<std::vector<Listed>> SqliteStore::scan(std::string_view prefix, std::string_view after, std::size_t limit) {
  SYZYGY_TRY(before_reading());
  // The least key after `after` is `after` and a zero byte.
  const std::string from = std::max(std::string(prefix), std::string(after) + '\0');
  const std::string to = prefix_end(prefix);
  const std::lock_guard lock(reading_);
  Cursor row(files_->scan);
  row->bind_blob(1, from).bind_blob(2, to).bind(3, std::min<std::uint64_t>(limit, kColumnMax));
  std::vector<Listed> page;
  for (;;) {
    const auto found = SYZYGY_TRY(row->step());
    if (!found) return page;
    page.push_back({std::string(row->blob(0)), version_at(files_->scan, 1)});
  }
}

Result<std::vector<HistoryRow>> SqliteStore::history(const std::string& key, std::uint64_t after, std::size_t limit) {
  SYZYGY_TRY(before_reading());
  const std::lock_guard lock(reading_);
  Cursor row(files_->history);
  row->bind_blob(1, key).bind(2, std::min(after, kColumnMax)).bind(3, std::min<std::uint64_t>(limit, kColumnMax));
  std::vector<HistoryRow> page;
  for (;;) {
    const auto found = SYZYGY_TRY(row->step());
    if (!found) return page;
    if (!history_holds(files_->history)) return std::unexpected(row_is_damaged(files_->file, "history of", key));
    page.push_back({row->number(1), std::string(row->blob(2))});
  }
}

// --- Committing ------------------------------------------------------------------------------------------------------

// A COMMIT whose fsync fails leaves the whole transaction in the log file but not in SQLite's index of it. It is
// invisible now, but crash recovery would restore it after we had reported it as absent. So before the next call
// returns, another transaction overwrites it in the log. REQUIRES: writing_ is held.
Result<void> SqliteStore::settle() {
  if (!unsettled_) return {};
  SYZYGY_TRY(files_->begin_writing());
  for (PreparedStatement* statement : {&files_->settle, &files_->commit}) {
    auto done = run(*statement);
    if (done) continue;
    files_->roll_back();
    return done;
  }
  unsettled_ = false;
  return {};
}

// One change within the transaction. REQUIRES: writing_ is held.
Result<CommitResult> SqliteStore::apply(const Change& change) {
  bool exists = false;
  std::uint64_t last_revision = 0;
  {
    Cursor row(files_->version);
    exists = SYZYGY_TRY(row->bind_blob(1, change.key).step());
    if (exists != change.expected.has_value() || (exists && version_at(files_->version, 0) != *change.expected))
      return CommitResult{CommitOutcome::kConflict, {}};
    if (exists) last_revision = row->number(3);
  }
  SYZYGY_TRY(check_history_rises(change, last_revision));
  if (!change.history.empty()) last_revision = change.history.back().revision;

  CommitResult result{CommitOutcome::kCommitted, {files_->epoch, ++counter_, mint_commit()}};
  const std::string checksum = record_checksum(change.key, result.version, last_revision, change.bytes);
  PreparedStatement& write = exists ? files_->update : files_->insert;
  write.bind_blob(1, change.key).bind(2, result.version.epoch).bind(3, result.version.counter);
  write.bind(4, result.version.commit).bind(5, last_revision).bind_blob(6, change.bytes).bind(7, checksum);
  SYZYGY_TRY(run(write));

  for (const HistoryRow& row : change.history) {
    const std::string row_checksum = history_checksum(change.key, row.revision, row.bytes);
    files_->append.bind_blob(1, change.key).bind(2, row.revision).bind_blob(3, row.bytes).bind(4, row_checksum);
    SYZYGY_TRY(run(files_->append));
  }
  if (change.history_floor > 0) {
    files_->trim.bind_blob(1, change.key).bind(2, change.history_floor);
    SYZYGY_TRY(run(files_->trim));
  }
  return result;
}

Result<std::vector<CommitResult>> SqliteStore::commit(std::span<const Change> changes) {
  SYZYGY_TRY(check_changes(changes));
  auto results = write(changes);
  refusal_.note(results);
  return results;
}

Result<std::vector<CommitResult>> SqliteStore::write(std::span<const Change> changes) {
  std::vector<CommitResult> results;
  if (changes.empty()) return results;
  results.reserve(changes.size());

  const std::lock_guard lock(writing_);
  SYZYGY_TRY(settle());
  SYZYGY_TRY(files_->begin_writing());
  for (const Change& change : changes) {
    auto result = apply(change);
    if (!result) {
      files_->roll_back();
      return std::unexpected(std::move(result.error()));
    }
    results.push_back(std::move(*result));
  }
  const auto committed = [](const CommitResult& result) { return result.outcome == CommitOutcome::kCommitted; };
  if (std::ranges::none_of(results, committed)) {
    files_->roll_back();
    return results;
  }

  auto done = run(files_->commit);
  if (done) {
    files_->writer->lengthen_log();
    return results;
  }
  const bool nothing_happened = files_->writer->last_write_did_not_fit();
  files_->roll_back();
  if (nothing_happened) return std::unexpected(std::move(done.error()));
  unsettled_ = true;
  for (CommitResult& result : results)
    if (committed(result)) result = {CommitOutcome::kUnknown, {}};
  return results;
}

// --- For operators ---------------------------------------------------------------------------------------------------

Result<std::vector<StoreFinding>> SqliteStore::examine() {
  using Verdict = StoreFinding::Verdict;
  std::vector<StoreFinding> found;
  found.push_back({Verdict::kGood, "version",
                   fmt::format("SQLite {}, store version {} in {}", sqlite3_libversion(), kSchemaVersion,
                               ascii_excerpt(files_->directory.native(), 400))});
  found.push_back({Verdict::kGood, "durability", "write-ahead log, synchronous=FULL; all checksums verified"});
  struct stat directory{};
  if (stat(files_->directory.c_str(), &directory) != 0)
    return std::unexpected(storage_error(errno, "access", files_->directory));
  const bool open = (directory.st_mode & 077) != 0;
  found.push_back({open ? Verdict::kWarning : Verdict::kGood, "permissions",
                   open ? fmt::format("other users can access the directory (mode {:o}): run chmod 700 {}",
                                      directory.st_mode & 07777, ascii_excerpt(files_->directory.native(), 400))
                        : "only the owner can access the directory"});
  std::error_code error;
  const auto space = std::filesystem::space(files_->directory, error);
  if (error) return std::unexpected(storage_error(error.value(), "access", files_->directory));
  constexpr std::uintmax_t kSpaceMin = 256UZ << 20;
  const bool tight = space.available < kSpaceMin;
  found.push_back({tight ? Verdict::kWarning : Verdict::kGood, "space",
                   fmt::format("{} MiB are free{}", space.available >> 20,
                               tight ? "; free up space, because a full disk stops every round" : "")});
  return found;
}

Result<void> SqliteStore::live_as(const std::string& epoch) {
  const std::lock_guard lock(writing_);
  SYZYGY_TRY(settle());
  const std::string sql = fmt::format("UPDATE meta SET epoch = '{}', checksum = '{}'", epoch, epoch_checksum(epoch));
  if (epoch.find_first_not_of("0123456789abcdef") != std::string::npos)
    return failure(ErrorCode::kInvalidArgument, "STORE_CHANGE_INVALID",
                   "The epoch was not set, because it is not 32 hexadecimal digits. This is a bug; report it with the "
                   "daemon's version and log.");
  SYZYGY_TRY(files_->writer->execute(sql.c_str()));
  files_->epoch = epoch;
  return note_epoch(files_->directory, epoch);
}

// The store has no other users, so there are no hints.
void SqliteStore::watch(Hint) {}

Result<Instant> SqliteStore::now() { return system_now(); }
std::string SqliteStore::epoch() const { return files_->epoch; }
std::string SqliteStore::describe() const { return "sqlite:" + files_->directory.native(); }

}  // namespace syzygy::store
