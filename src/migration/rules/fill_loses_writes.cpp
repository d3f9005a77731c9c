#include "migration/rules/lost_writes.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_fill_loses_writes(const Action& action, const Subject& subject, Report& report) {
  const auto* const update = action.as<op::Update>();
  if (update == nullptr || update->assigned.empty()) return;
  const CopySource source(action.object, action, subject);
  report.add({.message = "fills column " + update->assigned.front() + " of " + describe(action.object) +
                         " before the deployment",
              .assumed = !assigns_new_column(action, subject) || source.may_be_forwarded(),
              .completion = [source](const LaterDrops& later) { return loss_of_old_writes(source, later); },
              .needs_stage = true});
}

constexpr std::string_view kFillFromNote = R"sql(ALTER TABLE orders ADD COLUMN remark text;
UPDATE orders SET remark = note)sql";

}  // namespace

const Rule kFillLosesWrites{
    .id = "fill-loses-writes",
    .title = "A column is filled once, and its input is dropped",
    .group = HazardGroup::kLosesData,
    .severity = Severity::kWarning,
    .consequence = Consequence::kLosesData,
    .ruling = {.question = kMayLoseWrites,
               .instead = "let triggers copy in both directions until the drop",
               .split_flags = ""},
    .also_ignored_as = {&kStaleFill},
    .when = When::kBeforeDeployment,
    .triggers =
        "Before the deployment, an UPDATE fills a column from another one of its table, no trigger keeps it current, "
        "and the same release drops the other column.",
    .why = "What old code writes after the UPDATE reaches only the old column, and is dropped with it.",
    .safe = "Run syzygy split, which keeps the column current with a trigger until old code has stopped.",
    .fires = {{.sql = kFillFromNote,
               .then = "ALTER TABLE orders DROP COLUMN note",
               .seen = "WITH w AS (UPDATE orders SET note = 'other' WHERE id = 1 RETURNING note, remark) "
                       "SELECT 1 / count(*) FROM w WHERE remark <> note"}},
    .silent = {{.sql = kFillFromNote, .then = "ALTER TABLE orders DROP COLUMN weight"}},
    .check = check_fill_loses_writes,
};

}  // namespace syzygy::migration
