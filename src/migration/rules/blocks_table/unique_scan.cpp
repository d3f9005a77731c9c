#include "migration/rules/common/messages.h"
#include "migration/rules/common/partitioned.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_unique_scan(const Action& action, const Subject& subject, Report& report) {
  const bool adds_column = action.is<op::AddColumn>();
  if (action.is<op::Create>() || constraint_kind(action) != ConstraintKind::kUnique ||
      !subject.effects.has_pass(FullPass::Cause::kIndex))
    return;
  const bool parted = partitioned_table(action, subject) != nullptr;
  if (parted && adds_column) return;  // rejected
  if (adds_column) {
    const auto& added = action.get<op::AddColumn>();
    const char* source = added.identity || added.generated ? " GENERATED ..." : " DEFAULT ...";
    const std::string table = sql_name(action.object);
    const std::string column = sql_name(action.part);
    report.add("adds " + part_of(action) + ", UNIQUE, and builds its index while blocking reads and writes",
               "ALTER TABLE " + table + " ADD COLUMN " + column + " " + added.type +
                   (added.not_null ? " NOT NULL" : "") + (added.fills_itself && !added.serial ? source : "") +
                   ";\n-- then, in a separate migration\n-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY " +
                   sql_name(action.object.name + "_" + action.part + "_key") + " ON " + table + " (" + column + ");");
    return;
  }
  report.add("adds UNIQUE to " + describe(action.object) + " and builds its index while blocking reads and writes",
             parted ? key_by_partitions(action, "UNIQUE") : with_index_before(action, subject, "UNIQUE"));
}

}  // namespace

const Rule kUniqueScan{
    .id = "unique-scan",
    .aliases = {"disallowed-unique-constraint"},
    .title = "Adding a UNIQUE constraint builds an index and blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "ADD UNIQUE without USING INDEX, or ADD COLUMN ... UNIQUE, on a table in use.",
    .why = "PostgreSQL builds an index on the whole table under an ACCESS EXCLUSIVE lock, which blocks even SELECT.",
    .safe = R"sql(CREATE UNIQUE INDEX CONCURRENTLY orders_both ON orders (id, number);  -- outside a transaction
ALTER TABLE orders ADD CONSTRAINT orders_both UNIQUE USING INDEX orders_both;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true},
    .fires = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_both UNIQUE (id, number)"},
              {.sql = "ALTER TABLE orders ADD COLUMN code text UNIQUE"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN code text"},
               {.sql = "ALTER TABLE orders ADD CONSTRAINT orders_number_key UNIQUE USING INDEX orders_number"},
               {.sql = "CREATE TABLE parcels (id bigint, UNIQUE (id))"}},
    .check = check_unique_scan,
};

}  // namespace syzygy::migration
