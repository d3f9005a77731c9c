#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_cluster(const Action& action, const Subject&, Report& report) {
  if (!action.is<op::Cluster>()) return;
  report.add("CLUSTER rewrites " +
             (action.object.name.empty() ? std::string("every clustered table") : describe(action.object)) +
             " and blocks reads and writes until it finishes");
}

}  // namespace

const Rule kCluster{
    .id = "cluster",
    .title = "CLUSTER rewrites the table and blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "CLUSTER of a table in use.",
    .why = "It rewrites the table and its indexes under an ACCESS EXCLUSIVE lock.",
    .safe = "Use an extension that works online, such as pg_repack, outside migrations.",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "CLUSTER orders USING orders_number"}},
    .silent = {{.sql = "ALTER TABLE orders CLUSTER ON orders_number"}},
    .check = check_cluster,
};

}  // namespace syzygy::migration
