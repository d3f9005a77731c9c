#include "workload/statistics.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <sstream>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "db/quote.h"

namespace syzygy::workload {
namespace {

constexpr int kServerVersionMin = 140000;  // for pg_stat_statements_info

constexpr const char* kSetupQuery = R"(select pg_catalog.current_setting('server_version_num'), current_user,
  pg_catalog.quote_ident(current_user), pg_catalog.current_database(),
  pg_catalog.pg_has_role('pg_read_all_stats', 'USAGE'), pg_catalog.quote_ident(n.nspname),
  pg_catalog.has_schema_privilege(n.oid, 'USAGE'),
  exists (select from pg_catalog.pg_class where relnamespace = n.oid and relname = 'pg_stat_statements_info'),
  (select setting from pg_catalog.pg_settings where name = 'pg_stat_statements.track'),
  (select '=' || setting from pg_catalog.pg_settings where name = 'shared_preload_libraries'),
  pg_catalog.current_setting('compute_query_id', true), extract(epoch from pg_catalog.pg_postmaster_start_time())
from (select) one left join (pg_catalog.pg_extension e join pg_catalog.pg_namespace n on n.oid = e.extnamespace)
  on e.extname = 'pg_stat_statements')";

struct ServerSetup {
  explicit ServerSetup(const db::Row& row)
      : version(std::atoi(row[0].c_str())),
        role(row[1]),
        quoted_role(row[2]),
        database(row[3]),
        reads_all(row[4] == "t"),
        schema(row[5]),
        schema_usable(row[6] == "t"),
        up_to_date(row[7] == "t"),
        track(row[8]),
        libraries(row[9]),
        query_ids(row[10]),
        started(row[11]) {}

  int version;
  std::string role;
  std::string quoted_role;
  std::string database;
  bool reads_all;
  std::string schema;  // empty: the extension is not installed
  bool schema_usable;
  bool up_to_date;
  std::string track;      // empty: the library is not loaded
  std::string libraries;  // after "="; empty: this role may not see them
  std::string query_ids;
  std::string started;
};

// A statement is counted only when it ends successfully, so this also finds those that have failed since $1. A text
// that says too little is useful only with its locks, and those are read once its transaction is a second old.
constexpr const char* kSessionsQuery = R"(select a.usename, a.query, case when partial then
  (select pg_catalog.string_agg(c.relname, pg_catalog.chr(10)) from pg_catalog.pg_locks l
   join pg_catalog.pg_class c on c.oid = l.relation where l.pid = a.pid and l.database = a.datid) end
from pg_catalog.pg_stat_activity a, lateral (select a.query ~* '^[[:space:]]*(execute|fetch)[[:space:]]'
  or pg_catalog.octet_length(a.query) + 4 >=
    pg_catalog.pg_size_bytes(pg_catalog.current_setting('track_activity_query_size')) as partial) p
where a.datname = pg_catalog.current_database() and a.pid <> pg_catalog.pg_backend_pid() and a.usename is not null
  and a.application_name !~ '^syzygy($|[ :])' and a.backend_type not in ('walsender', 'parallel worker')
  and case when partial then a.xact_start < pg_catalog.now() - interval '1 second'
    else a.state <> 'idle' or a.query_start >= $1::pg_catalog.timestamptz end)";

// Backups and WAL archivers replay nothing, and logical subscribers do not receive schema changes.
constexpr const char* kStandbysQuery = R"(select pg_catalog.concat_ws(' at ', r.application_name,
  pg_catalog.host(r.client_addr))
from pg_catalog.pg_stat_replication r where r.replay_lsn is not null and not exists
  (select from pg_catalog.pg_replication_slots s where s.active_pid = r.pid and s.slot_type = 'logical') order by 1)";

constexpr const char* kThisDatabase =
    "s.dbid = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database())";

std::string preload_fix(const ServerSetup& setup) {
  if (setup.libraries.empty()) {
    return "check SHOW shared_preload_libraries, add any libraries that it lists to this command, run it, and restart "
           "the server: ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements';";
  }
  std::string values;
  std::istringstream listed(setup.libraries.substr(1));
  for (std::string library; std::getline(listed, library, ',');) {
    std::erase_if(library, [](char c) { return c == ' ' || c == '"'; });
    if (!library.empty()) values += db::quoted_literal(library) + ", ";
  }
  return "run this, and restart the server: ALTER SYSTEM SET shared_preload_libraries = " + values +
         "'pg_stat_statements';";
}

// One line for each problem, ending with the command that fixes it.
std::string setup_problems(const ServerSetup& setup) {
  std::string lines;
  const auto add = [&](const std::string& problem, const std::string& fix) {
    lines += "\n" + escape_controls(problem + ". As a superuser, " + fix);
  };
  const std::string here = "run this on the primary, in database " + setup.database + ": ";
  if (setup.track.empty()) add("The library is not loaded", preload_fix(setup));
  if (setup.track == "none") {
    add("Tracking is off", "run: ALTER SYSTEM SET pg_stat_statements.track = 'top'; SELECT pg_reload_conf();");
  }
  if (setup.query_ids == "off") {
    add("Query IDs are off", "run: ALTER SYSTEM SET compute_query_id = 'auto'; SELECT pg_reload_conf();");
  }
  if (setup.schema.empty()) {
    add("The extension is not installed", here + "CREATE EXTENSION pg_stat_statements;");
  } else if (!setup.up_to_date) {
    add("The extension is outdated", here + "ALTER EXTENSION pg_stat_statements UPDATE;");
  }
  if (!setup.schema.empty() && !setup.schema_usable) {
    add("Role " + setup.role + " cannot use the extension's schema",
        here + "GRANT USAGE ON SCHEMA " + setup.schema + " TO " + setup.quoted_role + ";");
  }
  if (!setup.reads_all) {
    add("Role " + setup.role + " cannot see the statements of other roles",
        here + "GRANT pg_read_all_stats TO " + setup.quoted_role + ";");
  }
  return lines;
}

std::unexpected<Error> statistics_unavailable(const std::string& server, const std::string& why) {
  return failure(ErrorCode::kFailedPrecondition, "DATABASE_STATISTICS_UNAVAILABLE",
                 "cannot read pg_stat_statements of " + server + "." + why);
}

std::unexpected<Error> statistics_error(const db::SqlError& error, db::Driver& db) {
  return std::unexpected(db::to_error(error, db, "read pg_stat_statements"));
}

std::uint64_t counter_of(const std::string& text) { return std::strtoull(text.c_str(), nullptr, 10); }

Instant instant_of(const std::string& seconds) {
  return Instant{static_cast<std::int64_t>(std::strtod(seconds.c_str(), nullptr) * 1000)};
}

SessionStatement session_from(db::Row& row) {
  SessionStatement session{std::move(row[0]), std::move(row[1]), {}};
  std::istringstream locked(row[2]);
  for (std::string name; std::getline(locked, name);) session.locked.push_back(name);
  return session;
}

}  // namespace

Result<std::vector<ServerStatistics>> ServerStatistics::open(const std::string& url, const db::TargetOptions& options) {
  std::vector<std::string> urls = options.replicas;
  urls.insert(urls.begin(), url);
  std::vector<ServerStatistics> servers;
  for (const std::string& each : urls) {
    auto db = SYZYGY_TRY(db::postgres_driver(each, options));
    servers.push_back(ServerStatistics(std::move(db)));
  }
  return servers;
}

Result<void> ServerStatistics::check_setup(StatisticsReading& reading) {
  SYZYGY_TRY(db_->connect());
  const auto rows = db_->query(kSetupQuery);
  if (!rows) return statistics_error(rows.error(), *db_);
  const ServerSetup setup(rows->front());
  if (setup.version < kServerVersionMin) {
    return statistics_unavailable(describe(), " Syzygy needs PostgreSQL 14 or later for this; upgrade the server.");
  }
  if (const std::string problems = setup_problems(setup); !problems.empty()) {
    return statistics_unavailable(describe(), problems);
  }
  schema_ = setup.schema;
  reading.server_version = setup.version;
  reading.role = setup.role;
  reading.schema = setup.schema;
  reading.instance = setup.started;
  return {};
}

Result<StatisticsReading> ServerStatistics::read() {
  StatisticsReading reading;
  SYZYGY_TRY(check_setup(reading));
  // Sessions come before entries, so that a statement that ends in between is in one of them.
  auto results = db_->query_all(
      {{kSessionsQuery, {last_read_}},
       {"select s.userid, s.dbid, s.queryid, s.toplevel, r.rolname, s.calls, s.total_exec_time, "
        "extract(epoch from (pg_catalog.to_jsonb(s) ->> 'stats_since')::pg_catalog.timestamptz) from " +
        schema_ + ".pg_stat_statements(false) s left join pg_catalog.pg_roles r on r.oid = s.userid where " +
        kThisDatabase},
       {"select extract(epoch from stats_reset), dealloc, exists (select from pg_catalog.pg_stat_wal_receiver), "
        "pg_catalog.now(), extract(epoch from pg_catalog.now()) from " +
        schema_ + ".pg_stat_statements_info"},
       {kStandbysQuery}});
  if (!results) return statistics_error(results.error(), *db_);
  for (db::Row& row : (*results)[0]) reading.sessions.push_back(session_from(row));
  const db::Row& info = (*results)[2].front();
  for (const db::Row& row : (*results)[1]) {
    const EntryId id{static_cast<std::uint32_t>(counter_of(row[0])), static_cast<std::uint32_t>(counter_of(row[1])),
                     std::strtoll(row[2].c_str(), nullptr, 10)};
    reading.entries[row[0] + ", " + row[1] + ", " + row[2] + row[3]] = {
        row[4], counter_of(row[5]), row[6], row[3] == "t", id, instant_of(row[7].empty() ? info[0] : row[7])};
  }
  reading.at = instant_of(info[4]);
  reading.last_reset = info[0];
  reading.reset_at = instant_of(info[0]);
  reading.evictions = counter_of(info[1]);
  reading.follows = info[2] == "t";
  last_read_ = info[3];
  for (const db::Row& row : (*results)[3]) reading.standbys.push_back(escape_controls(row[0]));
  return reading;
}

Result<std::map<std::string, std::string>> ServerStatistics::texts(const std::vector<std::string>& keys) {
  std::map<std::string, std::string> found;
  if (keys.empty()) return found;
  const std::string list = join_text(keys, ";");
  auto rows = db_->query("select key, s.query from " + schema_ +
                             ".pg_stat_statements(true) s, lateral (select pg_catalog.concat(s.userid, ', ', s.dbid, "
                             "', ', s.queryid, s.toplevel) as key) k where s.query is not null and key in "
                             "(select pg_catalog.unnest(pg_catalog.string_to_array($1, ';')))",
                         {list});
  if (!rows) return statistics_error(rows.error(), *db_);
  for (db::Row& row : *rows) found[row[0]] = std::move(row[1]);
  return found;
}

std::string unnamed_replicas(const std::vector<const StatisticsReading*>& readings) {
  std::set<std::string> instances;
  std::size_t named = 0;
  std::size_t streaming = 0;
  std::string names;
  for (const StatisticsReading* reading : readings) {
    if (!instances.insert(reading->instance).second) continue;
    if (reading->follows && reading != readings.front()) ++named;
    streaming += reading->standbys.size();
    for (const std::string& standby : reading->standbys) append_item(names, ", ", standby);
  }
  if (streaming <= named) return "";
  return "--replica names " + std::to_string(named) + " of " + std::to_string(streaming) + " standbys (" + names + ")";
}

}  // namespace syzygy::workload
