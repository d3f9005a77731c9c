#include "capture/tool_step.h"

#include <libpq-fe.h>

#include <algorithm>
#include <utility>

#include "base/duration.h"
#include "capture/tool_process.h"
#include "db/pacing.h"
#include "db/postgres/session.h"

namespace syzygy::capture {
namespace {

constexpr Duration kToolPollInterval{20};
constexpr Duration kHistoryLockMax{120'000};  // for the status command to start and read the table

// Other regions and instances read the table too. Behind a pooler, $2, the age of a session says nothing.
constexpr std::string_view kToolWaitsForLock =
    "select exists (select 1 from pg_catalog.pg_locks l join pg_catalog.pg_stat_get_activity(null) a using (pid) "
    "where not l.granted and l.relation = pg_catalog.to_regclass($1) and a.application_name <> 'syzygy' and "
    "l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()) and "
    "(a.backend_start >= pg_catalog.now() or pg_catalog.pg_backend_pid() <> $2)), pg_catalog.pg_stat_clear_snapshot()";

// The password may come from a command or a file, so libpq is asked what it has used.
Result<NamedValues> target_environment(const std::string& url, const db::PostgresAddress& address,
                                       const db::ToolRun& run, const std::stop_token& quit) {
  const auto connected = db::connect_postgres(address, quit);
  if (!connected) return std::unexpected(db::to_error(address, connected.error()));
  const PGconn* connection = connected->connection.get();
  NamedValues environment{{"DATABASE_URL", url},          {"PGHOST", PQhost(connection)},
                          {"PGPORT", PQport(connection)}, {"PGDATABASE", PQdb(connection)},
                          {"PGUSER", PQuser(connection)}, {"PGPASSWORD", PQpass(connection)}};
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

Result<void> check_reaches_target(const Tool& tool, const db::PostgresAddress& address, const NamedValues& environment,
                                  const db::TargetOptions& options, const db::ToolRun& run) {
  db::PostgresLimits limits;
  limits.quit = options.quit;
  auto session = db::PostgresSession::open(address, limits);
  if (!session) return std::unexpected(session.error());
  const std::string table = to_string(options.captured_table.value_or(tool.history));
  db::Sql<void> watching = lock_history(**session, address, table);
  bool reached = false;
  const db::Deadline limit(kHistoryLockMax);
  const auto watch = [&] {
    static_cast<void>(db::pause(kToolPollInterval, {}));
    if (reached) return run.may_continue();
    const auto waits = (*session)->one(kToolWaitsForLock, {table, std::to_string((*session)->announced_pid())});
    if (!waits) watching = std::unexpected(waits.error());
    reached = waits && waits->front().front() == "t";
    if (reached) session->reset();
    return watching && (reached || !limit.over()) && run.may_continue();
  };
  const auto ended = watching ? call_tool(tool, {tool.status, environment, "", true}, watch) : Result<ToolExit>{};
  if (!ended) return std::unexpected(ended.error());
  if (!run.may_continue()) return failure(ErrorCode::kCancelled, "STOPPED", "stopped before the tool was started");
  if (!watching) {
    return failure(ErrorCode::kUnavailable, "TOOL_NOT_STARTED",
                   "could not check that the tool reads " + table + ": " + watching.error().message);
  }
  if (reached) return {};
  if (limit.over()) {
    return failure(ErrorCode::kFailedPrecondition, "TOOL_OTHER_DATABASE",
                   "the tool's status command did not read " + table + " in " + address.place + " within " +
                       readable_duration(kHistoryLockMax) + ". Make it connect to DATABASE_URL");
  }
  return failure(ErrorCode::kFailedPrecondition, "TOOL_OTHER_DATABASE",
                 "the tool's status command exited with code " + std::to_string(ended->code) + " without reading " +
                     table + " in " + address.place +
                     ", so the tool might migrate another database. Make it connect to DATABASE_URL");
}

}  // namespace

Result<int> run_tool_step(const Tool& tool, const std::string& url, const db::TargetOptions& options,
                          const db::ToolRun& run) {
  auto address = db::read_postgres_url(url, options.connect_timeout);
  if (!address) return std::unexpected(address.error());
  address->password_command = options.password_command;
  const auto environment = target_environment(url, *address, run, options.quit);
  if (!environment) return std::unexpected(environment.error());
  if (auto reaches = check_reaches_target(tool, *address, *environment, options, run); !reaches) {
    return std::unexpected(reaches.error());
  }
  const auto ended = call_tool(tool, {tool.run_to, *environment, run.id, true},
                               [&] { return db::pause(kToolPollInterval, {}) && run.may_continue(); });
  if (!ended) return std::unexpected(ended.error());
  return ended->code;
}

}  // namespace syzygy::capture
