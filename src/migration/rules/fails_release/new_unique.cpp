#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_new_unique(const Action& action, const Subject& subject, Report& report) {
  const bool index = action.is<op::CreateIndex>() && constraint_kind(action) == ConstraintKind::kUnique;
  const bool constraint = adds(action, ConstraintKind::kUnique) || adds(action, ConstraintKind::kPrimaryKey) ||
                          adds(action, ConstraintKind::kExclude);
  if (!index && (!constraint || !action.get<op::AddConstraint>().using_index.empty())) return;
  const auto& key = action.get<op::Constraint>();
  const ObjectName& table = index ? action.on : action.object;
  for (const std::string& column : key.columns) {
    if (subject.done.find<op::AddColumn>(table, column) != nullptr) return;  // old code does not know the column
  }
  report.add("makes " + sql_names(key.columns) + " of " + describe(table) + " unique, which old code may violate");
}

}  // namespace

const Rule kNewUnique{
    .id = "new-unique",
    .aliases = {"ADD_UNIQUE"},
    .title = "A new unique constraint that old code may violate",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kError,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Is it certain that old code writes no duplicates of the new key to {object}?",
               .instead = kCleanAndMoveLater,
               .needs_own_answer = true,
               .if_no = "if old code may write duplicates",
               .if_yes = "if old code never writes duplicates, enforce the key while old code still runs"},
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .triggers = "ADD UNIQUE, PRIMARY KEY or EXCLUDE, or CREATE UNIQUE INDEX, on a table in use, before the deployment.",
    .why = "Old code may write duplicates, which now fail. If duplicates already exist, the statement itself fails.",
    .safe = R"sql(-- post_deploy, outside a transaction
CREATE UNIQUE INDEX CONCURRENTLY orders_note_key ON orders (note);
-- then, in a short, separate migration
ALTER TABLE orders ADD CONSTRAINT orders_note_key UNIQUE USING INDEX orders_note_key;)sql",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD CONSTRAINT orders_note_key UNIQUE (note))sql",
               .breaks = "UPDATE orders SET note = 'same'"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE UNIQUE INDEX orders_note_key ON orders (note))sql",
               .breaks = "UPDATE orders SET note = 'same'"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD CONSTRAINT one_note EXCLUDE USING btree (note WITH =))sql",
               .breaks = "UPDATE orders SET note = 'same'"}},
    .silent = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_note_key UNIQUE (note)"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
CREATE INDEX orders_total ON orders (total))sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD COLUMN tag text;
CREATE UNIQUE INDEX orders_tag_key ON orders (tag))sql"}},
    .check = check_new_unique,
};

}  // namespace syzygy::migration
