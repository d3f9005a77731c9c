#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_set_logged(const Action& action, const Subject&, Report& report) {
  using enum op::AlterRelation::Property;
  const auto* const change = action.as<op::AlterRelation>();
  if (change == nullptr || (change->property != kLogged && change->property != kUnlogged)) return;
  report.add((change->property == kLogged ? "SET LOGGED rewrites " : "SET UNLOGGED rewrites ") +
             describe(action.object) + " and blocks reads and writes until it finishes");
}

}  // namespace

const Rule kSetLogged{
    .id = "set-logged",
    .title = "A table becomes LOGGED or UNLOGGED",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "SET LOGGED, SET UNLOGGED.",
    .why =
        "PostgreSQL rewrites the whole table under an ACCESS EXCLUSIVE lock. An UNLOGGED table is emptied after a "
        "crash.",
    .safe = "Create a new table with that setting, fill it in batches, and swap the names.",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders SET UNLOGGED"}},
    .silent = {{.sql = "CREATE UNLOGGED TABLE parcels (id bigint)"},
               {.sql = "ALTER TABLE orders SET (fillfactor = 90)"}},
    .check = check_set_logged,
};

}  // namespace syzygy::migration
