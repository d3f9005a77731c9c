#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// Another column is renamed to this name soon after, as at the end of a two-step type change, so new code never lacks
// it.
bool another_takes_its_name(const Action& dropped, const Subject& subject) {
  constexpr std::size_t kNear = 8;  // statements
  const auto near = subject.analyses.subspan(subject.index, std::min(kNear, subject.analyses.size() - subject.index));
  return std::ranges::any_of(near, [&](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [&](const Action& one) {
      return one.is<op::RenameColumn>() && new_name_of(one) == dropped.part && same_object(one.object, dropped.object);
    });
  });
}

// Whether new code may omit the column before this migration runs; nullopt if that is not known.
std::optional<bool> was_omittable(const Action& dropped, const Subject& subject) {
  const auto& replayed = dropped.get<op::DropColumn>();
  const KnownColumn* column = subject.schema.column(dropped.object, dropped.part);
  if (subject.done.find<op::DropDefault>(dropped.object, dropped.part) != nullptr) return true;
  if (column == nullptr && (replayed.omittable || replayed.not_null)) return replayed.omittable;
  if (column != nullptr && subject.schema.is_this_migration(column->nullable_since)) return column->has_default;
  return subject.schema.is_omittable(dropped.object, dropped.part);
}

void check_drop_not_null_column(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropColumn>()) return;
  const std::optional<bool> omittable = was_omittable(action, subject);
  if (omittable.value_or(!subject.assume_required)) return;
  if (another_takes_its_name(action, subject)) return;
  report.add({.message = "drops " + part_of(action) +
                         (omittable ? ", which is" : ", which no migration defines and so may be") +
                         " NOT NULL without a default: new code's inserts fail until this migration has run",
              .safe = "pre_deploy:  ALTER TABLE " + sql_name(action.object) + " ALTER COLUMN " + sql_name(action.part) +
                      " DROP NOT NULL;\npost_deploy: ALTER TABLE " + sql_name(action.object) + " DROP COLUMN " +
                      sql_name(action.part) + ";",
              .assumed = !omittable,
              .holds_after = [table = action.object](const Schema& after) { return !after.was_dropped(table); }});
}

}  // namespace

const Rule kDropNotNullColumn{
    .id = "drop-not-null-column",
    .title = "A NOT NULL column is dropped without first making it nullable",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.split_flags = "",
               .if_no = "if the column may be NOT NULL without a default",
               .if_yes = "if no running code is affected, because inserts may omit the column or new code inserts "
                         "nothing, drop the column in one step"},
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers = "DROP COLUMN after the deployment of a column that is NOT NULL and has no default.",
    .why = "New code omits the column, so its INSERT statements fail between the deployment and this migration.",
    .safe = R"sql(-- pre_deploy, in a separate migration
ALTER TABLE orders ALTER COLUMN number DROP NOT NULL;
-- post_deploy
ALTER TABLE orders DROP COLUMN number;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN number", .seen = "INSERT INTO orders (id) VALUES (1001)"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN note"},
               {.sql = "ALTER TABLE orders DROP COLUMN number",
                .before = "ALTER TABLE orders ALTER COLUMN number DROP NOT NULL"},
               {.sql = "ALTER TABLE orders DROP COLUMN state"}},
    .check = check_drop_not_null_column,
};

}  // namespace syzygy::migration
