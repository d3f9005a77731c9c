// One form of a question about a drop; drops/forms.cpp recognises it.
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kCopyOfNames = R"sql(CREATE TABLE contacts (id bigint, name text);
INSERT INTO contacts SELECT id, name FROM customers)sql";

}  // namespace

const Rule kCopyLosesWrites{
    .id = "copy-loses-writes",
    .title = "Values are copied to another table once, and their source is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May old code's later writes to {object} be lost?",
               .if_no = kToKeepWrites,
               .if_yes = kIfWritesMayBeLost},
    .also_ignored_as = {&kStaleCopy, &kStaleFill},
    .tables = Tables::kAny,
    .when = When::kBeforeDeployment,
    .triggers =
        "Before the deployment, a statement copies values from a table in use into another one, no trigger passes on "
        "later writes, and the same release drops that table or a column that the statement reads.",
    .why =
        "What old code writes after the copy reaches only the source, and is dropped with it. A second copy does not "
        "help, because it cannot tell which release wrote a value last.",
    .safe = R"sql(-- For a new table with a unique foreign key, write the copy and the drop in one migration,
-- and run syzygy split, whose triggers copy in both directions until the drop.
-- Any other move, as into a JSON key or a link table, takes three releases:
--   1. The code writes both places, and reads the old one. A post_deploy migration copies the rows,
--      which also changes what new code has written, including its NULLs.
--   2. The code writes both places, and reads the new one.
--   3. The code uses only the new place, and a migration drops the old column.
-- "Move a value over several releases" in docs/recipes.md has the statements.)sql",
    .fires = {{.sql = kCopyOfNames,
               .then = "ALTER TABLE customers DROP COLUMN name CASCADE",
               .seen = "WITH w AS (UPDATE customers SET name = 'other' WHERE id = 1 RETURNING name) "
                       "SELECT 1 / count(*) FROM w WHERE name NOT IN (SELECT name FROM contacts WHERE id = 1)"}},
    .silent = {{.sql = kCopyOfNames, .then = "ALTER TABLE orders DROP COLUMN note"}},
};

}  // namespace syzygy::migration
