#include "migration/rules/common/locked_archive.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_update_everything(const Action& action, const Subject& subject, Report& report) {
  const auto* const update = action.as<op::Update>();
  if (update == nullptr || !update->whole_table || is_backfill(subject) || is_under_archive_lock(subject)) return;
  report.add(with_batches_advice("updates every row of " + describe(action.object) + " in one statement", subject));
}

}  // namespace

const Rule kUpdateEverything{
    .id = "update-everything",
    .title = "Every row is updated in one statement",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kWarning,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .sqlite = true,
    .triggers = "UPDATE without WHERE on a table in use.",
    .why =
        "It locks every row until the transaction ends, writes a second copy of the table, and cannot be interrupted "
        "and resumed.",
    .safe = R"sql(-- in a migration of its own, with the stage that the UPDATE has now; each batch commits separately
-- syzygy:stage pre_deploy
-- syzygy:backfill
UPDATE orders SET note = 'x';)sql",
    .claim = Claim{.lock = LockMode::kRowExclusive, .scans = true},
    .fires = {{.sql = "UPDATE orders SET note = 'x'"}},
    .silent = {{.sql = "UPDATE orders SET note = 'x' WHERE id < 10000"},
               {.sql = "-- syzygy:backfill\nUPDATE orders SET note = 'x'"},
               {.sql = "CREATE TABLE parcels (id bigint); UPDATE parcels SET id = 1"}},
    .check = check_update_everything,
};

}  // namespace syzygy::migration
