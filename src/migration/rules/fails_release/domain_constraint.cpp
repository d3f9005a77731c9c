#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_domain_constraint(const Action& action, const Subject&, Report& report) {
  if (action.object.kind != ObjectKind::kDomain) return;
  const auto* const added = action.as<op::AddConstraint>();
  if (added == nullptr && !action.is<op::SetNotNull>()) return;
  report.add("adds a constraint to " + describe(action.object) +
                 ": every table that uses the domain is scanned, and old code may violate it",
             {}, added != nullptr && added->not_valid ? When::kBeforeDeployment : When::kAlways);
}

}  // namespace

const Rule kDomainConstraint{
    .id = "domain-constraint",
    .aliases = {"ban-alter-domain-with-add-constraint"},
    .title = "A constraint is added to a domain in use",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does every value that old code writes to a column of {object} satisfy the new constraint?",
               .instead = kCleanAndMoveLater,
               .only_before_deployment = true,
               .if_no = kIfOldCodeViolates,
               .if_yes = kIfOldCodeObeys},
    .triggers = "ALTER DOMAIN ... ADD CONSTRAINT or SET NOT NULL.",
    .why =
        "PostgreSQL checks every column of the domain immediately, under a lock on its table. Afterwards it also "
        "checks every value that old code writes to those columns.",
    .safe = R"sql(ALTER DOMAIN positive ADD CONSTRAINT positive_small CHECK (VALUE < 1000) NOT VALID;  -- post_deploy
ALTER DOMAIN positive VALIDATE CONSTRAINT positive_small;  -- in a separate transaction)sql",
    .fires = {{.sql = "ALTER DOMAIN positive ADD CONSTRAINT positive_small CHECK (VALUE < 1000)",
               .breaks = "UPDATE orders SET boxes = 2000",
               .claim = Claim{.lock = LockMode::kShare, .scans = true}}},
    .silent = {{.sql = "ALTER DOMAIN positive ADD CONSTRAINT positive_small CHECK (VALUE < 1000) NOT VALID"},
               {.sql = "ALTER DOMAIN positive DROP CONSTRAINT positive_check"}},
    .check = check_domain_constraint,
};

}  // namespace syzygy::migration
