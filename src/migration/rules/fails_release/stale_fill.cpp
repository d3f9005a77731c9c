#include "migration/rules/fails_release/stale_fill.h"

#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {
namespace {

// Whether the migration defines a trigger function that sets the column.
bool is_kept_current(const ObjectName& table, const std::string& column, const Subject& subject) {
  return subject.any_nearby([&](const Action& action, const Statement& statement) {
    const auto sets_it = [&](const auto& body) {
      return columns_assigned(subject.dialect, body, table.name).contains(column);
    };
    return is_trigger_function(action) && std::ranges::any_of(string_values(subject.dialect, statement.text), sets_it);
  });
}

void check_stale_fill(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::Update>() || !fills_from_existing_data(action, subject.schema)) return;
  for (const std::string& column : columns_of(action)) {
    if (subject.schema.use_of_column(action.object, column) == Use::kInUse) continue;
    if (is_kept_current(action.object, column, subject)) continue;
    return report.add({.message = "fills the new column " + column + " of " + describe(action.object) +
                                  " from existing data once, and misses what old code writes afterwards",
                       .holds_after = [table = action.object, column](const Schema& after) {
                         return after.column(table, column) != nullptr;
                       }});
  }
}

}  // namespace

bool fills_from_existing_data(const Action& update, const Schema& schema) {
  const auto& change = update.get<op::Update>();
  const bool by_key = schema.finds_one(update.object, change.found_by);
  return std::ranges::any_of(change.inputs, [&](const std::string& column) {
    if (by_key && std::ranges::count(change.found_by, column) > 0) return false;
    return schema.use_of_column(update.object, column) == Use::kInUse;
  });
}

const Rule kStaleFill{
    .id = "stale-fill",
    .title = "A new column is filled once, while old code still writes",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling =
        {.question = "May the new column of {object} stay empty or outdated in the rows that old code writes after "
                     "this UPDATE?",
         .split_flags = "",
         .setting = AnsweringSetting::kData,
         .if_no = "if those rows need a current value too",
         .if_yes =
             "if the new column may miss old code's later writes, fill the column only once, before the deployment"},
    .also_ignored_as = {&kFillLosesWrites, &kCopyLosesWrites},
    .when = When::kBeforeDeployment,
    .triggers =
        "A migration adds a column and fills it before the deployment with an UPDATE that reads other columns or "
        "tables, and defines no trigger that sets it.",
    .why = "In the rows that old code inserts or changes afterwards, new code finds the default or an outdated value.",
    .safe = "Run syzygy split, which keeps the column current with a trigger until old code has stopped.",
    .fires = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN note_key text;
UPDATE orders SET note_key = lower(note))sql",
               .seen = "WITH w AS (UPDATE orders SET note = 'other' WHERE id = 1 RETURNING note, note_key) "
                       "SELECT 1 / count(*) FROM w WHERE note_key <> note"}},
    .silent = {{.sql = R"sql(ALTER TABLE orders ADD COLUMN seen_at timestamptz;
UPDATE orders SET seen_at = now() WHERE seen_at IS NULL)sql"},
               {.sql = R"sql(ALTER TABLE orders ADD COLUMN sample boolean;
UPDATE orders SET sample = true WHERE id = 1)sql"}},
    .check = check_stale_fill,
};

}  // namespace syzygy::migration
