// syzygy backfill: prints the status of background backfills, controls them, or runs the worker.
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/json.h"
#include "client/cli/output/result.h"
#include "client/cli/reason.h"
#include "db/pacing.h"
#include "workflow/pending/migrations.h"
#include "workflow/run/backfill_worker.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

void print_backfills(const Settings& settings, const applier::Target& target, const workflow::Backfills& backfills) {
  boost::json::array rows;
  std::string text;
  for (const auto& backfill : backfills) {
    rows.push_back(backfill_json(backfill));
    append_item(text, "\n", workflow::backfill_line(backfill));
    const bool live = backfill.has_worker();
    for (std::string detail :
         {live ? "Worker: " + sanitize_line(backfill.worker) : "",
          workflow::backfill_cause(backfill, command_flags(settings)),
          live && !backfill.throttle.warning.empty() ? "Warning: " + sanitize_line(backfill.throttle.warning) : ""}) {
      if (const std::size_t line = detail.find('\n'); line != std::string::npos) detail.insert(line + 1, "  ");
      if (!detail.empty()) text += "\n  " + detail;
    }
  }
  print_result(settings, {{"backfills", rows}}, text.empty() ? target.describe() + " has no backfills" : text);
}

Exit show_backfills(const Context& context, const BackfillArgs& args, applier::Target& target,
                    workflow::ActivityReporter& activity) {
  // On a terminal the bar shows the progress, so only a change of state is printed.
  const bool bar = context.settings.output != "json" && ::isatty(STDERR_FILENO) == 1;
  for (std::string last;;) {
    const auto backfills = SYZYGY_TRY(from_plan(read_backfills(context.settings, target, activity, args.step)));
    const auto next = std::ranges::find_if(backfills, workflow::is_left_to_do);
    const bool ends = !args.watch || next == backfills.end();
    std::string now;
    for (const auto& one : backfills) now += bar ? std::string(to_string(one.state())) : workflow::backfill_line(one);
    context.reporter.show("");
    if (ends || now != last) print_backfills(context.settings, target, backfills);
    if (ends || std::fflush(stdout) != 0) return kExitOk;  // main() reports a failed write
    last = std::move(now);
    context.reporter.show(workflow::progress_bar(*next));
    if (!db::pause(workflow::kBackfillRefresh, context.quit)) break;
  }
  context.reporter.show("");
  return exit_with(kExitSignalBase + context.stop.signal(), "interrupted by a signal");
}

Exit run_backfills(const Context& context, const BackfillArgs& args, workflow::ActivityReporter& activity) {
  const auto work = [&](applier::Target& target, std::vector<history::KnownStep> directory) -> Exit {
    const auto backfills = SYZYGY_TRY(work_on_backfills(context, args, target, activity, std::move(directory)));
    print_backfills(context.settings, target, backfills);
    return kExitOk;
  };
  if (context.settings.dir.empty()) {
    auto target = SYZYGY_TRY(or_exit(
        kExitDatabase,
        applier::open_target(context.settings.database, target_options(context, workflow::Reach::kWithRetries))));
    return work(*target, {});
  }
  auto opened = SYZYGY_TRY(from_plan(workflow::Migrations::open(context, workflow::Reach::kWithRetries)));
  return work(opened.target(), opened.known());
}

Exit run_subcommand(const Context& context, const BackfillArgs& args, workflow::ActivityReporter& activity) {
  using Control = history::BackfillControl;
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.database, "--database", "postgresql://orders@db/orders"));
  if (s.subcommand == "run") return run_backfills(context, args, activity);
  const auto reach = s.subcommand == "status" ? workflow::Reach::kToRead : workflow::Reach::kOnce;
  auto target = SYZYGY_TRY(or_exit(kExitDatabase, applier::open_target(s.database, target_options(context, reach))));
  if (s.subcommand != "status") {
    const Control control = s.subcommand == "pause"    ? Control::kPause
                            : s.subcommand == "cancel" ? Control::kCancel
                                                       : Control::kRun;
    SYZYGY_TRY(from_plan(target->control_backfill(StepId{args.step}, {control, args.edited, actor_of(s), s.reason})));
  }
  return show_backfills(context, args, *target, activity);
}

}  // namespace

Exit run_command(const Context& context, const BackfillArgs& args) {
  if (context.settings.subcommand == "cancel") SYZYGY_TRY(require_reason(context.settings, "the formula is wrong"));
  workflow::ActivityReporter activity(context.settings);  // may wait for the daemon at its end, so print before that
  return conclude(context, run_subcommand(context, args, activity));
}

}  // namespace syzygy::cli
