// syzygy backfill: prints the status of background backfills, controls them, or runs the worker.
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/each_tenant.h"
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
    if (settings.is_brief && !backfill.has_worker() && backfill.state() != history::BackfillState::kFailed) {
      append_item(text, "\n", backfill.step.id.value + ": " + std::string(to_string(backfill.state())));
      continue;
    }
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
  if (text.empty()) text = settings.is_brief ? "no backfills" : target.describe() + " has no backfills";
  print_result(settings, {{"backfills", rows}}, text);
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

// Prints a tenant's backfills, and returns those that are left to do.
Attempt<workflow::Backfills> survey_backfills(const Context& tenant, const BackfillArgs& args,
                                              workflow::ActivityReporter& activity) {
  const auto target = SYZYGY_TRY(or_exit(
      kExitDatabase, applier::open_target(tenant.config.database, target_options(tenant, workflow::Reach::kToRead))));
  auto backfills = SYZYGY_TRY(from_plan(read_backfills(tenant.settings, *target, activity, args.step)));
  print_backfills(tenant.settings, *target, backfills);
  std::erase_if(backfills, std::not_fn(workflow::is_left_to_do));
  return backfills;
}

Exit show_tenant_backfills(const Context& lead, const workflow::TenantList& list, const BackfillArgs& args,
                           workflow::ActivityReporter& activity) {
  for (std::string last;;) {
    const auto began = db::Steady::now();
    bool is_any_left = false;
    const TenantResults results(lead, list, {.absent = {"BACKFILL_UNKNOWN"}}, [&](const Context& tenant) -> Exit {
      const auto left = SYZYGY_TRY(survey_backfills(tenant, args, activity));
      is_any_left |= !left.empty();
      return kExitOk;
    });
    if (!args.watch || !is_any_left || results.has_failure()) return results.print();
    if (results.text() != last) SYZYGY_TRY(results.print());
    if (std::fflush(stdout) != 0) return kExitOk;  // main() reports a failed write
    last = results.text();
    if (!db::pause(std::max(workflow::kBackfillRefresh, db::since(began)), lead.quit))
      return exit_with(kExitSignalBase + lead.stop.signal(), "interrupted by a signal");
  }
}

// A tenant whose backfill is paused or has another worker must not hold up the others, so only a second pass waits.
Exit run_tenant_backfills(const Context& lead, const workflow::TenantList& list, BackfillArgs args,
                          workflow::ActivityReporter& activity) {
  const db::Deadline deadline(args.time_max.count() > 0 ? args.time_max : Duration::max());
  const auto is_taken = [](const history::BackfillRecord& backfill) {
    return backfill.control == history::BackfillControl::kPause || backfill.has_worker();
  };
  const TenantRules rules{.order = VisitOrder::kLeadLast, .absent = {"BACKFILL_UNKNOWN"}};
  for (bool waits = false;; waits = true) {
    bool has_passed_over = false;
    const TenantResults results(lead, list, rules, [&](const Context& tenant) -> Exit {
      const auto left = SYZYGY_TRY(survey_backfills(tenant, args, activity));
      const bool is_lead_early = !tenant.config.lead && has_passed_over;
      if (std::ranges::none_of(left, &history::BackfillRecord::background) || deadline.over() || is_lead_early)
        return kExitOk;
      if (!waits && std::ranges::all_of(left, is_taken)) {
        has_passed_over = true;
        return kExitOk;
      }
      if (args.time_max.count() > 0) args.time_max = deadline.left() + Duration{1};
      return run_backfills(tenant, args, activity);
    });
    if (!has_passed_over || results.has_failure()) return results.print();
  }
}

Exit run_with_tenants(const Context& lead, const BackfillArgs& args, workflow::ActivityReporter& activity) {
  const auto list = SYZYGY_TRY(from_plan(list_tenants(lead)));
  if (lead.config.tenant.empty() && !list.is_rehearsal_copy) {
    std::vector<std::string> names;
    for (const workflow::Tenant& tenant : list.tenants) names.push_back(tenant.name);
    activity.listed_tenants(std::move(names));
  }
  if (lead.settings.subcommand == "run") return run_tenant_backfills(lead, list, args, activity);
  if (lead.settings.subcommand == "status") return show_tenant_backfills(lead, list, args, activity);
  const auto control = [&](const Context& tenant) { return run_subcommand(tenant, args, activity); };
  return TenantResults(lead, list, {.absent = {"BACKFILL_UNKNOWN"}}, control).print();
}

}  // namespace

Exit run_command(const Context& context, const BackfillArgs& args) {
  if (context.settings.subcommand == "cancel") SYZYGY_TRY(require_reason(context.settings, "the formula is wrong"));
  SYZYGY_TRY(require(context.settings.database, "--database", "postgresql://orders@db/orders"));
  workflow::ActivityReporter activity(context.settings);  // may wait for the daemon at its end, so print before that
  const auto run = context.config.tenants.empty() ? run_subcommand : run_with_tenants;
  return conclude(context, run(context, args, activity));
}

}  // namespace syzygy::cli
