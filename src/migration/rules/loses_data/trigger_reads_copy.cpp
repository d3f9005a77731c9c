#include <ranges>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/uses/row_writes.h"
#include "migration/sql/uses/trigger_text.h"

namespace syzygy::migration {
namespace {

bool is_added_by_release(const ObjectName& table, const std::string& name, const Subject& subject) {
  if (const KnownColumn* column = subject.schema.column(table, name)) return subject.is_of_release(column->since);
  return subject.any_nearby([&](const Action& action, const Statement&) {
    return action.is<op::AddColumn>() && action.part == name && same_object(action.object, table);
  });
}

// A new column that the trigger reads, although split's trigger fills it only afterwards; empty if there is none. That
// trigger counts even if a post-deploy step has dropped it.
std::string copy_read_by(const KnownTrigger& trigger, const Subject& subject) {
  for (const KnownTrigger& copy : subject.triggers.history() | std::views::reverse) {
    if (!subject.is_of_release(copy.since)) break;
    if (!copy.name.starts_with("~syzygy_") || !same_object(copy.table, trigger.table)) continue;
    for (const RowWrite& write : row_writes_of_body(subject.dialect, copy.code).writes) {
      if (write.table.name.empty() && is_added_by_release(trigger.table, write.column, subject) &&
          uses_row_field(trigger.code, write.column))
        return write.column;
    }
  }
  return {};
}

void check_trigger_reads_copy(const Action& action, const Subject& subject, Report& report) {
  const bool creates = action.is<op::CreateTrigger>();
  if (!creates && !is_trigger_function(action)) return;
  for (const KnownTrigger* trigger : creates ? subject.triggers.of(action.on) : subject.triggers.of_application()) {
    const bool defines_it =
        creates ? action.object.name == trigger->name : same_object(action.object, trigger->definition.function);
    if (!defines_it || !trigger->definition.is_before || is_split_helper(trigger->name)) continue;
    const std::string column = copy_read_by(*trigger, subject);
    if (column.empty()) continue;
    return report.add("lets trigger " + trigger->name + " of " + describe(trigger->table) + " use column " + column +
                      ", which is copied from old code's writes only after that trigger has run");
  }
}

constexpr std::string_view kCopiedRemark = R"sql(-- syzygy:stage pre_deploy
DO $syzygy$ BEGIN  -- a short form of what split writes
  ALTER TABLE orders ADD COLUMN remark text;
  CREATE FUNCTION copy_note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.remark := NEW.note; RETURN NEW; END';
  CREATE TRIGGER "~syzygy_copy" BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION copy_note();
END $syzygy$;
CREATE FUNCTION weigh() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.weight := length(NEW.remark); RETURN NEW; END';
CREATE TRIGGER weigh BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION weigh())sql";

constexpr std::string_view kCopiedRemarkReadAfterwards = R"sql(-- syzygy:stage pre_deploy
DO $syzygy$ BEGIN
  ALTER TABLE orders ADD COLUMN remark text;
  CREATE FUNCTION copy_note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.remark := NEW.note; RETURN NEW; END';
  CREATE TRIGGER "~syzygy_copy" BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION copy_note();
END $syzygy$;
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_notify(''r'', NEW.remark); RETURN NULL; END';
CREATE TRIGGER tell AFTER UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION tell())sql";

}  // namespace

const Rule kTriggerReadsCopy{
    .id = "trigger-reads-copy",
    .title = "A trigger uses a column before split's trigger has filled it",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling =
        {.question =
             "May this trigger read NULL or an outdated value from the new column whenever old code writes a row?",
         .instead = "compute the value from the old column until the next release. For example, after SET b = trim(a), "
                    "write trim(NEW.a) instead of NEW.b",
         .only_before_deployment = true,
         .only_check_stops = true,
         .if_no = "if the trigger's result must also be right for old code's writes",
         .if_yes = "if a wrong result does no harm, let the trigger read the outdated value"},
    .tables = Tables::kAny,
    .when = When::kBeforeDeployment,
    .triggers =
        "A BEFORE trigger, or its function, that uses a column which syzygy split copies or computes in the same "
        "release.",
    .why =
        "The copy runs after the table's own triggers. When old code writes, they find NULL or the previous value in "
        "the new column, and what they compute from it stays wrong.",
    .safe =
        "Use the old column until the next release, and drop it only then. For a rename, replace the function in the "
        "same migration, and split places it.",
    .fires = {{.sql = kCopiedRemark,
               .seen = "WITH w AS (UPDATE orders SET note = 'longer', weight = 1 WHERE id = 1 RETURNING weight) "
                       "SELECT 1 / count(*) FROM w WHERE weight IS NULL"}},
    .silent = {{.sql = kCopiedRemarkReadAfterwards}},
    .check = check_trigger_reads_copy,
};

}  // namespace syzygy::migration
