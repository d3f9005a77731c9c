// One form of a question about a drop; drops/forms.cpp recognises it.
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kFillFromNote = R"sql(ALTER TABLE orders ADD COLUMN remark text;
UPDATE orders SET remark = note)sql";

}  // namespace

const Rule kFillLosesWrites{
    .id = "fill-loses-writes",
    .title = "A column is filled once, and its input is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May old code's later writes to {object} be lost?",
               .if_no = kToKeepWrites,
               .if_yes = kIfWritesMayBeLost},
    .also_ignored_as = {&kStaleFill},
    .when = When::kBeforeDeployment,
    .triggers =
        "Before the deployment, an UPDATE fills a column from another one of its table, no trigger keeps it current, "
        "and the same release drops the other column.",
    .why = "What old code writes after the UPDATE reaches only the old column, and is dropped with it.",
    .safe = "Run syzygy split, which keeps the column current with a trigger until old code has stopped.",
    .fires = {{.sql = kFillFromNote,
               .then = "ALTER TABLE orders DROP COLUMN note",
               .seen = "WITH w AS (UPDATE orders SET note = 'other' WHERE id = 1 RETURNING note, remark) "
                       "SELECT 1 / count(*) FROM w WHERE remark <> note"}},
    .silent = {{.sql = kFillFromNote, .then = "ALTER TABLE orders DROP COLUMN weight"}},
};

}  // namespace syzygy::migration
