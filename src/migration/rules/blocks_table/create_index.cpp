#include "migration/rules/common/messages.h"
#include "migration/rules/common/partitioned.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_create_index(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::CreateIndex>() || action.concurrently || subject.effects.passes.empty()) return;
  const KnownTable* table = subject.schema.table(action.on);

  const std::string name = sql_name(action.object.name.empty() ? action.on.name + "_idx" : action.object.name);
  const std::string unique = constraint_kind(action) == ConstraintKind::kUnique ? "UNIQUE " : "";
  if (table != nullptr && table->partitioned) {
    if (!subject.in_transaction && !in_body(subject)) return;  // the applier first builds it on each partition
    report.add("builds an index on all partitions of " + describe(action.on) + " while blocking writes",
               "-- syzygy:no-transaction\nCREATE " + unique + "INDEX " + name + " ON " + sql_name(action.on) +
                   " ...;  -- syzygy migrate first builds it CONCURRENTLY on each partition");
    return;
  }
  // Inside a body, the statement's text is not the CREATE INDEX.
  const std::string made =
      in_body(subject) ? "CREATE " + unique + "INDEX CONCURRENTLY " + name + " ON ...;" : concurrently_text(subject);
  report.add("builds an index on " + describe(action.on) + " while blocking writes to it",
             "-- syzygy:no-transaction\n" + made);
}

}  // namespace

const Rule kCreateIndex{
    .id = "create-index",
    .aliases = {"CREATE_INDEX", "require-concurrent-index-creation"},
    .title = "Building an index blocks writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "CREATE INDEX without CONCURRENTLY on a table in use.",
    .why =
        "PostgreSQL scans the whole table under a SHARE lock, which blocks INSERT, UPDATE and DELETE until the index "
        "is built. A partitioned table has no CONCURRENTLY; outside a transaction, `syzygy migrate` first builds the "
        "index on each partition.",
    .safe = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY orders_total ON orders (total);)sql",
    .claim = Claim{.lock = LockMode::kShare, .scans = true},
    .fires = {{.sql = "CREATE INDEX orders_total ON orders (total)"},
              {.sql = "CREATE UNIQUE INDEX orders_twice ON orders (id, number)"}},
    .silent = {{.sql = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY orders_total ON orders (total))sql"},
               {.sql = "-- syzygy:no-transaction\nCREATE INDEX events_what ON events (what)"},
               {.sql = "CREATE TABLE parcels (id bigint); CREATE INDEX parcels_id ON parcels (id)"}},
    .check = check_create_index,
};

}  // namespace syzygy::migration
