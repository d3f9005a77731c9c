#include "migration/rules/rules.h"

namespace syzygy::migration {

const Rule kUnusedIgnore{
    .id = "unused-ignore",
    .title = "An ignore that is not needed",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kNote,
    .consequence = Consequence::kAdvice,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "-- syzygy:ignore for a rule that has no finding there. It is not reported with --database, because the "
        "catalog can suppress findings.",
    .why = "It would hide a future finding at this location before anyone has reviewed it.",
    .safe = "Remove the line, or move it to the statement it is for.",
    .fires = {{.sql = R"sql(-- syzygy:ignore create-index because the table is small
CREATE TABLE parcels (id bigint))sql"},
              {.sql = R"sql(CREATE TABLE parcels (id bigint);
-- syzygy:ignore create-index because the table is small)sql"}},
    .silent = {{.sql = R"sql(-- syzygy:ignore create-index because the table is small
CREATE INDEX orders_total ON orders (total))sql"},
               {.sql = R"sql(CREATE INDEX orders_total ON orders (total);
-- syzygy:ignore-file create-index because the table is small)sql"}},
};

}  // namespace syzygy::migration
