#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_json_column(const Action& action, const Subject&, Report& report) {
  const auto* const column = action.as<op::AddColumn>();
  if (column != nullptr && column->type == "json")
    report.add(part_of(action) + " is json; jsonb has equality and can be indexed");
}

}  // namespace

const Rule kJsonColumn{
    .id = "json-column",
    .aliases = {"prefer-jsonb"},
    .title = "json instead of jsonb",
    .group = HazardGroup::kQuality,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers = "A column of type json.",
    .why =
        "json stores the raw text: it cannot be indexed, has no equality operator (so no DISTINCT or UNION), and is "
        "parsed on every use.",
    .safe = "jsonb",
    .fires = {{.sql = "CREATE TABLE parcels (id bigint, body json)"}},
    .silent = {{.sql = "CREATE TABLE parcels (id bigint, body jsonb)"}},
    .check = check_json_column,
    .parts = true,
};

}  // namespace syzygy::migration
