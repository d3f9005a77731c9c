#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_generated_column(const Action& action, const Subject& subject, Report& report) {
  if (!subject.effects.has_pass(FullPass::Cause::kGenerated)) return;
  if (action.is<op::SetExpression>()) {
    return report.add(
        "computes " + part_of(action) +
        " in another way, which rewrites the table while blocking reads and writes (a virtual column is spared)");
  }

  report.add("adds " + part_of(action) +
             ", generated and stored, which rewrites the table while blocking reads and writes");
}

}  // namespace

const Rule kGeneratedColumn{
    .id = "generated-column",
    .aliases = {"adding-generated-column"},
    .title = "Adding a stored generated column rewrites the table",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers =
        "ADD COLUMN ... GENERATED ALWAYS AS (...) STORED, or SET EXPRESSION of such a column, on a table in use.",
    .why = "PostgreSQL computes the value for each row, which rewrites the table under an ACCESS EXCLUSIVE lock.",
    .safe = R"sql(ALTER TABLE orders ADD COLUMN doubled numeric;
-- maintain it with a trigger, and backfill it in batches)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN doubled numeric GENERATED ALWAYS AS (total * 2) STORED"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN doubled numeric"},
               {.sql = "CREATE TABLE parcels (id bigint, twice bigint GENERATED ALWAYS AS (id * 2) STORED)"}},
    .check = check_generated_column,
};

}  // namespace syzygy::migration
