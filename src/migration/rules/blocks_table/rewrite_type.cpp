#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

void check_rewrite_type(const Action& action, const Subject& subject, Report& report) {
  const auto* const changed = action.as<op::AlterColumnType>();
  if (changed == nullptr || action.object.kind != ObjectKind::kTable) return;
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  const std::string table = "ALTER TABLE " + sql_name(action.object);
  const std::string name = sql_name(action.part);
  const std::string changes = "changes the type of " + part_of(action);
  const TypeWork work = type_work(subject.schema, action, subject.utc);
  switch (work) {
    case TypeWork::kNone:
      return;
    case TypeWork::kRewrite: {
      const TypeChange change = type_change(subject.schema, column != nullptr ? column->type : "", changed->type);
      std::string message = changes + (column != nullptr ? " from " + column->type : "") + " to " + changed->type +
                            ", which rewrites the table while blocking reads and writes";
      if (!change.known) message += " (assumed: the old type is not known)";
      if (change.unless_utc && !changed->converts && changed->casts.empty())
        message += " (unless the session's TimeZone is UTC)";
      return report.add(std::move(message));
    }
    case TypeWork::kSortedIndexes: {
      const std::string collation = changed->collation.empty() ? "" : " COLLATE " + sql_name(changed->collation);
      return report.add("changes the collation of " + part_of(action) + " to " +
                            (changed->collation.empty() ? "its type's own" : "\"" + changed->collation + "\"") +
                            ", which rebuilds every index on it and blocks reads and writes until it finishes",
                        "-- build a second index with the new collation, outside a transaction; drop the old one "
                        "before the change\nCREATE INDEX CONCURRENTLY ... ON " +
                            sql_name(action.object) + " (" + name + collation + ");");
    }
    case TypeWork::kIndexes:
    case TypeWork::kComputedIndexes: {
      const KnownTable* known = subject.schema.table(action.object);
      // PostgreSQL refuses CONCURRENTLY on a partitioned table.
      const std::string beside = known != nullptr && known->partitioned ? "" : " CONCURRENTLY";
      return report.add(
          changes + " to " + changed->type + ", which rebuilds " +
              (work == TypeWork::kIndexes ? "every index on it" : "its indexes with an expression or a WHERE") +
              " and blocks reads and writes until it finishes",
          "-- drop these indexes first\n-- syzygy:no-transaction\nDROP INDEX" + beside +
              " ...;\n-- then, in a separate migration\n" + table + " ALTER COLUMN " + name + " TYPE " + changed->type +
              ";\n-- and build them again\n-- syzygy:no-transaction\nCREATE INDEX" + beside + " ...;");
    }
    case TypeWork::kPartitions:
      return report.add(
          "changes the type of " + part_of(action) +
              ", and reads its partitions for their indexes or CHECKs on it while blocking reads and writes",
          "Drop them in an earlier migration, and recreate them partition by partition in a later one: indexes "
          "CONCURRENTLY, CHECKs NOT VALID.");
    case TypeWork::kChecks: {
      const KnownConstraint* check = subject.schema.check_on(action.object, action.part);
      const std::string its = sql_name(check->name);
      return report.add(changes + " to " + changed->type + ", and checks " + check->name +
                            " for every row again while blocking reads and writes",
                        table + " DROP CONSTRAINT " + its + ";\n" + table + " ALTER COLUMN " + name + " TYPE " +
                            changed->type + ";\n" + table + " ADD CONSTRAINT " + its +
                            " CHECK (...) NOT VALID;\n-- in a separate transaction\n" + table +
                            " VALIDATE CONSTRAINT " + its + ";");
    }
  }
}

}  // namespace

const Rule kRewriteType{
    .id = "rewrite-type",
    .aliases = {"changing-column-type"},
    .title = "Changing a column's type rewrites the table",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers =
        "ALTER COLUMN ... TYPE to a type with a different storage format; or to one with the same format, if the "
        "column has a CHECK, an expression or partial index, or an index whose sort order changes.",
    .why =
        "PostgreSQL rewrites the table and its indexes under an ACCESS EXCLUSIVE lock. These changes need no rewrite: "
        "a longer varchar, varchar to text, more numeric precision with the same scale, cidr to inet, an unconstrained "
        "domain, and timestamp to timestamptz if TimeZone is UTC. Any CHECK on the column is rechecked for every row.",
    .safe = R"sql(-- pre_deploy: a new column, maintained by a trigger and backfilled in batches
ALTER TABLE orders ADD COLUMN quantity_new bigint;
-- post_deploy: swap the names in one short transaction, then drop the old one)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders ALTER COLUMN quantity TYPE bigint"},
              {.sql = "ALTER TABLE orders ALTER COLUMN note TYPE varchar(200)"},
              {.sql = R"sql(SET TimeZone = 'Europe/Berlin';
ALTER TABLE orders ALTER COLUMN placed_at TYPE timestamptz)sql"},
              {.sql = R"sql(ALTER TABLE orders ALTER COLUMN note TYPE text COLLATE "C")sql",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = "ALTER TABLE orders ALTER COLUMN tag TYPE varchar",
               .before = R"sql(ALTER TABLE orders ADD COLUMN tag text COLLATE "C";
CREATE INDEX orders_tag ON orders (tag))sql",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = "ALTER TABLE orders ALTER COLUMN total TYPE numeric(14,2)",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE text",
               .before = "CREATE INDEX orders_open ON orders (id) WHERE state = 'open'",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = "ALTER TABLE orders ALTER COLUMN note TYPE citext",
               .before = "CREATE EXTENSION citext",
               .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true}},
              {.sql = "ALTER TABLE orders ALTER COLUMN quantity TYPE positive"},
              {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(40) USING state::text::varchar(40)"},
              {.sql = "ALTER TABLE orders ALTER COLUMN quantity TYPE int USING quantity::text::int"},
              {.sql = "ALTER TABLE orders ALTER COLUMN tag TYPE varchar(40)",
               .before = "CREATE DOMAIN label AS varchar(20); ALTER TABLE orders ADD COLUMN tag label"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(40)"},
               {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE text"},
               {.sql = R"sql(ALTER TABLE orders ALTER COLUMN state TYPE text COLLATE "C")sql"},
               {.sql = R"sql(ALTER TABLE orders ALTER COLUMN tag TYPE varchar COLLATE "C")sql",
                .before = R"sql(ALTER TABLE orders ADD COLUMN tag text COLLATE "C";
CREATE INDEX orders_tag ON orders (tag))sql"},
               {.sql = "ALTER TABLE orders ALTER COLUMN weight TYPE numeric(14,2)"},
               {.sql = "ALTER TABLE orders ALTER COLUMN quantity TYPE pieces",
                .before = "CREATE DOMAIN pieces AS integer"},
               {.sql = R"sql(SET TimeZone = 'UTC';
ALTER TABLE orders ALTER COLUMN placed_at TYPE timestamptz)sql"},
               {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE citext", .before = "CREATE EXTENSION citext"},
               {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE text USING state::varchar"},
               {.sql = "ALTER TABLE orders ALTER COLUMN tag TYPE text",
                .before = "CREATE DOMAIN label AS varchar(20); ALTER TABLE orders ADD COLUMN tag label"},
               {.sql = "ALTER TABLE orders ALTER COLUMN form TYPE text",
                .before = "ALTER TABLE orders ADD COLUMN form xml"},
               {.sql = "ALTER TABLE orders ALTER COLUMN state TYPE citext",
                .before = "CREATE EXTENSION citext; CREATE INDEX ON orders (lower(note))"}},
    .check = check_rewrite_type,
};

}  // namespace syzygy::migration
