#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_domain_column(const Action& action, const Subject& subject, Report& report) {
  if (!subject.effects.has_pass(FullPass::Cause::kDomain)) return;
  report.add("adds " + part_of(action) + " of the domain " + action.get<op::AddColumn>().type +
             ", which checks its values: the table is rewritten while blocking reads and writes");
}

}  // namespace

const Rule kDomainColumn{
    .id = "domain-column",
    .title = "Adding a column of a constrained domain rewrites the table",
    .group = HazardGroup::kRewrites,
    .severity = Severity::kWarning,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "ADD COLUMN whose type is a domain with a constraint.",
    .why =
        "Before version 19, PostgreSQL computes and checks the value for each row, which rewrites the table under an "
        "ACCESS EXCLUSIVE lock.",
    .safe = R"sql(ALTER TABLE orders ADD COLUMN pieces integer;
ALTER TABLE orders ADD CONSTRAINT orders_pieces_positive CHECK (pieces > 0) NOT VALID;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true, .rewrites = true},
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN pieces positive"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN pieces integer"}},
    .check = check_domain_column,
};

}  // namespace syzygy::migration
