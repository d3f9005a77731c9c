#include "workflow/run/backfill_worker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "client/cpp/client.h"
#include "db/pacing.h"
#include "migration/source/source.h"
#include "workflow/run/row_counts.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

// Empty for the lead, even if --tenant names it.
std::string reported_tenant(const Config& config) { return config.lead ? config.tenant : std::string(); }

class WorkerLoop {
 public:
  WorkerLoop(const Context& context, const WorkerOptions& args, applier::Target& target, ActivityReporter& activity)
      : context_(context), config_(context.config), args_(args), target_(target), activity_(activity) {}

  Attempt<Backfills> run(std::vector<history::KnownStep> directory) {
    work_.incarnation = random_incarnation();
    work_.who = config_.party.empty() ? actor_of(config_) : config_.party + " (" + actor_of(config_) + ")";
    work_.directory = std::move(directory);
    // Whatever this process's keep_dropped is, the backfill has the retention that it was queued with.
    if (config_.keep_changed == "off") work_.keep_changed = db::KeepChanged::kOff;
    if (config_.keep_changed == "try") work_.keep_changed = db::KeepChanged::kTry;
    if (config_.keep_changed == "require") work_.keep_changed = db::KeepChanged::kRequire;
    if (config_.keep_dropped_limit_given) work_.copy_bytes_max = config_.keep_dropped_limit;
    const db::Deadline deadline(args_.time_max.count() > 0 ? args_.time_max : Duration::max());
    for (;;) {
      if (context_.quit.stop_requested()) return interrupted();
      const auto backfills = read_backfills(config_, target_, activity_, args_.step);
      if (!backfills) {
        SYZYGY_TRY(after_error(backfills.error(), deadline));
        continue;
      }
      Backfills left;
      std::ranges::copy_if(*backfills, std::back_inserter(left), [&](const history::BackfillRecord& one) {
        return one.background && is_left_to_do(one) && !failed_.contains(one.step.id) && why_withheld(one).empty();
      });
      if (left.empty() || deadline.over()) return end(*backfills, !left.empty());
      SYZYGY_TRY(take_turn(left, deadline));
    }
  }

 private:
  // The release may have withdrawn or corrected the queued statement. An operator who names the backfill runs it
  // anyway.
  [[nodiscard]] std::string why_withheld(const history::BackfillRecord& backfill) const {
    if (work_.directory.empty() || !args_.step.empty() || !backfill.background || !is_left_to_do(backfill)) return "";
    const auto file = std::ranges::find_if(
        work_.directory, [&](const history::KnownStep& step) { return same_id(step.id, backfill.step.id); });
    const migration::CommandFlags flags = command_flags(config_);
    if (file == work_.directory.end()) return removed_backfill_advice(backfill, flags);
    // A paused one is awaited, and judged again when a round has brought the edit or an operator has resumed it.
    const bool paused = backfill.control == history::BackfillControl::kPause;
    if (paused || file->content.empty() || migration::same_file(file->content, backfill.step.content)) return "";
    return "Its file differs from what was queued, and the next syzygy migrate queues the file. To run the queued "
           "statement instead, run: " +
           migration::suggest(migration::suggested::kBackfillRun, flags, {backfill.step.id.value});
  }

  // Works on the first backfill that is free, or waits a moment.
  Attempt<void> take_turn(const Backfills& left, const db::Deadline& deadline) {
    const auto free = std::ranges::find_if(left, [&](const history::BackfillRecord& one) {
      return one.control == history::BackfillControl::kRun &&
             (!one.has_worker() || one.incarnation == work_.incarnation);
    });
    if (free == left.end()) {
      const history::BackfillRecord& first = left.front();
      const bool paused = first.control == history::BackfillControl::kPause;
      context_.reporter.set_status(
          "waiting for backfill " + first.step.id.value + ". " +
          (paused ? backfill_cause(first, command_flags(config_)) : "Its worker is " + first.worker));
      context_.reporter.tick();
      unreachable_.reset();
      return rest(deadline);
    }
    context_.reporter.set_status("");
    context_.reporter.info("working on backfill " + backfill_line(*free));
    work_.id = free->step.id;
    work_.time_max = deadline.left();
    worked_on_.insert(work_.id);
    const auto on_progress = [&](const applier::Progress& progress) {
      report_progress(context_.reporter, work_.id.value, progress);
      if (progress.backfill == nullptr) return;
      if (!target_.is_rehearsal_copy()) activity_.backfill(to_activity(*progress.backfill), reported_tenant(config_));
      if (progress.backfill->done > free->done) unreachable_.reset();
    };
    RowCountReporter row_counts(context_, target_);
    row_counts.begin(*free);
    const auto ended = target_.work_on_backfill(work_, on_progress, context_.quit);
    context_.reporter.show("");
    row_counts.finish(ended && *ended == applier::BackfillEnd::kComplete);
    if (ended) return *ended == applier::BackfillEnd::kUnavailable ? rest(deadline) : Attempt<void>{};
    if (ended.error().reason != "BACKFILL_FAILED") return after_error(ended.error(), deadline);
    // The others may still succeed.
    failed_.insert(work_.id);
    append_item(failures_, "\n", ended.error().message);
    return {};
  }

  // Nothing is in doubt after a lost connection, because the cursor is read again.
  Attempt<void> after_error(const Error& error, const db::Deadline& deadline) {
    if (context_.quit.stop_requested()) return interrupted();
    if (!unreachable_)
      unreachable_.emplace(config_.lock_patience.count() > 0 ? config_.lock_patience : Duration::max());
    const bool transient = error.code == ErrorCode::kUnavailable || error.metadata.contains("read_only");
    if (!transient || unreachable_->over() || deadline.over()) return exit_with(plan_exit_code(error), error);
    context_.reporter.warn(error.message + " Retrying.");
    return rest(deadline);
  }

  Attempt<void> rest(const db::Deadline& deadline) const {
    const Duration time = std::min(kBackfillRefresh, deadline.left() + Duration{1});
    return db::pause(time, context_.quit) ? Attempt<void>{} : interrupted();
  }

  Attempt<Backfills> end(const Backfills& backfills, bool time_is_up) const {
    context_.reporter.set_status("");
    if (!failures_.empty()) return exit_with(kExitFailed, failures_);
    for (const auto& one : backfills) {
      if (one.state() != history::BackfillState::kCancelled || !worked_on_.contains(one.step.id)) continue;
      return exit_with(kExitSevered,
                       "backfill " + backfill_line(one) + "\n" + backfill_cause(one, command_flags(config_)));
    }
    for (const auto& one : backfills) {
      if (const std::string why = why_withheld(one); !why.empty()) {
        return exit_with(kExitPlan,
                         failure(ErrorCode::kFailedPrecondition, "BACKFILL_NOT_IN_DIRECTORY",
                                 "skipped backfill " + backfill_line(one) + "\n" + why, {{"id", one.step.id.value}})
                             .error());
      }
    }
    if (time_is_up) context_.reporter.info("--for has passed; the next run continues at the cursor");
    if (!time_is_up && worked_on_.empty()) context_.reporter.info("nothing to do: no background backfill is queued");
    return backfills;
  }

  [[nodiscard]] std::unexpected<Failure> interrupted() const {
    context_.reporter.show("");
    context_.reporter.set_status("");
    return exit_with(kExitSignalBase + context_.stop.signal(),
                     "interrupted by a signal; the next run continues at the cursor");
  }

  const Context& context_;
  const Config& config_;
  const WorkerOptions& args_;
  applier::Target& target_;
  ActivityReporter& activity_;
  applier::BackfillWork work_;
  std::set<StepId> worked_on_;
  std::set<StepId> failed_;
  std::string failures_;
  std::optional<db::Deadline> unreachable_;  // when to give up on the database, unless there is progress
};

}  // namespace

Result<Backfills> read_backfills(const Config& config, applier::Target& target, ActivityReporter& activity,
                                 const std::string& step) {
  auto backfills = SYZYGY_TRY(target.backfills());
  std::vector<activity::Backfill> all;
  for (const auto& backfill : backfills) all.push_back(to_activity(backfill));
  if (!target.is_rehearsal_copy()) activity.all_backfills(std::move(all), reported_tenant(config));
  if (step.empty()) return backfills;
  std::erase_if(backfills, [&](const auto& one) { return !same_id(one.step.id, StepId{step}); });
  if (!backfills.empty()) return backfills;
  return failure(ErrorCode::kNotFound, "BACKFILL_UNKNOWN",
                 target.describe() + " has no backfill " + ascii_excerpt(step) + ". To list the backfills, run: " +
                     migration::suggest(migration::suggested::kBackfillStatus, command_flags(config)));
}

Attempt<Backfills> work_on_backfills(const Context& context, const WorkerOptions& args, applier::Target& target,
                                     ActivityReporter& activity, std::vector<history::KnownStep> directory) {
  return WorkerLoop(context, args, target, activity).run(std::move(directory));
}

}  // namespace syzygy::workflow
