#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

void check_volatile_default(const Action& action, const Subject& subject, Report& report) {
  if (!subject.effects.has_pass(FullPass::Cause::kDefault)) return;
  const auto& added = action.get<op::AddColumn>();
  const DefaultKind of_domain = default_of_domain(subject.schema, added.type);
  const DefaultKind kind = added.fills_itself ? added.default_kind : of_domain;
  const std::string table = "ALTER TABLE " + sql_name(action.object);
  const std::string column = sql_name(action.part);
  report.add("adds " + part_of(action) + " with a default that is computed for each row" +
                 (kind == DefaultKind::kFunction ? " (assumed of a function that is not known)" : "") +
                 ", which rewrites the table while blocking reads and writes",
             table + " ADD COLUMN " + column + " " + added.type +
                 (of_domain != DefaultKind::kNone ? " DEFAULT NULL" : "") + ";\n" + table + " ALTER COLUMN " + column +
                 " SET DEFAULT ...;\n-- then backfill the existing rows in batches" +
                 (added.not_null ? ", and SET NOT NULL" : ""));
}

}  // namespace

const Rule kVolatileDefault{
    .id = "volatile-default",
    .aliases = {"adding-field-with-default"},
    .title = "Adding a column with a volatile default rewrites the table",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers =
        "ADD COLUMN with a DEFAULT, its own or its domain's, that calls a volatile or unknown function, such as "
        "random(), gen_random_uuid(), clock_timestamp() or nextval(). Before PostgreSQL 11, any default.",
    .why =
        "PostgreSQL computes the value for each row, which rewrites the table under an ACCESS EXCLUSIVE lock. A "
        "constant or now() is stored once for all rows.",
    .safe = R"sql(ALTER TABLE orders ADD COLUMN token uuid;
ALTER TABLE orders ALTER COLUMN token SET DEFAULT gen_random_uuid();
-- then in batches
UPDATE orders SET token = gen_random_uuid() WHERE token IS NULL AND id BETWEEN 1 AND 10000;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN token uuid DEFAULT gen_random_uuid()"},
              {.sql = "ALTER TABLE orders ADD COLUMN lot double precision NOT NULL DEFAULT random()"},
              {.sql = "ALTER TABLE orders ADD COLUMN lot chance",
               .before = "CREATE DOMAIN chance AS float DEFAULT random()"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN seen timestamptz DEFAULT now()"},
               {.sql = R"sql(ALTER TABLE orders ADD COLUMN token uuid;
ALTER TABLE orders ALTER COLUMN token SET DEFAULT gen_random_uuid())sql"},
               {.sql = "ALTER TABLE orders ADD COLUMN lot chance DEFAULT NULL",
                .before = "CREATE DOMAIN chance AS float DEFAULT random()"},
               {.sql = "ALTER TABLE orders ADD COLUMN lot chance",
                .before = "CREATE DOMAIN chance AS float DEFAULT random(); ALTER DOMAIN chance DROP DEFAULT"},
               {.sql = "ALTER TABLE orders ADD COLUMN IF NOT EXISTS note text DEFAULT random()"}},
    .check = check_volatile_default,
};

}  // namespace syzygy::migration
