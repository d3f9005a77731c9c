#include "migration/rules/fails_release/text_to_enum.h"

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/names.h"

namespace syzygy::migration {
namespace {

void check_text_to_enum(const Action& action, const Subject& subject, Report& report) {
  const auto* const changed = action.as<op::AlterColumnType>();
  const KnownColumn* column = changed != nullptr ? subject.schema.column(action.object, action.part) : nullptr;
  if (column == nullptr || subject.is_of_release(column->since)) return;
  if (is_text_to_enum(subject.schema, column->type, changed->type))
    report.add("changes " + part_of(action) + " from text to an enum: " + kPrismaCastsToEnum);
}

}  // namespace

bool is_text_to_enum(const Schema& schema, const std::string& from, const std::string& to) {
  const std::string old_type = type_named(from).name;
  return (old_type == "text" || old_type == "varchar") && schema.parts_of(type_named(to)) != nullptr;
}

const Rule kTextToEnum{
    .id = "text-to-enum",
    .title = "A text column becomes an enum under Prisma",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kOff,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = kEnumUnderNewName,
               .setting = AnsweringSetting::kSeverity,
               .only_check_stops = true,
               .changes_model = true},
    .about_meaning = true,
    .triggers = "ALTER COLUMN ... TYPE from text to an enum. syzygy check reports it only in Prisma projects.",
    .why = "Prisma Client casts a filter's value to the enum, and PostgreSQL cannot compare text with an enum.",
    .safe = R"sql(ALTER TABLE orders ADD COLUMN note_mood mood;
UPDATE orders SET note_mood = note::mood;
ALTER TABLE orders DROP COLUMN note;)sql",
    .fires = {{.sql = "UPDATE orders SET note = NULL;\nALTER TABLE orders ALTER COLUMN note TYPE mood USING note::mood",
               .seen = "DELETE FROM orders WHERE note = 'ok'::mood"}},
    .silent = {{.sql = "ALTER TABLE orders ALTER COLUMN feeling TYPE text"}},
    .check = check_text_to_enum,
};

}  // namespace syzygy::migration
