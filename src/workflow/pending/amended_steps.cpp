#include "workflow/pending/amended_steps.h"

#include <algorithm>

#include "history/ledger.h"
#include "migration/source/amendment.h"

namespace syzygy::workflow {
namespace {

using migration::suggest;
namespace suggested = migration::suggested;

const migration::Migration* amended_file(const std::vector<migration::Migration>& directory, const Step& step) {
  const migration::Migration* file = migration::find_migration(directory, step.id);
  return step.direction == Direction::kUp && file != nullptr && migration::is_amended(file->up) ? file : nullptr;
}

std::unexpected<Error> amended_but(const migration::Migration& file, const std::string& state) {
  return failure(ErrorCode::kFailedPrecondition, "STEP_AMENDED",
                 file.up.path + ": migration " + file.id.value + " was " + migration::amendment_text(file.up) +
                     ".\nBut this database has " + state,
                 {{"id", file.id.value}, {"file", file.up.path}});
}

std::string backfill_repair(const migration::Migration& file, const history::BackfillRecord& backfill,
                            const migration::CommandFlags& flags) {
  const bool started = backfill.done > 0;
  std::string text = std::string(started ? "begun" : "queued") + " the earlier backfill. Cancel it" +
                     (started ? ", which leaves the rows that it has changed as they are" : "") +
                     ", then rerun this command: " + suggest(suggested::kBackfillCancel, flags, {file.id.value});
  if (!started || !file.up.backfill) return text;
  return text + "\nThe corrected backfill then covers all rows. For the remaining rows only, run instead: " +
         suggest(suggested::kBackfillResume, flags, {file.id.value, "--edited"});
}

std::string begun_repair(const migration::Migration& file, const migration::CommandFlags& flags) {
  std::string text =
      "begun the earlier text, which does not run in one transaction. Undo what it has committed, such as an invalid "
      "index, then run: " +
      suggest(suggested::kHistoryAccept, flags, {file.id.value});
  if (migration::is_withdrawn(file.up)) return text;
  return text + "\nThe corrected file then runs from its first statement. Or complete it by hand, and run instead: " +
         suggest(suggested::kHistoryMarkApplied, flags, {file.id.value});
}

// Whether the run that set the mark had this text.
bool began_as(const migration::Migration& file, const history::BegunStep& mark,
              const std::vector<history::AuditEntry>& audit) {
  return std::ranges::any_of(audit, [&](const history::AuditEntry& entry) {
    return entry.what == history::kBeganAmended && entry.token == mark.token && same_id(entry.step, mark.id) &&
           migration::same_file(entry.detail, file.up.content);
  });
}

}  // namespace

Result<void> check_amended_not_begun(const std::vector<migration::Migration>& directory,
                                     const history::Snapshot& snapshot, applier::Target& target,
                                     const migration::CommandFlags& flags) {
  for (const history::BackfillRecord& backfill : snapshot.backfills) {
    const migration::Migration* file = amended_file(directory, backfill.step);
    if (file == nullptr || migration::same_file(backfill.step.content, file->up.content)) continue;
    if (backfill.control == history::BackfillControl::kCancel || (backfill.edit_accepted && file->up.backfill))
      continue;
    return amended_but(*file, backfill_repair(*file, backfill, flags));
  }
  for (const history::BegunStep& mark : snapshot.begun) {
    const migration::Migration* file = amended_file(directory, {mark.id, mark.direction, Stage::kUnknown, "", false});
    if (file == nullptr || history::is_of_keyed_backfill(mark)) continue;
    const auto audit = SYZYGY_TRY(target.audit());
    if (!began_as(*file, mark, audit)) return amended_but(*file, begun_repair(*file, flags));
  }
  return {};
}

}  // namespace syzygy::workflow
