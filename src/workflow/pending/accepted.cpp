#include "workflow/pending/accepted.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/step_order.h"
#include "history/accepted_change.h"
#include "migration/source/step_identity.h"

namespace syzygy::workflow {
namespace {

struct ByIdValue {
  bool operator()(std::string_view a, std::string_view b) const { return compare_ids(a, b) < 0; }
};

// The applied steps whose file in the directory has another checksum.
std::vector<std::pair<migration::AppliedStep*, const migration::Migration*>> edited_steps(
    std::vector<migration::AppliedStep>& applied, const std::vector<migration::Migration>& directory) {
  std::map<std::string_view, const migration::Migration*, ByIdValue> files;
  for (const migration::Migration& file : directory) files.emplace(file.id.value, &file);
  std::vector<std::pair<migration::AppliedStep*, const migration::Migration*>> edited;
  for (migration::AppliedStep& step : applied) {
    const auto file = files.find(step.id.value);
    if (file == files.end() || step.content.empty() || migration::same_file(step.content, file->second->up.content))
      continue;
    edited.emplace_back(&step, file->second);
  }
  return edited;
}

// Follows the accepts back from the current checksum. One for a migration that was since reverted and replaced leads
// nowhere.
std::set<std::string> earlier_checksums(const migration::AppliedStep& step,
                                        std::span<const history::AuditEntry> audit) {
  std::set<std::string> equal{step.content};
  for (std::size_t before = 0; before != equal.size();) {
    before = equal.size();
    for (const history::AuditEntry& entry : audit) {
      const auto change = same_id(entry.step, step.id) ? history::accepted_change(entry) : std::nullopt;
      if (change && equal.contains(change->became)) equal.insert(change->was);
    }
  }
  return equal;
}

// Whether an operator has let another text take the place of this queued backfill, which is then pending again.
bool is_given_up(const history::BackfillRecord& backfill, const std::vector<migration::Migration>& directory) {
  if (backfill.step.direction != Direction::kUp) return false;
  if (backfill.control != history::BackfillControl::kCancel && !backfill.edit_accepted) return false;
  const migration::Migration* file = migration::find_migration(directory, backfill.step.id);
  return file != nullptr && !file->up.cannot_run && !migration::same_file(backfill.step.content, file->up.content);
}

}  // namespace

void use_accepted_checksums(std::vector<migration::AppliedStep>& applied,
                            const std::vector<migration::Migration>& directory,
                            std::span<const history::AuditEntry> audit) {
  for (const auto& [step, file] : edited_steps(applied, directory)) {
    const std::string& own = file->up.content;
    const bool as_written = !migration::read_step_checksum(step->content);  // its steps may have been accepted as one
    const auto is_own = [&](const std::string& checksum) {
      return !checksum.empty() &&
             (migration::same_file(checksum, own) || (as_written && migration::is_step_of(checksum, own)));
    };
    if (std::ranges::any_of(earlier_checksums(*step, audit), is_own)) step->content = own;
  }
}

std::vector<migration::AppliedStep> applied_steps_for(const std::vector<migration::Migration>& directory,
                                                      const history::Snapshot& snapshot, applier::Target& target) {
  std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  for (const history::BackfillRecord& backfill : snapshot.backfills) {
    if (!is_given_up(backfill, directory)) continue;
    std::erase_if(applied, [&](const migration::AppliedStep& step) { return same_id(step.id, backfill.step.id); });
  }
  if (edited_steps(applied, directory).empty()) return applied;
  if (const auto audit = target.audit()) use_accepted_checksums(applied, directory, *audit);
  return applied;
}

}  // namespace syzygy::workflow
