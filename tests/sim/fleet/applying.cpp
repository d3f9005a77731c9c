// The elected process: it claims the fence, compares, makes the changes and reports. It may fail or be lost.
#include "tests/sim/fleet/clients.h"

namespace syzygy::fleet {

void Clients::accept_grant(Process& process, const round::Round& round) {
  process.phase = Process::Phase::kApplying;
  process.token = round.grant->token;
  world_.after(2s, [this, &process, id = round.id] { claim(process, id); });
  on_elected(world_.application.changes_of(round.plan));
}

bool Clients::is_lost(Process& process) {
  if (!world_.strikes(world_.shape.lost_applier_rate)) return false;
  world_.trace([&] { return name_of(process) + " is killed"; });
  world_.count(Count::kLostApplier);
  exit(process, false);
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
  Run run{id, world_.application.changes_of(round.plan)};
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
  schedule_change(process, run);
}

void Clients::schedule_change(Process& process, const Run& run) {
  world_.after(world_.between(10s, 20min), [this, &process, run] { make_change(process, run); });
}

void Clients::make_change(Process& process, Run run) {
  Application& application = world_.application;
  if (world_.strikes(world_.shape.failure_rate)) {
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
  schedule_change(process, run);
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
