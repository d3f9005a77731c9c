// syzygy status: shows what each region runs, what is pending and why, tenants, backfills, and holds.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <map>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/activity_report.h"
#include "client/cli/output/freshness.h"
#include "client/cli/output/json.h"
#include "client/cli/output/target_report.h"
#include "workflow/release/strict_tools.h"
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
  if (listed && !listed->store_warning().empty()) context.reporter.warn(listed->store_warning());
  if (listed ? listed->not_ready().empty() : listed.error().code != ErrorCode::kUnavailable) return;
  context.reporter.warn("showing the last known state; rounds are paused until the daemon's store recovers: " +
                        (listed ? listed->not_ready() : listed.error().message));
}

// The tenants, backfills and holds of --target, or of every target.
Result<std::vector<v1::TargetActivity>> reported_activity(const Context& context, Client& client, const Bound& bound) {
  v1::ListActivityRequest request;
  request.set_target(context.settings.target);
  std::vector<v1::TargetActivity> targets;
  for (;;) {
    const auto page = client.list_activity(request, bound);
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

// The daemon does not know the project's migration tool.
void qualify_rollback(const Context& context, v1::Target& target) {
  if (target.release_status().rollback_to().empty()) return;
  const std::string caveat = workflow::start_caveat(context.settings);
  if (!caveat.empty()) *target.mutable_release_status()->mutable_rollback() += " " + caveat;
}

// `advice` follows the target's own report.
std::string status_text(const Context& context, v1::Target target, const v1::TargetActivity& reported, Detail detail,
                        const std::string& advice) {
  qualify_rollback(context, target);
  const auto complete = command_completer(context.settings);
  const std::string activity = activity_report(to_show(reported, detail), complete);
  v1::Cause& heading = *target.mutable_cause();
  const bool leads = head_with_tenants(reported.tenants(), heading) || head_with_backfill(reported, heading);
  return target_report(target, complete, detail, leads ? activity : "") + advice + (leads ? "" : activity);
}

Exit one(const Context& context, Client& client, Detail detail) {
  const auto answer = workflow::get_target(client, context.settings.target, context.call_bound());
  if (!answer && answer.error().reason != "TARGET_UNKNOWN") return daemon_failure(context.settings, answer.error());
  const auto listed = SYZYGY_TRY(from_daemon(context, reported_activity(context, client, context.call_bound())));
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
  qualify_rollback(context, target);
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
  warn_of_the_store(context, client);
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
  const auto reported = SYZYGY_TRY(from_daemon(context, reported_activity(context, client, context.call_bound())));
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

// What `status --watch` does for one target and for all. The stream brings the changes of rounds. Its heartbeats pace
// the reads of everything else, and of the whole state after changes may have been missed.
class Watch {
 public:
  Watch(const Context& context, Client& client, Detail detail)
      : context_(context), client_(client), detail_(detail), freshness_(context.reporter) {}

  Exit run() {
    const auto ended = is_of_all() ? watch_all() : watch_one();
    if (context_.stop.signal() != 0) return kExitSignalBase + context_.stop.signal();
    SYZYGY_TRY(from_daemon(context_, ended));
    return kExitOk;
  }

 private:
  static constexpr Duration kReadTimeout{4'000};
  static constexpr int kHeartbeatsPerActivity = 2;
  static constexpr int kHeartbeatsPerReload = 60;  // a wait becomes overdue without an event

  // The parts of a target's state whose change is worth printing.
  struct Printed {
    std::uint64_t revision = 0;
    v1::Attention attention = v1::ATTENTION_UNSPECIFIED;
    std::string round;  // a revision alone can repeat after the store was reset
    bool paused = false;

    friend bool operator==(const Printed&, const Printed&) = default;
  };
  using PrintedActivity = std::vector<std::pair<std::string, v1::Attention>>;

  [[nodiscard]] bool is_of_all() const { return context_.settings.target.empty(); }
  [[nodiscard]] bool is_json() const { return context_.settings.output == "json"; }
  static bool has_reader() { return std::fflush(stdout) == 0 && std::ferror(stdout) == 0; }

  void on_lost(const Error& error) { freshness_.lose("lost the connection to the daemon: " + error.message); }

  Result<void> watch_all() {
    v1::WatchTargetsRequest request;
    request.set_heartbeats(true);
    return client_.watch_targets(
        request,
        [&](const v1::WatchTargetsResponse& change) {
          change.has_heartbeat() ? on_heartbeat(change.heartbeat()) : show(change.target());
          return has_reader();
        },
        Bound{BootTime::max(), &context_.stop},
        [&](const Error* lost) { lost != nullptr ? on_lost(*lost) : read(true); });
  }

  Result<void> watch_one() {
    v1::WatchTargetRequest request;
    request.set_target(context_.settings.target);
    request.set_heartbeats(true);
    return client_.watch_target(
        request,
        [&](const v1::WatchTargetResponse& change) {
          change.has_heartbeat() ? on_heartbeat(change.heartbeat()) : show(change);
          return has_reader();
        },
        Bound{BootTime::max(), &context_.stop},
        [&](const Error* lost) {
          lost != nullptr ? on_lost(*lost) : context_.reporter.info("connected to the daemon");
        });
  }

  void on_heartbeat(const v1::Heartbeat& heartbeat) {
    freshness_.hear(heartbeat);
    ++heartbeats_;
    const bool reloads = freshness_.needs_reload() || heartbeats_ % kHeartbeatsPerReload == 0;
    if (freshness_.can_read() && (reloads || heartbeats_ % kHeartbeatsPerActivity == 0)) read(reloads);
  }

  void read(bool everything) {
    Result<void> done;
    if (everything) done = is_of_all() ? reload_all() : reload_one();
    if (done && !is_json()) done = show_activity();
    (void)std::fflush(stdout);  // before the notices on standard error
    if (done) return freshness_.confirm();
    if (context_.stop.signal() == 0) freshness_.lose("it cannot be read: " + done.error().message);
  }

  Result<void> reload_all() {
    const auto targets = SYZYGY_TRY(known_targets(context_, client_, true));
    std::set<std::string> gone;
    for (const auto& [name, printed] : printed_) gone.insert(name);
    for (const v1::TargetSummary& target : targets) {
      const bool was_printed = gone.erase(target.name()) > 0;
      if (was_printed || !target.archived()) show(target);
    }
    for (const std::string& name : gone) {
      v1::TargetSummary target;
      target.set_name(name);
      target.set_gone(true);
      target.set_text("The daemon no longer lists this target.");
      show(target);
    }
    note_absence(printed_.empty(), "no target is known to the daemon yet");
    return {};
  }

  Result<void> reload_one() {
    const std::string& name = context_.settings.target;
    const auto answer = workflow::get_target(client_, name, context_.within(kReadTimeout));
    if (!answer && answer.error().reason != "TARGET_UNKNOWN") return std::unexpected(answer.error());
    if (!answer && printed_.erase(name) > 0 && !is_json()) {
      fmt::print("{}: Gone\n  The daemon's store no longer has this target.\n", escape_controls(name));
    }
    note_absence(!answer, "target " + name + " is not known to the daemon; still watching");
    // The stream itself brings a first or a newer revision, with its events.
    const auto printed = printed_.find(name);
    if (!answer || is_json() || printed == printed_.end()) return {};
    const Printed current = printed_of(answer->target());
    const bool has_changed_with_time = current.revision == printed->second.revision && current != printed->second;
    if (has_changed_with_time || freshness_.is_stale()) show_status(answer->target());
    return {};
  }

  void note_absence(bool is_absent, const std::string& text) {
    if (!std::exchange(told_absence_, is_absent) && is_absent) context_.reporter.info(text);
  }

  static Printed printed_of(const v1::Target& target) {
    return {target.revision(), target.cause().attention(), target.cause().round_id(), target.has_paused()};
  }

  void show(const v1::TargetSummary& target) {
    const Printed current{target.revision(), target.cause().attention(), target.cause().round_id(), target.paused()};
    if (target.gone()) {
      if (printed_.erase(target.name()) == 0) return;
    } else if (const auto [at, is_new] = printed_.try_emplace(target.name(), current); !is_new) {
      if (std::exchange(at->second, current) == current) return;
    }
    fmt::print("{}\n", is_json() ? to_json(target) : target_line(target));
  }

  void show(const v1::WatchTargetResponse& change) {
    const bool is_first = printed_.insert_or_assign(context_.settings.target, printed_of(change.target())).second;
    if (is_json()) return fmt::print("{}\n", to_json(change));
    if (is_first || change.gap()) return show_status(change.target());
    for (const auto& event : change.events()) {
      const std::string line = workflow::event_line(event, change.target());
      if (!line.empty()) fmt::print("{}  {}\n", workflow::time_text(event.at()), line);
    }
  }

  void show_status(const v1::Target& target) {
    const auto listed = reported_activity(context_, client_, context_.within(kReadTimeout));  // read() reports errors
    const auto reported = listed && !listed->empty() ? listed->front() : v1::TargetActivity();
    printed_[target.name()] = printed_of(target);
    activity_[target.name()] = printed_of(reported);
    fmt::print("{}", status_text(context_, target, reported, detail_, ""));
  }

  static PrintedActivity printed_of(const v1::TargetActivity& activity) {
    PrintedActivity entries;
    const auto add = [&](const std::string& id, const v1::ActivityStatus& status) {
      entries.emplace_back(id, status.cause().attention());
    };
    if (activity.has_tenants()) add("", activity.tenants().status());
    for (const v1::UsageHold& hold : activity.holds()) add(hold.id(), hold.status());
    for (const v1::Backfill& backfill : activity.backfills()) add(backfill.id(), backfill.status());
    return entries;
  }

  // Tenants, backfills and holds have no stream. Prints them when their urgency changes, not for each batch.
  Result<void> show_activity() {
    const auto listed = SYZYGY_TRY(reported_activity(context_, client_, context_.within(kReadTimeout)));
    std::map<std::string, PrintedActivity> current;
    for (const v1::TargetActivity& activity : listed) {
      const PrintedActivity& entries = current[activity.target()] = printed_of(activity);
      const auto before = activity_.find(activity.target());
      if (before != activity_.end() && before->second == entries) continue;
      fmt::print("{}", activity_lines(before == activity_.end() ? to_show(activity, detail_) : activity));
    }
    activity_ = std::move(current);
    return {};
  }

  const Context& context_;
  Client& client_;
  const Detail detail_;
  Freshness freshness_;
  std::map<std::string, Printed> printed_;  // by target
  std::map<std::string, PrintedActivity> activity_;
  std::uint64_t heartbeats_ = 0;
  bool told_absence_ = false;
};

}  // namespace

Exit run_command(const Context& context, const StatusArgs& args) {
  const auto client = SYZYGY_TRY(open_client(context));
  const Detail detail = args.verbose ? Detail::kVerbose : Detail::kBrief;
  if (args.watch) return Watch(context, *client, detail).run();
  return context.settings.target.empty() ? all(context, *client, detail) : one(context, *client, detail);
}

}  // namespace syzygy::cli
