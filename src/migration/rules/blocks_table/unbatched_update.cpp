#include "migration/rules/common/locked_archive.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_unbatched_update(const Action& action, const Subject& subject, Report& report) {
  const auto* const update = action.as<op::Update>();
  if (update == nullptr || update->fills_nulls.empty() || is_backfill(subject) || is_under_archive_lock(subject))
    return;
  // Any column of an unknown table may be its key.
  const bool by_key = subject.schema.table(action.object) == nullptr
                          ? !update->found_by.empty()
                          : subject.schema.finds_one(action.object, update->found_by);
  if (by_key) return;
  report.add(with_batches_advice(
      "updates every row of " + describe(action.object) + " where " + update->fills_nulls + " is NULL in one statement",
      subject));
}

}  // namespace

const Rule kUnbatchedUpdate{
    .id = "unbatched-update",
    .title = "A column is backfilled in one statement",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kWarning,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "UPDATE ... WHERE column IS NULL on a table in use, unless a key, a range or LIMIT bounds it.",
    .why =
        "In a new column every row is NULL. Each updated row stays locked until the transaction ends, so writers wait "
        "for the whole statement, and it cannot be interrupted and resumed.",
    .safe = R"sql(-- in a migration of its own, with the stage that the UPDATE has now; each batch commits separately
-- syzygy:stage pre_deploy
-- syzygy:backfill
UPDATE orders SET weight = 0 WHERE weight IS NULL;)sql",
    .claim = Claim{.lock = LockMode::kRowExclusive, .scans = true},
    .fires = {{.sql = "UPDATE orders SET weight = 0 WHERE weight IS NULL"},
              {.sql = "UPDATE orders SET weight = 0 WHERE state = 'new' AND (weight IS NULL OR weight = -1)"},
              {.sql = R"sql(UPDATE orders SET weight = length(name) FROM customers
WHERE customers.id = customer_id AND weight IS NULL)sql"}},
    .silent = {{.sql = "UPDATE orders SET weight = 0 WHERE id = 7 AND weight IS NULL"},
               {.sql = "UPDATE orders SET weight = 0 WHERE id BETWEEN 1 AND 10 AND weight IS NULL"},
               {.sql = R"sql(UPDATE orders SET weight = 0
WHERE weight IS NULL AND id = ANY (ARRAY(SELECT id FROM orders WHERE id > 990 ORDER BY id LIMIT 5)))sql"}},
    .check = check_unbatched_update,
};

}  // namespace syzygy::migration
