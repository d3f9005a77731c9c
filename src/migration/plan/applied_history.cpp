#include "migration/plan/applied_history.h"

#include <algorithm>

#include "migration/source/amendment.h"
#include "migration/source/steps.h"

namespace syzygy::migration::planning {
namespace {

Result<void> amended_but_applied(const Migration& file, const CommandFlags& flags) {
  const char* repair =
      is_withdrawn(file.up)
          ? "Undo its changes here by hand. Lost data must come from a backup, unless syzygy dropped lists a copy of it"
          : "Change it by hand to what the corrected file would have produced";
  return refuse("STEP_AMENDED",
                file.up.path + ": migration " + file.id.value + " was " + amendment_text(file.up) +
                    ".\nBut this database has applied the earlier text, which git log -p shows. " + repair +
                    ". Then run: " + suggest(suggested::kHistoryAccept, flags, {file.id.value}),
                {{"id", file.id.value}, {"file", file.up.path}});
}

}  // namespace

AppliedHistory::AppliedHistory(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                               const PlanRequest& request)
    : migrations_(migrations), request_(request), order_(migrations) {
  for (const AppliedStep& step : applied) applied_.emplace(step.id, &step);
  note_backfills();
  for (const auto& [id, step] : applied_) {
    if (order_.find(id) == nullptr && !has_newer_text(id)) not_in_directory_.push_back(step->id);
    if (!is_repeatable(id)) in_order_.push_back(step);
  }
  std::ranges::sort(in_order_, [&](const auto* a, const auto* b) { return order_.precedes(a->id, b->id); });
}

void AppliedHistory::note_backfills() {
  for (const Migration& migration : migrations_) {
    if (!is_background(migration)) continue;
    if (const auto step = applied_.find(migration.id); step != applied_.end()) backgrounds_.push_back(step->second);
  }
  if (!request_.backfills) return;
  for (const IncompleteBackfill& backfill : *request_.backfills) {
    incomplete_.emplace(backfill.step.id, &backfill);
    const Migration* file = backfill.background ? order_.find(backfill.step.id) : nullptr;
    if (file != nullptr && !file->up.cannot_run && !same_file(backfill.step.content, file->up.content))
      applied_.erase(backfill.step.id);
  }
}

Result<void> AppliedHistory::check_backfill_edit(const PlannedStep& step) const {
  const auto earlier = incomplete_.find(step.step.id);
  if (earlier == incomplete_.end()) return {};
  const std::string_view statement = step.backfill ? step.statements.back().text : std::string_view();
  if (where_to_start(request_.dialect, *earlier->second, step.step, statement) != BackfillStart::kRefused) return {};
  return refuse("BACKFILL_EDITED", step.file + ": " + edited_backfill_text(step.step.id, request_.command_flags),
                {{"id", step.step.id.value}, {"file", step.file}});
}

// Whether the migration may have waited for a background backfill while the later one was applied.
bool AppliedHistory::may_have_been_overtaken(const StepId& id, const AppliedStep& later) const {
  return std::ranges::any_of(backgrounds_, [&](const AppliedStep* backfill) {
    return order_.precedes(backfill->id, id) && backfill > &later;  // by their order in the history
  });
}

// True if "R__views@5d41402abc4b" is applied and the directory has a different version of R__views.
bool AppliedHistory::has_newer_text(const StepId& id) const {
  const auto at = id.value.find('@');
  return at != std::string::npos && std::ranges::any_of(migrations_, [&](const Migration& migration) {
           return migration.repeatable && migration.id.value.starts_with(std::string_view(id.value).substr(0, at + 1));
         });
}

// The file that now has the text that was applied under this migration's number.
const Migration* AppliedHistory::moved_from(const Migration& changed) const {
  const std::string& content = applied_.at(changed.id)->content;
  const auto found = std::ranges::find_if(migrations_, [&](const Migration& one) {
    const auto its_own = applied_.find(one.id);
    return &one != &changed && !one.repeatable && !one.baseline && !one.up.cannot_run && one.up.content == content &&
           (its_own == applied_.end() || its_own->second->content != content);
  });
  return found == migrations_.end() ? nullptr : &*found;
}

Result<void> AppliedHistory::check_unchanged() const {
  std::vector<const Migration*> changed;
  for (const Migration& migration : migrations_) {
    const auto applied = applied_.find(migration.id);
    if (applied == applied_.end() || applied->second->content.empty()) continue;
    if (migration.up.cannot_run || read_step_checksum(applied->second->content)) continue;  // see check_steps()
    const std::string& content = applied->second->content;
    // Its steps file shows that only trailing blanks have changed.
    if (migration.steps_file && !migration.steps_file->refusal && content.starts_with(migration.steps_file->source))
      continue;
    if (!same_file(content, migration.up.content)) changed.push_back(&migration);
  }
  if (changed.empty()) return {};
  const Migration& first = *changed.front();
  const bool is_amendment = find_amendment(first.up, applied_.at(first.id)->content).has_value();
  if (is_amendment && moved_from(first) == nullptr) return amended_but_applied(first, request_.command_flags);
  if (const Migration* moved = moved_from(first)) {
    return refuse("STEP_RENUMBERED",
                  first.up.path + ": the file that was applied as migration " + first.id.value +
                      " has been renumbered to " + moved->up.path +
                      " and would run a second time, and this file has taken its number. Restore the number " +
                      first.id.value + " to that file, and give this one a number higher than every applied migration",
                  {{"id", first.id.value}, {"file", first.up.path}, {"moved", moved->up.path}});
  }
  std::string others;
  for (std::size_t i = 1; i < changed.size(); ++i) {
    if (i == 6) {
      others += ", ...";
      break;
    }
    others += (i == 1 ? "" : ", ") + changed[i]->id.value;
  }
  return refuse(
      "STEP_CHANGED",
      first.up.path + ": migration " + first.id.value + " was changed after it was applied (its checksum is now " +
          first.up.content.substr(0, 12) + ", the history has " + applied_.at(first.id)->content.substr(0, 12) +
          "); restore the file, which will still run wherever it is pending, and make the change in a new "
          "migration, or, if the database already matches the file, run: " +
          suggest(suggested::kHistoryAccept, request_.command_flags, {first.id.value, "--reason", "..."}) +
          (others.empty() ? "" : " (also changed: " + others + ")") +
          "\nIf it is a new migration, and another branch has used its number, give it a higher number instead.",
      {{"id", first.id.value}, {"file", first.up.path}});
}

std::span<const AppliedStep* const> AppliedHistory::applied_after(const StepId& id) const {
  const auto first =
      std::ranges::partition_point(in_order_, [&](const AppliedStep* one) { return !order_.precedes(id, one->id); });
  return {first, in_order_.end()};
}

// To the release gate, a release contains every migration whose number is below its first one (manifest.h). So it
// would not hold back such a migration for the code that it breaks.
Result<void> AppliedHistory::check_visible_to_gate(const Migration& migration, const StageDecision& decision) const {
  const StepId& id = migration.id;
  const StepId& first = migrations_.front().id;
  const bool hidden = IdOrder{}(id, first) && !applied_.empty() && same_id(applied_.begin()->first, first);
  if (!hidden || decision.stage == Stage::kPreDeploy || request_.first_deployment) return {};
  return refuse("OUT_OF_ORDER",
                migration.up.path + ": the number of migration " + id.value +
                    " is lower than that of the first migration, " + first.value +
                    ", so the release gate would not wait for the code that it may break; give it as many digits as "
                    "that one, or apply it with --allow-out-of-order",
                {{"id", id.value}, {"file", migration.up.path}, {"applied", first.value}});
}

// Besides the formats whose tools allow it, this serves a migration that was abandoned and then corrected: it is
// pending behind those that overtook its earlier text, and cannot take a higher number.
bool AppliedHistory::may_follow(const Migration& migration, const AppliedStep& later) const {
  const Migration* other = order_.find(later.id);
  const Migration& original = original_of(migration);
  if (other == nullptr || !(original.may_run_late || is_amended(original.up))) return false;
  if (other->depends && std::ranges::count(*other->depends, migration.id) > 0) return false;
  if (other->depends && original.may_run_late) return true;
  const auto footprint = [&](const Migration& one) -> std::optional<Footprint> {
    const auto read = read_script(request_, original_of(one).up);
    if (!read) return std::nullopt;
    return file_footprint_of(request_.dialect, read->statements, read->analyses, {});
  };
  const auto pending = footprint(migration);
  const auto applied = footprint(*other);
  return pending && applied && why_in_order(*pending, *applied).empty();
}

Result<void> AppliedHistory::check_order(const Migration& migration, const StageDecision& decision) const {
  if (request_.allow_out_of_order || decision.source == StageSource::kNoStatements) return {};
  // A branch cannot know which of the later merged migrations are applied.
  if (request_.for_author ? is_amended(migration.up) : is_withdrawn(migration.up)) return {};
  SYZYGY_TRY(check_visible_to_gate(migration, decision));
  const StepId& id = migration.id;
  if (migration.any_order || incomplete_.contains(id)) return {};
  const AppliedStep* highest_step = nullptr;
  bool all_pre_deploy = true;
  for (const AppliedStep* later : applied_after(id)) {
    // A stored history may have been applied by number, whatever the directory, and must be able to continue.
    if (!has_number(later->id) || IdOrder{}(later->id, id)) continue;
    if (may_have_been_overtaken(id, *later) || may_follow(migration, *later)) continue;
    highest_step = later;
    all_pre_deploy = all_pre_deploy && later->stage == Stage::kPreDeploy;
  }
  // If a pre-deploy plan deferred it, every later applied migration is pre-deploy.
  const bool may_have_waited = decision.stage == Stage::kPostDeploy || decision.source == StageSource::kBeforeStages;
  const bool was_held_back = may_have_waited && all_pre_deploy;
  if (highest_step == nullptr || was_held_back) return {};
  const StepId& highest = highest_step->id;
  const std::string own = migration_id(id).value;
  const Migration& original = original_of(migration);
  const bool has_tools_number = original.may_run_late && !original.up.captured.records.empty();
  const char* renumber = has_tools_number && request_.for_author
                             ? "give the tool's own file a later timestamp and run syzygy split"
                             : "give it a higher number";
  const std::string if_merged =
      request_.for_author ? ""
                          : "\nA merged file keeps its number. Copy its SQL to a new migration, and run: " +
                                suggest(suggested::kWithdraw, request_.command_flags, {own, "--reason", "..."});
  return refuse("OUT_OF_ORDER",
                migration.up.path + ": migration " + id.value + " is pending, but the later migration " +
                    highest.value + " is already applied; " + renumber + ", or apply it with --allow-out-of-order" +
                    if_merged,
                {{"id", id.value}, {"file", migration.up.path}, {"applied", highest.value}});
}

Result<void> AppliedHistory::check_number(const Migration& migration, const Read& read) const {
  if (migration.repeatable || read.statements.empty() || migration.step > 1) return {};
  const Script& written = original_of(migration).up;
  for (const StepId& row : not_in_directory_) {
    // After a correction, only the later steps have the checksum of today's text.
    const std::string& content = applied_.at(row)->content;
    if (is_repeatable(row) || (content != written.content && !is_step_of(content, written.content))) continue;
    const StepId gone = migration_id(row);
    if (order_.find(gone) != nullptr) continue;
    const std::string& path = written.path;
    const std::string& id = migration.id.value;
    const auto at = path.find(id, path.rfind('/') + 1);
    const std::string back = at == std::string::npos ? "" : std::string(path).replace(at, id.size(), gone.value);
    return refuse("STEP_RENUMBERED",
                  path + ": the same text is already applied as migration " + gone.value +
                      ", whose file no longer exists. It appears to have been renumbered to " + id +
                      " and would run a second time. Restore its number" +
                      (back.empty() ? "" : ": mv " + path + " " + back) +
                      "\nTo run it again on purpose, change its text, for example by adding a comment",
                  {{"id", id}, {"file", path}, {"applied", gone.value}});
  }
  return {};
}

std::optional<std::size_t> AppliedHistory::begins_with(std::size_t count) const {
  std::optional<std::size_t> last;
  const bool is_new = std::ranges::all_of(applied_, [](const auto& one) { return is_repeatable(one.first); });
  for (std::size_t i = 0; i < count; ++i) {
    if (migrations_[i].baseline && (is_new || applied_.contains(migrations_[i].id))) last = i;
  }
  return last;
}

}  // namespace syzygy::migration::planning
