#include "workload/export.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "workload/mentions.h"
#include "workload/scrub.h"
#include "workload/statistics.h"

namespace syzygy::workload {
namespace {

using CallsByStatement = std::map<std::pair<std::string, std::string>, WorkloadStatement>;  // role and text

Result<void> add_server(ServerStatistics& server, const StatisticsReading& reading, CallsByStatement& calls,
                        Workload& workload) {
  std::vector<std::string> keys;
  for (const auto& [key, entry] : reading.entries) {
    if (entry.top_level) keys.push_back(key);
  }
  const auto texts = server.texts(keys);
  if (!texts) return std::unexpected(texts.error());
  workload.withheld += keys.size() - std::min(keys.size(), texts->size());
  for (const auto& [key, text] : *texts) {
    if (mentions_of(text).internal) continue;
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

Result<ExportedWorkload> export_workload(const std::string& url, const migration::TargetOptions& options) {
  auto servers = ServerStatistics::open(url, options);
  if (!servers) return std::unexpected(servers.error());
  ExportedWorkload exported;
  CallsByStatement calls;
  std::map<std::string, StatisticsReading> by_instance;
  std::vector<const StatisticsReading*> readings;
  for (ServerStatistics& server : *servers) {
    auto reading = server.read();
    if (!reading) return std::unexpected(reading.error());
    const auto [stored, added] = by_instance.try_emplace(reading->instance, *reading);
    if (!added) continue;  // two URLs of one server
    readings.push_back(&stored->second);
    if (auto done = add_server(server, *reading, calls, exported.workload); !done) return std::unexpected(done.error());
  }
  exported.workload.server_version = readings.front()->server_version;
  exported.workload.extension_schema = readings.front()->schema;
  for (auto& [key, statement] : calls) exported.workload.statements.push_back(std::move(statement));
  exported.unnamed_replicas = unnamed_replicas(readings);
  return exported;
}

}  // namespace syzygy::workload
