#include "workflow/check/merged_checks.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "base/escaping.h"
#include "migration/rewrite/write/steps_binding.h"
#include "migration/source/amended_files.h"
#include "migration/source/drizzle.h"
#include "migration/source/steps.h"
#include "migration/sql/text/white_space.h"
#include "workflow/check/merged_directory.h"
#include "workflow/project.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

using migration::Migration;

constexpr const char* kRestoredWillRun = "Once restored, it will run in every database where it is still pending.";

using StepStages = std::vector<std::optional<Stage>>;

// Steps are identified by their numbers.
bool becomes_pre_deploy(const StepStages& before, const StepStages& now) {
  for (std::size_t i = 0; i < std::min(before.size(), now.size()); ++i) {
    if (before[i] == Stage::kPostDeploy && now[i] == Stage::kPreDeploy) return true;
  }
  return false;
}

// Steps that are written again with the same answers may differ too, but only because the tables have changed.
bool has_other_answers(const Migration& before, const Migration& now) {
  if (!before.steps_file || !now.steps_file || before.steps_file->refusal || now.steps_file->refusal) return false;
  const auto checksum = [](const migration::GeneratedStep& step) { return step.up.content; };
  return before.steps_file->answers != now.steps_file->answers &&
         !std::ranges::equal(before.steps_file->steps, now.steps_file->steps, {}, checksum, checksum);
}

// Databases record the steps, so the migration itself may differ in its trailing white space.
bool has_same_steps(const Migration& before, const Migration& now) {
  if (!has_current_steps(before) || !has_current_steps(now)) return false;
  const auto checksum = [](const migration::GeneratedStep& step) { return step.up.content; };
  const auto text = [](const Migration& one) {
    return without_trailing_blanks(migration::Dialect::kPostgres, one.up.text);
  };
  return text(before) == text(now) &&
         std::ranges::equal(before.steps_file->steps, now.steps_file->steps, {}, checksum, checksum);
}

class MergedChecker {
 public:
  MergedChecker(const Config& config, const std::string& base, const BranchFiles& files,
                const migration::Listing& listing)
      : config_(config),
        base_(base),
        files_(files),
        listing_(listing),
        current_(read_edited(config, listing, files.removed)) {
    if (!current_) return;
    for (const Migration& one : *current_) by_path_.emplace(one.up.path, &one);
  }

  std::vector<CheckProblem> compare(const std::vector<Migration>& merged) && {
    for (const Migration& before : std::span(merged).subspan(squashed(merged))) {
      // Flyway reruns a repeatable migration when it changes, so it may be edited or removed.
      if (before.repeatable || !before.up.path.ends_with(".sql")) continue;
      if (is_removed(before)) {
        add("MERGED_REMOVED", before.up.path, "removes or renames it." + removal_advice(merged, before));
      } else if (const Migration* now = current(before)) {
        compare_texts(merged, before, *now);
      }
    }
    return std::move(problems_);
  }

  // The base cannot be read, as after two branches took one number. Only the migrations at fault may change, and of
  // two with one number, only that which no database can have applied.
  std::vector<CheckProblem> compare_files(const Error& fault) && {
    const auto stem = [](const std::string& path) { return path.substr(0, path.find('.', path.rfind('/') + 1)); };
    std::set<std::string> at_fault;
    if (const auto later = merged_second(config_.dir, base_, fault)) {
      for (const std::string& name : *later) at_fault.insert(stem((listing_.path / name).string()));
    } else {
      for (const auto& [key, value] : fault.metadata) at_fault.insert(stem(value));
    }
    const auto refuse = [&](const std::string& name, const char* reason, const std::string& what) {
      const std::filesystem::path path = listing_.path / name;
      const bool repeatable = path.filename().string().starts_with("R__");
      if (!name.ends_with(".sql") || repeatable || at_fault.contains(stem(path.string()))) return;
      add(reason, path.string(), what + " Restore it (" + checkout({path.string()}) + "). " + kRestoredWillRun);
    };
    for (const std::string& name : files_.changed) refuse(name, "MERGED_CHANGED", "changes it.");
    for (const std::string& name : files_.removed) refuse(name, "MERGED_REMOVED", "removes or renames it.");
    return std::move(problems_);
  }

 private:
  [[nodiscard]] std::string name_of(const migration::Script& script) const {
    return migration::name_in(listing_, script);
  }

  [[nodiscard]] const Migration* current(const Migration& before) const {
    const auto found = by_path_.find(before.up.path);
    return found == by_path_.end() ? nullptr : found->second;
  }

  // In Drizzle's format, removing its entry in the journal is enough.
  [[nodiscard]] bool is_removed(const Migration& before) const {
    return files_.removed.contains(name_of(before.up)) || (current_ && current(before) == nullptr);
  }

  // How many of the oldest migrations the branch replaces with a baseline, or with one file under a new number.
  [[nodiscard]] std::size_t squashed(const std::vector<Migration>& merged) const {
    if (!current_) return 0;
    const auto kept = std::ranges::find_if(merged, [&](const Migration& one) { return !is_removed(one); });
    const auto count = static_cast<std::size_t>(kept - merged.begin());
    const Migration& first = current_->front();
    const auto is_first = [&](const Migration& one) {
      return same_id(one.id, first.id) || one.up.content == first.up.content;
    };
    return first.baseline || (count > 1 && std::ranges::none_of(merged, is_first)) ? count : 0;
  }

  [[nodiscard]] StepStages stages_of(const std::vector<Migration>& directory, const Migration& migration) const {
    if (!migration.steps_file || migration.steps_file->refusal) return {stage_in(config_, directory, migration)};
    StepStages stages;
    for (const migration::GeneratedStep& step : migration.steps_file->steps) stages.push_back(step.up.stage);
    return stages;
  }

  // Other tables may need other answers.
  [[nodiscard]] bool finds_other_tables(const std::vector<Migration>& merged, const Migration& before) const {
    const auto is_it = [&](const Migration& one) { return one.up.path == before.up.path; };
    return !migration::with_other_tables(dialect_of(config_), merged, *current_, is_it).empty();
  }

  void compare_texts(const std::vector<Migration>& merged, const Migration& before, const Migration& now) {
    const bool edited = files_.changed.contains(name_of(before.up));
    if (now.up.cannot_run) {
      if (edited) add("MERGED_CHANGED", before.up.path, "changes it so that " + now.up.cannot_run->message);
    } else if (now.up.content == before.up.content || has_same_steps(before, now)) {
      if (!has_other_answers(before, now) || finds_other_tables(merged, before)) return;
      add("MERGED_CHANGED", before.up.path,
          "splits it with other answers.\nA database that has begun its steps would refuse the new ones. Restore them "
          "(" +
              checkout({before.steps_file->path}) +
              "). If they have failed or are still pending, add a comment to the migration instead, split it again, "
              "and "
              "state that this is a correction: " +
              withdrawal(before, {"--corrected"}));
    } else if (migration::is_withdrawn(before.up)) {
      add("MERGED_CHANGED", before.up.path,
          "changes it.\nIt was withdrawn, and databases may have recorded it as applied. Restore the empty file (" +
              restoring(before) + "), and write a new migration.");
    } else if (!migration::find_amendment(now.up, before.up.content)) {
      add("MERGED_CHANGED", before.up.path, "changes it." + correction_advice(before));
    } else if (becomes_pre_deploy(stages_of(merged, before), stages_of(*current_, now))) {
      add("MERGED_NEEDS_NEW_ID", before.up.path,
          "makes it pre-deploy.\nThe releases that have the post-deploy version could not start once this one is "
          "applied. Copy its SQL to a new migration, delete this file, and run: " +
              withdrawal(before));
    }
  }

  [[nodiscard]] std::string removal_advice(const std::vector<Migration>& merged, const Migration& before) const {
    const std::string restore = "restore it (" + restoring(before) + ")";
    if (migration::is_withdrawn(before.up)) return "\nIt was withdrawn, and only keeps its number; " + restore + ".";
    const std::string undo = restore + " and undo it in a new migration. " + kRestoredWillRun;
    const migration::StepsFile* file = before.steps_file.get();
    const bool ends_later = file != nullptr && !file->refusal && file->steps.back().up.stage == Stage::kPostDeploy;
    if (!ends_later && stage_in(config_, merged, before) == Stage::kPreDeploy) {
      return "\nIt is pre-deploy, so it is applied wherever its release was deployed. In that case, " + undo +
             "\nIf it has failed or was never deployed, withdraw it: " + withdrawal(before);
    }
    return "\nIf it is still pending, withdraw it, so that it never runs: " + withdrawal(before) +
           "\nIf it is applied everywhere, " + undo;
  }

  [[nodiscard]] std::string correction_advice(const Migration& before) const {
    return "\nIf it has failed or is still pending, state that this is a correction: " +
           withdrawal(before, {"--corrected"}) + "\nIf it is applied, the new text would never run. Restore it (" +
           restoring(before) + ") and make the change in a new migration. " + kRestoredWillRun;
  }

  [[nodiscard]] std::string withdrawal(const Migration& before, std::vector<std::string> arguments = {}) const {
    arguments.insert(arguments.begin(), before.id.value);
    arguments.insert(arguments.end(), {"--base", base_});
    return migration::suggest(migration::suggested::kWithdraw, command_flags(config_), arguments);
  }

  [[nodiscard]] std::string checkout(const std::vector<std::string>& paths) const {
    std::string command = "git checkout " + migration::shell_argument(base_) + " --";
    for (const std::string& path : paths) command += " " + migration::shell_argument(path);
    return command;
  }

  // Checking out the file that lists the migrations would drop the branch's own entries.
  [[nodiscard]] std::string restoring(const Migration& before) const {
    std::vector<std::string> paths = files_of(before);
    if (before.down && before.down->path != before.up.path) paths.push_back(before.down->path);
    const std::string journal(migration::kDrizzleJournal);
    const bool lacks_entry = files_.changed.contains(journal) && current(before) == nullptr;
    const bool has_new_sum = files_.changed.contains("atlas.sum");
    if (!lacks_entry && !has_new_sum) return checkout(paths);
    if (std::ranges::any_of(files_.added, [](const std::string& name) { return name.ends_with(".sql"); })) {
      return checkout(paths) + (lacks_entry ? ", with its entry in " + journal : " && atlas migrate hash");
    }
    paths.push_back((listing_.path / (lacks_entry ? journal : "atlas.sum")).string());
    return checkout(paths);
  }

  void add(std::string reason, const std::string& path, const std::string& what) {
    problems_.push_back(problem_in(
        std::move(reason), path, "this migration is already on " + sanitize_line(base_) + ", and this branch " + what));
  }

  const Config& config_;
  const std::string& base_;
  const BranchFiles& files_;
  const migration::Listing& listing_;
  Result<std::vector<Migration>> current_;  // the caller reports its error
  std::map<std::string, const Migration*> by_path_;
  std::vector<CheckProblem> problems_;
};

}  // namespace

Result<std::vector<CheckProblem>> check_merged(const Config& config, const std::string& base, const BranchFiles& files,
                                               const migration::Listing& listing) {
  if (files.changed.empty() && files.removed.empty()) return {};
  auto earlier = SYZYGY_TRY(listing_at_merge_base(config, base, files, listing));
  const auto merged = read_edited(config, std::move(earlier));
  MergedChecker checker(config, base, files, listing);
  return merged ? std::move(checker).compare(*merged) : std::move(checker).compare_files(merged.error());
}

}  // namespace syzygy::workflow
