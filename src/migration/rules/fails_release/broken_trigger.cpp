#include "base/text.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/uses/trigger_text.h"

namespace syzygy::migration {
namespace {

// A function may serve several tables, and write to any.
bool function_needs(const KnownTrigger& trigger, const ObjectName& table, const std::string& column) {
  const std::string& code = trigger.code;
  if (!to_lower(code).contains(to_lower(column))) return false;
  return (same_object(trigger.table, table) && uses_row_field(code, column)) || writes_column(code, table.name, column);
}

// Nullptr if no trigger needs the column.
const KnownTrigger* trigger_needing(const KnownTriggers& triggers, const ObjectName& table, const std::string& column) {
  for (const KnownTrigger* trigger : triggers.of_application()) {
    if (function_needs(*trigger, table, column)) return trigger;
  }
  return nullptr;
}

void check_broken_trigger(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropColumn, op::RenameColumn>() || action.object.kind != ObjectKind::kTable) return;
  const KnownTrigger* trigger = trigger_needing(subject.triggers, action.object, action.part);
  if (trigger == nullptr) return;
  const std::string code = to_lower(trigger->code);
  // The linter's triggers outlive its findings, and follow the rest of the release.
  const auto stays_broken = [triggers = &subject.triggers, table = action.object,
                             column = action.part](const Schema& after) {
    return after.column(table, column) == nullptr && trigger_needing(*triggers, table, column) != nullptr;
  };
  report.add({.message = (action.is<op::DropColumn>() ? "drops " : "renames ") + part_of(action) + ", which function " +
                         trigger->definition.function.name + " still names, so the writes that fire trigger " +
                         trigger->name + " on " + describe(trigger->table) + " fail",
              .assumed = code.contains("tg_table_name") || code.contains("tg_relname") || code.contains("tg_argv"),
              .holds_after = stays_broken});
}

constexpr std::string_view kStampingTrigger =
    R"sql(CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.placed_at := now(); RETURN NEW; END';
CREATE TRIGGER stamp BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION stamp())sql";

}  // namespace

const Rule kBrokenTrigger{
    .id = "broken-trigger",
    .title = "A trigger function still names a column that is gone",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = "replace the function in the same migration, or drop the trigger there",
               .only_check_stops = true},
    .tables = Tables::kAny,
    .triggers =
        "A column is dropped or renamed, and after the release a trigger's function still has it as a field of NEW or "
        "OLD, or as a target of an INSERT or UPDATE.",
    .why = "PostgreSQL does not look into the function, so the migration succeeds. The application's writes then fail.",
    .safe =
        "Replace the function in the same migration. If the value moves to another column, syzygy split replaces it "
        "when the old column is dropped.",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN placed_at",
               .before = kStampingTrigger,
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN weight", .before = kStampingTrigger},
               {.sql = R"sql(DROP TRIGGER stamp ON orders;
ALTER TABLE orders DROP COLUMN placed_at)sql",
                .before = kStampingTrigger}},
    .check = check_broken_trigger,
};

}  // namespace syzygy::migration
