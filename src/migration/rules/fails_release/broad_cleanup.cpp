#include "migration/rules/fails_release/broad_cleanup.h"

#include <algorithm>
#include <set>

#include "migration/rules/rules.h"
#include "migration/schema/names.h"
#include "migration/sql/uses/own_conditions.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kCleanupReach = 100;  // statements, so that a long file is read in linear time

// The columns by which the change selects rows and which become NOT NULL. None if another constraint may explain it.
std::set<std::string> columns_to_clean(const Action& change, std::span<const Analysis> later) {
  const auto& rows = change.get<op::ChangeRows>();
  const auto selects_by = [&](const std::string& column) {
    return std::ranges::find(rows.filtered_by, column) != rows.filtered_by.end();
  };
  std::set<std::string> required;
  for (const Analysis& analysis : later.first(std::min(later.size(), kCleanupReach))) {
    for (const Action& action : analysis.actions) {
      if (!same_object(action.table(), change.object)) continue;
      if (action.is<op::SetNotNull>() && selects_by(action.part)) required.insert(action.part);
      if (constraint_kind(action) == ConstraintKind::kNone) continue;
      const auto* const index = action.as<op::CreateIndex>();
      if (std::ranges::any_of(columns_of(action), selects_by) ||
          (index != nullptr && std::ranges::any_of(index->computed_from, selects_by))) {
        return {};
      }
    }
  }
  return required;
}

void check_broad_cleanup(const Action& action, const Subject& subject, Report& report) {
  std::string problem = why_cleanup_is_broad(action, subject.statement().text, subject.analyses, subject.index);
  if (!problem.empty()) report.add(std::move(problem));
}

}  // namespace

std::string why_cleanup_is_broad(const Action& change, std::string_view statement, std::span<const Analysis> migration,
                                 std::size_t index) {
  if (!change.is<op::ChangeRows>() || change.get<op::ChangeRows>().filtered_by.empty()) return {};
  const std::set<std::string> required = columns_to_clean(change, migration.subspan(index + 1));
  if (required.empty() || !may_select_complete_rows(statement, change.object.name, required)) return {};
  return std::string(change.is<op::Delete>() ? "may also delete" : "may also change") + " rows of " +
         describe(change.object) + " in which " + *required.begin() + " is not NULL, and so undo what new code wrote";
}

const Rule kBroadCleanup{
    .id = "broad-cleanup",
    .title = "The cleanup before SET NOT NULL selects more than the NULLs",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "May this UPDATE also change values that new code has written to {object}?",
               .instead = kNarrowCleanup,
               .setting = AnsweringSetting::kData,
               .if_no = "to keep new code's values",
               .if_yes = "if the UPDATE is right for new code's rows too, let the UPDATE change them"},
    .when = When::kAfterDeployment,
    .triggers =
        "An UPDATE or DELETE selects rows by a column that then becomes NOT NULL, but its WHERE does not require that "
        "column of the changed table to be NULL.",
    .why = "It runs after the deployment, so it also changes the valid rows that new code has written by then.",
    .safe = "Select only the table's own rows in which the column IS NULL.",
    .fires = {{.sql = R"sql(UPDATE orders SET quantity = 7 WHERE quantity IS NULL OR quantity < 5;
ALTER TABLE orders ALTER quantity SET NOT NULL)sql",
               .seen = "SELECT bool_and(quantity > 1) FROM orders"}},
    .silent = {{.sql = R"sql(UPDATE orders SET quantity = 7 WHERE quantity IS NULL;
ALTER TABLE orders ALTER quantity SET NOT NULL)sql"}},
    .check = check_broad_cleanup,
};

}  // namespace syzygy::migration
