#include "migration/rules/common/messages.h"
#include "migration/rules/common/type_family.h"
#include "migration/rules/rules.h"
#include "migration/schema/names.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// Whether the narrower type only rejects values. A smaller scale or precision rounds them, and an explicit cast
// truncates.
bool keeps_values(const Subject& subject, std::string_view narrow, std::string_view wide) {
  const auto modifier = [](std::string_view type, char after) {
    const std::size_t begin = type.find(after);
    return begin == std::string_view::npos ? std::string_view() : type.substr(begin);
  };
  const std::string name = type_named(narrow).name;
  if (name == "numeric")
    return modifier(narrow, '(').empty() == modifier(wide, '(').empty() && modifier(narrow, ',') == modifier(wide, ',');
  if (name.starts_with("time") || name.starts_with("interval")) return narrow == wide;
  if (modifier(narrow, '(').empty()) return true;
  return find_keyword(subject.dialect, subject.statement().text, "USING") == std::string_view::npos;
}

void check_late_type_change(const Action& action, const Subject& subject, Report& report) {
  const auto* const changed = action.as<op::AlterColumnType>();
  if (changed == nullptr || action.object.kind != ObjectKind::kTable) return;
  if (subject.schema.use_of_column(action.object, action.part) == Use::kNew) return;
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  if (column != nullptr && !changed->converts && is_wider_in_family(subject.schema, changed->type, column->type) &&
      keeps_values(subject, subject.schema.stored_as(changed->type), subject.schema.stored_as(column->type))) {
    return;
  }
  report.add("changes the type of " + part_of(action) + (column != nullptr ? " from " + column->type : "") + " to " +
             changed->type + " after the deployment: until then, new code reads and writes the old type" +
             (changed->converts ? ", and USING converts what it has written" : ""));
}

}  // namespace

const Rule kLateTypeChange{
    .id = "late-type-change",
    .title = "New code runs before its column has the new type",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does new code work with the old type of {column}?",
               .instead = kUseNewColumn,
               .changes_model = true,
               .if_no = "if new code needs the new type or its values",
               .if_yes =
                   "if new code writes the column as old code does, keep the old type until after the deployment"},
    .when = When::kAfterDeployment,
    .triggers =
        "ALTER COLUMN ... TYPE after the deployment, unless it only narrows the type within its family, without "
        "rounding "
        "and without a USING that computes or truncates values.",
    .why =
        "Until the migration runs, the old type rejects or rounds the values of new code and lacks the operators of "
        "the new type. USING then converts those values as if old code had written them.",
    .safe = R"sql(-- pre_deploy: a new column under a new name suits both releases
ALTER TABLE orders ADD COLUMN rate numeric(8,6);
-- post_deploy
ALTER TABLE orders DROP COLUMN weight;)sql",
    .fires =
        {{.sql = "ALTER TABLE orders ALTER COLUMN weight TYPE numeric(8,6)",
          .seen =
              "WITH w AS (UPDATE orders SET weight = 0.004 WHERE id = 1 RETURNING weight) SELECT 1 / weight FROM w"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN state TYPE varchar(10)"},
               {.sql = "ALTER TABLE orders ALTER COLUMN number TYPE integer"},
               {.sql = "ALTER TABLE orders ALTER COLUMN weight TYPE numeric(14,6)"}},
    .check = check_late_type_change,
};

}  // namespace syzygy::migration
