#include "capture/tool_step.h"

#include <libpq-fe.h>

#include <algorithm>
#include <cstdio>
#include <list>
#include <utility>

#include "base/duration.h"
#include "base/owned_fd.h"
#include "capture/loopback.h"
#include "capture/presets.h"
#include "capture/tool_process.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "db/postgres/session.h"
#include "db/quote.h"

namespace syzygy::capture {
namespace {

constexpr Duration kToolPollInterval{20};
constexpr int kDecoyNameDigits = 16;
constexpr std::size_t kDecoyClientsMax = 64;  // further ones wait in the backlog
constexpr std::size_t kEncryptionRequestBytes = 8;

// Whether a session named $3 waits for the lock on $1; NULL if none waits that may be the tool's. Other regions read
// the table too. Behind a pooler, $2, the age of a session says nothing.
constexpr std::string_view kToolWaitsForLock =
    "select (select pg_catalog.bool_or(a.application_name = $3) "
    "from pg_catalog.pg_locks l join pg_catalog.pg_stat_get_activity(null) a using (pid) "
    "where not l.granted and l.relation = pg_catalog.to_regclass($1) and a.application_name <> 'syzygy' and "
    "l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()) and "
    "(a.backend_start >= pg_catalog.now() or pg_catalog.pg_backend_pid() <> $2)), pg_catalog.pg_stat_clear_snapshot()";

enum class Reader : std::uint8_t { kTool, kUnnamed };

std::string variable_in(const NamedValues& environment, std::string_view name) {
  const auto found = std::ranges::find(environment, name, &NamedValues::value_type::first);
  return found == environment.end() ? "" : found->second;
}

// With the scheme that the tool was given during capture.
std::string url_for_tool(const std::string& url) {
  const bool is_plain = url.starts_with("postgres:") || url.starts_with("postgresql:");
  return is_plain ? scheme_for_tool() + url.substr(url.find(':')) : url;
}

// The password may come from a command or a file, so libpq is asked what it has used.
Result<NamedValues> target_environment(const std::string& url, const db::PostgresAddress& address,
                                       const db::ToolRun& run, const std::stop_token& quit) {
  const auto connected = db::connect_postgres(address, quit);
  if (!connected) return std::unexpected(db::to_error(address, connected.error()));
  const PGconn* connection = connected->connection.get();
  NamedValues environment{{"DATABASE_URL", url_for_tool(url)}, {"PGHOST", PQhost(connection)},
                          {"PGPORT", PQport(connection)},      {"PGDATABASE", PQdb(connection)},
                          {"PGUSER", PQuser(connection)},      {"PGPASSWORD", PQpass(connection)}};
  for (const auto& [keyword, variable] : {std::pair{"sslmode", "PGSSLMODE"},
                                          {"sslrootcert", "PGSSLROOTCERT"},
                                          {"sslcert", "PGSSLCERT"},
                                          {"sslkey", "PGSSLKEY"}}) {
    const auto given = std::ranges::find(address.keywords, keyword, &address::Pairs::value_type::first);
    if (given != address.keywords.end()) environment.emplace_back(variable, given->second);
  }
  for (const auto& [name, value] : run.environment) {
    environment.emplace_back(name, name == "PGOPTIONS" ? value + " " + address::as_options(address.settings) : value);
  }
  return environment;
}

db::Sql<void> lock_history(db::PostgresSession& session, const db::PostgresAddress& address, const std::string& table) {
  db::Sql<db::Rows> done = session.one("begin", {});
  address::Pairs settings = address.settings;
  settings.insert(settings.end(), {{"lock_timeout", "10s"}, {"idle_in_transaction_session_timeout", "15s"}});
  for (const auto& [name, value] : settings) {
    if (done) done = session.one("select pg_catalog.set_config($1, $2, true)", {name, value});
  }
  if (done) done = session.one("lock table " + table + " in access exclusive mode", {});
  if (!done) return std::unexpected(done.error());
  return {};
}

// Detects whether the tool connects to a test address. It accepts no login.
class Decoy {
 public:
  explicit Decoy(LoopbackPort port) : port_(std::move(port)) {}

  [[nodiscard]] NamedValues environment(const NamedValues& of_target) const {
    return port_.environment(scheme_for_tool(variable_in(of_target, "DATABASE_URL")), variable_in(of_target, "PGUSER"),
                             {name_, name_});
  }

  // Whether a client has asked for its database. One that requires TLS leaves before it names any.
  bool was_reached() {
    if (auto accepted = clients_.size() < kDecoyClientsMax ? port_.accept() : nullptr)
      clients_.push_back({std::move(accepted)});
    std::erase_if(clients_, [&](Client& client) { return !listen_to(client); });
    return reached_;
  }

 private:
  struct Client {
    std::unique_ptr<OwnedFd> socket;
    bool wants_encryption = false;
  };

  // False once it has nothing more to tell.
  bool listen_to(Client& client) {
    const auto bytes = receive_available(client.socket->get());
    if (bytes && bytes->empty()) return true;
    if (bytes && bytes->size() == kEncryptionRequestBytes) {
      std::string refusal = "N";
      send_available(client.socket->get(), refusal);
      client.wants_encryption = true;
      return true;
    }
    reached_ =
        reached_ || (bytes ? bytes->contains("database" + std::string(1, '\0') + name_) : client.wants_encryption);
    return false;
  }

  LoopbackPort port_;
  std::string name_ = "syzygy_check_" + db::random_hex(kDecoyNameDigits);
  std::list<Client> clients_;
  bool reached_ = false;
};

// Runs the status command to find out whether the tool would migrate the target.
class AddressCheck {
 public:
  AddressCheck(const Tool& tool, const db::PostgresAddress& address, const NamedValues& environment,
               const db::TargetOptions& options, const db::ToolRun& run)
      : tool_(tool), address_(address), environment_(environment), options_(options), run_(run) {}

  [[nodiscard]] Result<void> run() const {
    const auto reader = SYZYGY_TRY(await_reader());
    return reader == Reader::kTool ? Result<void>{} : check_follows_address();
  }

 private:
  [[nodiscard]] Result<Reader> await_reader() const {
    db::PostgresLimits limits;
    limits.quit = options_.quit;
    auto session = SYZYGY_TRY(db::PostgresSession::open(address_, limits));
    const std::string table = to_string(options_.captured_table.value_or(tool_.history));
    const std::string pid = std::to_string(session->announced_pid());
    db::Sql<void> watching = lock_history(*session, address_, table);
    std::optional<Reader> reader;
    const db::Deadline limit(options_.lock_patience);
    const auto watch = [&] {
      static_cast<void>(db::pause(kToolPollInterval, {}));
      if (reader) return run_.may_continue();
      const auto waits = session->one(kToolWaitsForLock, {table, pid, variable_in(environment_, "PGAPPNAME")});
      if (!waits) watching = std::unexpected(waits.error());
      if (waits && !waits->front().front().empty()) {
        reader = waits->front().front() == "t" ? Reader::kTool : Reader::kUnnamed;
        static_cast<void>(session->one("commit", {}));  // a rehearsal would take a rollback for the tool's
        session.reset();
      }
      return watching && (reader || !is_over(limit)) && run_.may_continue();
    };
    const auto ended =
        SYZYGY_TRY(watching ? call_tool(tool_, {tool_.status, environment_}, watch) : Result<ToolExit>{});
    if (!run_.may_continue()) return stopped_before_tool();
    // Otherwise it is only a list of every migration that the project has ever had.
    if (ended.code != 0 || !reader) std::fwrite(ended.whole_output.data(), 1, ended.whole_output.size(), stderr);
    if (!watching) {
      return failure(ErrorCode::kUnavailable, "TOOL_NOT_STARTED",
                     "could not check that the tool reads " + table + ": " + watching.error().message);
    }
    if (reader) return *reader;
    return other_database("reading " + table + " in " + address_.place, ended, limit);
  }

  [[nodiscard]] Result<void> check_follows_address() const {
    auto port = SYZYGY_TRY(LoopbackPort::open());
    Decoy decoy(std::move(port));
    const db::Deadline limit(options_.lock_patience);
    const auto ended = SYZYGY_TRY(call_tool(tool_, {tool_.status, decoy.environment(environment_)}, [&] {
      return db::pause(kToolPollInterval, {}) && !decoy.was_reached() && !is_over(limit) && run_.may_continue();
    }));
    if (!run_.may_continue()) return stopped_before_tool();
    if (decoy.was_reached()) return {};
    return other_database("connecting to a test address that it was given", ended, limit);
  }

  [[nodiscard]] bool is_over(const db::Deadline& limit) const {
    return options_.lock_patience.count() > 0 && limit.over();
  }

  static std::unexpected<Error> stopped_before_tool() {
    return failure(ErrorCode::kCancelled, "STOPPED", "stopped before the tool was started");
  }

  [[nodiscard]] std::unexpected<Error> other_database(const std::string& missing, const ToolExit& ended,
                                                      const db::Deadline& limit) const {
    const std::string how = is_over(limit)
                                ? "ran for " + readable_duration(options_.lock_patience) + " (--lock-patience)"
                                : "exited with code " + std::to_string(ended.code);
    return failure(ErrorCode::kFailedPrecondition, "TOOL_OTHER_DATABASE",
                   "the tool's status command " + how + " without " + missing +
                       ", so the tool might migrate another database. Make it connect to DATABASE_URL");
  }

  const Tool& tool_;
  const db::PostgresAddress& address_;
  const NamedValues& environment_;
  const db::TargetOptions& options_;
  const db::ToolRun& run_;
};

// Sequelize and many package scripts also have a task named db:migrate.
bool migrates_rails_to_version(const Tool& tool, const std::string& id) {
  const bool is_version = id.find_first_not_of("0123456789") == std::string::npos;
  return is_version && tool.run_to.contains("db:migrate") && tool.run_to.contains("VERSION=") &&
         !runs_one_migration(tool);
}

// Rails's db:migrate VERSION= also reverts every later migration.
Result<void> check_reverts_nothing(const Tool& tool, const std::string& url, const db::TargetOptions& options,
                                   const std::string& id) {
  if (!migrates_rails_to_version(tool, id)) return {};
  const migration::ToolTable& table = options.captured_table ? *options.captured_table : tool.history;
  const auto driver = SYZYGY_TRY(db::postgres_driver(url, options));
  SYZYGY_TRY(driver->connect());
  // Rails reads only the leading digits, as in the row 1-reminders of a Redmine plugin.
  const std::string version = "substring(" + db::quoted_identifier(table.id_column) + "::text from '^[0-9]+')::numeric";
  const db::Sql<void> begun = driver->begin_read();
  const db::Sql<db::Rows> later =
      begun ? driver->query("select 1 from " + to_string(table) + " where " + version + " > $1::numeric limit 1", {id})
            : std::unexpected(begun.error());
  driver->rollback();
  if (!later) return std::unexpected(db::to_error(later.error(), *driver, "read " + to_string(table)));
  if (later->empty()) return {};
  return failure(ErrorCode::kFailedPrecondition, "TOOL_NOT_STARTED",
                 "db:migrate would revert the later migrations that " + to_string(table) +
                     " lists. In run_to under [capture] in syzygy.toml, replace it with db:migrate:up");
}

}  // namespace

Result<int> run_tool_step(const Tool& tool, const std::string& url, const db::TargetOptions& options,
                          const db::ToolRun& run, const std::string& tool_url) {
  auto address = SYZYGY_TRY(db::read_postgres_url(url, options.connect_timeout));
  address.password_command = options.password_command;
  const auto environment =
      SYZYGY_TRY(target_environment(tool_url.empty() ? url : tool_url, address, run, options.quit));
  SYZYGY_TRY(check_reverts_nothing(tool, url, options, run.id));
  SYZYGY_TRY(AddressCheck(tool, address, environment, options, run).run());
  const auto ended = SYZYGY_TRY(call_tool(tool, {tool.run_to, environment, run.id, true},
                                          [&] { return db::pause(kToolPollInterval, {}) && run.may_continue(); }));
  return ended.code;
}

}  // namespace syzygy::capture
