#include "tests/sim/fleet/world.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

namespace syzygy::fleet {

std::string_view to_string(Property property) {
  constexpr std::array<std::string_view, 8> kNames{"instances",  "hold",     "votes",  "pause",
                                                   "can-deploy", "liveness", "advice", "invariant"};
  return kNames.at(static_cast<std::size_t>(property));
}

World::World(std::uint64_t seed, Options options) : random(seed), shape(draw_shape(random)), options_(options) {
  settings_.lease = settings_.lease_max = kProcessLease;
  settings_.presence_lease = kPresenceLease;
  record_.target = TargetName{"orders"};
  record_.epoch = "first";
}

void World::after(Duration delay, std::function<void()> action) { actions_.emplace(now_ + delay, std::move(action)); }

Instant World::next_action() const { return actions_.empty() ? kNever : std::max(actions_.begin()->first, now_ + 1ms); }

void World::stop_daemon(Duration duration) {
  trace([&] { return "the daemon is down for " + describe(duration); });
  settings_.outage_ended = now_ + duration;
  restarts_ = true;
}

void World::lose_store() {
  trace([] { return std::string("the store is lost"); });
  before_call();
  const round::Record lost = std::exchange(record_, {});
  record_.target = lost.target;
  record_.epoch = "second";
  call(round::Remind{round::memory_of(lost)});
}

Instant World::next_instant() const {
  return restarts_ ? settings_.outage_ended : std::min(next_action(), wake_at_.value_or(kNever));
}

void World::advance() {
  now_ = next_instant();
  if (std::exchange(restarts_, false)) {
    call(round::Grace{fresh_id("boot")});
  } else if (wake_at_ == now_) {
    call(round::Tick{});
  } else {
    actions_.extract(actions_.begin()).mapped()();
  }
}

round::Reply World::call(round::Command command) {
  before_call();
  count(Count::kStep);
  round::Decision decision = round::step(std::move(record_), std::span(&command, 1), now_, settings_);
  record_ = std::move(decision.record);
  wake_at_ = decision.wake_at;
  if (options_.trace) {
    for (const round::Event& event : decision.events) trace_event(event);
  }
  if (!decision.broken.empty() && options_.daemon_invariants) fail(Property::kInvariant, decision.broken);
  if (wake_at_ && *wake_at_ <= now_) fail(Property::kInvariant, "the daemon asks for a Tick that is not in the future");
  return std::move(decision.replies.front());
}

void World::trace_event(const round::Event& event) {
  using round::EventKind;
  const std::string round = event.round.value.substr(0, 8);
  const auto say = [&](const std::string& text) { trace([&] { return "    daemon: " + text; }); };
  if (event.kind == EventKind::kRoundOpened) say(round + " opened, " + event.text);
  if (event.kind == EventKind::kRoundMoved) say(round + " " + std::string(to_string(event.to)) + ": " + event.text);
  if (event.kind == EventKind::kGateSet) say(event.text);
  if (event.kind == EventKind::kExcuseEnded) say("the excuse of " + event.party.value + " ended");
  if (event.kind == EventKind::kReleaseSilent) say(event.text + " is silent in " + event.party.value);
}

std::string World::time_of(Instant at) {
  const auto seconds = static_cast<int>((at - kWeekBegins).count() / 1'000);
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "day %d %02d:%02d:%02d", seconds / 86'400 + 1, seconds / 3'600 % 24,
                seconds / 60 % 60, seconds % 60);
  return text.data();
}

void World::fail(Property property, std::string what) {
  if (violation_) return;
  trace([&] { return "VIOLATION: " + what; });
  violation_ = Violation{property, std::move(what)};
}

}  // namespace syzygy::fleet
