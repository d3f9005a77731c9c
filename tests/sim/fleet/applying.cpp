// The elected process: it claims the fence, compares, makes the changes and reports. It may fail or be lost.
#include "tests/sim/fleet/clients.h"

namespace syzygy::fleet {

void Clients::accept_grant(Process& process, const round::Round& round) {
  process.phase = Process::Phase::kApplying;
  process.token = round.grant->token;
  world_.after(2s, [this, &process, id = round.id] { claim(process, id); });
  on_elected(world_.application.changes_of(round.plan));
}

bool Clients::any_applying() const {
  return std::ranges::count(active_, Process::Phase::kApplying, &Process::phase) > 0;
}

bool Clients::is_lost(Process& process) {
  if (!world_.strikes(world_.shape.lost_applier_rate)) return false;
  world_.trace([&] { return name_of(process) + " is killed"; });
  world_.count(Count::kLostApplier);
  process.killed = true;
  exit(process, false);
  if (process.votes() && !process.vote_replaced && world_.random.chance(500)) {
    Invocation retry = process.invocation;
    retry.is_retry = true;
    world_.count(Count::kRetriedJob);
    world_.after(1ms, [this, retry] { run(retry); });
  }
  return true;
}

round::Finding Clients::compare(const Process& process, const round::Round& round) const {
  using Kind = round::Finding::Kind;
  const Application& application = world_.application;
  round::Finding finding;
  if (round.plan.opaque) return finding;
  const Changes changes = application.changes_of(round.plan);
  for (const Change& change : changes) {
    if (application.is_done(change)) finding.committed.push_back(application.step_of(change).id);
  }
  const auto is_done = [&](const Change& change) { return application.is_done(change); };
  const std::size_t done = finding.committed.size();
  if (application.outcome && application.outcome->round == round.id) {
    finding.kind = Kind::kOutcome;
    finding.outcome = application.outcome;
  } else if (done == changes.size()) {
    finding.kind = Kind::kNothing;
  } else if (!std::ranges::all_of(std::span(changes).first(done), is_done) ||
             (!round.last_run && read_pending(process) != changes)) {
    finding.kind = Kind::kOther;
  } else {
    finding.kind = done == 0 ? Kind::kWhole : Kind::kSuffix;
    finding.from_step = done;
  }
  return finding;
}

void Clients::claim(Process& process, const RoundId& id) {
  if (process.round == id && is_lost(process)) return;
  const round::Round& round = *find(id);
  Run run{id, world_.application.changes_of(round.plan), 0, round.plan.opaque};
  const bool recovers = round.last_run.has_value();
  round::Confirm confirm;
  confirm.request = process.next_request();
  confirm.round = id;
  confirm.token = world_.application.token = process.token;
  confirm.fenced = !round.plan.opaque;
  confirm.finding = compare(process, round);
  const round::Reply reply = world_.call(std::move(confirm));
  if (reply.verdict != round::Verdict::kProceed) {
    process.phase = Process::Phase::kWaiting;
    return;
  }
  run.done = reply.from_step;
  facts_.applier_asks = false;
  if (recovers && !run.opaque) safety_.note_gate_passed();
  begin_change(process, run);
}

void Clients::begin_change(Process& process, const Run& run) {
  if (process.client == Client::kReleased || (run.opaque && run.done > 0)) return schedule_change(process, run);
  if (relay(false)) world_.count(Count::kRelayedBeforeStep);
  const round::Reply reply = world_.call(
      round::BeginStep{process.next_request(), run.round, process.token, static_cast<std::uint32_t>(run.done)});
  if (reply.verdict == round::Verdict::kWait) {
    return world_.after(5s, [this, &process, run] { begin_change(process, run); });
  }
  if (reply.verdict != round::Verdict::kProceed) {
    world_.count(Count::kStoppedRun);
    process.phase = Process::Phase::kWaiting;
    return;
  }
  if (run.done < run.changes.size()) {
    facts_.applier_asks = !run.opaque;
    facts_.begun = run.changes[run.done];
    safety_.check_start(run.changes[run.done]);
  }
  schedule_change(process, run);
}

void Clients::schedule_change(Process& process, const Run& run) {
  const bool slow = world_.random.chance(world_.shape.slow_step_rate);
  world_.after(slow ? world_.between(1h, 8h) : world_.between(10s, 20min),
               [this, &process, run] { make_change(process, run); });
}

void Clients::make_change(Process& process, Run run) {
  Application& application = world_.application;
  if (is_lost(process)) return;  // the step is rolled back
  if (world_.strikes(world_.shape.failure_rate)) {
    failed_.insert(run.round);
    world_.count(Count::kFailedRun);
    return report(process, run, round::RunResult::kFailed);
  }
  if (run.done < run.changes.size()) {  // a wrapped tool may find nothing to do
    const Change change = run.changes[run.done++];
    world_.trace([&] { return name_of(process) + " commits " + application.describe({change}); });
    safety_.check_change(change, process.client);
    application.apply(change);
    facts_.service_compatible[change.migration] = world_.shape.service == SecondService::kDeclaredAlways;
  }
  const bool complete = run.done == run.changes.size();
  if (complete) application.outcome = round::TargetOutcome{run.round, process.token};
  if (complete && process.invocation.kind == Invocation::Kind::kRevert) world_.count(Count::kRevert);
  if (is_lost(process)) return;
  if (complete) return report(process, run, round::RunResult::kSucceeded);
  begin_change(process, run);
}

void Clients::report(Process& process, const Run& run, round::RunResult result) {
  const bool opaque = process.client == Client::kExec;
  const bool succeeded = result == round::RunResult::kSucceeded;
  round::Report report;
  report.request = process.next_request();
  report.round = run.round;
  report.token = process.token;
  report.result = result;
  report.message = succeeded ? "done" : "injected error";
  report.steps_done = opaque ? 0 : static_cast<std::uint32_t>(run.done);
  report.in_target = succeeded && !opaque;
  report.session_ended = true;
  world_.call(std::move(report));
  process.phase = Process::Phase::kWaiting;
}

}  // namespace syzygy::fleet
