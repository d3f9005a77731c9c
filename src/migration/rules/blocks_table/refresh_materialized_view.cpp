#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_refresh_materialized_view(const Action& action, const Subject&, Report& report) {
  if (!action.is<op::Refresh>() || action.concurrently) return;
  report.add("refreshes " + describe(action.object) + " while blocking its readers",
             "REFRESH MATERIALIZED VIEW CONCURRENTLY " + sql_name(action.object) +
                 ";  -- needs a unique index on it: CREATE UNIQUE INDEX CONCURRENTLY first, if it has none");
}

}  // namespace

const Rule kRefreshMaterializedView{
    .id = "refresh-materialized-view",
    .title = "Refreshing a materialized view blocks its readers",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kWarning,
    .consequence = Consequence::kBlocksTable,
    .triggers = "REFRESH MATERIALIZED VIEW without CONCURRENTLY.",
    .why = "It holds an ACCESS EXCLUSIVE lock on the view for as long as its query runs.",
    .safe = "REFRESH MATERIALIZED VIEW CONCURRENTLY customer_counts;  -- needs a unique index on it",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true, .table = "customer_counts"},
    .fires = {{.sql = "REFRESH MATERIALIZED VIEW customer_counts"}},
    .silent = {{.sql = "REFRESH MATERIALIZED VIEW CONCURRENTLY customer_counts"}},
    .check = check_refresh_materialized_view,
};

}  // namespace syzygy::migration
