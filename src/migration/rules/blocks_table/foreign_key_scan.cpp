#include "migration/rules/common/messages.h"
#include "migration/rules/common/partitioned.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_foreign_key_scan(const Action& action, const Subject& subject, Report& report) {
  if (!subject.effects.has_pass(FullPass::Cause::kForeignKey)) return;
  if (!action.is<op::AddColumn, op::AddConstraint>()) {
    return report.add(
        "enforces " + part_of(action, "constraint") + " and checks every row while blocking reads and writes",
        "add the foreign key under a new name and NOT VALID, validate it in a separate transaction, and "
        "then drop " +
            sql_name(action.part));
  }
  const bool column = action.is<op::AddColumn>();
  const std::vector<std::string> columns(columns_of(action).begin(), columns_of(action).end());
  const std::string name = action.part.empty() || column
                               ? action.object.name + "_" + (columns.empty() ? "" : columns.front()) + "_fkey"
                               : action.part;
  const KnownTable* table = subject.schema.table(action.object);
  if (table != nullptr && table->partitioned && subject.server < 18) {
    // NOT VALID is not allowed here, but the parent reuses its partitions' constraints.
    report.add("adds a foreign key from " + describe(action.object) + " to " + describe(action.other) +
                   " and checks every row of all partitions while blocking writes to both",
               std::string(column ? "add the column without REFERENCES, then\n" : "") +
                   "-- for each partition, validating in a separate transaction\nALTER TABLE ... ADD CONSTRAINT " +
                   sql_name(name) + " FOREIGN KEY (" + sql_names(columns) + ") REFERENCES " + sql_name(action.other) +
                   " NOT VALID;\nALTER TABLE ... VALIDATE CONSTRAINT " + sql_name(name) +
                   ";\n-- then add it to the parent without NOT VALID, which reuses the partitions' constraints "
                   "without a scan");
    return;
  }
  report.add("adds a foreign key from " + describe(action.object) + " to " + describe(action.other) +
                 " and checks every row while blocking writes to both",
             !column && !in_body(subject)
                 ? not_valid_text(action, subject, name)
                 : std::string(column ? "add the column without REFERENCES, then\n" : "") + "ALTER TABLE " +
                       sql_name(action.object) + " ADD CONSTRAINT " + sql_name(name) + " FOREIGN KEY (" +
                       sql_names(columns) + ") REFERENCES " + sql_name(action.other) +
                       " ... NOT VALID;\n-- in a separate transaction\nALTER TABLE " + sql_name(action.object) +
                       " VALIDATE CONSTRAINT " + sql_name(name) + ";");
}

}  // namespace

const Rule kForeignKeyScan{
    .id = "foreign-key-scan",
    .aliases = {"adding-foreign-key-constraint"},
    .title = "Adding a foreign key scans the table and blocks writes to both tables",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers =
        "ADD FOREIGN KEY without NOT VALID, ADD COLUMN ... REFERENCES with a default, or ALTER CONSTRAINT ... "
        "ENFORCED, on a table in use.",
    .why =
        "PostgreSQL scans all rows while it holds a SHARE ROW EXCLUSIVE lock on both tables, which blocks writes to "
        "either.",
    .safe =
        R"sql(ALTER TABLE orders ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES customers NOT VALID;
-- in a separate transaction
ALTER TABLE orders VALIDATE CONSTRAINT orders_customer;)sql",
    .claim = Claim{.lock = LockMode::kShareRowExclusive, .other = LockMode::kShareRowExclusive, .scans = true},
    .fires =
        {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES customers"},
         {.sql = "ALTER TABLE orders ADD COLUMN payer_id bigint DEFAULT 1 REFERENCES customers",
          .claim = Claim{.lock = LockMode::kAccessExclusive, .other = LockMode::kShareRowExclusive, .scans = true}},
         {.sql = "ALTER TABLE orders ADD COLUMN payer_id bigint DEFAULT NULL REFERENCES customers",
          .claim = Claim{.lock = LockMode::kAccessExclusive, .other = LockMode::kShareRowExclusive, .scans = true}}},
    .silent = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_customer FOREIGN KEY (customer_id) REFERENCES "
                       "customers NOT VALID"},
               {.sql = "ALTER TABLE orders ADD COLUMN payer_id bigint REFERENCES customers"},
               {.sql = "CREATE TABLE parcels (order_id bigint REFERENCES orders)"}},
    .check = check_foreign_key_scan,
};

}  // namespace syzygy::migration
