// Joining, waiting and leaving.
#include "tests/sim/fleet/clients.h"

#include <utility>

namespace syzygy::fleet {
namespace {

constexpr Duration kRenewEvery = kProcessLease * 9 / 20;
constexpr Duration kRejoinWithin = 10s;  // after a prefix, even past the deadline
constexpr int kReactionsMax = 100;

}  // namespace

std::string Clients::name_of(const Process& process) {
  return process.request.incarnation.value + " in " + party_of(process.invocation.region).value;
}

const round::Round* Clients::find(const RoundId& id) const {
  const auto found = std::ranges::find(world_.record().rounds, id, &round::Round::id);
  return found == world_.record().rounds.end() ? nullptr : &*found;
}

void Clients::run(Invocation invocation) {
  Process& process = processes_.emplace_back();
  process.client = world_.shape.client_in(invocation.region);
  process.quorum = facts_.quorum;
  process.request.incarnation = IncarnationId{world_.fresh_id("p")};
  process.deadline = world_.now() + invocation.timeout;
  process.invocation = std::move(invocation);
  relay(process.invocation.kind != Invocation::Kind::kPreDeploy);
  active_.push_back(&process);
  join(process);
  if (process.phase == Process::Phase::kExited) return;
  world_.after(process.invocation.timeout, [] {});  // react() notices the deadline
  world_.after(kRenewEvery, [this, &process] { renew(process); });
}

void Clients::renew(Process& process) {
  if (process.phase == Process::Phase::kExited) return;
  world_.call(round::Renew{process.request.incarnation, process.token});
  if (process.phase == Process::Phase::kWaiting && process.votes()) relay(true);
  world_.after(kRenewEvery, [this, &process] { renew(process); });
}

// nullopt: a post-deploy call finds pre-deploy migrations pending, and exits before it joins.
std::optional<Changes> Clients::read_pending(const Process& process) const {
  const Application& application = world_.application;
  const Invocation& invocation = process.invocation;
  if (invocation.kind == Invocation::Kind::kRevert) return application.to_revert(invocation.revert_to);
  const std::size_t shipped = application.release(invocation.release).migrations;
  Changes changes = application.pending(shipped, Stage::kPreDeploy);
  if (!process.votes()) return changes;
  if (!changes.empty()) return std::nullopt;
  changes = application.pending(shipped, Stage::kPostDeploy);
  const Changes& prefix = process.prefix;
  const bool cut =
      !prefix.empty() && prefix.size() < changes.size() && std::equal(prefix.begin(), prefix.end(), changes.begin());
  return cut ? prefix : changes;
}

round::Join Clients::join_of(Process& process) {
  const Application& application = world_.application;
  const Invocation& invocation = process.invocation;
  const Release& release = application.release(invocation.release);
  const bool reverts = invocation.kind == Invocation::Kind::kRevert;
  const PlanStage stage = reverts ? PlanStage::kAll : process.votes() ? PlanStage::kPostDeploy : PlanStage::kPreDeploy;
  round::Join join;
  join.request = process.next_request();
  join.party = party_of(invocation.region);
  join.release = release.name;
  join.fresh_round = RoundId{world_.fresh_id("r")};
  join.quorum.emplace().parties = process.votes() ? static_cast<std::uint32_t>(process.quorum.count()) : 1;
  join.timeout = process.deadline > world_.now() ? process.deadline - world_.now() : kRejoinWithin;
  join.unattended = invocation.unattended;
  if (process.votes()) {
    join.vote_for = world_.shape.vote_for;
    join.fixed_expiry = true;
    join.hold = world_.shape.hold;
  }
  if (process.client == Client::kExec) {
    join.plan = opaque_plan(world_.record().target, stage, application.hash_of(release, stage), OnApplierLost::kStop);
    return join;
  }
  const bool current = process.client == Client::kCurrent;
  join.binding = round::Binding{"minted", "server", "orders"};
  join.snapshot = application.snapshot(release, current);
  join.accepts_prefix = current;
  join.pre_deploy = current && stage == PlanStage::kPreDeploy;
  if (current && !reverts) join.manifest = application.manifest_of(release);
  if (process.changes.empty()) return join;
  Plan& plan = join.plan.emplace();
  plan.target = world_.record().target;
  plan.stage = stage;
  for (const Change& change : process.changes) plan.steps.push_back(application.step_of(change));
  return join;
}

void Clients::join(Process& process) {
  using round::Verdict;
  const Invocation& invocation = process.invocation;
  const std::optional<Changes> pending = read_pending(process);
  if (!pending) return exit(process, false);
  process.changes = *pending;
  if (process.changes != process.prefix) process.prefix.clear();
  world_.trace([&] {
    const std::string what = process.votes() ? " votes with quorum " + std::to_string(process.quorum.count()) + " for "
                             : invocation.kind == Invocation::Kind::kRevert ? " reverts as "
                                                                            : " runs pre-deploy of ";
    return name_of(process) + what + world_.application.release(invocation.release).name.value + ": " +
           world_.application.describe(process.changes);
  });
  const bool first = process.request.sequence == 0;
  const round::Reply reply = world_.call(join_of(process));
  if (reply.verdict == Verdict::kRefused) {
    world_.fail(Property::kLiveness, "the call of " + name_of(process) + " is refused: " + reply.error->message);
    return exit(process, false);
  }
  record_join(process, reply);
  process.round = reply.round.value_or(RoundId{});
  process.settling = reply.verdict == Verdict::kSettle;
  if (reply.verdict == Verdict::kWait || process.settling) return;
  if (reply.verdict == Verdict::kFailed) return acknowledge(process, process.round);
  if (reply.verdict == Verdict::kApplied) return succeed(process);
  if (invocation.is_retry && reply.verdict == Verdict::kDone) check_retry_may_exit(process);
  if (first && process.votes()) {
    answered_.push_back({invocation.region, invocation.release, process.quorum, process.round, world_.now() + 1ms});
  }
  exit(process, reply.verdict != Verdict::kIndeterminate);
}

void Clients::record_join(Process& process, const round::Reply& reply) {
  using round::Verdict;
  const Invocation& invocation = process.invocation;
  const bool told_replaced = reply.verdict == Verdict::kDone && !reply.round;
  if (invocation.kind == Invocation::Kind::kRevert || process.vote_replaced || told_replaced) return;
  MigrationSet told = first_migrations(world_.application.release(invocation.release).migrations);
  if (process.client == Client::kReleased) {
    told.reset();
    for (const Change& change : process.changes) told.set(change.migration);
  }
  if (process.client != Client::kExec) {
    facts_.told[invocation.release] |= told;
  } else if (reply.verdict != Verdict::kWait && reply.verdict != Verdict::kDone) {
    told.reset();  // a vote for an opaque plan counts only in the round that it entered
  }
  if (!process.votes()) {
    // The pre-deploy call of a rollback ends the vote for the migrations that its release lacks.
    std::optional<Vote>& standing = facts_.votes[invocation.region];
    if (standing && process.client == Client::kCurrent) standing->told &= told;
    return;
  }
  Vote vote{invocation.release, process.quorum, world_.now() + world_.shape.vote_for, told};
  const std::optional<Vote>& before = facts_.votes[invocation.region];
  const bool continues = before && before->until > world_.now() && process.client != Client::kExec;
  for (std::size_t migration = 0; migration < told.size(); ++migration) {
    vote.since.push_back(continues && before->told[migration] ? before->since[migration] : world_.now());
  }
  facts_.votes[invocation.region] = std::move(vote);
  for (Process* other : active_) {
    if (other->votes() && other->invocation.region == invocation.region &&
        other->invocation.release != invocation.release) {
      other->vote_replaced = true;
    }
  }
}

// The daemon cannot know that a process of another region was killed, too.
void Clients::check_retry_may_exit(const Process& retry) {
  const round::Round* round = find(retry.round);
  if (round == nullptr || !holds_target(round->state)) return;
  const auto may_finish = [&](const Process& other) {
    const bool own_region = other.invocation.region == retry.invocation.region;
    const bool in_round =
        std::ranges::count(round->members, other.request.incarnation, &round::Member::incarnation) > 0;
    return &other != &retry && in_round && (other.phase != Process::Phase::kExited || (other.killed && !own_region));
  };
  if (std::ranges::any_of(processes_, may_finish)) return;
  world_.fail(Property::kLiveness, name_of(retry) + " exits 0, although no process is left to finish its round");
}

// Returns whether the process did anything.
bool Clients::follow(Process& process) {
  using round::State;
  for (const round::Round& round : world_.record().rounds) {
    if (round.state == State::kElected && round.grant->incarnation == process.request.incarnation &&
        round.grant->token > process.token) {
      accept_grant(process, round);
      return true;
    }
  }
  const round::Round* round = find(process.round);
  const auto is_own = [&](const round::Member& member) {
    return member.incarnation == process.request.incarnation && member.standing != round::Standing::kLeft;
  };
  if (round == nullptr || (process.settling && is_final(round->state))) {
    rejoin(process);
  } else if (round->state == State::kSucceeded) {
    succeed(process);
  } else if (round->state == State::kFailed) {
    acknowledge(process, round->id);
  } else if (round->state == State::kDissolved || round->state == State::kIndeterminate) {
    exit(process, false);
  } else if (is_final(round->state) || (!process.settling && std::ranges::none_of(round->members, is_own))) {
    process.prefix = world_.application.changes_of(round->plan);
    process.prefix.resize(process.client == Client::kCurrent ? round->prefix : 0);
    rejoin(process);
  } else if (world_.now() >= process.deadline) {
    world_.trace([&] { return name_of(process) + " times out"; });
    world_.count(Count::kTimeout);
    leave(process);
    exit(process, false);
  } else if (round->state == State::kGathering && process.client != Client::kExec &&
             read_pending(process) != process.changes) {
    leave(process);
    rejoin(process);
  } else {
    return false;
  }
  return true;
}

void Clients::rejoin(Process& process) {
  if (world_.now() >= process.deadline) return exit(process, false);
  join(process);
}

void Clients::succeed(Process& process) {
  if (std::exchange(process.prefix, {}).empty()) return exit(process, true);
  world_.count(Count::kPrefix);
  join(process);
}

void Clients::acknowledge(Process& process, const RoundId& failed) {
  if (find(failed)->last_run && !failed_.contains(failed)) {
    world_.fail(Property::kLiveness, name_of(process) + " fails, although no migration has failed");
  }
  round::Leave leave;
  leave.request = process.next_request();
  leave.party = party_of(process.invocation.region);
  leave.acknowledge = find(failed)->outcome->revision;
  world_.call(std::move(leave));
  exit(process, false);
}

void Clients::leave(Process& process) {
  round::Leave leave;
  leave.request = process.next_request();
  world_.call(std::move(leave));
}

void Clients::exit(Process& process, bool succeeded) {
  if (process.votes()) world_.trace([&] { return name_of(process) + " exits"; });
  process.phase = Process::Phase::kExited;
  std::erase(active_, &process);
  if (process.invocation.on_exit) world_.after(1s, [&process, succeeded] { process.invocation.on_exit(succeeded); });
}

void Clients::cancel(std::size_t region) {
  for (Process* process : std::vector(active_)) {
    if (process->invocation.region != region || process->phase == Process::Phase::kApplying) continue;
    leave(*process);
    exit(*process, false);
  }
}

void Clients::note_withdrawal(std::size_t region) {
  for (Process* process : active_) {
    if (process->votes() && process->invocation.region == region) process->vote_replaced = true;
  }
}

std::vector<Caller> Clients::react() {
  const auto reacts = [&](Process* process) { return process->phase == Process::Phase::kWaiting && follow(*process); };
  for (int reactions = 0; !world_.violation(); ++reactions) {
    safety_.look_for_election();
    if (std::ranges::none_of(std::vector(active_), reacts)) break;
    if (reactions == kReactionsMax) world_.fail(Property::kLiveness, "the processes keep joining again");
  }
  std::vector<Caller> callers = std::exchange(answered_, {});
  for (const Process* process : active_) {
    if (!process->votes() || process->settling) continue;
    const Invocation& invocation = process->invocation;
    callers.push_back(
        {invocation.region, invocation.release, process->quorum, process->round, process->deadline, true});
  }
  return callers;
}

}  // namespace syzygy::fleet
