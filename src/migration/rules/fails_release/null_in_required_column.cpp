#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration {
namespace {

void check_null_in_required_column(const Action& action, const Subject& subject, Report& report) {
  const KnownColumn* column = action.is<op::SetNotNull>() ? subject.schema.column(action.object, action.part) : nullptr;
  if (column == nullptr || column->not_null || subject.is_of_release(column->since)) return;
  if (subject.is_of_release(column->nullable_since)) return;  // old code requires it too
  const OrmFacts facts = facts_of(subject.orm);
  const bool fails = facts.rejects_null_in(column->type);
  if (facts.rejects_null == RejectsNull::kInPrimitives && !fails && !subject.rejects_null) return;
  // Without the type, GCC 12 also reads these two fields as the arguments of a std::string.
  report.add(Report::Entry{.message = "requires " + part_of(action) +
                                      " only after the deployment, so new code can still read NULL there" +
                                      (fails ? ", which fails in " + std::string(facts.name) : ""),
                           .deferred_by_split = true});
}

}  // namespace

const Rule kNullInRequiredColumn{
    .id = "null-in-required-column",
    .title = "New code can read NULL from a column that its model requires",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kOff,
    .consequence = Consequence::kFailsRelease,
    .ruling =
        {.question =
             "Will every row have a value in {column} when new code starts, including the rows that old code writes?",
         .instead = "first ship a release that always writes a value and fills the existing rows, and keep the field "
                    "optional until then",
         .setting = AnsweringSetting::kSeverity,
         .only_check_stops = true,
         .changes_model = true,
         .if_no = "if a row can still have NULL",
         .if_yes =
             "if no row can have NULL, or the new model accepts NULL, enforce NOT NULL only after the deployment"},
    .about_meaning = true,
    .when = When::kAfterDeployment,
    .despite_stage = true,
    .triggers =
        "SET NOT NULL on an existing column after the deployment. syzygy check asks in Prisma, Hibernate, Go and Rust "
        "projects, and in any project that raises this rule in [lint.severity]. In those projects, syzygy split also "
        "asks for a default when a required column is dropped.",
    .why =
        "Old code can write NULL until it is gone. Prisma fails a query that returns NULL for a required field, and "
        "Hibernate does so for a field of a primitive type. Go and Rust fail unless the field has an optional type.",
    .safe = "Write a value in every row in one release, and require the column in the next.",
    .fires = {{.sql = R"sql(-- syzygy:stage post_deploy
UPDATE orders SET note = '' WHERE note IS NULL;
ALTER TABLE orders ALTER COLUMN note SET NOT NULL)sql",
               .seen = "SELECT attnotnull FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attname = 'note'"}},
    .silent = {{.sql = "-- syzygy:stage post_deploy\nALTER TABLE orders ALTER COLUMN id SET NOT NULL"}},
    .check = check_null_in_required_column,
};

}  // namespace syzygy::migration
