#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_set_tablespace(const Action& action, const Subject&, Report& report) {
  const auto* const change = action.as<op::AlterRelation>();
  if (change == nullptr || change->property != op::AlterRelation::Property::kTablespace) return;
  report.add("moves " + describe(action.object) +
             " to another tablespace, copying all of it while blocking reads and writes");
}

}  // namespace

const Rule kSetTablespace{
    .id = "set-tablespace",
    .title = "A table is moved to another tablespace",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "SET TABLESPACE on a table or an index in use.",
    .why = "The whole table is copied under an ACCESS EXCLUSIVE lock.",
    .safe = "Use an extension that works online, such as pg_repack, outside migrations.",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders SET TABLESPACE fast"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN note SET STATISTICS 500"}},
    .check = check_set_tablespace,
};

}  // namespace syzygy::migration
