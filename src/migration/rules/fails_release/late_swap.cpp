#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/generated/legacy_swap.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

// The end of a rename that split has bridged: both columns have had the same type and values all along.
bool ends_rename_bridge(const Subject& subject) {
  constexpr std::size_t kLegacyStatementsBefore = 3;
  return is_split_block(subject.statement().text) ||
         (subject.index >= kLegacyStatementsBefore &&
          read_legacy_swap(subject.statements, subject.index - kLegacyStatementsBefore));
}

void check_late_swap(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::RenameColumn>()) return;
  if (subject.done.find<op::DropColumn>(action.object, new_name_of(action)) == nullptr) return;
  const std::string column = "column " + new_name_of(action) + " of " + describe(action.object);
  if (action.part.ends_with("_syzygy_new")) {
    if (origin_of(subject.dialect, subject.script.text) != FileOrigin::kAuthor) return;  // split has asked
    report.add("gives " + column +
                   " its new type after the deployment, as an earlier syzygy split wrote it: until then, what new code "
                   "writes is rejected or rounded by the old type, and converted like old code's values",
               "If none of the split files is applied, restore the original migration and run syzygy split again. "
               "Otherwise let new code write only values of the old type until this migration has run.");
  } else if (!ends_rename_bridge(subject)) {
    report.add("replaces " + column + " with " + action.part +
               " after the deployment: until then, new code reads and writes the column that is dropped");
  }
}

}  // namespace

const Rule kLateSwap{
    .id = "late-swap",
    .title = "A column is replaced after new code has started to use it",
    .group = HazardGroup::kBreaksNewCode,
    .severity = Severity::kWarning,
    .consequence = Consequence::kFailsRelease,
    .ruling = {.question = "Is every value that new code writes to the old column of {object} copied correctly to the "
                           "column that takes its name?",
               .instead = "let the new column keep its own name, and use that name in new code",
               .if_no = "if new code's values could be lost or converted twice",
               .if_yes = "if a trigger copies new code's values correctly, or new code writes none, swap the columns "
                         "after the deployment"},
    .when = When::kAfterDeployment,
    .triggers =
        "After the deployment, a column is dropped and another one takes its name. This includes the last file of a "
        "type change that an earlier syzygy split wrote.",
    .why =
        "New code uses the old column until then. The old type may reject or round its values, a trigger converts "
        "them a second time, and without a trigger they are lost.",
    .safe = "Let the new column keep its own name, and use that name in new code, and use that name in new code.",
    .fires = {{.sql = R"sql(ALTER TABLE orders DROP COLUMN quantity;
ALTER TABLE orders RENAME COLUMN weight TO quantity)sql",
               .seen = "SELECT count(quantity) = 0 FROM orders"}},
    .silent = {{.sql = "ALTER TABLE orders DROP COLUMN quantity"}},
    .check = check_late_swap,
};

}  // namespace syzygy::migration
