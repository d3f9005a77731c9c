#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

// `split` adds a helper column in one block with the triggers that maintain it.
void check_rows_written_back(const Action& action, const Subject& subject, Report& report) {
  const auto maintains_helper = [](const Action& other) {
    return other.is<op::CreateTrigger>() && is_split_helper(other.object.name);
  };
  if (!action.is<op::AddColumn>() || std::ranges::none_of(subject.analyses[subject.index].actions, maintains_helper))
    return;
  report.add("needs helper " + part_of(action) +
             ". If code reads a row with * and writes it back, that write can fail or be lost");
}

}  // namespace

const Rule kRowsWrittenBack{
    .id = "rows-written-back",
    .title = "A row that is read with * and written back includes a helper column",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kOff,
    .consequence = Consequence::kFailsRelease,
    .ruling =
        {.question =
             "Does the application name its columns wherever it reads a row of {object} and writes that row back?",
         .instead = "name the columns in those queries, and ship that one release earlier; then add the ignore comment",
         .setting = AnsweringSetting::kSeverity,
         .only_check_stops = true,
         .if_no = "if code passes a whole selected row to insert() or update()",
         .if_yes = "if no code writes back a row from SELECT * or RETURNING *, let the steps add the column"},
    .despite_stage = true,
    .triggers =
        "A step of split adds a helper column: for a rename, a type change, or a column that a trigger computes. "
        "syzygy check asks in Knex projects, because Knex selects * by default, and in any project that raises this "
        "rule in [lint.severity].",
    .why =
        "A call such as update({...row, title}) also writes the helper column, with the value that it had when the row "
        "was read. The triggers cannot always tell that from a change, so they reject the write or keep the wrong "
        "value. A row that is read before the last step and written after it names a column that no longer exists.",
    .safe =
        "One release earlier, name the columns in those queries, or write only the columns that change. If the "
        "application always does, turn this rule off in [lint.severity].",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
DO $syzygy$ BEGIN  -- a short form of what split writes
  ALTER TABLE orders ADD COLUMN remark text;
  CREATE FUNCTION copy_note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.remark := NEW.note; RETURN NEW; END';
  CREATE TRIGGER "~syzygy_copy" BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION copy_note();
END $syzygy$)sql",
               .seen = "UPDATE orders SET remark = remark WHERE id = 1"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN remark text"}},
    .check = check_rows_written_back,
};

}  // namespace syzygy::migration
