#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/table_indexes.h"
#include "migration/schema/unique_keys.h"

namespace syzygy::migration {
namespace {

bool is_unique_key(const KnownConstraint& constraint) {
  return constraint.kind == ConstraintKind::kUnique || constraint.kind == ConstraintKind::kPrimaryKey;
}

// Whether another key of the table rejects every duplicate that `dropped` did.
bool has_key_as_strict(const Schema& schema, const KnownTable& table, const KnownIndex& dropped) {
  const auto is_subset = [&](const std::vector<std::string>& columns) {
    return std::ranges::all_of(columns, [&](const auto& one) { return std::ranges::count(dropped.columns, one) > 0; });
  };
  for (const auto& [name, constraint] : table.constraints) {
    if (is_unique_key(constraint) && is_subset(constraint.columns)) return true;
  }
  return std::ranges::any_of(indexes_of(schema, table), [&](const KnownIndex* index) {
    const bool same_rows = index->computed_from == dropped.computed_from && index->check == dropped.check;
    return index->unique && is_subset(index->columns) &&
           (index->computed_from.empty() || same_rows || reject_same_rows(*index, dropped));
  });
}

bool allows_new_duplicates(const Schema& after, const KnownIndex& dropped) {
  const KnownTable* table = after.find_table(dropped.table);
  if (table == nullptr || after.kind_of(dropped.table) != ObjectKind::kTable) return false;
  const auto is_gone = [&](const std::string& column) {
    return !column.empty() && table->whole && table->column(column) == nullptr;
  };
  return std::ranges::none_of(dropped.columns, is_gone) && std::ranges::none_of(dropped.computed_from, is_gone) &&
         !has_key_as_strict(after, *table, dropped);
}

void check_late_unique_drop(const Action& action, const Subject& subject, Report& report) {
  const auto dropped = key_dropped_by(action, subject.schema);
  if (!dropped) return;
  report.add({.message = "drops the unique " + part_of(action, "constraint") +
                         " after the deployment: until then, it rejects the duplicates that new code may write",
              .holds_after = [index = *dropped](const Schema& after) { return allows_new_duplicates(after, index); }});
}

}  // namespace

const Rule kLateUniqueDrop{
    .id = "late-unique-drop",
    .title = "A unique key is still enforced while new code runs",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Does new code work while {object} still rejects duplicates of this key?",
               .instead = "drop the key in an earlier release than the code that writes duplicates",
               .needs_own_answer = true,
               .if_no = "if new code writes duplicates",
               .if_yes = "if new code writes no duplicates yet, enforce the key until after the deployment"},
    .when = When::kAfterDeployment,
    .triggers =
        "A unique index, UNIQUE constraint or primary key is dropped after the deployment, its columns remain, and no "
        "other key makes them unique.",
    .why =
        "New code's duplicates fail until the drop. Before the deployment, the drop would break old code's ON "
        "CONFLICT instead.",
    .safe = "Drop it in an earlier release than the code that writes duplicates.",
    .fires = {{.sql = "DROP INDEX orders_number", .seen = "INSERT INTO orders (id, number) VALUES (1001, 1)"}},
    .silent = {{.sql = "DROP INDEX orders_note"},
               {.sql = R"sql(DROP INDEX orders_number;
ALTER TABLE orders DROP COLUMN number)sql"},
               {.sql = "DROP INDEX orders_number", .before = "CREATE UNIQUE INDEX one_number ON orders (number)"}},
    .check = check_late_unique_drop,
};

}  // namespace syzygy::migration
