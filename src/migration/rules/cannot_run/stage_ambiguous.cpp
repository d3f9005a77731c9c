#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
const Rule kStageAmbiguous{
    .id = "stage-ambiguous",
    .title = "A migration whose stage cannot be inferred",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "The statements belong to both stages, or their stage cannot be inferred (a backfill, TRUNCATE, dynamic SQL, "
        "or a view or function that is dropped and recreated incompatibly). [stages] data and [stages.function] in "
        "syzygy.toml decide for data changes and for calls.",
    .why =
        "`syzygy migrate --pre-deploy` refuses to run it: before the deployment it could break old code, and after it "
        "new code.",
    .safe = R"sql(-- two migrations (syzygy split --organize), or set the stage explicitly;
-- after the deployment, a data change also changes what new code has written
-- syzygy:stage post_deploy)sql",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
ALTER TABLE orders DROP COLUMN note)sql"},
              {.sql = "UPDATE orders SET note = 'x' WHERE id = 1"},
              {.sql = R"sql(DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, 1 AS level FROM customers)sql"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN channel text;
CREATE TABLE parcels (id bigint))sql"},
               {.sql = R"sql(-- syzygy:stage post_deploy
UPDATE orders SET note = 'x' WHERE id = 1)sql"},
               {.sql = R"sql(DROP VIEW customer_names;
CREATE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers)sql"},
               {.sql = R"sql(DELETE FROM orders WHERE customer_id IS NULL;
ALTER TABLE orders ALTER COLUMN customer_id SET NOT NULL)sql"},
               {.sql = "CREATE OR REPLACE VIEW customer_names AS SELECT id, name, 1 AS level FROM customers"}},
};

}  // namespace syzygy::migration
