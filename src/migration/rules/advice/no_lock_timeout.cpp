#include "migration/rules/common/messages.h"
#include "migration/rules/linter/linter.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_no_lock_timeout(const Action& action, const Subject& subject, Report& report) {
  if (subject.lock_timeout || !is_blocking(subject.effects.lock_on(action.table()))) return;
  report.add("waits for its lock on " + describe(table_of(action, subject.schema)) +
                 " without a lock_timeout, blocking the queries queued behind it",
             "SET lock_timeout = '2s';");
}

}  // namespace

const Rule kNoLockTimeout{
    .id = "no-lock-timeout",
    .aliases = {"require-timeout-settings", "require-lock-timeout"},
    .title = "No lock_timeout",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kOff,
    .consequence = Consequence::kAdvice,
    .triggers =
        "A statement that takes a strong lock on a table in use, in a migration that sets no lock_timeout before it.",
    .why =
        "While the statement waits for its lock, later queries queue behind it. `syzygy migrate` requests a lock only "
        "when nothing conflicts, and with a short timeout, so this rule is off by default. Enable it if another tool "
        "applies the migrations.",
    .safe = "SET lock_timeout = '2s';",
    .claim = Claim{.lock = LockMode::kAccessExclusive},
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN channel text"}},
    .silent = {{.sql = R"sql(SET lock_timeout = '2s';
ALTER TABLE orders ADD COLUMN channel text)sql"}},
    .check = check_no_lock_timeout,
};

}  // namespace syzygy::migration
