#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_drop_cascade(const Action& action, const Subject&, Report& report) {
  const bool drop = action.is<op::Drop, op::DropColumn, op::DropConstraint>();
  if (drop && action.cascade) report.add("drops " + part_of(action) + " and everything that depends on it");
}

}  // namespace

const Rule kDropCascade{
    .id = "drop-cascade",
    .title = "DROP ... CASCADE",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .triggers = "CASCADE on DROP of a table, view, type, function, schema, column or constraint.",
    .why = "It drops dependent objects that the migration does not name: views, foreign keys, defaults and columns.",
    .safe = "Drop the dependent objects by name first. The default, RESTRICT, then reports any that you missed.",
    .fires = {{.sql = "DROP TABLE customers CASCADE", .seen = "SELECT to_regclass('customer_names') IS NULL"},
              {.sql = "ALTER TABLE orders DROP COLUMN note CASCADE"}},
    .silent = {{.sql = "DROP TABLE customers RESTRICT"}, {.sql = "ALTER TABLE orders DROP COLUMN total"}},
    .check = check_drop_cascade,
};

}  // namespace syzygy::migration
