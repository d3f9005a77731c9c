#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/source/markers.h"

namespace syzygy::migration {
namespace {

void check_rows_hidden_by_policy(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::ChangeRows>()) return;
  const KnownTable* table = subject.schema.find_table(action.object);
  if (table == nullptr || !table->row_security || !table->forces_row_security || subject.row_security_off) return;
  if (allows_filtered_rows(subject.script)) return;
  report.add((action.is<op::Update>() ? "updates " : "deletes from ") + describe(action.object) +
             ", which has forced row-level security: syzygy migrate stops if its policies hide rows, and other tools "
             "skip them");
}

}  // namespace

const Rule kRowsHiddenByPolicy{
    .id = "rows-hidden-by-policy",
    .title = "Row-level security hides rows from an UPDATE or DELETE",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers =
        "UPDATE, DELETE or MERGE on a table with FORCE ROW LEVEL SECURITY, unless the file has -- "
        "syzygy:allow-filtered-rows, or first sets row_security to off.",
    .why =
        "Forced policies also apply to the table's owner, unless it is a superuser or has BYPASSRLS. syzygy migrate "
        "then stops at the statement. Other tools skip the rows that the policies hide, and record the migration as "
        "applied.",
    .safe = R"sql(-- an error in every tool; use a role with BYPASSRLS to change all rows
SET row_security = off;
UPDATE orders SET note = 'x' WHERE id < 10000;)sql",
    .fires =
        {{.sql = "SET ROLE clerk; UPDATE orders SET note = 'changed' WHERE id < 10; RESET ROLE",
          .before = R"sql(ALTER TABLE orders OWNER TO clerk;
ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY)sql",
          .seen = "SELECT relforcerowsecurity AND NOT EXISTS (SELECT FROM orders WHERE note = 'changed') FROM pg_class "
                  "WHERE oid = 'orders'::regclass"},
         {.sql = "DELETE FROM orders WHERE id < 10",
          .before = "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"},
         {.sql = "SET row_security = off; RESET row_security; DELETE FROM orders WHERE id < 10",
          .before = "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"}},
    .silent = {{.sql = "DELETE FROM orders WHERE id < 10", .before = "ALTER TABLE orders ENABLE ROW LEVEL SECURITY"},
               {.sql = "DELETE FROM orders WHERE id < 10", .before = "ALTER TABLE orders FORCE ROW LEVEL SECURITY"},
               {.sql = "-- syzygy:allow-filtered-rows\nDELETE FROM orders WHERE id < 10",
                .before = "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"},
               {.sql = "SET row_security = off; DELETE FROM orders WHERE id < 10",
                .before = "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"},
               {.sql = "ALTER TABLE orders NO FORCE ROW LEVEL SECURITY; DELETE FROM orders WHERE id < 10",
                .before = "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"}},
    .check = check_rows_hidden_by_policy,
};

}  // namespace syzygy::migration
