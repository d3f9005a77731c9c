// syzygy presence: lists the running releases of a target's application, and controls the release gate.
#include <fmt/format.h>

#include <boost/json.hpp>
#include <functional>

#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/json.h"
#include "client/cli/output/messages.h"

namespace syzygy::cli {
namespace {

Bound bound_of(const Context& context) { return {BootClock::now() + context.settings.connect_timeout, &context.stop}; }

// Visits every instance, ordered by id.
Result<void> each_instance(const Context& context, Client& client, const std::function<void(const v1::Instance&)>& on) {
  v1::ListPresencesRequest request;
  request.set_target(context.settings.target);
  request.set_page_size(1'000);
  while (true) {
    const auto page = client.list_presences(request, bound_of(context));
    if (!page) return std::unexpected(page.error());
    for (const v1::Instance& instance : page->instances()) on(instance);
    if (page->next_after().empty()) return {};
    request.set_after(page->next_after());
  }
}

std::string mode_text(v1::GateMode mode) {
  return mode == v1::GATE_MODE_WARN  ? "warn: old code is reported, but does not block migrations"
         : mode == v1::GATE_MODE_OFF ? "off: running releases are not checked"
                                     : "enforce";
}

int list(const Context& context) {
  int code = 0;
  const auto client = open_client(context, code);
  if (client == nullptr) return code;
  v1::GetTargetRequest request;
  request.set_target(context.settings.target);
  const auto answer = client->get_target(request, bound_of(context));
  if (!answer) return fail(context, answer.error());
  const v1::Target& target = answer->target();
  if (context.settings.output == "json") {
    boost::json::array instances;
    const auto read = each_instance(context, *client, [&](const v1::Instance& instance) {
      instances.push_back(boost::json::parse(to_json(instance)));
    });
    if (!read) return fail(context, read.error());
    boost::json::value whole = boost::json::parse(to_json(target));
    boost::json::object out{{"target", target.name()}, {"instances", std::move(instances)}};
    for (const char* key : {"gateMode", "gateReason", "running", "exempt"}) out[key] = whole.as_object()[key];
    fmt::print("{}\n", boost::json::serialize(out));
    return kExitOk;
  }
  for (const v1::Running& running : target.running()) {
    fmt::print("{:<16} {:<16} {} running{}\n", legible(running.party()), legible(running.release()), running.live(),
               running.silent() == 0 ? "" : fmt::format(", {} silent (may still be running)", running.silent()));
  }
  if (target.running().empty()) {
    fmt::print(
        "no instance of {} is reporting, so the release gate sees no old code; run syzygy sidecar beside each "
        "instance\n",
        legible(target.name()));
  }
  // List only the instances that may need an operator.
  const auto read = each_instance(context, *client, [&](const v1::Instance& instance) {
    if (!instance.silent() && !instance.held_back()) return;
    fmt::print("  {} of {} in {}, {}: {}\n", legible(instance.instance()), legible(instance.release()),
               legible(instance.party()), legible(instance.host()),
               instance.silent() ? "silent since " + time_text(instance.seen())
                                 : std::string("started while an incompatible migration was being applied"));
  });
  if (!read) return fail(context, read.error());
  for (const v1::Excuse& exempt : target.exempt()) {
    fmt::print("{} is exempt from reporting until {} ({})\n", legible(exempt.party()), time_text(exempt.until()),
               legible(exempt.reason()));
  }
  if (target.gate_mode() == v1::GATE_MODE_WARN || target.gate_mode() == v1::GATE_MODE_OFF) {
    fmt::print("the release gate's mode is {} ({})\n", mode_text(target.gate_mode()), legible(target.gate_reason()));
  }
  for (const v1::Round& round : target.rounds()) {
    if (round.has_gate() && round.gate().shut())
      fmt::print("round {} is waiting for the release gate: {}\n", legible(round.id()), legible(round.gate().text()));
  }
  return kExitOk;
}

int tell_gate(const Context& context, v1::SetGateRequest request) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.reason, "--reason", "the node was deleted")) return code;
  int code = 0;
  const auto client = open_client(context, code);
  if (client == nullptr) return code;
  *request.mutable_request() = fresh_request();
  request.set_target(s.target);
  request.set_actor(actor_of(s));
  request.set_reason(s.reason);
  const auto answer = client->set_gate(request, bound_of(context));
  if (!answer) return fail(context, answer.error());
  if (s.output == "json") {
    fmt::print("{}\n", to_json(answer->target()));
    return kExitOk;
  }
  return list(context);
}

}  // namespace

int run_command(const Context& context, const PresenceArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.target, "--target", "orders-prod")) return code;
  v1::SetGateRequest request;
  if (s.subcommand == "confirm-gone") {
    if (args.who.empty() != args.unreported) {
      return fail(context, kExitUsage, "confirm-gone needs either the name of an instance or party, or --unreported");
    }
    request.set_confirm_gone(args.who);
    request.set_confirm_unreported(args.unreported);
  } else if (s.subcommand == "forget") {
    request.set_forget(args.who);
  } else if (s.subcommand == "exempt") {
    if (args.end == (args.exempt_for.count() > 0))
      return fail(context, kExitUsage, "pass either a duration, such as --for 24h, or --end to end the exemption now");
    request.set_exempt(args.who);
    request.mutable_exempt_for()->set_seconds(args.exempt_for.count() / 1'000);
    request.mutable_exempt_for()->set_nanos(static_cast<std::int32_t>(args.exempt_for.count() % 1'000 * 1'000'000));
  } else if (s.subcommand == "gate") {
    if (args.gate_mode.empty() != args.open_gate)
      return fail(context, kExitUsage,
                  "pass either --mode (enforce, warn or off), or --open to let the waiting rounds pass");
    request.set_open(args.open_gate);
    if (args.gate_mode == "enforce") request.set_mode(v1::GATE_MODE_ENFORCE);
    if (args.gate_mode == "warn") request.set_mode(v1::GATE_MODE_WARN);
    if (args.gate_mode == "off") request.set_mode(v1::GATE_MODE_OFF);
  } else {
    return list(context);
  }
  return tell_gate(context, std::move(request));
}

}  // namespace syzygy::cli
