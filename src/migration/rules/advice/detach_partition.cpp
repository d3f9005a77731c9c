#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_detach_partition(const Action& action, const Subject& subject, Report& report) {
  const auto* const detached = action.as<op::DetachPartition>();
  if (detached == nullptr || action.concurrently || detached->finalize || subject.server < 14) return;
  const std::string detach = "ALTER TABLE " + sql_name(action.object) + " DETACH PARTITION " + sql_name(action.other);
  const bool no_other_way = subject.schema.default_partition_of(action.object) != nullptr;
  if (no_other_way && subject.lock_timeout) return;
  report.add("detaches " + describe(action.other) + " while every query of " + describe(action.object) + " waits",
             no_other_way
                 ? "SET lock_timeout = '2s';  -- CONCURRENTLY is not allowed with a default partition\n" + detach + ";"
                 : "-- syzygy:no-transaction\n" + detach + " CONCURRENTLY;");
}

}  // namespace

const Rule kDetachPartition{
    .id = "detach-partition",
    .aliases = {"require-concurrent-partition-detach"},
    .title = "Detaching a partition blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .triggers = "DETACH PARTITION without CONCURRENTLY, on PostgreSQL 14 or later.",
    .why = "It takes an ACCESS EXCLUSIVE lock on the parent, which blocks every query on the partitioned table.",
    .safe = R"sql(-- syzygy:no-transaction
ALTER TABLE events DETACH PARTITION events_2025 CONCURRENTLY;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive,
                   .other = LockMode::kAccessExclusive,
                   .table = "events",
                   .other_table = "events_2025"},
    .fires = {{.sql = "ALTER TABLE events DETACH PARTITION events_2025"}},
    .silent = {{.sql = R"sql(-- syzygy:no-transaction
ALTER TABLE events DETACH PARTITION events_2025 CONCURRENTLY)sql"}},
    .check = check_detach_partition,
};

}  // namespace syzygy::migration
