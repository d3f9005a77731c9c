#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/names.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration {
namespace {

void report_enum_value(const std::string& value, const ObjectName& type, const Subject& subject, Report& report) {
  const OrmFacts facts = facts_of(subject.orm);
  const std::string name(facts.name);
  const std::string reader = facts.is_language ? "old " + name + " code" : name + " in old code";
  report.add(
      {.message = "adds value " + value + " to " + describe(type) +
                  (facts.rejects_unknown_enum_value ? ": " + reader + " cannot read it" : ", which old code may read"),
       .about = type});
}

// ORMs also add values by replacing the type.
void check_replaced_enum(const Action& action, const Subject& subject, Report& report) {
  const KnownColumn* column = subject.schema.column(action.object, action.part);
  if (column == nullptr || subject.is_of_release(column->since)) return;
  const ObjectName type = type_named(action.get<op::AlterColumnType>().type);
  const auto* const before = subject.schema.parts_of(type_named(column->type));
  const auto* const after = subject.schema.parts_of(type);
  if (before == nullptr || after == nullptr) return;
  const auto added =
      std::ranges::find_if(*after, [&](const std::string& value) { return std::ranges::count(*before, value) == 0; });
  if (added != after->end()) report_enum_value(*added, type, subject, report);
}

void check_new_enum_value(const Action& action, const Subject& subject, Report& report) {
  if (action.is<op::AlterColumnType>()) return check_replaced_enum(action, subject, report);
  if (!action.is<op::AddEnumValue>()) return;
  const auto* const values = subject.schema.parts_of(action.object);
  if (values == nullptr || std::ranges::count(*values, action.part) == 0)
    report_enum_value(action.part, action.object, subject, report);
}

}  // namespace

const Rule kNewEnumValue{
    .id = "new-enum-value",
    .title = "Old code can read an enum value that it does not know",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kOff,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Is it certain that no code writes the new value of this enum while old code can still run?",
               .instead = "move that code to a later release, so that old code never reads the value, and then add the "
                          "ignore comment",
               .setting = AnsweringSetting::kSeverity,
               .only_check_stops = true,
               .if_no = "if new code writes the value",
               .if_yes = "if only a later release writes the value, extend the enum now"},
    .about_meaning = true,
    .when = When::kBeforeDeployment,
    .despite_stage = true,
    .triggers = "ALTER TYPE ... ADD VALUE, or a column gets another enum type that has more values.",
    .why =
        "Once new code writes the value, old code reads it, also after a rollback. Prisma, SQLAlchemy, Hibernate and "
        "Rust's drivers then fail the whole query, and Rails reads nil, so syzygy check asks in their projects. In "
        "others it mentions the value in one line, unless you raise this rule in [lint.severity].",
    .safe = "Release the value and the model first, and write it only in the next release.",
    .fires = {{.sql = "ALTER TYPE mood ADD VALUE 'fine'",
               .seen = "SELECT count(*) = 1 FROM pg_enum WHERE enumlabel = 'fine'"}},
    .silent = {{.sql = "ALTER TYPE mood ADD VALUE IF NOT EXISTS 'ok'"},
               {.sql = "CREATE TYPE size AS ENUM ('small'); ALTER TYPE size ADD VALUE 'large'"}},
    .check = check_new_enum_value,
};

}  // namespace syzygy::migration
