#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_timestamp_without_zone(const Action& action, const Subject&, Report& report) {
  const auto* const column = action.as<op::ColumnType>();
  if (column == nullptr) return;
  const std::string& type = column->type;
  if (type == "timestamp" || type == "timestamp[]" || type.starts_with("timestamp("))
    report.add(part_of(action) + " is timestamp without time zone");
}

}  // namespace

const Rule kTimestampWithoutZone{
    .id = "timestamp-without-zone",
    .aliases = {"prefer-timestamp-tz", "prefer-timestamptz"},
    .title = "timestamp without time zone",
    .group = HazardGroup::kQuality,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .triggers = "A column of type timestamp.",
    .why =
        "It stores a local time without its zone, so sessions with different TimeZone settings read it as different "
        "instants.",
    .safe = "timestamptz",
    .fires = {{.sql = "CREATE TABLE parcels (sent timestamp)"}},
    .silent = {{.sql = "CREATE TABLE parcels (sent timestamptz, day date)"}},
    .check = check_timestamp_without_zone,
    .parts = true,
};

}  // namespace syzygy::migration
