#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_reindex(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::Reindex>() || action.concurrently) return;
  if (action.get<op::Reindex>().of_system) {
    return report.add("rebuilds the indexes of the system's catalogue while blocking reads and writes",
                      "Run it manually during a maintenance window: PostgreSQL cannot build these CONCURRENTLY.");
  }
  report.add("rebuilds " +
                 (action.object.name.empty() ? std::string("indexes")
                                             : "the indexes of " + describe(table_of(action, subject.schema))) +
                 " while blocking writes",
             "-- syzygy:no-transaction\nREINDEX ... CONCURRENTLY ...;");
}

}  // namespace

const Rule kReindex{
    .id = "reindex",
    .aliases = {"REINDEX", "require-concurrent-reindex"},
    .title = "Rebuilding an index blocks writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "REINDEX without CONCURRENTLY.",
    .why =
        "PostgreSQL scans the whole table under a SHARE lock, which blocks writes. Reads that would use the index are "
        "blocked too.",
    .safe = R"sql(-- syzygy:no-transaction
REINDEX TABLE CONCURRENTLY orders;)sql",
    .claim = Claim{.lock = LockMode::kShare, .scans = true, .rewrites = true},
    .fires = {{.sql = "REINDEX TABLE orders"}, {.sql = "REINDEX INDEX orders_note"}},
    .silent = {{.sql = R"sql(-- syzygy:no-transaction
REINDEX TABLE CONCURRENTLY orders)sql"},
               {.sql = "CREATE TABLE parcels (id bigint PRIMARY KEY); REINDEX TABLE parcels"}},
    .check = check_reindex,
};

}  // namespace syzygy::migration
