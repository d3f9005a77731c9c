// sampler.h - reads the primary and its replicas, and finds the statements that use what a step removes.
//
// Belongs to one thread. It keeps what it has learned of each entry of pg_stat_statements, so a text is read and parsed
// once, and memory is bounded by pg_stat_statements.max. A server that cannot be read is a part of the result.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "workload/removal_uses.h"
#include "workload/removals.h"
#include "workload/statistics.h"
#include "workload/window.h"

namespace syzygy::workload {

class UsageSampler {
 public:
  explicit UsageSampler(std::vector<ServerStatistics> servers);

  // Reads every server once, and returns a sample for each of plan.steps, without its times. The catalog is read if
  // `renew_catalog`, which the caller must set whenever `plan` has changed.
  std::vector<Sample> sample(const PlanRemovals& plan, bool renew_catalog);

 private:
  struct Text {
    std::string label;  // empty: the server has lost the text
    std::string shape;
    Mentions mentions;
    bool predates_watch = false;  // so it may predate a rename
    Instant recorded = {};        // or later
    std::string stamp = {};       // at the last reading
    std::uint64_t calls = 0;      // likewise
    bool called = false;          // since the reading before that
    bool was_counted = false;     // for any step
  };
  struct Server {
    ServerStatistics statistics;
    std::map<std::string, Text> texts = {};  // by entry
    std::optional<Instant> read_at = {};
  };

  static Result<StatisticsReading> read(Server& server);
  Result<void> read_catalog(const PlanRemovals& plan);
  // Each adds to the last server of every sample.
  void add_entries(Server& server, const StatisticsReading& reading, const PlanRemovals& plan,
                   std::vector<Sample>& samples) const;
  void add_sessions(const StatisticsReading& reading, std::vector<Sample>& samples) const;

  std::vector<Server> servers_;  // the primary first
  std::optional<migration::DependencyGraph> catalog_;
  std::vector<std::vector<RemovalUses>> uses_;  // by step and removal
};

}  // namespace syzygy::workload
