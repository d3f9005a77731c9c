#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_varchar_limit(const Action& action, const Subject&, Report& report) {
  const auto* const column = action.as<op::ColumnType>();
  if (column != nullptr && column->type.starts_with("varchar("))
    report.add(part_of(action) + " is " + column->type + "; text with a CHECK is easier to change");
}

}  // namespace

const Rule kVarcharLimit{
    .id = "varchar-limit",
    .aliases = {"prefer-text-field"},
    .title = "varchar(n) instead of text",
    .group = HazardGroup::kQuality,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers = "A column of type varchar(n).",
    .why = "Lowering the limit later checks every row under a lock, whereas a CHECK can be added NOT VALID.",
    .safe = "text, with a CHECK on its length if needed",
    .fires = {{.sql = "CREATE TABLE parcels (code varchar(3))"}},
    .silent = {{.sql = "CREATE TABLE parcels (code text)"}},
    .check = check_varchar_limit,
    .parts = true,
};

}  // namespace syzygy::migration
