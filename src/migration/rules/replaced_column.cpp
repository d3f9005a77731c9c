#include <algorithm>
#include <optional>

#include "base/join.h"
#include "migration/rules/messages.h"
#include "migration/rules/rules.h"
#include "migration/rules/successors.h"
#include "migration/rules/text_to_enum.h"
#include "migration/schema/types.h"
#include "migration/sql/split_output.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kSuccessorsNamedMax = 3;

std::optional<std::string> type_of_dropped(const Action& drop, const Schema& schema) {
  const KnownColumn* known = schema.column(drop.object, drop.part);
  return known != nullptr && !known->type.empty() ? known->type : drop.get<op::DropColumn>().type;
}

// DROP COLUMN IF EXISTS that only makes the file rerunnable.
bool drops_no_column(const Action& drop, const Schema& schema) {
  const KnownTable* table = schema.table(drop.object);
  return drop.if_exists && table != nullptr && table->column(drop.part) == nullptr && !schema.assumes_anything();
}

// Empty if the type stays. A cast to a text type is left to the server, because an explicit one truncates.
std::string retype_sql(const Action& drop, const Successors::Column& successor, const Subject& subject) {
  const std::string from = type_of_dropped(drop, subject.schema).value_or("");
  const std::string& to = successor.added->get<op::AddColumn>().type;
  if (subject.dialect == Dialect::kSqlite || (!from.empty() && type_sql(from) == type_sql(to))) return {};
  const std::string column = sql_name(successor.name);
  const std::string sql = "ALTER TABLE " + sql_name(drop.object) + " ALTER COLUMN " + column + " TYPE " + type_sql(to);
  const std::string name = type_named(to).name;
  const bool is_enum = subject.schema.parts_of(type_named(to)) != nullptr;
  if (name == "text" || name == "varchar" || name == "bpchar") return sql + ";";
  if (!is_enum && !from.empty() && type_change(subject.schema, from, type_sql(to)).alike) return sql + ";";
  const char* through = !is_enum ? "" : to.ends_with("[]") ? "::text[]" : "::text";
  return sql + " USING " + column + through + "::" + type_sql(to) + ";";
}

void report_same_name(const Action& drop, const Successors::Column& successor, const Subject& subject, Report& report) {
  const std::string retype = retype_sql(drop, successor, subject);
  const bool needs_new_name =
      subject.orm == Orm::kPrisma && is_text_to_enum(subject.schema, type_of_dropped(drop, subject.schema).value_or(""),
                                                     successor.added->get<op::AddColumn>().type);
  report.add("drops " + part_of(drop) +
                 " and adds it again, so all its values will be lost, even those that new code has written by then",
             needs_new_name    ? kEnumUnderNewName
             : !retype.empty() ? "replace the drop and the addition with: " + retype
             : subject.dialect == Dialect::kSqlite
                 ? "keep the column, and change its definition by rebuilding the table with a copy of every column"
                 : "keep the column, and change its default or constraints with ALTER TABLE ... ALTER COLUMN");
}

void report_possible_rename(const Action& drop, const Subject& subject, Report& report) {
  const std::optional<std::string> type = type_of_dropped(drop, subject.schema);
  const auto successors = subject.successors.with_type(drop, type);
  if (successors.empty()) return;
  std::string names;
  std::string renames;
  for (const Successors::Column* one : successors.first(std::min(successors.size(), kSuccessorsNamedMax))) {
    const std::string retype = type ? retype_sql(drop, *one, subject) : "";
    append_item(names, ", ", one->name);
    append_item(renames, " or with: ",
                "ALTER TABLE " + sql_name(drop.object) + " RENAME COLUMN " + sql_name(drop.part) + " TO " +
                    sql_name(one->name) + ";" + (retype.empty() ? "" : " " + retype));
  }
  if (successors.size() > kSuccessorsNamedMax) names += " and others";
  report.add({.message = "drops " + part_of(drop) + " and adds " + names + (type ? " of the same type" : "") +
                         ": if that is meant as a rename, all its values will be lost",
              .safe = "replace the drop and the addition with: " + renames,
              .assumed = !type});
}

void check_replaced_column(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::DropColumn>() || drops_no_column(action, subject.schema)) return;
  // Split asks about the original file, and earlier versions of it did not ask at all.
  if (origin_of(subject.dialect, subject.script.text) != FileOrigin::kAuthor) return;
  if (const auto* const same = subject.successors.with_name_of(action))
    return report_same_name(action, *same, subject, report);
  const KnownColumn* known = subject.schema.column(action.object, action.part);
  if (known == nullptr || !known->generated) report_possible_rename(action, subject, report);
}

}  // namespace

const Rule kReplacedColumn{
    .id = "replaced-column",
    .title = "A column is dropped, and an empty one takes its place",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = "May they be discarded?"},
    .about_meaning = true,
    .also_ignored_as = {&kDroppedData},
    .sqlite = true,
    .triggers =
        "One migration drops a column and adds one with the same name or type to the same table. The new column is "
        "neither generated nor filled from the dropped one. On SQLite, also a rebuild that keeps a column without "
        "copying it.",
    .why =
        "Prisma writes a renamed field this way, and TypeORM a changed type. In either stage, and with any default, "
        "the values are lost.",
    .safe = R"sql(ALTER TABLE orders RENAME COLUMN note TO remark;
ALTER TABLE orders ALTER COLUMN state TYPE varchar(70);)sql",
    .fires = {{.sql = "ALTER TABLE orders DROP COLUMN note, ADD COLUMN remark text",
               .seen = "SELECT count(*) = 0 FROM orders WHERE orders::text LIKE '%note%'"},
              {.sql = R"sql(ALTER TABLE orders DROP COLUMN state;
ALTER TABLE orders ADD COLUMN state varchar(70))sql",
               .seen = "SELECT count(state) = 0 FROM orders"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN note, ADD COLUMN sent_at timestamptz"},
               {.sql = R"sql(ALTER TABLE orders ADD COLUMN remark text;
UPDATE orders SET remark = note;
ALTER TABLE orders DROP COLUMN note)sql"}},
    .check = check_replaced_column,
};

}  // namespace syzygy::migration
