#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_drop_index(const Action& action, const Subject& subject, Report& report) {
  if (!drops(action, ObjectKind::kIndex) || action.concurrently) return;
  const KnownTable* table = subject.schema.table(table_of(action, subject.schema));
  if (table != nullptr && table->partitioned) {  // PostgreSQL refuses CONCURRENTLY there
    report.add("drops " + describe(action.object) + " under an ACCESS EXCLUSIVE lock on its table and its partitions",
               "SET lock_timeout = '2s';  -- fails instead of blocking other queries; retry if it does\nDROP INDEX " +
                   sql_name(action.object) + ";");
    return;
  }
  report.add("drops " + describe(action.object) + " under an ACCESS EXCLUSIVE lock on its table",
             "-- syzygy:no-transaction\nDROP INDEX CONCURRENTLY " + std::string(action.if_exists ? "IF EXISTS " : "") +
                 sql_name(action.object) + ";");
}

}  // namespace

const Rule kDropIndex{
    .id = "drop-index",
    .aliases = {"DROP_INDEX", "require-concurrent-index-deletion"},
    .title = "Dropping an index blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kWarning,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "DROP INDEX without CONCURRENTLY.",
    .why =
        "It takes an ACCESS EXCLUSIVE lock on the table, so it waits for every transaction that uses the table and "
        "blocks all later queries.",
    .safe = R"sql(-- syzygy:no-transaction
DROP INDEX CONCURRENTLY orders_note;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive},
    .fires = {{.sql = "DROP INDEX orders_note"},
              {.sql = "CREATE INDEX orders_total ON orders (total); DROP INDEX orders_total",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}}},
    .silent = {{.sql = R"sql(-- syzygy:no-transaction
DROP INDEX CONCURRENTLY orders_note)sql"},
               {.sql =
                    "CREATE TABLE parcels (id bigint); CREATE INDEX parcels_id ON parcels (id); DROP INDEX parcels_id"},
               {.sql = R"sql(CREATE TABLE IF NOT EXISTS parcels (id bigint);
CREATE INDEX parcels_id ON parcels (id);
DROP INDEX parcels_id)sql"}},
    .check = check_drop_index,
};

}  // namespace syzygy::migration
