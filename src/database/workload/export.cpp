#include "workload/export.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "workload/mentions.h"
#include "workload/scrub.h"
#include "workload/statistics.h"
#include "workload/system_names.h"

namespace syzygy::workload {
namespace {

using CallsByStatement = std::map<std::pair<std::string, std::string>, WorkloadStatement>;  // role and text

// The search_path that each role gets when it logs in, unless that is the default. The server's configuration is
// visible only if this session does not override it.
constexpr const char* kSearchPathsQuery = R"(select rolname, path from pg_catalog.pg_roles r, coalesce(
  (select pg_catalog.substr(c, 13) from pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) c
   where pg_catalog.starts_with(c, 'search_path=') and setrole in (0, r.oid) and setdatabase in
     (0, (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()))
   order by setrole desc, setdatabase desc limit 1),
  (select setting from pg_catalog.pg_settings
   where name = 'search_path' and source in ('configuration file', 'command line'))) path
where path <> '"$user", public')";

Result<void> add_search_paths(db::Driver& db, Workload& workload) {
  const auto rows = db.query(kSearchPathsQuery, {});
  if (!rows) return std::unexpected(db::to_error(rows.error(), db, "read the settings of the roles"));
  std::set<std::string> roles;
  for (const WorkloadStatement& statement : workload.statements) roles.insert(statement.role);
  for (const db::Row& row : *rows) {
    if (roles.contains(row[0])) workload.search_paths.emplace(row[0], row[1]);
  }
  return {};
}

void add_period(const StatisticsReading& reading, Workload& workload) {
  workload.evictions += reading.evictions;
  const auto seconds = static_cast<std::uint64_t>(
      std::max<std::int64_t>(1, std::chrono::ceil<std::chrono::seconds>(reading.at - reading.reset_at).count()));
  workload.period_seconds = workload.period_seconds == 0 ? seconds : std::min(workload.period_seconds, seconds);
}

bool is_of_application(const std::string& text, const SystemNames& system) {
  const Mentions mentions = mentions_of(text);
  return !mentions.internal && !system.cover(mentions);
}

Result<void> add_server(ServerStatistics& server, const StatisticsReading& reading, CallsByStatement& calls,
                        Workload& workload) {
  std::vector<std::string> keys;
  for (const auto& [key, entry] : reading.entries) {
    if (entry.top_level) keys.push_back(key);
  }
  const auto texts = SYZYGY_TRY(server.texts(keys));
  const auto system = SYZYGY_TRY(read_system_names(server.driver()));
  add_period(reading, workload);
  workload.withheld += keys.size() - std::min(keys.size(), texts.size());
  for (const auto& [key, text] : texts) {
    if (!is_of_application(text, system)) continue;
    Scrubbed scrubbed = scrub(text, Strings::kUnknown);
    if (scrubbed.kind == Scrubbed::Kind::kQuery) {
      const StatementEntry& entry = reading.entries.at(key);
      WorkloadStatement& statement = calls[{entry.role, scrubbed.text}];
      statement.text = std::move(scrubbed.text);
      statement.role = entry.role;
      statement.calls += entry.calls;
      statement.entries.insert(entry.id);
    } else {
      ++(scrubbed.kind == Scrubbed::Kind::kUtility ? workload.utility : workload.withheld);
    }
  }
  return {};
}

}  // namespace

Result<ExportedWorkload> export_workload(const std::string& url, const db::TargetOptions& options) {
  auto servers = SYZYGY_TRY(ServerStatistics::open(url, options));
  ExportedWorkload exported;
  CallsByStatement calls;
  std::map<std::string, StatisticsReading> by_instance;
  std::vector<const StatisticsReading*> readings;
  for (ServerStatistics& server : servers) {
    auto reading = SYZYGY_TRY(server.read());
    const auto [stored, added] = by_instance.try_emplace(reading.instance, reading);
    if (!added) continue;  // two URLs of one server
    readings.push_back(&stored->second);
    SYZYGY_TRY(add_server(server, reading, calls, exported.workload));
  }
  exported.workload.server_version = readings.front()->server_version;
  exported.workload.extension_schema = readings.front()->schema;
  for (auto& [key, statement] : calls) exported.workload.statements.push_back(std::move(statement));
  SYZYGY_TRY(add_search_paths(servers.front().driver(), exported.workload));
  exported.unnamed_replicas = unnamed_replicas(readings);
  return exported;
}

}  // namespace syzygy::workload
