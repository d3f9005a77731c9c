// One form of a question about a drop; drops/forms.cpp recognises it.
#include "migration/rules/rules.h"

namespace syzygy::migration {

const Rule kOverwrittenWrites{
    .id = "overwritten-writes",
    .title = "A late copy overwrites what new code has written",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May the values that new code has written be replaced by outdated ones from {object}?",
               .if_no = kToKeepWrites,
               .if_yes = "if new code does not write the new column yet, or those values may be lost, let the UPDATE "
                         "overwrite the column"},
    .when = When::kAfterDeployment,
    .triggers =
        "After the deployment, an UPDATE of a column that the release adds copies from what the release "
        "drops, whatever the target holds by then.",
    .why = "New code has written only the new column, so the UPDATE replaces its values with outdated ones.",
    .safe = "Add, fill and drop the columns in one migration without a stage marker, and run syzygy split.",
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN remark text",
               .then = "UPDATE orders SET remark = note; ALTER TABLE orders DROP COLUMN note",
               .seen = "WITH w AS (UPDATE orders SET remark = 'new' WHERE id = 1 RETURNING note, remark) "
                       "SELECT 1 / count(*) FROM w WHERE remark <> note"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN remark text",
                .then = "UPDATE orders SET remark = note WHERE remark IS NULL; ALTER TABLE orders DROP COLUMN note"}},
};

}  // namespace syzygy::migration
