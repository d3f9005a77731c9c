#include <algorithm>

#include "migration/rules/messages.h"
#include "migration/rules/rules.h"
#include "migration/rules/trigger_code.h"
#include "migration/sql/keywords.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

// The new columns that the trigger reads, although they get their values only after it has run.
std::vector<std::string> copies_read_by(const EarlyTrigger& trigger, const Subject& subject) {
  std::vector<std::string> columns = trigger.added;
  if (const KnownTable* table = subject.schema.find_table(trigger.table)) {
    for (const auto& [name, column] : table->columns) {
      if (subject.is_of_release(column.since)) columns.push_back(name);
    }
  }
  const std::string code = subject.triggers.definition_of(trigger.function);
  std::erase_if(columns, [&](const std::string& column) {
    return !uses_row_field(code, column) || !assigns_in_trigger(trigger.installer, column);
  });
  return columns;
}

void check_trigger_reads_copy(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::CreateRoutine, op::CreateTrigger>()) return;
  for (const EarlyTrigger& trigger : subject.triggers.triggers_before_copies(subject.release_since)) {
    const bool defines_it = action.is<op::CreateTrigger>()
                                ? action.object.name == trigger.name && same_object(action.on, trigger.table)
                                : action.object.name == trigger.function;
    const std::vector<std::string> columns = defines_it ? copies_read_by(trigger, subject) : std::vector<std::string>{};
    if (columns.empty()) continue;
    return report.add("lets trigger " + trigger.name + " of " + describe(trigger.table) + " use column " +
                      columns.front() + ", which is copied from old code's writes only after that trigger has run");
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
    .ruling = {.question = "May it compute with an outdated value when old code writes?",
               .instead = "use the old column there until the next release, or, for a rename, move the statement into "
                          "that migration",
               .only_before_deployment = true,
               .only_check_stops = true},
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
