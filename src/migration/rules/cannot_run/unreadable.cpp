#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
const Rule kUnreadable{
    .id = "unreadable",
    .title = "A file that cannot be read as a migration",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "A file name without a number, a duplicate number, or an invalid marker; an unterminated string, comment, "
        "parenthesis or body; a psql or sqlite3 shell command; COPY FROM STDIN in another form than "
        "pg_dump's; a backfill that cannot run in batches. A migration in another language is "
        "only a note, and is not checked.",
    .why = "The file cannot be analysed, and `syzygy migrate` refuses to run it.",
    .safe = "Fix the problem that the message describes.",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN a text DEFAULT 'x;
SELECT 1)sql"},
              {.sql = "\\connect shop"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN a text DEFAULT 'x;'"}},
};

}  // namespace syzygy::migration
