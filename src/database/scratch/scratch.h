// scratch.h - the temporary database and roles of one run, on a temporary server or on one that others may use.
//
// Roles belong to the whole server, so runs take turns: a Scratch holds a server-wide lock for its lifetime. Whatever a
// run creates is recognisable by its name or comment, and the next run removes what a killed one has left. Belongs to
// one thread. No message contains a password.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "db/postgres/session.h"
#include "migration/source/project.h"
#include "scratch/temporary_server.h"

namespace syzygy::scratch {

inline constexpr Duration kScratchWaitMax{std::chrono::minutes{10}};  // for other runs on the same server

struct ScratchOptions {
  // Of a superuser; its `role` and `search_path` apply to the migrations. Empty: start a temporary server.
  std::string url;
  std::string password_command;
  migration::ProjectSchemas schemas;
  std::stop_token quit;
  std::function<void(const std::string&)> warn;
  WantedVersion version = {};
  address::Pairs settings = {};  // for the migrations; the URL overrides them
  // The name under which the migrations run, as a superuser. It is ignored if the server already has that role.
  std::string user = {};
};

// An empty database with the functions of server_guard.h and isolation.h.
struct ScratchDatabase {
  std::unique_ptr<db::PostgresSession> session;
  std::string reset_settings;   // SQL that returns the session to the superuser and to its initial settings
  std::string begin_migration;  // SQL that precedes each migration: it sets the role and creates the project's schemas
  bool sets_search_path = false;  // the URL or the project does, which overrides a role's
  bool has_own_server = false;    // a temporary one
  db::PostgresAddress address;    // for further sessions of the superuser
};

class Scratch {
 public:
  // Errors: those of read_postgres_url(), to_error() and TemporaryServer; SCRATCH_UNSUITABLE, SCRATCH_BUSY,
  // SCRATCH_FAILED, STOPPED.
  static Result<Scratch> open(ScratchOptions options);

  // Replaces the previous database, and removes its roles.
  Result<ScratchDatabase> create_database();
  // From the next database on, as with ?role=. False, and no effect, if the URL names a role.
  bool migrate_as(const std::string& role);
  // Must be called last. It ignores `quit`, reconnects if necessary, and warns if it fails.
  void remove();

  [[nodiscard]] int server_version() const { return admin_->server_version(); }

 private:
  explicit Scratch(ScratchOptions options);
  Result<void> find_server();
  Result<void> check_server();
  Result<void> remove_from_shared_server();
  Result<void> connect(const std::stop_token& quit);
  Result<bool> try_lock();
  Result<void> await_lock();
  Result<void> drop_everything();
  [[nodiscard]] ScratchDatabase configured(std::unique_ptr<db::PostgresSession> session) const;

  ScratchOptions options_;
  std::unique_ptr<TemporaryServer> server_;
  db::PostgresAddress address_;
  std::unique_ptr<db::PostgresSession> admin_;  // to the URL's database, in which it changes nothing
};

// SCRATCH_FAILED, or STOPPED if the statement was cancelled. `doing` completes "could not ...".
std::unexpected<Error> scratch_failure(std::string_view doing, const db::SqlError& error);

// Runs statements that may take long, and returns the rows of the last.
db::Sql<db::Rows> run_script(db::PostgresSession& session, const std::string& sql, const std::stop_token& stop = {});

}  // namespace syzygy::scratch
