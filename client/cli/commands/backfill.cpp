// syzygy backfill: the worker for background backfills, and their status and controls. It needs only the database.
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/json.h"
#include "client/cli/output/result.h"
#include "db/pacing.h"
#include "workflow/daemon/activity_reporter.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/progress.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

using Backfills = std::vector<history::BackfillRecord>;

constexpr Duration kBackfillRefresh{500};  // while there is nothing to work on, and for --watch

bool is_left_to_do(const history::BackfillRecord& backfill) {
  return !backfill.complete && backfill.control != history::BackfillControl::kCancel;
}

class BackfillCommand {
 public:
  BackfillCommand(const Context& context, const BackfillArgs& args, applier::Target& target)
      : context_(context), s_(context.settings), args_(args), target_(target), activity_(context.settings) {}

  int status() {
    for (std::string last;;) {
      const auto backfills = read();
      if (!backfills) return refused(backfills.error());
      const auto next = std::ranges::find_if(*backfills, is_left_to_do);
      const bool ends = !args_.watch || next == backfills->end();
      // On a terminal the bar shows the progress, so only a change of state is printed.
      const bool bar = s_.output != "json" && ::isatty(STDERR_FILENO) == 1;
      std::string now;
      for (const auto& one : *backfills)
        now += bar ? std::string(to_string(one.state())) : workflow::backfill_line(one);
      context_.reporter.show("");
      if (ends || now != last) print(*backfills);
      if (ends) return kExitOk;
      last = std::move(now);
      if (std::fflush(stdout) != 0) return kExitOk;  // main() reports that
      context_.reporter.show(workflow::progress_bar(*next));
      if (!db::pause(kBackfillRefresh, context_.quit)) return interrupted();
    }
  }

  int control(history::BackfillControl control) {
    const auto done = target_.control_backfill(StepId{args_.step}, {control, args_.edited, actor_of(s_), s_.reason});
    return done ? status() : refused(done.error());
  }

  int run(std::vector<history::KnownStep> directory) {
    work_.incarnation = random_incarnation();
    work_.who = s_.party.empty() ? actor_of(s_) : s_.party + " (" + actor_of(s_) + ")";
    work_.directory = std::move(directory);
    const db::Deadline deadline(args_.time_max.count() > 0 ? args_.time_max : Duration::max());
    for (;;) {
      if (context_.quit.stop_requested()) return interrupted();
      const auto backfills = read();
      if (!backfills) {
        if (const auto code = after_error(backfills.error(), deadline)) return *code;
        continue;
      }
      Backfills left;
      std::ranges::copy_if(*backfills, std::back_inserter(left), [&](const history::BackfillRecord& one) {
        return one.background && is_left_to_do(one) && !failed_.contains(one.step.id) && why_withheld(one).empty();
      });
      if (left.empty() || deadline.over()) return end(*backfills, !left.empty());
      if (const auto code = take_turn(left, deadline)) return *code;
    }
  }

 private:
  // Those that the command names. The report to the daemon lists all.
  Result<Backfills> read() {
    auto backfills = SYZYGY_TRY(target_.backfills());
    std::vector<activity::Backfill> all;
    for (const auto& backfill : backfills) all.push_back(workflow::to_activity(backfill));
    activity_.all_backfills(std::move(all));
    if (args_.step.empty()) return backfills;
    std::erase_if(backfills, [&](const auto& one) { return !same_id(one.step.id, StepId{args_.step}); });
    if (!backfills.empty()) return backfills;
    return failure(ErrorCode::kNotFound, "BACKFILL_UNKNOWN",
                   target_.describe() + " has no backfill " + printable(args_.step) + ". To list the backfills, run: " +
                       migration::suggest(migration::suggested::kBackfillStatus, command_flags(s_)));
  }

  // The release may have withdrawn or corrected the queued statement. An operator who names the backfill runs it
  // anyway.
  [[nodiscard]] std::string why_withheld(const history::BackfillRecord& backfill) const {
    if (work_.directory.empty() || !args_.step.empty() || !backfill.background || !is_left_to_do(backfill)) return "";
    const auto file = std::ranges::find_if(
        work_.directory, [&](const history::KnownStep& step) { return same_id(step.id, backfill.step.id); });
    const migration::CommandFlags flags = command_flags(s_);
    if (file == work_.directory.end()) return workflow::removed_backfill_advice(backfill, flags);
    // A paused one is awaited, and judged again when a round has brought the edit or an operator has resumed it.
    const bool paused = backfill.control == history::BackfillControl::kPause;
    if (paused || file->content.empty() || migration::same_file(file->content, backfill.step.content)) return "";
    return "Its file differs from what was queued, and the next syzygy migrate queues the file. To run the queued "
           "statement instead, run: " +
           migration::suggest(migration::suggested::kBackfillRun, flags, {backfill.step.id.value});
  }

  void print(const Backfills& backfills) const {
    boost::json::array rows;
    std::string text;
    for (const auto& backfill : backfills) {
      rows.push_back(backfill_json(backfill));
      append_item(text, "\n", workflow::backfill_line(backfill));
      const bool live = backfill.has_worker();
      for (std::string detail :
           {live ? "Worker: " + shown(backfill.worker) : "", workflow::backfill_cause(backfill, command_flags(s_)),
            live && !backfill.throttle.warning.empty() ? "Warning: " + shown(backfill.throttle.warning) : ""}) {
        if (const std::size_t line = detail.find('\n'); line != std::string::npos) detail.insert(line + 1, "  ");
        if (!detail.empty()) text += "\n  " + detail;
      }
    }
    print_result(s_, {{"backfills", rows}}, text.empty() ? target_.describe() + " has no backfills" : text);
  }

  // Works on the first backfill that is free, or waits a moment. Returns an exit code if the command is over.
  std::optional<int> take_turn(const Backfills& left, const db::Deadline& deadline) {
    const auto free = std::ranges::find_if(left, [&](const history::BackfillRecord& one) {
      return one.control == history::BackfillControl::kRun &&
             (!one.has_worker() || one.incarnation == work_.incarnation);
    });
    if (free == left.end()) {
      const history::BackfillRecord& first = left.front();
      const bool paused = first.control == history::BackfillControl::kPause;
      context_.reporter.set_status(
          "waiting for backfill " + first.step.id.value + ". " +
          (paused ? workflow::backfill_cause(first, command_flags(s_)) : "Its worker is " + first.worker));
      context_.reporter.tick();
      unreachable_.reset();
      return rest(deadline);
    }
    context_.reporter.set_status("");
    context_.reporter.info("working on backfill " + workflow::backfill_line(*free));
    work_.id = free->step.id;
    work_.time_max = deadline.left();
    worked_on_.insert(work_.id);
    const auto on_progress = [&](const applier::Progress& progress) {
      workflow::report_progress(context_.reporter, work_.id.value, progress);
      if (progress.backfill == nullptr) return;
      activity_.backfill(workflow::to_activity(*progress.backfill));
      if (progress.backfill->done > free->done) unreachable_.reset();
    };
    const auto ended = target_.work_on_backfill(work_, on_progress, context_.quit);
    context_.reporter.show("");
    if (ended) return *ended == applier::BackfillEnd::kUnavailable ? rest(deadline) : std::nullopt;
    if (ended.error().reason != "BACKFILL_FAILED") return after_error(ended.error(), deadline);
    // The others may still succeed.
    failed_.insert(work_.id);
    append_item(failures_, "\n", ended.error().message);
    return std::nullopt;
  }

  // Nothing is in doubt after a lost connection, because the cursor is read again.
  std::optional<int> after_error(const Error& error, const db::Deadline& deadline) {
    if (context_.quit.stop_requested()) return interrupted();
    if (!unreachable_) unreachable_.emplace(s_.lock_patience.count() > 0 ? s_.lock_patience : Duration::max());
    const bool transient = error.code == ErrorCode::kUnavailable || error.metadata.contains("read_only");
    if (!transient || unreachable_->over() || deadline.over()) return refused(error);
    context_.reporter.warn(error.message + " Retrying.");
    return rest(deadline);
  }

  std::optional<int> rest(const db::Deadline& deadline) const {
    const Duration time = std::min(kBackfillRefresh, deadline.left() + Duration{1});
    return db::pause(time, context_.quit) ? std::nullopt : std::optional(interrupted());
  }

  int end(const Backfills& backfills, bool time_is_up) const {
    context_.reporter.set_status("");
    if (!failures_.empty()) return fail(context_, kExitFailed, failures_);
    for (const auto& one : backfills) {
      if (one.state() != history::BackfillState::kCancelled || !worked_on_.contains(one.step.id)) continue;
      return fail(context_, kExitSevered,
                  "backfill " + workflow::backfill_line(one) + "\n" + workflow::backfill_cause(one, command_flags(s_)));
    }
    for (const auto& one : backfills) {
      if (const std::string why = why_withheld(one); !why.empty()) {
        return refused(failure(ErrorCode::kFailedPrecondition, "BACKFILL_NOT_IN_DIRECTORY",
                               "skipped backfill " + workflow::backfill_line(one) + "\n" + why,
                               {{"id", one.step.id.value}})
                           .error());
      }
    }
    if (time_is_up) context_.reporter.info("--for has passed; the next run continues at the cursor");
    if (!time_is_up && worked_on_.empty()) context_.reporter.info("nothing to do: no background backfill is queued");
    print(backfills);
    return kExitOk;
  }

  [[nodiscard]] int refused(const Error& error) const { return fail_to_plan(context_, error); }

  [[nodiscard]] int interrupted() const {
    context_.reporter.show("");
    context_.reporter.set_status("");
    return fail(context_, kExitSignalBase + context_.stop.signal(),
                s_.subcommand == "run" ? "interrupted by a signal; the next run continues at the cursor"
                                       : "interrupted by a signal");
  }

  const Context& context_;
  const Settings& s_;
  const BackfillArgs& args_;
  applier::Target& target_;
  workflow::ActivityReporter activity_;
  applier::BackfillWork work_;
  std::set<StepId> worked_on_;
  std::set<StepId> failed_;
  std::string failures_;
  std::optional<db::Deadline> unreachable_;  // when to give up on the database, unless there is progress
};

int run_backfills(const Context& context, const BackfillArgs& args) {
  if (context.settings.dir.empty()) {
    auto target =
        applier::open_target(context.settings.database, target_options(context, workflow::Reach::kWithRetries));
    if (!target) return fail(context, kExitDatabase, target.error());
    return BackfillCommand(context, args, **target).run({});
  }
  auto opened = workflow::Migrations::open(context, workflow::Reach::kWithRetries);
  if (!opened) return fail_to_plan(context, opened.error());
  return BackfillCommand(context, args, opened->target()).run(opened->known());
}

}  // namespace

int run_command(const Context& context, const BackfillArgs& args) {
  using Control = history::BackfillControl;
  const Settings& s = context.settings;
  if (const int code = require(context, s.database, "--database", "postgresql://orders@db/orders")) return code;
  if (s.subcommand == "run") return run_backfills(context, args);
  if (s.subcommand == "cancel") {
    if (const int code = require(context, s.reason, "--reason", "the formula is wrong")) return code;
  }
  auto target = applier::open_target(s.database, target_options(context));
  if (!target) return fail(context, kExitDatabase, target.error());
  BackfillCommand command(context, args, **target);
  if (s.subcommand == "status") return command.status();
  return command.control(s.subcommand == "pause"    ? Control::kPause
                         : s.subcommand == "cancel" ? Control::kCancel
                                                    : Control::kRun);
}

}  // namespace syzygy::cli
