#include "migration/rules/rules.h"

namespace syzygy::migration {

// Reported by the linter itself, for each statement.
const Rule kHiddenCharacter{
    .id = "hidden-character",
    .title = "An invisible or look-alike character",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .tables = Tables::kAny,
    .sqlite = true,
    .triggers =
        "A no-break or zero-width space, soft hyphen, byte order mark or direction mark in a name or between words; "
        "also typographic quotes, dashes and signs outside quoted names. Strings and comments may contain them.",
    .why =
        "These characters come from text copied out of documents. The server treats them as letters, so the name looks "
        "correct but no query finds it.",
    .safe = "ALTER TABLE orders ADD COLUMN channel text DEFAULT 'web';  -- typed, not pasted",
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN channel\u200b text",
               .seen = "SELECT EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attname <> "
                       "'channel' AND attname LIKE 'channel%')"},
              {.sql = "ALTER TABLE orders ADD COLUMN channel text DEFAULT \u2018web\u2019", .refused_as = "0A000"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN channel text DEFAULT '\u201cweb\u201d\u00a0\u2013'"},
               {.sql = "ALTER TABLE orders ADD COLUMN größe text  -- so\u00a0groß\u2026"}},
};

}  // namespace syzygy::migration
