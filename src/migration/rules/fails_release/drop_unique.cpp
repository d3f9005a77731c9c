#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_drop_unique(const Action& action, const Subject& subject, Report& report) {
  if (drops(action, ObjectKind::kIndex)) {
    const KnownIndex* index = subject.schema.index(action.object);
    if (index == nullptr || !index->unique) return;
    report.add("drops unique " + describe(action.object) + ", which old code may need for ON CONFLICT");
  }
  if (!action.is<op::DropConstraint>()) return;
  const KnownConstraint* constraint = subject.schema.constraint(action.object, action.part);
  const bool unique = constraint != nullptr &&
                      (constraint->kind == ConstraintKind::kUnique || constraint->kind == ConstraintKind::kPrimaryKey);
  const bool by_name = constraint == nullptr && (action.part.ends_with("_pkey") || action.part.ends_with("_key"));
  if (unique || by_name)
    report.add("drops the unique " + part_of(action, "constraint") + ", which old code may need for ON CONFLICT");
}

}  // namespace

const Rule kDropUnique{
    .id = "drop-unique",
    .title = "A unique index or constraint that ON CONFLICT may need is dropped",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does old code work once {object} no longer enforces this unique key?",
               .instead = kMoveLater,
               .if_no = "if old code uses ON CONFLICT on the key, or relies on unique values",
               .if_yes = "if old code needs neither ON CONFLICT on the key nor unique values, drop the key while old "
                         "code still runs"},
    .when = When::kBeforeDeployment,
    .triggers = "A unique index, UNIQUE constraint or primary key is dropped before the deployment.",
    .why =
        "Old code's INSERT ... ON CONFLICT (column) fails without it. A foreign key that references the column needs "
        "it too.",
    .safe = R"sql(-- post_deploy, once no old code is running
DROP INDEX CONCURRENTLY orders_number;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
DROP INDEX orders_number)sql",
               .breaks = "INSERT INTO orders (id, number) VALUES (2001, 1) ON CONFLICT (number) DO NOTHING"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders DROP CONSTRAINT orders_pkey)sql",
               .breaks = "INSERT INTO orders (id, number) VALUES (1, 2001) ON CONFLICT (id) DO NOTHING"}},
    .silent = {{.sql = "DROP INDEX orders_number"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
DROP INDEX orders_note)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders DROP CONSTRAINT orders_total_check)sql"}},
    .check = check_drop_unique,
};

}  // namespace syzygy::migration
