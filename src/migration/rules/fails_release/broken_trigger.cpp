#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>

#include "base/text.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/trigger_text.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {
namespace {

// How code depends on a column, from the least certain to the most.
enum class Need : std::uint8_t { kNone, kPosition, kMention, kName };

struct ColumnDependence {
  Need need = Need::kNone;
  const KnownTrigger* trigger = nullptr;
  std::string function = {};  // the trigger's own, or one that it calls
};

// A column that is dropped or renamed. It has what the check needs of the earlier schema, and outlives that schema.
class LostColumn {
 public:
  LostColumn(const Action& action, const Subject& subject)
      : table_(action.object), name_(action.part), is_dropped_(action.is<op::DropColumn>()) {
    const Schema& before = subject.schema;
    for (const KnownTrigger* trigger : subject.triggers.of_application()) {
      if (before.column(trigger->table, name_) != nullptr ||
          subject.done.find<op::DropColumn>(trigger->table, name_) != nullptr)
        namesakes_.insert(key_of(trigger->table));
    }
    const KnownTable* const table = before.table(table_);
    const KnownColumn* const column = before.column(table_, name_);
    if (table == nullptr || column == nullptr) return;
    for (const auto& [name, other] : table->columns) earlier_columns_ += other.order < column->order ? 1 : 0;
  }

  [[nodiscard]] bool is_missing_from(const Schema& schema) const { return schema.column(table_, name_) == nullptr; }

  // The most certain one.
  [[nodiscard]] ColumnDependence dependence(const KnownTriggers& triggers, const Schema& schema) const {
    ColumnDependence found;
    std::set<std::string> seen;
    for (const KnownTrigger* trigger : triggers.of_application()) {
      const std::string& own = trigger->definition.function.name;
      if (same_object(trigger->table, table_) && uses_row_field(trigger->code, name_))
        return {Need::kName, trigger, own};
      // A function may serve several tables, and write to any.
      std::vector<std::string> functions{own};
      while (!functions.empty()) {
        const std::string function = std::move(functions.back());
        functions.pop_back();
        const std::string code = function == own ? trigger->code : triggers.body_of(function);
        if (code.empty() || !seen.insert(code).second) continue;
        if (const Need need = need_of(code, *trigger, schema); need > found.need) found = {need, trigger, function};
        std::ranges::copy(names_called_in(code), std::back_inserter(functions));
      }
    }
    return found;
  }

 private:
  [[nodiscard]] Need need_of(const std::string& code, const KnownTrigger& trigger, const Schema& schema) const {
    if (!to_lower(code).contains(to_lower(table_.name))) return Need::kNone;
    Need need = need_of_statements(code, trigger, schema);
    if (find_keyword(Dialect::kPostgres, code, "EXECUTE") == std::string_view::npos) return need;
    for (const std::string& text : string_values(Dialect::kPostgres, code))
      need = std::max(need, std::min(need_of_statements(text, trigger, schema), Need::kMention));
    return need;
  }

  [[nodiscard]] Need need_of_statements(const std::string& code, const KnownTrigger& trigger,
                                        const Schema& schema) const {
    bool is_shifted = false;
    for (const WriteTarget& target : write_targets(Dialect::kPostgres, code)) {
      if (!may_be_its_table(target.table)) continue;
      if (target.names(name_)) return Need::kName;
      is_shifted = is_shifted || shifts_values(target, trigger, schema);
    }
    const auto has_column = [&](const ObjectName& other) { return schema.column(other, name_) != nullptr; };
    if (may_read_column(code, table_.name, name_, has_column)) return Need::kMention;
    return is_shifted ? Need::kPosition : Need::kNone;
  }

  // The search path of the function is not known.
  [[nodiscard]] bool may_be_its_table(const ObjectName& written) const {
    return written.name == table_.name && (written.schema.empty() || same_object(written, table_));
  }

  [[nodiscard]] bool shifts_values(const WriteTarget& target, const KnownTrigger& trigger, const Schema& schema) const {
    if (!is_dropped_ || !target.inserts_by_position) return false;
    if (target.value_count) return *target.value_count > earlier_columns_;
    // INSERT INTO history SELECT NEW.* still works if the trigger's table loses the column too.
    return !namesakes_.contains(key_of(trigger.table)) || schema.column(trigger.table, name_) != nullptr;
  }

  ObjectName table_;
  std::string name_;
  bool is_dropped_;
  std::size_t earlier_columns_ = 0;  // in its table; 0 if they are not known
  std::set<std::string> namesakes_;  // the keys of the tables with triggers that have had a column of its name
};

std::string consequence_of(const ColumnDependence& dependence) {
  const std::string writes =
      "the writes that fire trigger " + dependence.trigger->name + " on " + describe(dependence.trigger->table);
  const std::string function = ", which function " + dependence.function;
  if (dependence.need == Need::kName) return function + " still names, so " + writes + " fail";
  if (dependence.need == Need::kMention) return function + " may still use, so " + writes + " may fail";
  return function + " fills by an INSERT without a column list, so " + writes +
         " may fail, or store values in other columns";
}

void check_broken_trigger(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropColumn, op::RenameColumn>() || action.object.kind != ObjectKind::kTable) return;
  const LostColumn column(action, subject);
  const ColumnDependence dependence = column.dependence(subject.triggers, subject.schema);
  if (dependence.need == Need::kNone) return;
  const std::string code = to_lower(dependence.trigger->code);
  const bool may_skip_table = code.contains("tg_table_name") || code.contains("tg_relname") || code.contains("tg_argv");
  // The linter's triggers outlive its findings, and follow the rest of the release.
  const auto stays_broken = [triggers = &subject.triggers, column](const Schema& after) {
    return column.is_missing_from(after) && column.dependence(*triggers, after).need != Need::kNone;
  };
  report.add(
      {.message = (action.is<op::DropColumn>() ? "drops " : "renames ") + part_of(action) + consequence_of(dependence),
       .assumed = may_skip_table || dependence.need != Need::kName,
       .holds_after = stays_broken});
}

constexpr std::string_view kStampingTrigger =
    R"sql(CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.placed_at := now(); RETURN NEW; END';
CREATE TRIGGER stamp BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION stamp())sql";

constexpr std::string_view kSummingTrigger =
    R"sql(CREATE TABLE totals (number bigint PRIMARY KEY, sales int, changes int, remark text);
CREATE FUNCTION add_up() RETURNS trigger LANGUAGE plpgsql AS
  'BEGIN INSERT INTO totals VALUES (NEW.number, 1) ON CONFLICT (number) DO UPDATE SET changes = 1; RETURN NULL; END';
CREATE TRIGGER add_up AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION add_up())sql";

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
        "OLD. Or that function, or one that it calls, writes the column by INSERT, UPDATE or MERGE. It is a question "
        "if "
        "the function may read the column, has it in dynamic SQL, or fills it by an INSERT without a column list.",
    .why = "PostgreSQL does not look into the function, so the migration succeeds. The application's writes then fail.",
    .safe =
        "Replace the function in the same migration. If the value moves to another column, syzygy split replaces it "
        "when the old column is dropped.",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN placed_at",
               .before = kStampingTrigger,
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"},
              {.sql = "ALTER TABLE totals DROP COLUMN changes",
               .before = kSummingTrigger,
               .breaks = "INSERT INTO orders (id, number) VALUES (1001, 1001)"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN weight", .before = kStampingTrigger},
               {.sql = "ALTER TABLE totals DROP COLUMN remark", .before = kSummingTrigger},
               {.sql = R"sql(DROP TRIGGER stamp ON orders;
ALTER TABLE orders DROP COLUMN placed_at)sql",
                .before = kStampingTrigger}},
    .check = check_broken_trigger,
};

}  // namespace syzygy::migration
