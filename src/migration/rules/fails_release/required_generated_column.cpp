#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_required_generated_column(const Action& action, const Subject&, Report& report) {
  const auto* const column = action.as<op::AddColumn>();
  if (column == nullptr || !column->generated || !column->not_null) return;
  report.add("adds " + part_of(action) + ", generated and NOT NULL: old code's writes fail where its value is NULL");
}

}  // namespace

const Rule kRequiredGeneratedColumn{
    .id = "required-generated-column",
    .title = "A generated NOT NULL column that old code may violate",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does the expression of {column} have a value in every row that old code writes?",
               .instead = "add the column without NOT NULL, and set NOT NULL in a post_deploy migration, after "
                          "correcting those rows",
               .if_no = "if the expression can be NULL in old code's rows",
               .if_yes = "if the expression is never NULL, enforce NOT NULL while old code still runs"},
    .when = When::kBeforeDeployment,
    .despite_stage = true,
    .triggers = "ADD COLUMN ... GENERATED ALWAYS AS (...) NOT NULL, stored or virtual, on a table in use.",
    .why = "The server rejects every row for which the expression is NULL, and old code does not know that.",
    .safe = "Add the column without NOT NULL, and set NOT NULL in a post_deploy migration.",
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN doubled int GENERATED ALWAYS AS (quantity * 2) STORED NOT NULL",
               .breaks = "UPDATE orders SET quantity = NULL"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN doubled int GENERATED ALWAYS AS (quantity * 2) STORED"}},
    .check = check_required_generated_column,
};

}  // namespace syzygy::migration
