// It is about a whole file, so the linter reports it, from tool_steps/reads.h.
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/advice.h"

namespace syzygy::migration {

const Rule kMissedWrites{
    .id = "missed-writes",
    .title = "A program reads a table once, while old code still writes it",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kNote,
    .consequence = Consequence::kLosesData,
    .ruling = {.question =
                   "May the program miss old code's later inserts, updates and deletes, in every table that it uses?",
               .instead = kReplaceProgramWithSql,
               .only_check_stops = true,
               .if_no = kToKeepWrites,
               .if_yes = "if missed writes are harmless or repaired, run the program once"},
    .when = When::kBeforeDeployment,
    .triggers =
        "A pre-deploy tool step reads a table in use. A stage marker does not answer the question. check asks again "
        "when any later migration drops a table or column that the step's code names.",
    .why =
        "Old code keeps writing until the deployment has ended, and nothing passes those writes to what the program "
        "has filled. The captured SQL has only the outer query of a loop, so the program may use other tables too. "
        "Running it again is no repair: that overwrites what new code has written, and restores what it has deleted.",
    .safe =
        "Write the change as an UPDATE or INSERT ... SELECT in the migration that adds the column or table, and run "
        "syzygy split. If it needs a program, deploy code that writes both places, run the program as a post_deploy "
        "step that locks each batch, and read the new place in the next release. If old code only inserts, end the "
        "release with a backfill of the values that are still NULL, and ignore this rule.",
    .fires = {{.sql = R"sql(-- syzygy:stage pre_deploy
-- syzygy:record schema_migrations version='2'
-- syzygy:tool because it reads table orders
/* read */ SELECT id, note FROM orders)sql",
               .before = "ALTER TABLE orders ADD COLUMN remark text",
               .seen = "WITH w AS (UPDATE orders SET note = 'other' WHERE id = 1 RETURNING remark) "
                       "SELECT 1 / count(*) FROM w WHERE remark IS NULL"}},
    .silent = {{.sql = R"sql(-- syzygy:stage post_deploy
-- syzygy:record schema_migrations version='2'
-- syzygy:tool because it reads table orders
/* read */ SELECT id, note FROM orders)sql"},
               {.sql = R"sql(-- syzygy:stage pre_deploy
-- syzygy:record schema_migrations version='2'
-- syzygy:tool because it reads table parcels
CREATE TABLE parcels (id bigint);
/* read */ SELECT id FROM parcels)sql"}},
};

}  // namespace syzygy::migration
