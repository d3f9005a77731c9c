#include "base/join.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// The columns of `table` that `other` lacks, as a list; empty if there are none.
std::string columns_beyond(const KnownTable& table, const KnownTable& other, bool only_required = false) {
  std::string names;
  for (const auto& [name, column] : table.columns) {
    const bool is_required = column.not_null && !column.has_default;
    if (other.column(name) == nullptr && (is_required || !only_required)) append_item(names, ", ", name);
  }
  return names;
}

std::string harm_to_new_code(const KnownTable& previous, const KnownTable& next) {
  if (const std::string gained = columns_beyond(next, previous); !gained.empty())
    return "; until the post-deploy stage, new code lacks " + gained;
  const std::string required = columns_beyond(previous, next, true);
  return required.empty() ? "" : "; until the post-deploy stage, new code's inserts lack the required " + required;
}

std::string harm_to_old_code(const KnownTable& previous, const KnownTable& next) {
  if (const std::string lost = columns_beyond(previous, next); !lost.empty()) return "; old code then lacks " + lost;
  const std::string required = columns_beyond(next, previous, true);
  return required.empty() ? "" : "; old code's inserts then lack the required " + required;
}

void check_recreated_table(const Action& action, const Subject& subject, Report& report) {
  const bool is_dropped = drops(action, ObjectKind::kTable);
  if (!is_dropped && !renames(action, ObjectKind::kTable)) return;
  const KnownTable* known = subject.schema.table(action.object);
  if (known == nullptr) return;
  // A completion runs when the linter's schema has followed the rest of the release.
  const auto add = [&](When when, auto harm) {
    report.add(
        {.message = "replaces " + describe(action.object) + " with one that has other columns",
         .when = when,
         .completion =
             [schema = &subject.schema, previous = KnownTable{action.object, known->columns}, harm](const auto&) {
               const KnownTable* next = schema->table(previous.name);
               return next != nullptr ? harm(previous, *next) : std::string();
             },
         .needs_stage = when == When::kBeforeDeployment});
  };
  // drop-table rules out the pre-deploy stage, so a drop without a stage must not be sent to the other one.
  add(is_dropped && !subject.script.stage ? When::kAlways : When::kAfterDeployment, harm_to_new_code);
  if (!is_dropped) add(When::kBeforeDeployment, harm_to_old_code);
}

}  // namespace

const Rule kRecreatedTable{
    .id = "recreated-table",
    .title = "A table is created again with other columns",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.instead = "change the table with ALTER TABLE and run syzygy split, or give the new table another name",
               .only_check_stops = true},
    .triggers =
        "A table in use is dropped or renamed, and the release gives its name to a table with other columns. The "
        "release that meets the wrong one lacks a column, or omits a required one.",
    .why =
        "Both releases use the same name, and only one of the tables exists at a time. Before the deployment the "
        "change "
        "breaks old code, and after it new code has already failed.",
    .safe = "Add and drop the columns with ALTER TABLE, and run syzygy split. Or give the new table another name.",
    .fires = {{.sql = R"sql(-- syzygy:stage post_deploy
DROP TABLE keyless;
CREATE TABLE keyless (id bigint NOT NULL, vendor text))sql",
               .seen = "WITH r AS (SELECT vendor FROM keyless) SELECT * FROM r"},
              {.sql = R"sql(-- syzygy:stage pre_deploy
ALTER TABLE events_2026 RENAME TO old_events;
CREATE TABLE events_2026 (day date NOT NULL))sql",
               .breaks = "SELECT what FROM events_2026"}},
    .silent = {{.sql = R"sql(-- syzygy:stage post_deploy
DROP TABLE events_2026;
CREATE TABLE events_2026 (day date NOT NULL))sql"},
               {.sql = R"sql(DROP TABLE IF EXISTS parcels;
CREATE TABLE parcels (id bigint))sql"}},
    .check = check_recreated_table,
};

}  // namespace syzygy::migration
