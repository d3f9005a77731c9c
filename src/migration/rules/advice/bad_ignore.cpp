#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
const Rule kBadIgnore{
    .id = "bad-ignore",
    .title = "An ignore without a reason or a rule",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers = "-- syzygy:ignore with an unknown rule, or without a reason.",
    .why =
        "The comment looks like a suppression but has no effect. The reason tells later readers why the finding is "
        "acceptable.",
    .safe = "-- syzygy:ignore drop-column because nobody reads it since 3.2",
    .fires = {{.sql = R"sql(-- syzygy:ignore drop-colum because nobody reads it
ALTER TABLE orders DROP COLUMN note)sql"},
              {.sql = R"sql(-- syzygy:ignore create-index
CREATE INDEX orders_total ON orders (total))sql"}},
    .silent = {{.sql = R"sql(-- syzygy:ignore DROP_COLUMN because nobody reads it
ALTER TABLE orders DROP COLUMN note)sql"}},
};

}  // namespace syzygy::migration
