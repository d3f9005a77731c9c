// syzygy presence: lists the running releases of a target's application, and controls the release gate.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <functional>

#include "base/join.h"
#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/output/gate_report.h"
#include "client/cli/output/json.h"
#include "client/cli/output/result.h"
#include "client/cli/reason.h"
#include "workflow/daemon/convert.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {
namespace {

// Visits every instance, ordered by id.
Result<void> each_instance(const Context& context, Client& client, const std::function<void(const v1::Instance&)>& on) {
  v1::ListPresencesRequest request;
  request.set_target(context.settings.target);
  request.set_page_size(1'000);
  while (true) {
    const auto page = SYZYGY_TRY(client.list_presences(request, context.call_bound()));
    for (const v1::Instance& instance : page.instances()) on(instance);
    if (page.next_after().empty()) return {};
    request.set_after(page.next_after());
  }
}

Exit list(const Context& context) {
  const auto client = SYZYGY_TRY(open_client(context));
  const auto answer =
      SYZYGY_TRY(from_daemon(context, workflow::get_target(*client, context.settings.target, context.call_bound())));
  const v1::Target& target = answer.target();
  if (context.settings.output == "json") {
    boost::json::array instances;
    const auto read = each_instance(context, *client, [&](const v1::Instance& instance) {
      instances.push_back(boost::json::parse(to_json(instance)));
    });
    if (!read) return daemon_failure(context.settings, read.error());
    boost::json::value whole = boost::json::parse(to_json(target));
    boost::json::object out{{"target", target.name()}, {"instances", std::move(instances)}};
    for (const char* key : {"gateMode", "gateReason", "running", "exempt", "regions", "gateOverride", "paused",
                            "compatible", "expireAfter"}) {
      out[key] = whole.as_object()[key];
    }
    fmt::print("{}\n", boost::json::serialize(out));
    return kExitOk;
  }
  for (const std::string& row : region_table(target)) fmt::print("{}\n", row);
  if (target.running().empty()) {
    fmt::print(
        "no instance of {} is reporting now{}\n", escape_controls(target.name()),
        target.regions().empty() ? "; the release gate sees only instances that report, as under syzygy run" : "");
  }
  // List only the instances that may need an operator.
  const auto read = each_instance(context, *client, [&](const v1::Instance& instance) {
    if (!instance.silent() && !instance.held_back()) return;
    fmt::print("  {} of {} in {}, {}: {}\n", escape_controls(instance.instance()), escape_controls(instance.release()),
               escape_controls(instance.party()), escape_controls(instance.host()),
               instance.silent() ? "silent since " + workflow::time_text(instance.seen())
                                 : std::string("started while an incompatible migration was being applied"));
  });
  if (!read) return daemon_failure(context.settings, read.error());
  const auto has_silent = [](const v1::Running& running) { return running.silent() > 0; };
  if (std::ranges::any_of(target.running(), has_silent) && !target.has_expire_after()) {
    fmt::print(
        "A silent instance counts as running until presence confirm-gone. With presence gate --expire-after it counts "
        "as stopped, even if it is only cut off from the daemon and still needs the old schema.\n");
  }
  for (const std::string& note : gate_notes(target)) fmt::print("{}\n", note);
  for (const v1::Round& round : target.rounds()) {
    const v1::Gate& gate = round.gate();
    if (!gate.shut()) continue;
    fmt::print(
        "round {} is waiting for the release gate: {}\n", escape_controls(round.id()),
        gate.on_hold() ? "the hold ends at " + workflow::time_text(gate.opens_at()) : escape_controls(gate.text()));
  }
  return kExitOk;
}

v1::SetGateRequest signed_for(const Settings& s, const std::string& target, v1::SetGateRequest request) {
  *request.mutable_request() = fresh_request();
  request.set_target(target);
  request.set_actor(actor_of(s));
  request.set_reason(s.reason);
  return request;
}

Exit set_gate(const Context& context, v1::SetGateRequest request) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require_reason(s, request.confirm_gone().empty() ? "incident 4711" : "the node was deleted"));
  const auto client = SYZYGY_TRY(open_client(context));
  const auto answer = client->set_gate(signed_for(s, s.target, std::move(request)), context.call_bound());
  if (!answer) return daemon_failure(s, answer.error());
  if (!answer->notice().empty()) context.reporter.info(answer->notice());
  if (s.output == "json") {
    fmt::print("{}\n", to_json(answer->target()));
    return kExitOk;
  }
  return list(context);
}

// Leaves the pauses of operators and reverts, which are for the incident of one target.
Exit resume_after_store_loss(const Context& context) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require_reason(s, "nothing was paused before the loss"));
  const auto client = SYZYGY_TRY(open_client(context));
  const auto targets = SYZYGY_TRY(from_daemon(context, known_targets(context, *client, true)));
  boost::json::array resumed;
  for (const v1::TargetSummary& listed : targets) {
    // A daemon of 0.8.0 does not list `paused`, so each target is read.
    const auto seen =
        SYZYGY_TRY(from_daemon(context, workflow::get_target(*client, listed.name(), context.call_bound())));
    if (!workflow::is_paused_by_store_loss(seen.target())) continue;
    v1::SetGateRequest request;
    request.set_resume(true);
    (void)SYZYGY_TRY(
        from_daemon(context, client->set_gate(signed_for(s, listed.name(), request), context.call_bound())));
    context.reporter.info("resumed " + escape_controls(listed.name()));
    resumed.emplace_back(listed.name());
  }
  print_result(s, {{"resumed", resumed}},
               resumed.empty() ? "no target is paused because of a lost store"
                               : "resumed " + quantity(resumed.size(), "target"));
  return kExitOk;
}

Exit change_gate(const Context& context, const PresenceArgs& args) {
  const std::array<bool, 7> actions{args.open_gate,
                                    args.close_gate,
                                    args.pause,
                                    args.resume,
                                    args.sets_expiry,
                                    !args.gate_mode.empty(),
                                    !args.confirm_backfill.empty()};
  if (std::ranges::count(actions, true) != 1) {
    return exit_with(
        kExitUsage,
        "pass exactly one of --open, --close, --pause, --resume, --expire-after DURATION, --confirm-backfill "
        "ID and --mode MODE");
  }
  if (args.store_lost)
    return args.resume ? resume_after_store_loss(context) : exit_with(kExitUsage, "--store-lost needs --resume");
  v1::SetGateRequest request;
  request.set_open(args.open_gate);
  request.set_close(args.close_gate);
  request.set_pause(args.pause);
  request.set_resume(args.resume);
  request.set_confirm_backfill(args.confirm_backfill);
  if (args.sets_expiry) *request.mutable_expire_after() = workflow::duration_to_proto(args.expire_after);
  if (args.gate_mode == "enforce") request.set_mode(v1::GATE_MODE_ENFORCE);
  if (args.gate_mode == "warn") request.set_mode(v1::GATE_MODE_WARN);
  if (args.gate_mode == "off") request.set_mode(v1::GATE_MODE_OFF);
  return set_gate(context, std::move(request));
}

Exit declare_compatible(const Context& context, const PresenceArgs& args) {
  if (args.always && args.end) return exit_with(kExitUsage, "--always and --end are mutually exclusive; pass only one");
  if (args.applied && (args.always || args.end))
    return exit_with(kExitUsage, "--applied cannot be combined with --always or --end; pass only one");
  if (const auto valid = check_name("release", args.who); !valid) return exit_with(valid.error());
  v1::SetGateRequest request;
  if (args.applied) {
    request.set_compatible_with_applied(args.who);
    return set_gate(context, std::move(request));
  }
  request.set_compatible(args.who);
  request.set_compatible_always(args.always);
  request.set_compatible_end(args.end);
  return set_gate(context, std::move(request));
}

}  // namespace

Exit run_command(const Context& context, const PresenceArgs& args) {
  const Settings& s = context.settings;
  if (!args.store_lost) SYZYGY_TRY(require(s.target, "--target", "orders-prod"));
  if (s.subcommand == "gate") return change_gate(context, args);
  if (s.subcommand == "compatible") return declare_compatible(context, args);
  v1::SetGateRequest request;
  if (s.subcommand == "confirm-gone") {
    if (args.who.empty() != args.unreported) {
      return exit_with(kExitUsage, "confirm-gone needs either the name of an instance or party, or --unreported");
    }
    request.set_confirm_gone(args.who);
    request.set_confirm_unreported(args.unreported);
    if (args.unreported) return set_gate(context, std::move(request));
  } else if (s.subcommand == "forget") {
    request.set_forget(args.who);
  } else if (s.subcommand == "exempt") {
    if (args.end == (args.exempt_for.count() > 0))
      return exit_with(kExitUsage, "pass either a duration, such as --for 24h, or --end to end the exemption now");
    request.set_exempt(args.who);
    request.set_new_name(args.new_name);
    *request.mutable_exempt_for() = workflow::duration_to_proto(args.exempt_for);
  } else {
    return list(context);
  }
  return set_gate(context, std::move(request));
}

}  // namespace syzygy::cli
