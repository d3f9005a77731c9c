// One form of a question about a drop; drops/forms.cpp recognises it.
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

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
    .ruling = {.question = "May old code read outdated values from {object}, and lose some of its writes there?",
               .if_no = kToKeepWrites,
               .if_yes = "if old code never uses a row that new code has changed, or its writes may be lost, copy only "
                         "to the new column"},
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
};

}  // namespace syzygy::migration
