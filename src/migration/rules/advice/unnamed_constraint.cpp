#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_unnamed_constraint(const Action& action, const Subject&, Report& report) {
  if (action.is<op::AddConstraint>() && action.part.empty() && constraint_kind(action) != ConstraintKind::kPrimaryKey)
    report.add("a constraint of " + describe(action.object) + " has no name");
}

}  // namespace

const Rule kUnnamedConstraint{
    .id = "unnamed-constraint",
    .title = "A constraint without a name",
    .group = HazardGroup::kQuality,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers = "ADD CONSTRAINT, or a constraint of a new table, without a name.",
    .why =
        "The server generates a name, which may differ between databases, and you need it to drop the constraint "
        "later.",
    .safe = "ADD CONSTRAINT orders_note_short CHECK (...)",
    .fires = {{.sql = "ALTER TABLE orders ADD CHECK (total >= 0) NOT VALID"}},
    .silent = {{.sql = "ALTER TABLE orders ADD CONSTRAINT c CHECK (total >= 0) NOT VALID"}},
    .check = check_unnamed_constraint,
    .parts = true,
};

}  // namespace syzygy::migration
