#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kKeepACopy = "If the data may be needed again, keep a copy with the setting keep_dropped.";

// The rename by which split gives the dropped column's name to another one; nullptr if there is none.
const Action* successor_of(const Action& drop, const Subject& subject) {
  if (!is_split_block(subject.statement().text)) return nullptr;
  const Actions& actions = subject.analyses[subject.index].actions;
  const auto found = std::ranges::find_if(actions, [&](const Action& action) {
    return action.is<op::RenameColumn>() && new_name_of(action) == drop.part && same_object(action.object, drop.object);
  });
  return found == actions.end() ? nullptr : &*found;
}

void check_dropped_data(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropColumn>() && !drops(action, ObjectKind::kTable)) return;
  const Action* successor = successor_of(action, subject);
  if (successor == nullptr)
    return report.add("drops " + part_of(action) + " and all its data", std::string(kKeepACopy));
  // The copy of a renamed column has the same values. If a converted one has too, split writes an ignore comment.
  if (is_split_helper(successor->part))
    report.add("drops the original values of " + part_of(action) + ", which its conversion may not have kept",
               std::string(kKeepACopy));
}

}  // namespace

const Rule kDroppedData{
    .id = "dropped-data",
    .title = "The data of a table or column is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kNote,
    .consequence = Consequence::kAdvice,
    .ruling = {.question = "May the dropped values of {object} be lost?",
               .if_no = kToKeepValues,
               .if_yes = kIfValuesMayBeLost},
    .about_meaning = true,
    .when = When::kAfterDeployment,
    .sqlite = true,
    .triggers =
        "DROP TABLE or DROP COLUMN after the deployment; before it, drop-table and drop-column apply instead. For "
        "lint, that is a note. check and split ask about it unless the drop is removed, carried or declared. Removed: "
        "nothing that the release runs reads it to write elsewhere, no new trigger writes into it, no earlier release "
        "has copied it once before its deployment or with triggers that have ended, and the release adds no table or "
        "column within two foreign keys (for a table: no table at all). Carried: every row is copied, and triggers "
        "copy both ways until the drop. Declared: ignore dropped-data if the values may go, or ignore "
        "copy-loses-writes if they are copied and nothing writes either place during the rollout. A table whose name "
        "passes to another table or to a view counts as dropped. A DELETE or UPDATE counts as a drop if the release "
        "has copied the values. It also counts if it clears the source of an earlier release's copy, and that copy may "
        "be outdated, unless it only corrects particular values. If a trigger would clear that copy too, it counts "
        "whatever its WHERE says.",
    .why = "A down migration restores the table or column, but not its data.",
    .safe = R"sql(-- ORMs write a rename as a drop and an addition, which discards every value. A copy before the
-- deployment misses old code's later writes, and one after it overwrites those of new code.
-- To rename it, write this instead, and run syzygy split:
--   ALTER TABLE orders RENAME COLUMN note TO remark;
-- To move it within its table, write this, and run: syzygy split FILE --reverse "note = remark"
--   ALTER TABLE orders ADD COLUMN remark text;
--   UPDATE orders SET remark = trim(note);
--   ALTER TABLE orders DROP COLUMN note;
-- To move it to another table, see: syzygy explain copy-loses-writes
-- To keep a backup, copy it into a new table above the drop, in one post_deploy migration. If a
-- trigger or a view can write it, begin with: LOCK TABLE orders IN ACCESS EXCLUSIVE MODE;
-- To discard it, say so. If the statement drops several objects, name each in the reason:
-- syzygy:ignore dropped-data because nothing has used the note since May
ALTER TABLE orders DROP COLUMN note;)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN note",
               .seen = "SELECT count(*) = 0 FROM pg_stats WHERE tablename = 'orders' AND attname = 'note'"},
              {.sql = "DROP TABLE orders", .seen = "SELECT to_regclass('orders') IS NULL"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN note DROP DEFAULT"}, {.sql = "DROP VIEW customer_names"}},
    .check = check_dropped_data,
};

}  // namespace syzygy::migration
