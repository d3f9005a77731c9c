#include <algorithm>

#include "migration/rules/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

// Whether split drops a column in order to give its name to the one that has the same values.
bool is_swapped(const Action& drop, const Subject& subject) {
  const auto takes_name = [&](const Action& action) {
    return action.is<op::Rename>() && new_name_of(action) == drop.part && same_object(action.object, drop.object);
  };
  return is_split_block(subject.statement().text) &&
         std::ranges::any_of(subject.analyses[subject.index].actions, takes_name);
}

void check_dropped_data(const Action& action, const Subject& subject, Report& report) {
  const bool column = action.is<op::DropColumn>() && !is_swapped(action, subject);
  if (!column && !drops(action, ObjectKind::kTable)) return;
  report.add("drops " + part_of(action) + " and all its data");
}

}  // namespace

const Rule kDroppedData{
    .id = "dropped-data",
    .title = "The data of a table or column is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kNote,
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers = "DROP TABLE or DROP COLUMN after the deployment. Before it, drop-table and drop-column apply instead.",
    .why = "A down migration restores the table or column, but not its data.",
    .safe = R"sql(-- keep a copy if the data may be needed again
CREATE TABLE orders_note_kept AS SELECT id, note FROM orders WHERE note IS NOT NULL;
ALTER TABLE orders DROP COLUMN note;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN note",
               .seen = "SELECT count(*) = 0 FROM pg_stats WHERE tablename = 'orders' AND attname = 'note'"},
              {.sql = "DROP TABLE orders", .seen = "SELECT to_regclass('orders') IS NULL"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN note DROP DEFAULT"}, {.sql = "DROP VIEW customer_names"}},
    .check = check_dropped_data,
};

}  // namespace syzygy::migration
