// One form of a question about a drop; drops/forms.cpp recognises it.
#include "migration/rules/rules.h"

namespace syzygy::migration {

const Rule kReplacedColumn{
    .id = "replaced-column",
    .title = "A column is dropped, and an empty one takes its place",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May the dropped values of {object} be lost?",
               .if_no = kToKeepValues,
               .if_yes = kIfValuesMayBeLost},
    .about_meaning = true,
    .also_ignored_as = {&kDroppedData},
    .sqlite = true,
    .triggers =
        "One migration drops a column and adds one with the same name or type to the same table. The new column is "
        "neither generated nor filled from the dropped one. On SQLite, also a rebuild that keeps a column without "
        "copying it.",
    .why =
        "Prisma writes a renamed field this way, and TypeORM a changed type. In either stage, and with any default, "
        "the values are lost.",
    .safe = R"sql(ALTER TABLE orders RENAME COLUMN note TO remark;
ALTER TABLE orders ALTER COLUMN state TYPE varchar(70);)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN note, ADD COLUMN remark text",
               .seen = "SELECT count(*) = 0 FROM orders WHERE orders::text LIKE '%note%'"},
              {.sql = R"sql(ALTER TABLE orders DROP COLUMN state;
ALTER TABLE orders ADD COLUMN state varchar(70))sql",
               .seen = "SELECT count(state) = 0 FROM orders"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN note, ADD COLUMN sent_at timestamptz"},
               {.sql = R"sql(ALTER TABLE orders ADD COLUMN remark text;
UPDATE orders SET remark = note;
ALTER TABLE orders DROP COLUMN note)sql"}},
};

}  // namespace syzygy::migration
