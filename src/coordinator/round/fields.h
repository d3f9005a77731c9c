// fields.h - serialisation. One list of fields per type serves both encoding and decoding.
//
// Internal to src/coordinator/round: the codec of records, commands and events. Fields are written in the listed order,
// and changing a list needs a new version (codec.h). Enumerations are numbers. Unknown values are malformed, as is
// anything that the Encoder would have written differently: numbers too large for their field, and sets or maps out of
// order.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/encoding.h"
#include "round/command.h"
#include "round/effect.h"
#include "round/last_outcome.h"
#include "round/round.h"

namespace syzygy {

template <class Io>
void fields(Io& io, Step& v) {
  io(v.id, v.direction, v.stage, v.content, v.atomic);
}
template <class Io>
void fields(Io& io, Plan& v) {
  io(v.target, v.stage, v.opaque, v.on_applier_lost, v.steps);
}

}  // namespace syzygy

namespace syzygy::round {

template <class Io>
void fields(Io& io, Quorum& v) {
  io(v.parties, v.roster);
}
template <class Io>
void fields(Io& io, Binding& v) {
  io(v.minted_id, v.system_id, v.database, v.application);
}
template <class Io>
void fields(Io& io, TargetOutcome& v) {
  io(v.round, v.token, v.state);
}
template <class Io>
void fields(Io& io, Member& v) {
  io(v.party, v.incarnation, v.host, v.client_version, v.release, v.may_apply, v.fail_on_divergence, v.has_from,
     v.order, v.seen_token, v.joined_at, v.lease_ttl, v.lease_until, v.graced, v.deadline, v.declined_until,
     v.standing);
  if (io.version >= 4) io(v.vote_until, v.voted_since, v.absent, v.reason, v.hold);
  if (io.version >= 6) io(v.unattended, v.accepts_prefix);
}
template <class Io>
void fields(Io& io, Grant& v) {
  io(v.incarnation, v.party, v.token, v.settle, v.claimed, v.fenced, v.lease_ttl, v.lease_until, v.graced, v.from_step);
  if (io.version >= 2) io(v.unsure);
}
template <class Io>
void fields(Io& io, Run& v) {
  io(v.incarnation, v.party, v.token, v.fenced, v.ended);
}
template <class Io>
void fields(Io& io, Activity& v) {
  io(v.kind, v.blocker_pid, v.blocker, v.attempt, v.retry_in, v.waited);
}
template <class Io>
void fields(Io& io, Progress& v) {
  io(v.step_index, v.step, v.note, v.at);
  if (io.version >= 5) io(v.activity);
}
template <class Io>
void fields(Io& io, Sever& v) {
  io(v.actor, v.reason, v.at, v.confirm_by);
}
template <class Io>
void fields(Io& io, Outcome& v) {
  io(v.message, v.failed_step, v.exit_code, v.steps_done, v.applier, v.token, v.in_target, v.at, v.revision);
}
template <class Io>
void fields(Io& io, Resolution& v) {
  io(v.incarnation, v.actor, v.token);
}
template <class Io>
void fields(Io& io, Round& v) {
  io(v.id, v.generation, v.plan, v.hash, v.state, v.asked, v.effective, v.members, v.completed_by, v.grant, v.last_run,
     v.remaining_from, v.progress, v.sever, v.resolution, v.outcome, v.acknowledged, v.diverged, v.opened_at,
     v.elected_at, v.ended_at, v.linger_until);
  if (io.version >= 4) io(v.tolerates, v.gate_opened);
  if (io.version >= 6) io(v.hold_until, v.prefix);
}
template <class Io>
void fields(Io& io, Visit& v) {
  io(v.at, v.last_step, v.release, v.host);
}
template <class Io>
void fields(Io& io, Excuse& v) {
  io(v.until, v.reason, v.actor);
}
template <class Io>
void fields(Io& io, Pin& v) {
  io(v.quorum, v.actor, v.reason);
}
template <class Io>
void fields(Io& io, Answered& v) {
  io(v.sequence, v.digest, v.verdict, v.round, v.from_step, v.token, v.notice, v.keep_until);
}
template <class Io>
void fields(Io& io, Presence& v) {
  io(v.party, v.release, v.host, v.since, v.lease_until, v.held_back, v.silent);
  if (io.version >= 6) io(v.silent_since);
}
template <class Io>
void fields(Io& io, ListedStep& v) {
  io(v.id, v.checksum, v.stage);
}
template <class Io>
void fields(Io& io, Manifest& v) {
  io(v.steps, v.floor);
}
template <class Io>
void fields(Io& io, StepKey& v) {
  io(v.id, v.checksum);
}
template <class Io>
void fields(Io& io, CatalogEntry& v) {
  io(v.number, v.stage, v.applied, v.changed, v.first_seen, v.removed_at);
}
template <class Io>
void fields(Io& io, StepSet::Range& v) {
  io(v.first, v.last);
}
template <class Io>
void fields(Io& io, StepSet& v) {
  io(v.ranges, v.floor);
}
template <class Io>
void fields(Io& io, Release& v) {
  io(v.steps, v.exact, v.registered_at, v.redefined_at);
}
template <class Io>
void fields(Io& io, ReleaseCatalog& v) {
  io(v.steps, v.releases, v.next_number, v.has_history);
}
template <class Io>
void fields(Io& io, SharedCatalog& v) {
  if constexpr (requires { io.out; }) {
    io(const_cast<ReleaseCatalog&>(*v));  // written, never changed
  } else {
    ReleaseCatalog catalog;
    io(catalog);
    v.assign(std::move(catalog));
  }
}
template <class Io>
void fields(Io& io, Ballot& v) {
  io(v.voter, v.steps, v.asked, v.since, v.casters, v.replaced);
}
template <class Io>
void fields(Io& io, Waiver& v) {
  io(v.actor, v.reason, v.at, v.steps, v.all_steps);
}
template <class Io>
void fields(Io& io, Override& v) {
  io(v.waiver, v.until, v.instances, v.parties);
}
template <class Io>
void fields(Io& io, Rejection& v) {
  io(v.since, v.until);
}
template <class Io>
void fields(Io& io, ReleaseGate& v) {
  io(v.mode, v.actor, v.reason);
  if constexpr (requires { io.out; }) {
    io(const_cast<Presences::Map&>(v.presences.all()));  // written, never changed
  } else {
    io(v.presences.change());
  }
  io(v.reporters, v.exempt, v.gone, v.unsure_until, v.next_silence);
  if (io.version < 6) return;
  io(v.opened, v.unreported, v.paused, v.compatible, v.rejected, v.rejections_ended, v.expire_after, v.expiry_from);
}
template <class Io>
void fields(Io& io, Resync& v) {
  io(v.since, v.until, v.why, v.seen);
}
template <class Io>
void fields(Io& io, StartedBackfill& v) {
  io(v.since, v.holds);
}
template <class Io>
void fields(Io& io, Rollout& v) {
  io(v.releases, v.went_back_at);
}
template <class Io>
void fields(Io& io, Deployments& v) {
  io(v.last_seen, v.voted, v.undone);
}
template <class Io>
void fields(Io& io, VoteTerms& v) {
  io(v.order, v.since, v.deployed_at, v.renews);
}
template <class Io>
void fields(Io& io, PastRun& v) {
  io(v.release, v.since, v.ended, v.vote_release, v.voted);
}
template <class Io>
void fields(Io& io, Deployer& v) {
  io(v.vote_until, v.alone);
}
template <class Io>
void fields(Io& io, Deferral& v) {
  io(v.party, v.release, v.client_version, v.steps);
}
template <class Io>
void fields(Io& io, ReusedName::Former& v) {
  io(v.steps, v.from, v.until);
}
template <class Io>
void fields(Io& io, ReusedName& v) {
  io(v.former, v.original);
}
template <class Io>
void fields(Io& io, StepFailure& v) {
  io(v.round, v.step, v.party, v.host, v.message, v.at, v.unvoted, v.aborted);
}
template <class Io>
void fields(Io& io, Annex& v) {
  io(v.asking, v.begun_step, v.outage_ended, v.backfills, v.rejected_from, v.callers, v.rollouts, v.summaries);
}
// The retired round, the known history and the step names are encoded before the rounds, as rounds whose linger time
// has ended. A daemon that does not know them simply retires them again.
template <class Io>
void put_rounds(Io& io, Record& v) {
  const bool knows = v.history != KnownHistory{};
  io.out.number(v.rounds.size() + (knows ? 1 : 0) + (v.step_names.empty() ? 0 : 1) + (v.past ? 1 : 0));
  if (v.past) io.put(*v.past);
  if (knows) {
    Round kept = as_round(v.history);
    io.put(kept);
  }
  if (!v.step_names.empty()) {
    Round kept = as_round(v.step_names);
    io.put(kept);
  }
  for (Round& round : v.rounds) io.put(round);
}
template <class Io>
void get_rounds(Io& io, Record& v) {
  io.get(v.rounds);
  v.past.reset();
  const auto kept = [&] {
    return !v.rounds.empty() && is_final(v.rounds.front().state) && v.rounds.front().linger_until == Instant{};
  };
  if (kept() && v.rounds.front().id != kHistoryRound && v.rounds.front().id != kNamesRound) {
    v.past = std::move(v.rounds.front());
    v.rounds.erase(v.rounds.begin());
  }
  v.history = {};
  if (kept() && v.rounds.front().id == kHistoryRound) {
    v.history = history_of(v.rounds.front());
    if (v.history == KnownHistory{} || as_round(v.history) != v.rounds.front()) io.in.fail();
    v.rounds.erase(v.rounds.begin());
  }
  v.step_names.clear();
  if (kept()) {
    v.step_names = step_names_of(v.rounds.front());
    if (v.step_names.empty() || as_round(v.step_names) != v.rounds.front()) io.in.fail();
    v.rounds.erase(v.rounds.begin());
  }
}
template <class Io>
void fields(Io& io, Record& v) {
  io(v.target, v.revision, v.token, v.generation, v.order, v.now, v.binding, v.pin, v.excuses, v.visits);
  if constexpr (requires { io.out; }) {
    put_rounds(io, v);
  } else {
    get_rounds(io, v);
  }
  io(v.guests, v.opaque_applied, v.answered);
  std::map<std::string, std::string> presences;  // reserved; always empty
  io(presences);
  if constexpr (!requires { io.out; }) {
    if (!presences.empty()) io.in.fail();
  }
  io(v.graced_boot);
  if (io.version >= 4) io(v.gate);
  if (io.version >= 2) io(v.epoch, v.former, v.resync);
  if (io.version >= 6) io(v.catalog, v.ballots, v.archived);
}
template <class Io>
void fields(Io& io, Event& v) {
  io(v.revision, v.at, v.kind, v.round, v.party, v.incarnation, v.from, v.to, v.token, v.text, v.actor, v.data);
}
template <class Io>
void fields(Io& io, RequestId& v) {
  io(v.incarnation, v.sequence);
}
template <class Io>
void fields(Io& io, Snapshot& v) {
  io(v.token, v.last_outcome, v.recent, v.last_step);
  if (io.version >= 5) io(v.standing, v.standing_all);
  if (io.version >= 7) io(v.applied);
}
template <class Io>
void fields(Io& io, Finding& v) {
  io(v.kind, v.from_step, v.step, v.outcome, v.committed, v.sessions_gone, v.begun_by);
}
template <class Io>
void fields(Io& io, RememberedRound& v) {
  io(v.id, v.plan, v.quorum, v.state, v.applier, v.applier_party, v.token, v.fenced);
}
template <class Io>
void fields(Io& io, Memory& v) {
  io(v.epoch, v.revision, v.token, v.round);
}
template <class Io>
void fields(Io& io, Join& v) {
  io(v.request, v.party, v.plan, v.quorum, v.timeout, v.lease, v.may_apply, v.fail_on_divergence, v.again, v.checked,
     v.binding, v.snapshot, v.host, v.client_version, v.release, v.fresh_round, v.memory);
  if (io.version >= 5) io(v.vote_for, v.hold);
  if (io.version >= 7) io(v.unattended, v.accepts_prefix, v.manifest, v.pre_deploy);
  if (io.version >= 9) io(v.deployed, v.fixed_expiry);
}
template <class Io>
void fields(Io& io, Vote& v) {
  io(v.request, v.party, v.plan, v.vote_for, v.reason, v.host, v.withdraw);
}
template <class Io>
void fields(Io& io, Attend::Heard& v) {
  io(v.instance, v.at);
}
template <class Io>
void fields(Io& io, Attend& v) {
  io(v.instance, v.party, v.release, v.host, v.replaces, v.ended, v.heard);
}
template <class Io>
void fields(Io& io, SetGate& v) {
  io(v.request, v.actor, v.reason, v.mode, v.open, v.confirm_gone, v.forget, v.exempt, v.exempt_for);
  if (io.version >= 7) io(v.confirm_unreported, v.close, v.pause, v.expire_after, v.compatible, v.compatible_scope);
  if (io.version >= 8) io(v.confirm_backfill);
}
template <class Io>
void fields(Io& io, RegisterRelease& v) {
  io(v.release, v.manifest);
}
template <class Io>
void fields(Io& io, RejectedReport& v) {
  io(v.party);
  if (io.version >= 8) io(v.address);
}
template <class Io>
void fields(Io& io, BeginStep& v) {
  io(v.request, v.round, v.token, v.step_index, v.backfill, v.after_backfills);
  if (io.version >= 10) io(v.only_indexes);
}
template <class Io>
void fields(Io& io, Renew& v) {
  io(v.incarnation, v.token, v.memory);
}
template <class Io>
void fields(Io& io, Confirm& v) {
  io(v.request, v.round, v.token, v.claim, v.fenced, v.finding, v.row_token, v.reason);
}
template <class Io>
void fields(Io& io, Progressed& v) {
  io(v.round, v.incarnation, v.token, v.step_index, v.step, v.note);
  if (io.version >= 6) io(v.activity);
}
template <class Io>
void fields(Io& io, Report& v) {
  io(v.request, v.round, v.token, v.result, v.message, v.failed_step, v.exit_code, v.steps_done, v.in_target,
     v.session_ended, v.row_token, v.memory);
}
template <class Io>
void fields(Io& io, Leave& v) {
  io(v.request, v.reason, v.token, v.session_ended, v.finding, v.acknowledge, v.party);
}
template <class Io>
void fields(Io& io, SeverRound& v) {
  io(v.request, v.round, v.actor, v.reason);
}
template <class Io>
void fields(Io& io, ResolveBegin& v) {
  io(v.request, v.round, v.seen, v.actor, v.reason);
}
template <class Io>
void fields(Io& io, ResolveFinish& v) {
  io(v.request, v.round, v.token, v.verdict, v.attest_stopped, v.attest_database_gone, v.claimed, v.found, v.actor,
     v.reason);
}
template <class Io>
void fields(Io& io, SetTarget& v) {
  io(v.request, v.actor, v.reason, v.change_pin, v.pin, v.excuse, v.excuse_for, v.rebind);
  if (io.version >= 4) io(v.known_only);
  if (io.version >= 7) io(v.archive);
}
template <class Io>
void fields(Io&, Tick&) {}
template <class Io>
void fields(Io& io, Grace& v) {
  io(v.boot);
}
template <class Io>
void fields(Io& io, Remind& v) {
  io(v.memory);
}

// The last value of each enumeration.
constexpr State last_of(State) { return State::kSuperseded; }
constexpr Standing last_of(Standing) { return Standing::kLeft; }
constexpr Verdict last_of(Verdict) { return Verdict::kRefused; }
constexpr Direction last_of(Direction) { return Direction::kDown; }
constexpr Stage last_of(Stage) { return Stage::kUnknown; }
constexpr PlanStage last_of(PlanStage) { return PlanStage::kAll; }
constexpr OnApplierLost last_of(OnApplierLost) { return OnApplierLost::kRetry; }
constexpr Claim last_of(Claim) { return Claim::kDeclined; }
constexpr RunResult last_of(RunResult) { return RunResult::kFencedOut; }
constexpr Finding::Kind last_of(Finding::Kind) { return Finding::Kind::kUnknown; }
constexpr EventKind last_of(EventKind) { return EventKind::kReleaseHeard; }
constexpr Activity::Kind last_of(Activity::Kind) { return Activity::Kind::kReconnecting; }
constexpr GateMode last_of(GateMode) { return GateMode::kOff; }
constexpr CompatibleScope last_of(CompatibleScope) { return CompatibleScope::kAppliedSteps; }

template <class T, template <class...> class Template>
inline constexpr bool kIs = false;
template <template <class...> class Template, class... A>
inline constexpr bool kIs<Template<A...>, Template> = true;

struct Encoder {
  Writer out;
  std::uint64_t version = 0;  // of the enclosing record, command or event

  template <class... T>
  void operator()(T&... values) {
    (put(values), ...);
  }

  template <class T>
  void put(T& v) {
    if constexpr (std::is_same_v<T, std::string>) {
      out.string(v);
    } else if constexpr (std::is_same_v<T, bool>) {
      out.boolean(v);
    } else if constexpr (std::is_enum_v<T>) {
      out.number(static_cast<std::uint64_t>(v));
    } else if constexpr (std::is_integral_v<T> && std::is_signed_v<T>) {
      out.signed_number(v);
    } else if constexpr (std::is_integral_v<T>) {
      out.number(v);
    } else if constexpr (std::is_same_v<T, Instant>) {
      out.signed_number(v.ms);
    } else if constexpr (std::is_same_v<T, Duration>) {
      out.signed_number(v.count());
    } else if constexpr (kIs<T, Id>) {
      out.string(v.value);
    } else if constexpr (kIs<T, Number>) {
      out.number(v.value);
    } else if constexpr (kIs<T, std::optional>) {
      out.boolean(v.has_value());
      if (v) put(*v);
    } else if constexpr (kIs<T, std::vector>) {
      out.number(v.size());
      for (auto& element : v) put(element);
    } else if constexpr (kIs<T, std::set>) {
      out.number(v.size());
      for (auto element : v) put(element);
    } else if constexpr (kIs<T, std::map>) {
      out.number(v.size());
      for (auto& [key, value] : v) {
        auto copy = key;
        put(copy);
        put(value);
      }
    } else {
      fields(*this, v);
    }
  }
};

struct Decoder {
  Reader in;
  std::uint64_t version = 0;

  // Bounded, so that sums of stored times cannot overflow.
  std::int64_t milliseconds() {
    constexpr std::int64_t kMax = 1'000'000'000'000'000'000;
    const std::int64_t value = in.signed_number();
    if (value < -kMax || value > kMax) in.fail();
    return value;
  }

  template <class T, class Wide>
  T narrow(Wide wide) {
    if (std::in_range<T>(wide)) return static_cast<T>(wide);
    in.fail();
    return T{};
  }

  template <class... T>
  void operator()(T&... values) {
    (get(values), ...);
  }

  template <class T>
  void get(T& v) {
    if (!in.ok()) return;
    if constexpr (std::is_same_v<T, std::string>) {
      v = in.string();
    } else if constexpr (std::is_same_v<T, bool>) {
      v = in.boolean();
    } else if constexpr (std::is_enum_v<T>) {
      const std::uint64_t number = in.number();
      if (number > static_cast<std::uint64_t>(last_of(T{}))) return in.fail();
      v = static_cast<T>(number);
    } else if constexpr (std::is_integral_v<T> && std::is_signed_v<T>) {
      v = narrow<T>(in.signed_number());
    } else if constexpr (std::is_integral_v<T>) {
      v = narrow<T>(in.number());
    } else if constexpr (std::is_same_v<T, Instant>) {
      v.ms = milliseconds();
    } else if constexpr (std::is_same_v<T, Duration>) {
      v = Duration{milliseconds()};
    } else if constexpr (kIs<T, Id>) {
      v.value = in.string();
    } else if constexpr (kIs<T, Number>) {
      v.value = in.number();
    } else {
      get_compound(v);
    }
  }

  static constexpr std::uint64_t kListMax = 10'000'000;

  template <class T>
  void get_compound(std::optional<T>& v) {
    v.reset();
    if (in.boolean()) get(v.emplace());
  }

  template <class T>
  void get_compound(std::vector<T>& v) {
    v.clear();
    for (std::uint64_t left = in.count(kListMax); left > 0 && in.ok(); --left) get(v.emplace_back());
  }

  template <class T, class Less>
  void get_compound(std::set<T, Less>& v) {
    v.clear();
    for (std::uint64_t left = in.count(kListMax); left > 0 && in.ok(); --left) {
      T element;
      get(element);
      if (!v.empty() && !(*v.rbegin() < element)) return in.fail();  // encode() writes them in order, each once
      v.insert(std::move(element));
    }
  }

  template <class Key, class Value, class Less>
  void get_compound(std::map<Key, Value, Less>& v) {
    v.clear();
    for (std::uint64_t left = in.count(kListMax); left > 0 && in.ok(); --left) {
      Key key{};
      get(key);
      if (!v.empty() && !(v.rbegin()->first < key)) return in.fail();
      get(v[std::move(key)]);
    }
  }

  template <class T>
  void get_compound(T& v) {
    fields(*this, v);
  }
};

// `value` is not modified. fields() takes a mutable reference because it also serves decoding.
template <class T>
void write_fields(Writer& out, const T& value, std::uint64_t version = 0) {
  Encoder encoder{.out = {}, .version = version};
  encoder.put(const_cast<T&>(value));
  out.append(encoder.out.bytes());
}

}  // namespace syzygy::round
