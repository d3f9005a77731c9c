// syzygy status: shows what each region runs, what is pending and why, tenants, backfills, and holds.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <map>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/activity_report.h"
#include "client/cli/output/json.h"
#include "client/cli/output/target_report.h"
#include "workflow/run/region_vote.h"
#include "workflow/text/messages.h"
#include "workflow/text/next_command.h"
#include "workflow/text/region_terms.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

template <class Messages>
boost::json::array json_list(const Messages& messages) {
  boost::json::array list;
  for (const auto& message : messages) list.push_back(boost::json::parse(to_json(message)));
  return list;
}

boost::json::object tenants_status_json(const v1::Tenants& tenants) {
  boost::json::object out = boost::json::parse(to_json(tenants)).as_object();
  for (const char* count : {"total", "behind", "failed"}) out.emplace(count, 0);  // Protobuf omits a zero
  return out;
}

// The daemon serves a target from memory even while its store is down. Only the target list reports the outage.
void warn_of_the_store(const Context& context, Client& client) {
  constexpr Duration kStoreAnswerMax{2'000};
  v1::ListTargetsRequest request;
  request.set_prefix(context.settings.target);
  request.set_page_size(1);
  const auto listed = client.list_targets(request, context.within(kStoreAnswerMax));
  if (listed ? listed->not_ready().empty() : listed.error().code != ErrorCode::kUnavailable) return;
  context.reporter.warn("showing the last known state; rounds are paused until the daemon's store recovers: " +
                        (listed ? listed->not_ready() : listed.error().message));
}

// The tenants, backfills and holds of --target, or of every target.
Result<std::vector<v1::TargetActivity>> reported_activity(const Context& context, Client& client) {
  v1::ListActivityRequest request;
  request.set_target(context.settings.target);
  std::vector<v1::TargetActivity> targets;
  for (;;) {
    const auto page = client.list_activity(request, context.call_bound());
    if (!page && page.error().code == ErrorCode::kUnimplemented) return targets;  // an older daemon
    if (!page) return std::unexpected(page.error());
    targets.insert(targets.end(), page->targets().begin(), page->targets().end());
    if (page->next_page_token().empty()) return targets;
    request.set_page_token(page->next_page_token());
  }
}

v1::TargetActivity to_show(v1::TargetActivity activity, Detail detail) {
  if (detail == Detail::kVerbose) return activity;
  if (activity.tenants().behind() == 0) activity.clear_tenants();
  auto& backfills = *activity.mutable_backfills();
  const auto complete = [](const v1::Backfill& backfill) { return backfill.state() == v1::Backfill::STATE_DONE; };
  backfills.erase(std::remove_if(backfills.begin(), backfills.end(), complete), backfills.end());
  return activity;
}

bool is_idle_heading(const v1::Cause& heading) {
  return heading.attention() == v1::ATTENTION_QUIET || heading.attention() == v1::ATTENTION_UNSPECIFIED;
}

// The rounds describe only the lead. False if no tenant is behind.
bool head_with_tenants(const v1::Tenants& tenants, v1::Cause& heading) {
  if (tenants.behind() == 0) return false;
  const v1::Attention attention = tenants.status().cause().attention();
  if (is_idle_heading(heading)) heading.Clear();
  if (is_idle_heading(heading) || attention == v1::ATTENTION_NEEDS_SOMEBODY) heading.set_attention(attention);
  return true;
}

// A target without a round is not idle while one of its backfills is unfinished. False if the heading stays.
bool head_with_backfill(const v1::TargetActivity& activity, v1::Cause& heading) {
  const auto attention = [](const v1::Backfill& backfill) { return backfill.status().cause().attention(); };
  const auto first = std::ranges::min_element(activity.backfills(), {}, attention);
  if (!is_idle_heading(heading) || first == activity.backfills().end() || attention(*first) == v1::ATTENTION_QUIET)
    return false;
  heading.Clear();
  heading.set_attention(attention(*first));
  if (first->state() == v1::Backfill::STATE_RUNNING) heading.set_label("Backfilling");
  return true;
}

// `advice` follows the target's own report.
std::string status_text(const Context& context, v1::Target target, const v1::TargetActivity& reported, Detail detail,
                        const std::string& advice) {
  const auto complete = command_completer(context.settings);
  const std::string activity = activity_report(to_show(reported, detail), complete);
  v1::Cause& heading = *target.mutable_cause();
  const bool leads = head_with_tenants(reported.tenants(), heading) || head_with_backfill(reported, heading);
  return target_report(target, complete, detail, leads ? activity : "") + advice + (leads ? "" : activity);
}

Exit one(const Context& context, Client& client, Detail detail) {
  const auto answer = workflow::get_target(client, context.settings.target, context.call_bound());
  if (!answer && answer.error().reason != "TARGET_UNKNOWN") return daemon_failure(context.settings, answer.error());
  const auto listed = SYZYGY_TRY(from_daemon(context, reported_activity(context, client)));
  if (!answer && listed.empty()) return daemon_failure(context.settings, answer.error());
  warn_of_the_store(context, client);
  v1::Target target = answer ? answer->target() : v1::Target();  // a hold can precede the first round
  target.set_name(context.settings.target);
  const v1::TargetActivity reported = listed.empty() ? v1::TargetActivity() : listed.front();
  if (context.settings.output != "json") {
    if (target.cause().state() == v1::ROUND_STATE_GATHERING) {  // other causes may quote SQL
      v1::Cause& cause = *target.mutable_cause();
      cause.set_text(in_region_terms(context.settings, cause.text()));
      cause.set_headline(in_region_terms(context.settings, cause.headline()));
      for (std::string& reason : *cause.mutable_reasons()) reason = in_region_terms(context.settings, reason);
    }
    fmt::print("{}", status_text(context, target, reported, detail, missing_votes_advice(context.settings, target)));
    return kExitOk;
  }
  if (reported.tenants().behind() > 0 && is_idle_heading(target.cause())) {
    *target.mutable_cause() = reported.tenants().status().cause();
  }
  boost::json::value out = boost::json::parse(to_json(target));
  if (reported.has_tenants()) out.as_object()["tenants"] = tenants_status_json(reported.tenants());
  out.as_object()["backfills"] = json_list(reported.backfills());
  out.as_object()["holds"] = json_list(reported.holds());
  fmt::print("{}\n", boost::json::serialize(out));
  return kExitOk;
}

// The barriers that have, or recently had, waiting parties.
Result<v1::ListBarriersResponse> barriers(const Context& context, Client& client) {
  v1::ListBarriersRequest request;
  request.set_page_size(1'000);
  v1::ListBarriersResponse everything;
  for (;;) {
    const auto page = client.list_barriers(request, context.call_bound());
    if (!page && page.error().code == ErrorCode::kUnimplemented) return everything;  // a daemon of 0.1.0
    if (!page) return std::unexpected(page.error());
    everything.mutable_barriers()->MergeFrom(page->barriers());
    if (page->next_page_token().empty()) return everything;
    request.set_page_token(page->next_page_token());
  }
}

std::string barrier_state(v1::BarrierState state) {
  return v1::BarrierState_Name(state).substr(std::string_view("BARRIER_STATE_").size());
}

Exit all(const Context& context, Client& client, Detail detail) {
  auto targets = SYZYGY_TRY(from_daemon(context, known_targets(context, client, false)));
  if (context.settings.output != "json") {  // the most urgent first, as on the dashboard
    std::ranges::sort(targets, {}, [](const v1::TargetSummary& target) {
      return std::pair{target.cause().attention(), target.name()};
    });
  }
  v1::ListTargetsResponse everything;
  for (const v1::TargetSummary& target : targets) {
    if (context.settings.output == "json") {
      *everything.add_targets() = target;
    } else {
      fmt::print("{}\n", target_line(target));
    }
  }
  const auto waiting = SYZYGY_TRY(from_daemon(context, barriers(context, client)));
  const auto reported = SYZYGY_TRY(from_daemon(context, reported_activity(context, client)));
  if (context.settings.output == "json") {
    boost::json::value out = boost::json::parse(to_json(everything));
    out.as_object()["barriers"] = json_list(waiting.barriers());
    out.as_object()["activity"] = json_list(reported);
    fmt::print("{}\n", boost::json::serialize(out));
    return kExitOk;
  }
  for (const v1::TargetActivity& target : reported) fmt::print("{}", activity_lines(to_show(target, detail)));
  for (const auto& barrier : waiting.barriers()) {
    fmt::print("barrier {:<16} {:<14} {}\n", syzygy::sanitize_line(barrier.namespace_()),
               barrier_state(barrier.state()), syzygy::sanitize_line(barrier.text()));
  }
  if (targets.empty() && waiting.barriers().empty() && reported.empty()) {
    fmt::print("no target is known to the daemon at {} yet\n", client.answered_by());
  }
  return kExitOk;
}

Exit watch_one(const Context& context, Client& client, Detail detail) {
  v1::WatchTargetRequest request;
  request.set_target(context.settings.target);
  bool first = true;
  const auto ended = client.watch_target(
      request,
      [&](const v1::WatchTargetResponse& change) {
        if (context.settings.output == "json") {
          fmt::print("{}\n", to_json(change));
        } else if (first || change.gap()) {
          const auto listed = reported_activity(context, client);  // the watch reports a lost connection
          const auto reported = listed && !listed->empty() ? listed->front() : v1::TargetActivity();
          fmt::print("{}", status_text(context, change.target(), reported, detail, ""));
        } else {
          for (const auto& event : change.events()) {
            const std::string line = workflow::event_line(event, change.target());
            if (!line.empty()) fmt::print("{}  {}\n", workflow::time_text(event.at()), line);
          }
        }
        first = false;
        return std::fflush(stdout) == 0 && std::ferror(stdout) == 0;  // stop if the reader has gone
      },
      Bound{BootTime::max(), &context.stop},
      [&](const Error* lost) {
        context.reporter.info(lost == nullptr ? "connected to the daemon"
                                              : "lost the connection to the daemon: " + lost->message);
      });
  if (context.stop.signal() != 0) return kExitSignalBase + context.stop.signal();
  SYZYGY_TRY(from_daemon(context, ended));
  return kExitOk;
}

Exit watch_all(const Context& context, Client& client) {
  std::map<std::string, std::uint64_t> shown;  // the last revision printed
  const auto show = [&](const v1::TargetSummary& target) {
    const auto known = shown.find(target.name());
    if (known != shown.end() && known->second == target.revision()) return;
    shown[target.name()] = target.revision();
    if (context.settings.output == "json") {
      fmt::print("{}\n", to_json(target));
    } else {
      fmt::print("{}\n", target_line(target));
    }
  };
  // Lists the current state once the watch is established, so that no change is missed, and after each reconnect.
  const auto show_present = [&] {
    const auto targets = known_targets(context, client, false);
    if (!targets)
      return context.reporter.warn("could not list the targets: " + targets.error().message +
                                   " (still watching for changes)");
    for (const v1::TargetSummary& target : *targets) show(target);
    if (shown.empty()) context.reporter.info("no target is known to the daemon yet");
    (void)std::fflush(stdout);
  };
  const auto ended = client.watch_targets(
      v1::WatchTargetsRequest{},
      [&](const v1::WatchTargetsResponse& change) {
        show(change.target());
        return std::fflush(stdout) == 0 && std::ferror(stdout) == 0;  // stop if the reader has gone
      },
      Bound{BootTime::max(), &context.stop},
      [&](const Error* lost) {
        if (lost == nullptr) return show_present();
        context.reporter.info("lost the connection to the daemon: " + lost->message);
      });
  if (context.stop.signal() != 0) return kExitSignalBase + context.stop.signal();
  SYZYGY_TRY(from_daemon(context, ended));
  return kExitOk;
}

}  // namespace

Exit run_command(const Context& context, const StatusArgs& args) {
  const auto client = SYZYGY_TRY(open_client(context));
  const Detail detail = args.verbose ? Detail::kVerbose : Detail::kBrief;
  if (context.settings.target.empty()) return args.watch ? watch_all(context, *client) : all(context, *client, detail);
  return args.watch ? watch_one(context, *client, detail) : one(context, *client, detail);
}

}  // namespace syzygy::cli
