#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_validate_at_once(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::ValidateConstraint>() || !subject.in_transaction) return;
  if (!subject.done.holds_constraint(action.object, action.part)) return;
  report.add("validates " + part_of(action, "constraint") + " while still holding the lock taken to add it",
             "in a separate migration: ALTER TABLE " + sql_name(action.object) + " VALIDATE CONSTRAINT " +
                 sql_name(action.part) + ";");
}

}  // namespace

const Rule kValidateAtOnce{
    .id = "validate-at-once",
    .title = "A constraint is validated in the transaction that adds it",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "VALIDATE CONSTRAINT in the same transaction as the ADD CONSTRAINT ... NOT VALID.",
    .why =
        "The lock from ADD CONSTRAINT is held until the transaction ends, so the scan that NOT VALID deferred still "
        "runs under it.",
    .safe = "Put VALIDATE CONSTRAINT into the next migration.",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true},
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD CONSTRAINT short CHECK (length(note) < 50) NOT VALID;
ALTER TABLE orders VALIDATE CONSTRAINT short)sql"}},
    .silent = {{.sql = "ALTER TABLE orders VALIDATE CONSTRAINT short",
                .before = "ALTER TABLE orders ADD CONSTRAINT short CHECK (length(note) < 50) NOT VALID"}},
    .check = check_validate_at_once,
};

}  // namespace syzygy::migration
