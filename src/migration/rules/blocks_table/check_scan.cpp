#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_check_scan(const Action& action, const Subject& subject, Report& report) {
  if (action.object.kind != ObjectKind::kTable || !subject.effects.has_pass(FullPass::Cause::kCheck)) return;
  if (action.is<op::AddColumn>()) {
    for (const Action& part : parts_of(action)) {
      if (constraint_kind(part) != ConstraintKind::kCheck) continue;
      report.add("adds " + part_of(action) + " with a CHECK, and checks every row while blocking reads and writes",
                 "add the column without its CHECK, then\nALTER TABLE " + sql_name(action.object) + " ADD CONSTRAINT " +
                     sql_name(servers_name(part)) +
                     " CHECK (...) NOT VALID;\n-- in a separate transaction\nALTER TABLE " + sql_name(action.object) +
                     " VALIDATE CONSTRAINT " + sql_name(servers_name(part)) + ";");
      return;
    }
  }
  const std::span<const std::string> columns = columns_of(action);
  const std::string column = columns.size() == 1 ? columns.front() + "_" : "";
  const std::string name = action.part.empty() ? action.object.name + "_" + column + "check" : action.part;
  report.add("adds a CHECK" + (action.part.empty() ? "" : " " + action.part) + " to " + describe(action.object) +
                 " and checks every row while blocking reads and writes",
             in_body(subject) ? std::string() : not_valid_text(action, subject, name));
}

}  // namespace

const Rule kCheckScan{
    .id = "check-scan",
    .aliases = {"constraint-missing-not-valid"},
    .title = "Adding a CHECK scans the table and blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "ADD CHECK without NOT VALID, or ADD COLUMN with a CHECK, on a table in use.",
    .why = "PostgreSQL scans the whole table under an ACCESS EXCLUSIVE lock, which blocks even SELECT.",
    .safe = R"sql(ALTER TABLE orders ADD CONSTRAINT orders_note_short CHECK (length(note) < 50) NOT VALID;
-- in a separate transaction
ALTER TABLE orders VALIDATE CONSTRAINT orders_note_short;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true},
    .fires = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_note_short CHECK (length(note) < 50)"},
              {.sql = "ALTER TABLE orders ADD CHECK (id IS NOT NULL)"},
              {.sql = "ALTER TABLE orders ADD COLUMN size int CHECK (size > 0)"}},
    .silent = {{.sql = "ALTER TABLE orders ADD CONSTRAINT orders_note_short CHECK (length(note) < 50) NOT VALID"},
               {.sql = "CREATE TABLE parcels (id bigint); ALTER TABLE parcels ADD CHECK (id > 0)"}},
    .check = check_check_scan,
};

}  // namespace syzygy::migration
