#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_exclude_scan(const Action& action, const Subject&, Report& report) {
  if (!adds(action, ConstraintKind::kExclude)) return;
  report.add("adds EXCLUDE to " + describe(action.object) + " and builds its index while blocking reads and writes");
}

}  // namespace

const Rule kExcludeScan{
    .id = "exclude-scan",
    .title = "Adding an EXCLUDE constraint builds an index and blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "ADD EXCLUDE on a table in use.",
    .why = "PostgreSQL builds an index on the whole table under an ACCESS EXCLUSIVE lock, which blocks even SELECT.",
    .safe =
        "It cannot be built online. Create a new table with the constraint, fill it in batches and swap the tables, or "
        "enforce the rule with a trigger.",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true},
    .fires = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_apart EXCLUDE USING btree (id WITH =)"}},
    .silent = {{.sql = "CREATE TABLE parcels (a int); ALTER TABLE parcels ADD EXCLUDE USING btree (a WITH =)"},
               {.sql = "CREATE TABLE parcels (id bigint, EXCLUDE USING btree (id WITH =))"}},
    .check = check_exclude_scan,
};

}  // namespace syzygy::migration
