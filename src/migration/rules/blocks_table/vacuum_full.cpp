#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_vacuum_full(const Action& action, const Subject&, Report& report) {
  if (!action.is<op::VacuumFull>()) return;
  report.add("VACUUM FULL rewrites " +
             (action.object.name.empty() ? std::string("every table") : describe(action.object)) +
             " and blocks reads and writes until it finishes");
}

}  // namespace

const Rule kVacuumFull{
    .id = "vacuum-full",
    .title = "VACUUM FULL rewrites the table and blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "VACUUM FULL.",
    .why =
        "It rewrites the table and its indexes under an ACCESS EXCLUSIVE lock. A plain VACUUM blocks neither reads nor "
        "writes.",
    .safe = "VACUUM orders;  -- or an extension that works online, such as pg_repack",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = R"sql(-- syzygy:no-transaction
VACUUM FULL orders)sql"}},
    .silent = {{.sql = R"sql(-- syzygy:no-transaction
VACUUM orders)sql"},
               {.sql = R"sql(-- syzygy:no-transaction
VACUUM (FULL false) orders)sql"}},
    .check = check_vacuum_full,
};

}  // namespace syzygy::migration
