#include <algorithm>

#include "migration/rules/later_drops.h"
#include "migration/rules/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/keywords.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

// Split installs the trigger of a computed column in one block with the column that holds each row's state.
constexpr std::string_view kStateSuffix = "_syzygy_state";

void check_one_way_copy(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::AddColumn>() || !action.part.ends_with(kStateSuffix)) return;
  if (!is_split_block(subject.statement().text)) return;
  const std::string computed = action.part.substr(0, action.part.size() - kStateSuffix.size());
  const auto is_copied_back = [table = action.object.name, recorded = subject.script.reverses,
                               block = subject.statement().text](const std::string& column) {
    if (recorded.empty()) return assigns_in_trigger(block, column);
    return std::ranges::any_of(recorded,
                               [&](const Reverse& one) { return one.table == table && one.column == column; });
  };
  const auto completion = [table = action.object, helper = action.part, computed, is_copied_back,
                           code = string_values(subject.dialect, subject.statement().text)](const LaterDrops& later) {
    const std::string input = later.column(table, [&](const std::string& column) {
      return column != helper && column != computed && !is_copied_back(column) &&
             std::ranges::any_of(code, [&](const std::string& body) { return uses_row_field(body, column); });
    });
    if (input.empty()) return std::string();
    return " from " + input + ", which the release drops, and copies nothing back: once new code has changed a row, " +
           "old code reads the outdated " + input + ", and a write of old code that sets that value again is lost";
  };
  report.add({.message = "computes column " + computed + " of " + describe(action.object),
              .assumed = true,  // old code may never write such a value
              .completion = completion});
}

constexpr std::string_view kComputedRemark = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE orders ADD COLUMN remark text;
DO $syzygy$ BEGIN  -- a short form of what split writes
  ALTER TABLE orders ADD COLUMN remark_syzygy_state "char";
  CREATE FUNCTION compute() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN IF NEW.note <> OLD.note THEN NEW.remark := NEW.note; END IF; RETURN NEW; END';
  CREATE TRIGGER compute BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION compute();
END $syzygy$)sql";

}  // namespace

const Rule kOneWayCopy{
    .id = "one-way-copy",
    .title = "A trigger copies to a new column, but not back to the one that is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = kMayLoseWrites,
               .instead =
                   "copy back with syzygy split --reverse \"OLD_COLUMN = EXPRESSION\", or let new code write both "
                   "columns, and drop the old one in a later release"},
    .triggers =
        "The trigger that syzygy split writes for a computed column, if the same release drops an input that it does "
        "not copy back to.",
    .why =
        "New code sets the new column to 'paid', and the old one stays 'new'. If old code then sets the old column to "
        "'new', the trigger sees no change, and the write is lost. Columns with few values meet this often.",
    .safe =
        "Give the way back, as in syzygy split --reverse \"price = total / 100.0\". Or let new code write both "
        "columns, "
        "and drop the old one in a later release.",
    .fires = {{.sql = kComputedRemark,
               .then = "ALTER TABLE orders DROP COLUMN note",
               .seen = "WITH w AS (UPDATE orders SET note = note WHERE id = 1 RETURNING note, remark) "
                       "SELECT 1 / count(*) FROM w WHERE remark IS DISTINCT FROM note"}},
    .silent = {{.sql = kComputedRemark, .then = "ALTER TABLE orders DROP COLUMN weight"}},
    .check = check_one_way_copy,
};

}  // namespace syzygy::migration
