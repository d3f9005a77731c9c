#include "tests/sim/fleet/operator.h"

#include <initializer_list>
#include <utility>

#include "round/view.h"

namespace syzygy::fleet {
namespace {

bool begins_with(const api::NextCommand& advice, std::initializer_list<std::string_view> words) {
  return advice.arguments.size() >= words.size() && std::equal(words.begin(), words.end(), advice.arguments.begin());
}

std::optional<std::size_t> region_named(const std::string& name) {
  for (std::size_t region = 0; region < kRegionsMax; ++region) {
    if (party_of(region).value == name) return region;
  }
  return std::nullopt;
}

// The request of a `syzygy presence` command that changes the gate.
std::optional<round::SetGate> gate_request_of(const api::NextCommand& advice) {
  round::SetGate set;
  if (begins_with(advice, {"presence", "gate", "--open"})) {
    set.open = true;
  } else if (begins_with(advice, {"presence", "gate", "--resume"})) {
    set.pause = false;
  } else if (begins_with(advice, {"presence", "confirm-gone", "--unreported"})) {
    set.confirm_unreported = true;
  } else if (begins_with(advice, {"presence", "confirm-gone"})) {
    set.confirm_gone = advice.arguments.at(2);
  } else if (begins_with(advice, {"presence", "compatible"})) {
    set.compatible = advice.arguments.at(2);
  } else {
    return std::nullopt;
  }
  set.known_only = true;
  return set;
}

}  // namespace

template <class Command>
round::Reply Operator::send(Command command) {
  command.request = {IncarnationId{world_.fresh_id("o")}, 1};
  command.reason = "simulated";
  if constexpr (requires { command.actor; }) command.actor = "operator";
  return world_.call(std::move(command));
}

void Operator::begin() {
  round::SetGate set;
  set.expire_after = world_.shape.expire_after;
  if (world_.shape.service == SecondService::kDeclaredAlways) {
    set.compatible = "report-*";
    set.compatible_scope = round::CompatibleScope::kAllSteps;
    facts_.service_compatible.set();
  }
  send(std::move(set));
  look_at_status();
}

void Operator::look_at_status() {
  world_.after(world_.between(1h, 9h), [this] { look_at_status(); });
  can_deploy(world_.random.below(world_.application.newest() + 1));
  const api::Cause cause = api::cause_of(world_.record());
  if (cause.next.empty()) return;
  world_.trace([&] { return "status: " + cause.text; });
  run_first_advice(cause.next.front());
  for (const api::NextCommand& advice : std::span(cause.next).subspan(1)) consider(advice, cause);
}

void Operator::run_first_advice(const api::NextCommand& advice) {
  world_.count(Count::kFirstAdvice);
  if (begins_with(advice, {"presence", "--target"})) return;         // it only lists
  if (begins_with(advice, {"presence", "gate", "--pause"})) return;  // only for an incident
  if (begins_with(advice, {"withdraw"})) return;                     // only for a release that is given up
  if (begins_with(advice, {"resolve"})) return resolve();
  if (begins_with(advice, {"target", "excuse"}) && advice.arguments.at(5) == "2h") {
    if (const auto region = region_named(advice.arguments.at(3))) return excuse(*region, 2h);
  }
  run_gate_advice(advice);
}

// The advice says to check first that the lost run has ended, and how.
void Operator::resolve() {
  if (clients_.any_applying()) return;
  const round::Round& unknown = *round::holder(world_.record());
  const auto is_done = [&](const Change& change) { return world_.application.is_done(change); };
  const bool complete = std::ranges::all_of(world_.application.changes_of(unknown.plan), is_done);
  round::ResolveBegin begin{
      {IncarnationId{world_.fresh_id("o")}, 1}, unknown.id, world_.record().revision, "operator", "simulated"};
  round::ResolveFinish finish;
  finish.request = {begin.request.incarnation, 2};
  finish.round = begin.round;
  finish.verdict = complete ? round::State::kSucceeded : round::State::kFailed;
  finish.attest_stopped = finish.claimed = true;
  finish.token = world_.call(std::move(begin)).token;
  if (const round::Reply reply = world_.call(std::move(finish)); reply.error) {
    world_.fail(Property::kAdvice, "resolve is refused: " + reply.error->message);
  }
}

void Operator::run_gate_advice(const api::NextCommand& advice) {
  world_.trace([&] { return "the operator runs " + advice.command; });
  const std::optional<round::SetGate> set = gate_request_of(advice);
  if (!set) return world_.fail(Property::kAdvice, "the simulated operator cannot run: " + advice.command);
  if (const round::Reply reply = send(*set); reply.error) {
    world_.fail(Property::kAdvice, advice.command + " is refused: " + reply.error->message);
  }
}

void Operator::consider(const api::NextCommand& advice, const api::Cause& cause) {
  if (begins_with(advice, {"presence", "gate", "--resume"}) && world_.now() >= incident_ends_) {
    run_gate_advice(advice);
    facts_.paused = false;
  } else if (begins_with(advice, {"presence", "confirm-gone"})) {
    if (const auto region = region_named(advice.arguments.at(2))) confirm_gone(*region, advice);
  } else if (begins_with(advice, {"presence", "compatible", world_.application.service().name.value})) {
    const Plan plan = std::ranges::find(world_.record().rounds, cause.round, &round::Round::id)->plan;
    run_gate_advice(advice);
    world_.count(Count::kDeclaredCompatible);
    if (plan.opaque) return;  // the declaration does not extend to the same migrations under another hash
    for (const Change& change : world_.application.changes_of(plan)) {
      if (change.direction == Direction::kUp && !world_.application.is_done(change)) {
        facts_.service_compatible.set(change.migration);
      }
    }
  }
}

void Operator::confirm_gone(std::size_t region, const api::NextCommand& advice) {
  const auto runs_unheard = [&](const Instance& one) { return one.region == region && !instances_.is_heard(one); };
  if (!instances_.where(runs_unheard).empty()) return;
  run_gate_advice(advice);
  world_.count(Count::kConfirmedGone);
  for (Instance& instance : facts_.instances) {
    if (instance.region == region && instance.heard_at && *instance.heard_at + kPresenceLease <= world_.now()) {
      instance.end_told_at = std::min(instance.end_told_at, world_.now());
    }
  }
}

bool Operator::can_deploy(std::size_t index) {
  using Kind = round::Compatibility::Kind;
  const Application& application = world_.application;
  const Release& release = application.release(index);
  const bool by_directory = release.shares_name || world_.random.chance(200);
  const round::Compatibility answer = by_directory
                                          ? round::compatibility(world_.record(), application.manifest_of(release))
                                          : round::compatibility(world_.record(), release.name);
  safety_.check_can_deploy(index, answer);
  if (answer.kind == Kind::kUnknownHistory || answer.kind == Kind::kUnknownRelease) {
    return application.has_columns_of(release);
  }
  world_.count(answer.kind == Kind::kCompatible ? Count::kCanDeployYes : Count::kCanDeployNo);
  return answer.kind == Kind::kCompatible;
}

void Operator::excuse(std::size_t region, Duration duration) {
  world_.trace([&] { return "the operator excuses " + party_of(region).value + " for " + describe(duration); });
  round::SetTarget set;
  set.excuse = party_of(region);
  set.excuse_for = duration;
  send(std::move(set));
  facts_.excused_until[region] = world_.now() + duration;
  world_.count(Count::kExcuse);
}

void Operator::pause(Duration duration) {
  round::SetGate set;
  set.pause = true;
  send(std::move(set));
  facts_.paused = true;
  incident_ends_ = world_.now() + duration;
  world_.count(Count::kPause);
}

Changes Operator::waiting_changes() const {
  const Application& application = world_.application;
  Changes waiting;
  for (const round::Round& round : world_.record().rounds) {
    if (round.state != round::State::kGathering) continue;
    for (const Change& change : application.changes_of(round.plan)) {
      if (application.removes_column(change) && !application.is_done(change)) waiting.push_back(change);
    }
  }
  return waiting;
}

bool Operator::open_gate() {
  round::SetGate set;
  set.open = true;
  const Changes waiting = waiting_changes();
  if (send(std::move(set)).error) return false;
  facts_.last_override = Override{world_.now(), waiting};
  world_.count(Count::kOverride);
  return true;
}

bool Operator::withdraw_vote(std::size_t region) {
  round::Vote vote;
  vote.party = party_of(region);
  vote.withdraw = true;
  if (send(std::move(vote)).error) return false;
  world_.trace([&] { return "the operator has withdrawn the vote of " + party_of(region).value; });
  if (facts_.votes[region]) facts_.votes[region]->until = world_.now();
  world_.count(Count::kWithdrawal);
  return true;
}

void Operator::abort_plans() {
  const Application& application = world_.application;
  if (round::holder(world_.record()) != nullptr) return;
  std::size_t first_drop = kMigrationsMax;
  for (const Change& change : waiting_changes()) {
    if (change.direction == Direction::kUp) first_drop = std::min(first_drop, change.migration);
  }
  if (first_drop == kMigrationsMax) return;
  send(round::SeverRound{});
  world_.count(Count::kAbort);
  for (std::optional<Vote>& vote : facts_.votes) {
    if (vote && first_drop < application.release(vote->release).migrations) vote->until = world_.now();
  }
}

}  // namespace syzygy::fleet
