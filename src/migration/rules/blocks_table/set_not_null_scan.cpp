#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// An unknown constraint that is validated shortly before and dropped shortly after is assumed to prove NOT NULL.
bool is_proved_by_another(const Action& action, const Subject& subject) {
  constexpr std::size_t kNear = 8;  // statements
  const std::span<const Analysis> all = subject.analyses;
  const std::size_t first = subject.index - std::min(subject.index, kNear);
  const auto is_dropped = [&](std::span<const Analysis> there, std::string_view constraint) {
    return std::ranges::any_of(there, [&](const Analysis& analysis) {
      return std::ranges::any_of(analysis.actions, [&](const Action& one) {
        return one.is<op::DropConstraint>() && one.part == constraint && same_object(one.object, action.object);
      });
    });
  };
  return std::ranges::any_of(all.subspan(first, subject.index - first), [&](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, [&](const Action& one) {
      return one.is<op::ValidateConstraint>() && same_object(one.object, action.object) &&
             subject.schema.constraint(one.object, one.part) == nullptr &&
             is_dropped(all.subspan(subject.index, std::min(kNear, all.size() - subject.index)), one.part);
    });
  });
}

void check_set_not_null_scan(const Action& action, const Subject& subject, Report& report) {
  if (action.object.kind != ObjectKind::kTable || !subject.effects.has_pass(FullPass::Cause::kNotNull)) return;
  if (action.is<op::AddColumn>()) {
    return report.add(
        "adds " + part_of(action) + ", virtual and NOT NULL, and reads the table while blocking reads and writes",
        "add the column without NOT NULL, then add NOT NULL as a constraint that is NOT VALID, and validate it in a "
        "separate transaction");
  }
  if (!action.is<op::SetNotNull>()) return;
  if (subject.server >= 12 && is_proved_by_another(action, subject)) return;
  const std::string table = "ALTER TABLE " + sql_name(action.object);
  const std::string name = sql_name(action.object.name + "_" + action.part + "_present");
  report.add("sets NOT NULL on " + part_of(action) + " and reads the table while blocking reads and writes",
             table + " ADD CONSTRAINT " + name + " CHECK (" + sql_name(action.part) +
                 " IS NOT NULL) NOT VALID;\n-- then, each in a separate transaction\n" + table +
                 " VALIDATE CONSTRAINT " + name + ";\n" + table + " ALTER COLUMN " + sql_name(action.part) +
                 " SET NOT NULL;\n" + table + " DROP CONSTRAINT " + name + ";");
}

}  // namespace

const Rule kSetNotNullScan{
    .id = "set-not-null-scan",
    .aliases = {"adding-not-nullable-field", "adding-not-null-field"},
    .title = "SET NOT NULL scans the table and blocks reads and writes",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kError,
    .consequence = Consequence::kBlocksTable,
    .tables = Tables::kFilled,
    .triggers = "SET NOT NULL on a column that no valid CHECK (column IS NOT NULL) covers.",
    .why =
        "PostgreSQL scans the whole table under an ACCESS EXCLUSIVE lock. With a valid CHECK, version 12 and later "
        "skip the scan.",
    .safe = R"sql(ALTER TABLE orders ADD CONSTRAINT present CHECK (note IS NOT NULL) NOT VALID;
-- in a separate transaction
ALTER TABLE orders VALIDATE CONSTRAINT present;
-- and then
ALTER TABLE orders ALTER COLUMN note SET NOT NULL;
ALTER TABLE orders DROP CONSTRAINT present;)sql",
    .claim = Claim{.lock = LockMode::kAccessExclusive, .scans = true},
    .fires = {{.sql = "ALTER TABLE orders ALTER COLUMN note SET NOT NULL"},
              {.sql = "ALTER TABLE orders ALTER COLUMN note SET NOT NULL",
               .before = "ALTER TABLE orders ADD CHECK (note IS NOT NULL OR id > 0)"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN note SET NOT NULL",
                .before = R"sql(ALTER TABLE orders ADD CONSTRAINT present CHECK (note IS NOT NULL) NOT VALID;
ALTER TABLE orders VALIDATE CONSTRAINT present)sql"},
               {.sql = "ALTER TABLE orders ALTER COLUMN number SET NOT NULL"},
               {.sql = "ALTER TABLE orders ALTER COLUMN note SET NOT NULL",
                .before = "ALTER TABLE orders ADD CHECK (note IS NOT NULL AND id > 0)"}},
    .check = check_set_not_null_scan,
};

}  // namespace syzygy::migration
