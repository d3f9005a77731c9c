#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_serial_column(const Action& action, const Subject& subject, Report& report) {
  if (!subject.effects.has_pass(FullPass::Cause::kSerial)) return;
  report.add("adds " + part_of(action) + ", a " + action.get<op::AddColumn>().type +
             ", which rewrites the table while blocking reads and writes");
}

}  // namespace

const Rule kSerialColumn{
    .id = "serial-column",
    .aliases = {"adding-serial-primary-key-field"},
    .title = "Adding a serial column rewrites the table",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "ADD COLUMN of type serial, bigserial or smallserial on a table in use.",
    .why = "Each row gets its own number, which rewrites the table under an ACCESS EXCLUSIVE lock.",
    .safe = R"sql(ALTER TABLE orders ADD COLUMN place bigint;
CREATE SEQUENCE orders_place OWNED BY orders.place;
ALTER TABLE orders ALTER COLUMN place SET DEFAULT nextval('orders_place');
-- then backfill the existing rows in batches)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN place bigserial"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN place bigint"}, {.sql = "CREATE TABLE parcels (id bigserial)"}},
    .check = check_serial_column,
};

}  // namespace syzygy::migration
