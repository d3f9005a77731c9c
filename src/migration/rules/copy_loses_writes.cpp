#include "migration/rules/lost_writes.h"
#include "migration/rules/rules.h"
#include "migration/rules/table_move.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

std::optional<Fix> way_to_move(const Subject& subject) {
  if (subject.dialect != Dialect::kPostgres || origin_of(subject.dialect, subject.script.text) != FileOrigin::kAuthor)
    return std::nullopt;
  const auto move = table_move_at(subject.statements, subject.analyses, subject.index, subject.schema);
  if (!move) return std::nullopt;
  return *move ? split_fix("") : move->error();
}

void check_copy_loses_writes(const Action& copy, const Subject& subject, Report& report) {
  if (copy.object.kind != ObjectKind::kTable || !copy.is<op::Insert, op::Update, op::CreateTable>()) return;
  if (const auto* const query = copy.as<op::AsQuery>(); query != nullptr && query->no_data) return;
  if (subject.analyses[subject.index].is_block || subject.in_body) return;
  if (!reads_rows(copy) && !copy.is<op::Update>()) return;
  const bool is_new = creates_new(copy) || subject.is_new(copy.object) || assigns_new_column(copy, subject);
  for (const CopySource& source : other_sources_of(copy, subject)) {
    // Only a copy into a new table has no other stage to which split could move it.
    report.add({.message = "copies from " + describe(source.table()) + " into " + describe(copy.object) +
                           " before the deployment",
                .assumed = !is_new || source.may_be_forwarded(),
                .completion = [source](const LaterDrops& later) { return loss_of_old_writes(source, later); },
                .needs_stage = !is_new || copy.is<op::Update>() || copy.temporary,
                .instead = way_to_move(subject)});
  }
}

constexpr std::string_view kCopyOfNames = R"sql(CREATE TABLE contacts (id bigint, name text);
INSERT INTO contacts SELECT id, name FROM customers)sql";

}  // namespace

const Rule kCopyLosesWrites{
    .id = "copy-loses-writes",
    .title = "Values are copied to another table once, and their source is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = kMayLoseWrites, .instead = "let triggers copy in both directions until the drop"},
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
--   1. The code writes both places, and reads the old one. A post_deploy migration copies the rows.
--   2. The code writes both places, and reads the new one.
--   3. The code uses only the new place, and a migration drops the old column.
-- "Move a value over several releases" in docs/recipes.md has the statements.)sql",
    .fires = {{.sql = kCopyOfNames,
               .then = "ALTER TABLE customers DROP COLUMN name CASCADE",
               .seen = "WITH w AS (UPDATE customers SET name = 'other' WHERE id = 1 RETURNING name) "
                       "SELECT 1 / count(*) FROM w WHERE name NOT IN (SELECT name FROM contacts WHERE id = 1)"}},
    .silent = {{.sql = kCopyOfNames, .then = "ALTER TABLE orders DROP COLUMN note"}},
    .check = check_copy_loses_writes,
};

}  // namespace syzygy::migration
