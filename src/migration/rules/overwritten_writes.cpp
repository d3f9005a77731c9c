#include <algorithm>

#include "migration/rules/lost_writes.h"
#include "migration/rules/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// The first new column that the UPDATE sets whatever new code has written there; empty if there is none. New code
// cannot have written one that this migration adds.
std::string overwritten_column(const Action& action, const Subject& subject) {
  const auto& update = action.get<op::Update>();
  for (const std::string& name : update.assigned) {
    const KnownColumn* column = subject.schema.column(action.object, name);
    if (column == nullptr || !subject.is_of_release(column->since) || subject.schema.is_this_migration(column->since))
      continue;
    if (std::ranges::count(update.inputs, name) == 0) return name;
  }
  return {};
}

// New code does not write what its release drops, so the values there are older than those that it has written.
void check_overwritten_writes(const Action& action, const Subject& subject, Report& report) {
  const auto* const update = action.as<op::Update>();
  const std::string column = update != nullptr ? overwritten_column(action, subject) : "";
  if (column.empty()) return;
  std::vector<CopySource> sources = other_sources_of(action, subject);
  sources.emplace_back(action.object, action, subject);
  const bool is_certain = update->whole_table && !is_backfill(subject);
  for (const CopySource& source : sources) {
    report.add(
        {.message = "overwrites the new column " + column + " of " + describe(action.object) + " after the deployment",
         .assumed = !is_certain || source.may_be_forwarded(),
         .completion = [source](const LaterDrops& later) {
           const std::string dropped = source.dropped(later);
           return dropped.empty()
                      ? ""
                      : " from " + dropped + ", which the release drops, so what new code has written is lost";
         }});
  }
}

}  // namespace

const Rule kOverwrittenWrites{
    .id = "overwritten-writes",
    .title = "A late copy overwrites what new code has written",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = kMayLoseWrites,
               .instead = "copy before the deployment, and let triggers copy in both directions until the drop"},
    .when = When::kAfterDeployment,
    .triggers =
        "After the deployment, an UPDATE of a column that the release adds copies from what the release "
        "drops, whatever the target holds by then.",
    .why = "New code has written only the new column, so the UPDATE replaces its values with outdated ones.",
    .safe = "Add, fill and drop the columns in one migration without a stage marker, and run syzygy split.",
    .fires = {{.sql = "ALTER TABLE orders ADD COLUMN remark text",
               .then = "UPDATE orders SET remark = note; ALTER TABLE orders DROP COLUMN note",
               .seen = "WITH w AS (UPDATE orders SET remark = 'new' WHERE id = 1 RETURNING note, remark) "
                       "SELECT 1 / count(*) FROM w WHERE remark <> note"}},
    .silent = {{.sql = "ALTER TABLE orders ADD COLUMN remark text",
                .then = "UPDATE orders SET remark = note WHERE remark IS NULL; ALTER TABLE orders DROP COLUMN note"}},
    .check = check_overwritten_writes,
};

}  // namespace syzygy::migration
