#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_set_access_method(const Action& action, const Subject&, Report& report) {
  const auto* const change = action.as<op::AlterRelation>();
  if (change == nullptr || change->property != op::AlterRelation::Property::kAccessMethod) return;
  report.add("SET ACCESS METHOD rewrites " + describe(action.object) +
             " and blocks reads and writes until it finishes");
}

}  // namespace

const Rule kSetAccessMethod{
    .id = "set-access-method",
    .title = "Changing a table's access method rewrites it",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "SET ACCESS METHOD.",
    .why = "PostgreSQL rewrites the whole table under an ACCESS EXCLUSIVE lock.",
    .safe = "Create a new table with that access method, fill it in batches, and swap the names.",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders SET ACCESS METHOD heap2"}},
    .silent = {{.sql = "CREATE TABLE parcels (id bigint) USING heap"}},
    .check = check_set_access_method,
};

}  // namespace syzygy::migration
