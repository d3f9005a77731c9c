#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_not_in_transaction(const Action& action, const Subject& subject, Report& report) {
  if (!subject.in_transaction || &action != &subject.analyses[subject.index].actions.front()) return;
  const Analysis& analysis = subject.analyses[subject.index];
  if (analysis.in_transaction == InTransaction::kAllowed) return;
  const bool refused = analysis.in_transaction == InTransaction::kRefused;
  report.add({.message = analysis.transaction_note + (refused ? " cannot run" : " has no effect") +
                         " in a transaction, but this migration runs in one",
              .safe = "-- syzygy:no-transaction\n-- and this statement alone in the file",
              .assumed = !refused});
}

}  // namespace

const Rule kNotInTransaction{
    .id = "not-in-transaction",
    .aliases = {"ban-concurrent-index-creation-in-transaction"},
    .title = "A statement that cannot run in a transaction",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "CREATE INDEX CONCURRENTLY, DROP INDEX CONCURRENTLY, REINDEX CONCURRENTLY, VACUUM, CREATE DATABASE, ALTER "
        "SYSTEM and similar statements, in a migration that runs in a transaction. In SQLite, a PRAGMA that has no "
        "effect in a transaction.",
    .why = "The server rejects the statement and the migration fails. SQLite silently ignores it.",
    .safe = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY orders_total ON orders (total);)sql",
    .fires = {{.sql = "CREATE INDEX CONCURRENTLY orders_total ON orders (total)", .refused_as = "25001"},
              {.sql = "VACUUM orders", .refused_as = "25001"}},
    .silent = {{.sql = R"sql(-- syzygy:no-transaction
CREATE INDEX CONCURRENTLY orders_total ON orders (total))sql"},
               {.sql = "CREATE TABLE parcels (id bigint)"}},
    .check = check_not_in_transaction,
};

}  // namespace syzygy::migration
