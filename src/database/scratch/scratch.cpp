#include "scratch/scratch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "address/address.h"
#include "db/pacing.h"
#include "db/quote.h"
#include "scratch/isolation.h"
#include "scratch/server_guard.h"

namespace syzygy::scratch {
namespace {

constexpr int kLockClass = 0x53'59'5A'59;   // "SYZY"
constexpr int kLockObject = 0x56'52'46'59;  // "VRFY"
constexpr std::string_view kDatabasePrefix = "syzygy_verify_";
constexpr int kDatabaseDigits = 16;

constexpr std::string_view kWithoutTimeouts =
    "set default_transaction_read_only = off; select pg_catalog.set_config(name, '0', false) from "
    "pg_catalog.unnest(array['statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout', "
    "'idle_session_timeout', 'transaction_timeout']) name where pg_catalog.current_setting(name, true) <> '0'";

std::unexpected<Error> unsuitable(const std::string& why) {
  return failure(ErrorCode::kFailedPrecondition, "SCRATCH_UNSUITABLE",
                 why +
                     ". Pass --scratch with the superuser of a disposable server, such as a container in CI, that has "
                     "the same major version as production");
}

// A role that exists is not ours to change, and may lack privileges that the migrations need.
db::Sql<void> act_as(const std::string& user, ScratchDatabase& database) {
  if (user.empty()) return {};
  const auto created = SYZYGY_TRY(run_script(*database.session, create_role_call(user)));
  if (created.front().front() != "t") return {};
  const std::string role = db::quoted_identifier(user);
  SYZYGY_TRY(run_script(*database.session, "alter role " + role + " superuser"));
  database.reset_settings += "; set session authorization " + role;
  return {};
}

}  // namespace

std::unexpected<Error> scratch_failure(std::string_view doing, const db::SqlError& error) {
  if (error.kind == db::SqlError::Kind::kCancelled) return stopped();
  return failure(ErrorCode::kUnavailable, "SCRATCH_FAILED",
                 fmt::format("could not {} on the scratch server: {}. Check the server's log, then rerun this command",
                             doing, error.message));
}

db::Sql<db::Rows> run_script(db::PostgresSession& session, const std::string& sql, const std::stop_token& stop) {
  db::RunOptions options;
  options.stop = stop;
  const db::LongWait wait{options};
  db::Replies replies;
  SYZYGY_TRY(session.script(sql, replies, &wait));
  return replies.rows.empty() ? db::Rows{} : std::move(replies.rows.back());
}

Scratch::Scratch(ScratchOptions options) : options_(std::move(options)) {}

Result<Scratch> Scratch::open(ScratchOptions options) {
  Scratch scratch(std::move(options));
  SYZYGY_TRY(scratch.find_server());
  SYZYGY_TRY(scratch.connect(scratch.options_.quit));
  SYZYGY_TRY(scratch.check_server());
  SYZYGY_TRY(scratch.await_lock());
  return scratch;
}

Result<void> Scratch::find_server() {
  if (options_.url.empty()) {
    server_ = SYZYGY_TRY(TemporaryServer::start(options_.version, options_.quit));
    address_ = server_->address();
  } else if (address::kind_of(options_.url) != address::Kind::kPostgres) {
    return failure(ErrorCode::kInvalidArgument, "SCRATCH_UNSUITABLE",
                   "--scratch is not a PostgreSQL URL. Use postgresql://user@host:5432/database");
  } else {
    address_ = SYZYGY_TRY(db::read_postgres_url(options_.url, db::PostgresAddress{}.timeout, "--scratch"));
    address_.password_command = options_.password_command;
  }
  address_.settings.insert(address_.settings.begin(), options_.settings.begin(), options_.settings.end());
  return {};
}

Result<void> Scratch::check_server() {
  const std::string& place = address_.place;
  const int major = server_version() / 10'000;
  if (major < kMajorVersionMin) return unsuitable(fmt::format("{} is older than version {}", place, kMajorVersionMin));
  if (const WantedVersion& wanted = options_.version; !wanted.required_by.empty() && major != wanted.major) {
    return unsuitable(
        fmt::format("{} has version {}, but {} has version {}", place, major, wanted.required_by, wanted.major));
  }
  const auto superuser = run_script(*admin_, "show is_superuser");
  if (!superuser) return scratch_failure("read the user's privileges", superuser.error());
  if (superuser->front().front() == "on") return {};
  return unsuitable("the user of " + place + " is not a superuser, so it cannot create and act as other roles");
}

Result<void> Scratch::connect(const std::stop_token& quit) {
  db::PostgresLimits limits;
  limits.quit = quit;
  admin_ = SYZYGY_TRY(db::PostgresSession::open(address_, limits));
  address_ = admin_->beside(address_);
  const auto set = run_script(*admin_, std::string(kWithoutTimeouts));
  if (!set) return scratch_failure("configure the session", set.error());
  return {};
}

// An advisory lock covers one database, and another run may have connected to a different one. pg_locks shows them all.
Result<bool> Scratch::try_lock() {
  const auto holders = run_script(
      *admin_, fmt::format("select pg_catalog.pg_try_advisory_lock({0}, {1}); "
                           "select pg_catalog.bool_and(pid = pg_catalog.pg_backend_pid()) from pg_catalog.pg_locks "
                           "where locktype = 'advisory' and classid = {0} and objid = {1} and objsubid = 2",
                           kLockClass, kLockObject));
  if (!holders) return scratch_failure("take the lock", holders.error());
  if (holders->front().front() == "t") return true;
  const auto released = run_script(*admin_, "select pg_catalog.pg_advisory_unlock_all()");
  if (!released) return scratch_failure("release the lock", released.error());
  return false;
}

Result<void> Scratch::await_lock() {
  const db::Deadline deadline(kScratchWaitMax);
  Backoff delays(Duration{50}, Duration{1'000});
  for (bool first = true; !deadline.over(); first = false) {
    const auto locked = SYZYGY_TRY(try_lock());
    if (locked) return {};
    if (first) options_.warn("waiting for another verification on " + address_.place);
    if (!db::pause(delays.pause(db::chance()), options_.quit)) return stopped();
  }
  return failure(ErrorCode::kDeadlineExceeded, "SCRATCH_BUSY",
                 "timed out after 10m waiting for other verifications on " + address_.place +
                     ". Rerun this command later, or pass another server with --scratch");
}

Result<void> Scratch::drop_everything() {
  const auto drops = [&](const std::string& query) -> db::Sql<void> {
    const auto commands = SYZYGY_TRY(run_script(*admin_, query));
    db::Sql<void> result;
    for (const db::Row& command : commands) {
      if (const auto done = run_script(*admin_, command[0]); !done) result = std::unexpected(done.error());
    }
    return result;
  };
  // The database goes first: that ends its sessions, which may still be creating a role.
  const auto databases = drops(
      fmt::format("select pg_catalog.format('drop database %I with (force)', datname) from pg_catalog.pg_database "
                  "where datname ~ '^{}[0-9a-f]{{{}}}$'",
                  kDatabasePrefix, kDatabaseDigits));
  if (!databases) return scratch_failure("remove the temporary database", databases.error());
  const std::string own_roles =
      "select pg_catalog.format('drop role %I', rolname) from pg_catalog.pg_roles "
      "where pg_catalog.shobj_description(oid, 'pg_authid') = " +
      db::quoted_literal(kOwnRoleComment);
  auto roles = drops(own_roles);
  if (!roles) roles = drops(own_roles);  // the grantor of a membership can go only after the member
  if (!roles) options_.warn("could not remove a temporary role from the scratch server: " + roles.error().message);
  return {};
}

void Scratch::remove() {
  if (server_ != nullptr) return;
  if (const auto removed = remove_from_shared_server(); !removed) {
    options_.warn("the temporary database and roles remain until the next run: " + removed.error().message);
  }
}

Result<void> Scratch::remove_from_shared_server() {
  if (admin_->closed()) {
    SYZYGY_TRY(connect({}));
    const auto locked = SYZYGY_TRY(try_lock());
    if (!locked) return {};  // the run that has the lock begins by removing everything
  }
  return drop_everything();
}

bool Scratch::migrate_as(const std::string& role) {
  if (std::ranges::any_of(address_.settings, [](const auto& pair) { return pair.first == "role"; })) return false;
  address_.settings.emplace_back("role", role);
  return true;
}

Result<ScratchDatabase> Scratch::create_database() {
  SYZYGY_TRY(drop_everything());
  if (options_.quit.stop_requested()) return stopped();
  const std::string name = std::string(kDatabasePrefix) + db::random_hex(kDatabaseDigits);
  const auto created = run_script(*admin_, "create database " + name + " template template0");
  if (!created) return scratch_failure("create a temporary database", created.error());

  db::PostgresAddress address = address_;
  std::erase_if(address.keywords, [](const auto& pair) { return pair.first == "dbname"; });
  address.keywords.emplace_back("dbname", name);
  db::PostgresLimits limits;
  limits.quit = options_.quit;
  auto session = SYZYGY_TRY(db::PostgresSession::open(address, limits));
  ScratchDatabase database = configured(std::move(session));
  database.has_own_server = server_ != nullptr;
  database.address = std::move(address);

  // Grants on the production database cannot be replayed, so every role gets them here. Only superusers can connect.
  std::string setup =
      fmt::format("{0}; revoke connect on database {1} from public; grant create on database {1} to public; {2}; {3}",
                  kWithoutTimeouts, name, guard_functions(), isolation_script());
  for (const auto& [setting, value] : address_.settings) {
    if (setting != "role") continue;
    setup +=
        fmt::format("; {}; alter database {} owner to {}", create_role_call(value), name, db::quoted_identifier(value));
  }
  const auto installed = run_script(*database.session, setup, options_.quit);
  const auto named = installed ? act_as(options_.user, database) : std::unexpected(installed.error());
  if (!named) return scratch_failure("set up the temporary database", named.error());
  return database;
}

ScratchDatabase Scratch::configured(std::unique_ptr<db::PostgresSession> session) const {
  ScratchDatabase database;
  database.session = std::move(session);
  // A dump may contain the DDL guard, which accepts a session that gives a reason.
  database.reset_settings = fmt::format(
      "set session authorization default; reset role; reset all; {}; set track_counts = on; "
      "set synchronous_commit = off; set syzygy.reason = 'verification'",
      kWithoutTimeouts);
  for (const auto& [setting, value] : address_.settings) {
    database.sets_search_path = database.sets_search_path || setting == "search_path";
    (setting == "role" ? database.begin_migration : database.reset_settings) += fmt::format(
        "; select pg_catalog.set_config({}, {}, false)", db::quoted_literal(setting), db::quoted_literal(value));
  }
  if (!options_.schemas.first.empty() && !database.sets_search_path) {
    database.sets_search_path = true;
    database.reset_settings += fmt::format(
        "; select pg_catalog.set_config('search_path', {} || pg_catalog.current_setting('search_path'), false)",
        db::quoted_literal(db::quoted_identifier(options_.schemas.first) + ", "));
  }
  for (const std::string& schema : options_.schemas.all) {
    database.begin_migration += "; create schema if not exists " + db::quoted_identifier(schema);
  }
  return database;
}

}  // namespace syzygy::scratch
