#include <algorithm>
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_attach_partition(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::AttachPartition>()) return;
  for (const FullPass& pass : subject.effects.passes) {
    if (subject.is_new(pass.table) || subject.schema.is_small(pass.table)) continue;
    if (same_object(pass.table, action.other)) {
      report.add("attaches " + describe(action.other) + " to " + describe(action.object) +
                 " and scans it under a lock, because no known CHECK implies the partition bounds");
    } else {
      report.add("attaches " + describe(action.other) + " and reads the default partition, " + describe(pass.table) +
                     ", under a lock",
                 "First add a CHECK on " + sql_name(pass.table) +
                     " that excludes the new bounds: NOT VALID, then VALIDATE CONSTRAINT.");
    }
  }
}

}  // namespace

const Rule kAttachPartition{
    .id = "attach-partition",
    .title = "Attaching a partition scans it under a lock",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kAny,  // the partition is scanned even if its parent is new
    .triggers = "ATTACH PARTITION of a table without a valid CHECK that implies the bounds.",
    .why =
        "PostgreSQL scans the whole partition under an ACCESS EXCLUSIVE lock to verify that every row is within the "
        "bounds. A matching CHECK avoids the scan.",
    .safe =
        R"sql(ALTER TABLE events_2026 ADD CONSTRAINT in_2026 CHECK (day >= '2026-01-01' AND day < '2027-01-01' AND day IS NOT NULL) NOT VALID;
-- each in a separate transaction
ALTER TABLE events_2026 VALIDATE CONSTRAINT in_2026;
ALTER TABLE events ATTACH PARTITION events_2026 FOR VALUES FROM ('2026-01-01') TO ('2027-01-01');
ALTER TABLE events_2026 DROP CONSTRAINT in_2026;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive,
                   .other = LockMode::kShareUpdateExclusive,
                   .scans = true,
                   .table = "events_2026",
                   .other_table = "events"},
    .fires = {{.sql =
                   "ALTER TABLE events ATTACH PARTITION events_2026 FOR VALUES FROM ('2026-01-01') TO ('2027-01-01')"}},
    .silent = {{.sql =
                    "ALTER TABLE events ATTACH PARTITION events_2026 FOR VALUES FROM ('2026-01-01') TO ('2027-01-01')",
                .before = "ALTER TABLE events_2026 ADD CONSTRAINT in_2026 CHECK (day >= '2026-01-01' AND day < "
                          "'2027-01-01' AND day IS NOT NULL)"},
               {.sql = "CREATE TABLE events_2027 (LIKE events); ALTER TABLE events ATTACH PARTITION events_2027 FOR "
                       "VALUES FROM ('2027-01-01') TO ('2028-01-01')"}},
    .check = check_attach_partition,
};

}  // namespace syzygy::migration
