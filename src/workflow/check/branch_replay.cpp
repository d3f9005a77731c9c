#include "workflow/check/branch_replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <ranges>
#include <utility>

#include "base/escaping.h"
#include "base/shell.h"
#include "migration/rewrite/step_gaps.h"
#include "migration/source/amendment.h"
#include "migration/source/steps.h"
#include "workflow/check/replay_setup.h"
#include "workflow/edit/split.h"
#include "workflow/pending/gap_checks.h"
#include "workflow/pending/steps_checks.h"

namespace syzygy::workflow {
namespace {

using migration::Migration;
using migration::PlannedStep;

// The place of each of the branch's steps in its release, from 1. A merged step has the place 0.
class ReleaseOrder {
 public:
  explicit ReleaseOrder(const CheckReport& report) {
    for (const CheckedFile& file : report.before) places_.emplace(file.id, places_.size() + 1);
    for (const CheckedFile& file : report.after) places_.emplace(file.id, places_.size() + 1);
  }

  std::size_t operator()(const PlannedStep& step) const {
    const auto found = places_.find(step.step.id.value);
    return found == places_.end() ? 0 : found->second;
  }

 private:
  std::map<std::string, std::size_t> places_;
};

// Steps of the same rank keep their order.
schema::Steps sorted_by(schema::Steps steps, const std::function<std::size_t(const PlannedStep&)>& rank_of) {
  std::multimap<std::size_t, PlannedStep*> ranked;
  for (PlannedStep& step : steps) ranked.emplace(rank_of(step), &step);
  schema::Steps sorted;
  sorted.reserve(steps.size());
  for (const auto& [rank, step] : ranked) sorted.push_back(std::move(*step));
  return sorted;
}

// The merged migrations, the branch's earlier ones, and then the migration `id` as its author wrote it.
Result<schema::Steps> steps_up_to_original(const Context& context, schema::Directory directory, const StepId& id,
                                           const ReleaseOrder& place_of) {
  directory = migration::as_written(std::move(directory), [&](const StepId& one) { return one == id; });
  for (Migration& one : directory) {
    if (one.id == id) one.steps_file.reset();
  }
  auto steps = SYZYGY_TRY(schema::pending_steps(directory, {}, replay_request(context)));
  steps =
      sorted_by(std::move(steps), [&](const PlannedStep& step) { return std::min<std::size_t>(place_of(step), 1); });
  const auto original = std::ranges::find_if(steps, [&](const PlannedStep& step) { return step.step.id == id; });
  if (original != steps.end()) steps.erase(original + 1, steps.end());
  return steps;
}

class SilentReporter final : public Reporter {
 public:
  void info(const std::string&) override {}
  void warn(const std::string&) override {}
  void set_status(const std::string&) override {}
  void show(const std::string&) override {}
  void tick() override {}
};

// Whether the steps handle what only a database has shown to `split`, such as an index that was built by hand.
bool needs_its_database(const Context& context, const migration::StepsFile& file) {
  if (!file.binding || !file.binding->used_database) return false;
  Config config = context.config;
  config.dialect = dialect_of(config);
  config.database.clear();
  SilentReporter silent;
  SplitRequest request;
  request.file = file.original.up.path;
  request.splits_again = true;
  const auto split = split_files({config, silent, context.stop, context.quit, context.database}, request);
  return !split || !split->refusals.empty() || !split->files.empty();
}

std::vector<migration::Fix> fixes_for_step(const Migration& step, const Error& failed) {
  constexpr auto kCommand = migration::Fix::Kind::kCommand;
  const migration::StepsFile& file = *step.steps_file;
  if (migration::is_stopped_by_guard(step.up.text, metadata_of(failed, "sql_state")))
    return fixes_for_guard(file, migration::guard_cause_of(metadata_of(failed, "cause")), {});
  return {migration::edit_fix("move the statement of that step, and those after it, to a migration of a later release"),
          {kCommand, "if an earlier version of syzygy wrote the steps, and no database has begun them, run",
           "rm " + for_shell(sanitize_line(file.path)) + " && " + file.split_command()}};
}

CheckProblem faulty_steps(const Migration& step, const Error& failed) {
  const migration::StepsFile& file = *step.steps_file;
  const std::string problem = fmt::format(
      "the migration runs as written, so its steps are at fault: step {} ({}) fails in the temporary database: {}",
      step.step, migration::words_of(file.steps.at(step.step - 1)), metadata_of(failed, "cause"));
  return {"STEPS_FAIL",
          {.file = file.original.up.path, .problem = sanitize_line(problem), .fixes = fixes_for_step(step, failed)}};
}

// Applies the branch's steps, and compares the catalog before and after each.
class GapWatch {
 public:
  explicit GapWatch(schema::Replay& replay) : replay_(replay) {}

  Result<void> apply(const PlannedStep& planned, const Migration& step) {
    const schema::ProtectionRows before = SYZYGY_TRY(replay_.read_protections());
    SYZYGY_TRY(replay_.apply(planned, {}));
    const schema::ProtectionRows after = SYZYGY_TRY(replay_.read_protections());
    auto& [file, history] = histories_[step.steps_file->path];
    file = step.steps_file.get();
    history.record(step.step, before, after);
    return {};
  }

  // A corrected migration may have begun, so its steps only get a warning.
  [[nodiscard]] std::optional<CheckProblem> first_problem(const Context& context) const {
    for (const auto& [file, history] : histories_ | std::views::values) {
      const std::vector<migration::Gap> gaps = history.gaps();
      if (gaps.empty() || !migration::is_one_transaction(file->original)) continue;
      if (!migration::is_amended(file->original.up)) return gap_problem(*file, gaps);
      warn_of_gaps(context, *file, gaps);
    }
    return std::nullopt;
  }

 private:
  schema::Replay& replay_;
  std::map<std::string, std::pair<const migration::StepsFile*, schema::ProtectionHistory>> histories_;  // by path
};

}  // namespace

Result<std::optional<CheckProblem>> replay_branch(const Context& context, const CheckReport& report) {
  if (report.before.empty() && report.after.empty()) return std::nullopt;
  const auto files = SYZYGY_TRY(read_project(context));
  const ReleaseOrder place_of(report);
  auto steps = SYZYGY_TRY(schema::pending_steps(files.directory, {}, replay_request(context)));
  steps = sorted_by(std::move(steps), place_of);
  const auto replay = SYZYGY_TRY(schema::Replay::open(replay_options(context, files)));
  GapWatch watch(*replay);
  for (const PlannedStep& step : steps) {
    const Migration* current = place_of(step) > 0 ? migration::find_migration(files.directory, step.step.id) : nullptr;
    const bool is_step_of_branch = current != nullptr && current->step > 0;
    const auto applied = is_step_of_branch ? watch.apply(step, *current) : replay->apply(step, {});
    if (applied) continue;
    if (!is_step_of_branch || applied.error().reason != "MIGRATION_FAILED") return std::unexpected(applied.error());

    if (needs_its_database(context, *current->steps_file)) {
      return failure(
          ErrorCode::kFailedPrecondition, "MIGRATION_FAILED",
          step.file + " was written with --database, for objects that no migration creates, and fails without them: " +
              metadata_of(applied.error(), "cause"));
    }
    const StepId id = migration::migration_id(current->id);
    const auto as_written = SYZYGY_TRY(steps_up_to_original(context, files.directory, id, place_of));
    SYZYGY_TRY(replay->reset());
    SYZYGY_TRY(replay->apply_all(as_written));
    return faulty_steps(*current, applied.error());
  }
  return watch.first_problem(context);
}

}  // namespace syzygy::workflow
