#include "api/cause.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "api/lock_wait.h"
#include "base/name.h"
#include "base/shell.h"
#include "round/election.h"
#include "round/gate.h"
#include "round/past.h"
#include "round/view.h"

namespace syzygy::api {
namespace {

using round::State;

constexpr std::size_t kNamesInText = 8;

template <class Names>
std::string names_of(const Names& names) {
  std::string text;
  std::size_t shown = 0;
  for (const PartyName& party : names) {
    if (shown++ == kNamesInText) return text + " and " + std::to_string(names.size() - kNamesInText) + " more";
    text += (text.empty() ? "" : ", ") + party.value;
  }
  return text;
}

std::string count_of(std::size_t n, const char* one, const char* many) {
  return std::to_string(n) + " " + (n == 1 ? one : many);
}

std::string first_line(std::string_view text) { return std::string(text.substr(0, text.find('\n'))); }

// A sentence of others, as the end of one of ours.
std::string with_stop(std::string text) {
  while (text.ends_with(' ')) text.pop_back();
  if (!text.empty() && text.back() != '.' && text.back() != '?' && text.back() != '!') text += '.';
  return text;
}

std::string party_on(const round::Round& r, const PartyName& party, const IncarnationId& incarnation) {
  if (party.empty()) return "somebody";
  const auto member = std::ranges::find(r.members, incarnation, &round::Member::incarnation);
  const bool known = member != r.members.end() && !incarnation.empty() && !member->host.empty();
  return party.value + (known ? " (host " + member->host + ")" : "");
}

std::string runner_of(const round::Round& r) {
  const IncarnationId of_run = r.last_run ? r.last_run->incarnation : IncarnationId{};
  return party_on(r, ran_by(r), of_run);
}

std::string step_called(const round::Record& record, const round::Round& r, const StepId& id) {
  const auto step = std::ranges::find(r.plan.steps, id, &Step::id);
  const std::string name = step == r.plan.steps.end() ? "" : round::name_of(record, *step);
  return name.empty() ? id.value : name;
}

std::string on(const round::Record& record) { return " --target " + for_shell(legible(record.target.value)); }

NextCommand without(const round::Record& record, const PartyName& party) {
  const bool known = round::known_parties(record).contains(party);
  return {"syzygy target excuse " + for_shell(legible(record.target.value)) + " " + for_shell(legible(party.value)) +
              " --for 2h --reason \"...\"" + (known ? "" : " --new-name"),
          "Go on without " + party.value};
}

// Of a round that gathers: who is here, who is missing, and what is known of them.
class Gathering {
 public:
  Gathering(const round::Record& record, const round::Round& r) : record_(record), r_(r) {}

  Cause cause() {
    out_.attention = Attention::kWaits;
    out_.since = r_.opened_at;
    out_.here = round::counted(record_, r_);
    for (const round::Member& member : r_.members) {
      if (member.standing != round::Standing::kLive) continue;
      const Instant ends = member.absent ? member.vote_until : member.deadline;
      out_.gives_up_at = std::min(out_.gives_up_at.value_or(ends), ends);
      if (member.absent && !round::counting_member(r_, member.party)->absent) continue;
      if (member.absent) ++votes_;
    }
    if (votes_ > 0) out_.counts.push_back(std::to_string(votes_) + " voted");
    if (round::quorum_complete(record_, r_)) {
      complete();
    } else {
      lacking();
    }
    return std::move(out_);
  }

 private:
  void complete() {
    const std::string all = "All " + std::to_string(out_.here.size()) + " are here";
    if (record_.resync) {
      out_.text = all + "; the target resynchronises first.";
    } else if (const round::Round* holding = round::holder(record_)) {
      out_.text = all + ", and wait for another round of this target, which is " +
                  std::string(round::to_string(holding->state)) + ".";
    } else if (round::gate_is_shut(record_, r_, record_.now)) {
      gated(all);
    } else if (votes_ > 0 && nobody_waits()) {
      out_.attention = Attention::kNeedsSomebody;
      out_.text = all + " by their votes, and nobody waits who would apply: run the pipeline of any cluster once more.";
    } else if (const std::string why = round::waits_for(record_, r_, record_.now); !why.empty()) {
      out_.attention = Attention::kNeedsSomebody;
      out_.text = all + ", but none of them may apply: run one of the pipelines without --voter-only.";
    } else {
      out_.text = all + ".";
    }
  }

  [[nodiscard]] bool nobody_waits() const { return std::ranges::none_of(r_.members, round::is_present); }

  void gated(const std::string& all) {
    const round::GateView gate = round::look_at_gate(record_, r_, record_.now);
    out_.text = with_stop(all + ", and the release gate is shut: " + round::why_not_clear(gate));
    std::set<PartyName> silent;
    for (const round::Running& running : gate.holds) {
      if (running.silent > 0 && running.live == 0) silent.insert(running.party);
    }
    const std::string why = on(record_) + " --reason \"...\"";
    const auto offer = [&](const std::string& words, const PartyName& party, const std::string& does) {
      out_.next.push_back({"syzygy presence " + words + " " + for_shell(legible(party.value)), does});
    };
    for (const PartyName& party : silent) {
      if (out_.next.size() == 3) break;
      offer("confirm-gone", party, "If they have ended: " + party.value + "'s silent instances");
      out_.next.back().command += why;
    }
    for (const PartyName& party : gate.blind) {
      if (out_.next.size() == 3) break;
      offer("exempt", party, "If " + party.value + " runs nothing that could report");
      out_.next.back().command += " --for 24h" + why;
    }
    if (gate.unconfirmed) {
      out_.next.push_back({"syzygy presence confirm-gone --unreported" + why,
                           "After checking that the previous release has stopped in every region"});
    }
    if (!out_.next.empty()) out_.attention = Attention::kNeedsSomebody;
    if (gate.opens_at) out_.next_attempt_at = gate.opens_at;
    out_.next.push_back({"syzygy presence gate --open" + why, "Let this round pass, whatever runs"});
  }

  void lacking() {
    const std::set<PartyName> here(out_.here.begin(), out_.here.end());
    const std::size_t lacks = r_.effective.parties > here.size() ? r_.effective.parties - here.size() : 0;
    const std::vector<PartyName> off_roster = round::missing(record_, r_);
    std::set<PartyName> absent(off_roster.begin(), off_roster.end());
    const std::set<PartyName> usual = round::usual_parties(record_, r_);
    if (r_.effective.roster.empty()) {
      const auto not_here = [&](std::set<PartyName> parties) {
        std::erase_if(parties,
                      [&](const PartyName& party) { return here.contains(party) || record_.excuses.contains(party); });
        return parties;
      };
      absent = not_here(usual);
      // Region after region the round before had one party: then it is the others who are known, if their number fits.
      if (absent.size() < lacks) {
        if (auto known = not_here(round::known_parties(record_)); known.size() == lacks) absent = std::move(known);
      }
    }
    // Who is elsewhere in this target is not missing without a reason.
    std::string reasons;
    const auto because = [&](const std::string& text) { reasons += (reasons.empty() ? "" : " ") + text; };
    std::set<PartyName> explained;
    for (const RoundId& id : r_.diverged) {
      const auto other = std::ranges::find(record_.rounds, id, &round::Round::id);
      if (other == record_.rounds.end()) continue;
      std::vector<PartyName> there;
      for (const PartyName& party : round::counted(record_, *other)) {
        if (!here.contains(party) && explained.insert(party).second) there.push_back(party);
      }
      if (there.empty()) continue;
      plans(*other, there, because);
    }
    for (const round::Round& other : record_.rounds) {
      if (other.state != State::kExpired || other.hash == r_.hash || other.ended_at < r_.opened_at) continue;
      for (const round::Member& member : other.members) {
        if (here.contains(member.party) || !explained.insert(member.party).second) continue;
        because(member.party.value +
                " came with another plan, and left again: " + round::first_difference(r_.plan, other.plan) + ".");
        out_.counts.push_back("1 came with another plan, and left");
      }
    }
    for (const auto& [party, visit] : record_.visits) {
      if (here.contains(party) || explained.contains(party) || visit.at < r_.opened_at) continue;
      // Region after region it has found its pre-deploy steps done, and will be back for these.
      const auto as_number = [](std::string_view id) { return std::pair{id.size(), id}; };
      if (votes_ > 0 && as_number(visit.last_step) >= as_number(r_.plan.steps.back().id.value)) continue;
      explained.insert(party);
      const std::string knows = visit.last_step.empty() ? "" : " (it knows up to " + visit.last_step + ")";
      because(party.value + " came with nothing pending" + knows + ": an older image?");
      out_.counts.push_back("1 came with an older image" +
                            (visit.last_step.empty() ? "" : " (knows up to " + visit.last_step + ")"));
    }
    for (const PartyName& party : explained) absent.erase(party);
    const std::size_t unexplained = lacks > explained.size() ? lacks - explained.size() : 0;
    if (unexplained > 0) out_.counts.insert(out_.counts.begin(), std::to_string(unexplained) + " missing");
    out_.missing.assign(absent.begin(), absent.end());
    out_.missing_unnamed = unexplained > absent.size() ? unexplained - absent.size() : 0;
    out_.text = waits(unexplained, usual) + (reasons.empty() || unexplained == 0 ? "" : " ") + reasons;
    if (unexplained == 0 && !explained.empty()) out_.attention = Attention::kNeedsSomebody;  // nobody else will come
    std::size_t offered = 0;
    for (const std::set<PartyName>* those : {&absent, &explained}) {
      for (const PartyName& party : *those) {
        if (offered++ < 3) out_.next.push_back(without(record_, party));
      }
    }
  }

  std::string waits(std::size_t unexplained, const std::set<PartyName>& usual) const {
    if (unexplained == 0) return {};
    if (out_.missing.empty()) {
      return "Waits for " + count_of(unexplained, "more party, which has", "more parties, which have") + " not come.";
    }
    const bool all_usual =
        std::ranges::all_of(out_.missing, [&](const PartyName& party) { return usual.contains(party); });
    if (out_.missing.size() > unexplained) {
      return "Waits for " + std::to_string(unexplained) + " of " + names_of(out_.missing) +
             ", which were in the last round and have not come.";
    }
    const bool one = out_.missing.size() == 1;
    std::string text = "Waits for " + names_of(out_.missing) + ", which ";
    text += all_usual ? (one ? "was in the last round and has not come" : "were in the last round and have not come")
                      : (one ? "has not come" : "have not come");
    if (out_.missing_unnamed > 0) text += ", and for " + std::to_string(out_.missing_unnamed) + " more";
    return text + ".";
  }

  // Who holds which plan, the majority first, whichever of the two rounds asks.
  template <class Because>
  void plans(const round::Round& other, const std::vector<PartyName>& there, Because&& because) {
    const auto held = [&](const round::Round& r, const std::vector<PartyName>& parties) {
      std::set<std::string> releases;
      for (const PartyName& party : parties) {
        if (const round::Member* m = round::counting_member(r, party); m != nullptr && !m->release.empty())
          releases.insert(m->release.value);
      }
      return names_of(parties) + (releases.size() == 1 ? " with release " + *releases.begin() : "");
    };
    const bool ours_first = out_.here.size() >= there.size();
    const std::string ours = held(r_, out_.here);
    const std::string theirs = held(other, there);
    const std::size_t first = ours_first ? out_.here.size() : there.size();
    const std::size_t second = ours_first ? there.size() : out_.here.size();
    because("Two plans: " + std::to_string(first) + (first == 1 ? " holds one (" : " hold one (") +
            (ours_first ? ours : theirs) + "), " + std::to_string(second) +
            (second == 1 ? " holds another (" : " hold another (") + (ours_first ? theirs : ours) +
            "): " + round::first_difference(r_.plan, other.plan) + ". Release the same version in all.");
    out_.counts.push_back(std::to_string(there.size()) +
                          (there.size() == 1 ? " holds another plan" : " hold another plan"));
  }

  const round::Record& record_;
  const round::Round& r_;
  std::size_t votes_ = 0;  // of parties that no process waits for
  Cause out_;
};

// A lock wait that lasts this long is unlikely to end by itself.
constexpr Duration kLockWaitEscalatesAfter{10'000};

std::optional<LockWait> lock_wait_of(const round::Progress& progress) {
  if (!progress.activity) return parse_legacy_lock_wait(progress.note);
  const round::Activity& activity = *progress.activity;
  if (activity.kind != round::Activity::Kind::kLockWait) return std::nullopt;
  LockWait wait;
  wait.lock = Lock{activity.blocker_pid, activity.blocker};
  if (activity.attempt > 0) wait.attempt = std::int64_t{activity.attempt} + 1;
  if (activity.retry_in.count() > 0) wait.retry_in = activity.retry_in;
  wait.needs_operator = activity.waited >= kLockWaitEscalatesAfter;
  return wait;
}

void add_lock_wait(const round::Progress& progress, Cause& out) {
  const std::optional<LockWait> wait = lock_wait_of(progress);
  if (!wait) return;
  const Lock& lock = wait->lock;
  out.attention = wait->needs_operator ? Attention::kNeedsSomebody : Attention::kWaits;
  if (wait->retry_in) out.next_attempt_at = progress.at + *wait->retry_in;
  if (wait->attempt) {
    out.counts.push_back("attempt " + std::to_string(*wait->attempt) +
                         (wait->attempts_max ? " of " + std::to_string(*wait->attempts_max) : ""));
  }
  out.text += lock.holder.empty() ? " and waits for a lock" : " and waits for a lock that " + lock.holder + " holds";
  if (lock.pid != 0) {
    out.next.push_back({"psql \"DATABASE-URL\" -c 'SELECT pg_terminate_backend(" + std::to_string(lock.pid) + ")'",
                        "End the session that holds the lock, if nobody needs it"});
  }
  out.lock = lock;
}

Cause working(const round::Record& record, const round::Round& r) {
  Cause out;
  out.attention = Attention::kWorks;
  out.since = r.elected_at;
  const std::string who = r.grant ? r.grant->party.value : "somebody";
  if (r.state == State::kElected) {
    out.text =
        who + (r.grant && r.grant->settle ? " looks at what the lost applier left" : " is elected and about to apply");
    if (r.progress && r.grant && r.progress->at >= r.elected_at.value_or(Instant{})) add_lock_wait(*r.progress, out);
  } else {
    out.text = who + " applies " + count_of(r.plan.steps.size(), "step", "steps");
    if (r.progress) {
      out.step = r.progress->step.value;
      out.text = who + " applies " + (out.step.empty() ? "step" : step_called(record, r, r.progress->step)) + " (" +
                 std::to_string(r.progress->step_index + 1) + " of " + std::to_string(r.plan.steps.size()) + ")";
      add_lock_wait(*r.progress, out);
    }
    if (r.last_run && r.grant && r.last_run->token < r.grant->token) out.text += ", after another applier was lost";
  }
  if (r.sever) out.text += "; severed (" + r.sever->reason + "), it has to stop first";
  out.text += ".";
  return out;
}

Cause recovering(const round::Round& r) {
  Cause out;
  const bool somebody =
      std::ranges::any_of(r.members, [](const round::Member& m) { return m.standing == round::Standing::kLive; });
  out.attention = somebody ? Attention::kWaits : Attention::kNeedsSomebody;
  out.since = r.elected_at;
  out.text = runner_of(r) + ", which applied it, was lost. " +
             (somebody ? "Another one who is here takes over."
                       : "Nobody else is here: run the pipeline of any cluster again, and it goes on from there.");
  return out;
}

Cause indeterminate(const round::Record& record, const round::Round& r) {
  Cause out;
  out.attention = Attention::kNeedsSomebody;
  out.text = "Nobody knows how the run by " + runner_of(r) + " ended";
  if (r.outcome) {
    out.since = r.outcome->at;
    out.step = r.outcome->failed_step.value;
    std::string why = first_line(r.outcome->message);
    why = why.substr(0, why.find(round::kResolveAdvice));  // `next` has the whole commands
    if (!why.empty()) out.text += ": " + why;
  }
  out.text = with_stop(out.text) +
             " Nothing goes on before somebody has looked whether it is done, and that nothing of it still runs.";
  // With a database this round's own outcome is read there first, and wins.
  const std::string command =
      "syzygy resolve" + on(record) + (record.binding ? " --database URL" : "") + " --attest-stopped --as ";
  out.next.push_back({command + "succeeded --reason \"...\"", "If it is done"});
  out.next.push_back({command + "failed --reason \"...\"", "If it is not"});
  return out;
}

Cause failed(const round::Record& record, const round::Round& r) {
  Cause out;
  out.since = r.ended_at;
  if (r.sever) {
    out.attention = Attention::kQuiet;
    out.text = with_stop("Severed by " + r.sever->actor + ": " + r.sever->reason);
    return out;
  }
  out.attention = Attention::kNeedsSomebody;
  out.text = "Failed";
  if (!ran_by(r).empty()) out.text += " at " + runner_of(r);
  if (!r.outcome) return out;
  out.step = r.outcome->failed_step.value;
  if (!out.step.empty()) out.text += " in step " + step_called(record, r, r.outcome->failed_step);
  out.text = with_stop(out.text + ": " + first_line(r.outcome->message));
  return out;
}

Cause succeeded(const round::Record& record, const round::Round& r) {
  Cause out;
  out.since = r.ended_at;
  const std::size_t steps = r.outcome && r.outcome->steps_done > 0 ? r.outcome->steps_done : r.plan.steps.size();
  const PartyName by = ran_by(r);
  out.text = "Applied" + (by.empty() ? "" : " by " + by.value) + ": " + count_of(steps, "step", "steps");
  if (!r.plan.opaque && !r.plan.steps.empty()) out.text += ", up to " + step_called(record, r, r.plan.steps.back().id);
  out.text += ".";
  return out;
}

// Here: who waited to the end. Missing: who was awaited by his name, and did not come.
Cause expired(const round::Record& record, const round::Round& r) {
  Cause out;
  out.since = r.ended_at;
  const bool past = record.past && &r == &*record.past;  // there the standings say it (round/past.cpp)
  std::set<PartyName> waited, came, absent;
  for (const round::Member& member : r.members) {
    const bool stayed = past ? member.standing == round::Standing::kLive : round::waited_in_vain(r, member);
    if (stayed) waited.insert(member.party);
    (past && member.standing == round::Standing::kLapsed ? absent : came).insert(member.party);
  }
  absent.insert(r.effective.roster.begin(), r.effective.roster.end());
  if (r.effective.roster.empty()) absent.merge(round::usual_parties(record, r));
  for (const PartyName& party : came) absent.erase(party);
  out.missing.assign(absent.begin(), absent.end());
  out.here.assign(waited.begin(), waited.end());
  if (waited.empty()) {
    out.text = "Called back: " + names_of(came) + " left before the others came.";
    return out;
  }
  out.attention = Attention::kNeedsSomebody;
  const std::size_t lacked = r.effective.parties > waited.size() ? r.effective.parties - waited.size() : 0;
  out.missing_unnamed = lacked > absent.size() ? lacked - absent.size() : 0;
  out.text = "Given up: " + names_of(waited) + " waited for " +
             (absent.empty() ? count_of(lacked, "more party", "more parties") : names_of(absent)) +
             " in vain. Run the pipelines again when all can come.";
  for (const PartyName& party : absent) {
    if (out.next.size() < 3) out.next.push_back(without(record, party));
  }
  return out;
}

}  // namespace

PartyName ran_by(const round::Round& r) {
  if (r.last_run && !r.last_run->party.empty()) return r.last_run->party;
  return r.outcome ? r.outcome->applier : PartyName{};
}

const round::Round* foremost(const round::Record& record) {
  if (const round::Round* holds = round::holder(record)) return holds;
  const round::Round* shown = nullptr;
  std::size_t most = 0;
  const auto ended_badly = [&](const round::Round& r) {  // votes that stand since are no news beside it
    return std::ranges::any_of(record.rounds, [&](const round::Round& other) {
      return other.state == State::kFailed && other.last_run && other.hash == r.hash && other.ended_at >= r.opened_at;
    });
  };
  for (const round::Round& r : record.rounds) {
    if (r.state != State::kGathering) continue;
    if (std::ranges::none_of(r.members, round::is_present) && ended_badly(r)) continue;
    const std::size_t here = round::counted(record, r).size();
    if (shown != nullptr && here < most) continue;
    shown = &r;
    most = here;
  }
  if (shown != nullptr) return shown;
  if (record.past) shown = &*record.past;
  for (const round::Round& r : record.rounds) {
    if (round::is_final(r.state) && (shown == nullptr || round::says_more(r, *shown))) shown = &r;
  }
  return shown;
}

Cause cause_of(const round::Record& record, const round::Round& r) {
  Cause out;
  switch (r.state) {
    case State::kGathering:
      out = Gathering(record, r).cause();
      break;
    case State::kElected:
    case State::kApplying:
      out = working(record, r);
      break;
    case State::kRecovering:
      out = recovering(r);
      break;
    case State::kIndeterminate:
      out = indeterminate(record, r);
      break;
    case State::kFailed:
      out = failed(record, r);
      break;
    case State::kSucceeded:
      out = succeeded(record, r);
      break;
    case State::kExpired:
      out = expired(record, r);
      break;
    case State::kDissolved:
      out.since = r.ended_at;
      out.text = r.sever ? with_stop("Severed by " + r.sever->actor + " while it gathered: " + r.sever->reason)
                         : "Severed while it gathered.";
      break;
    case State::kSuperseded:
      out.since = r.ended_at;
      out.text = "Superseded: its parties went on with another plan or quorum.";
      break;
  }
  if (out.here.empty() && r.state != State::kExpired) {
    std::set<PartyName> here;
    for (const round::Member& member : r.members) {
      if (member.standing == round::Standing::kLive) here.insert(member.party);
    }
    out.here.assign(here.begin(), here.end());
  }
  out.text = legible(out.text);
  out.round = r.id;
  out.state = r.state;
  return out;
}

Cause cause_of(const round::Record& record, bool frozen) {
  Cause out;
  if (frozen) {
    out.attention = Attention::kNeedsSomebody;
    out.text =
        "Frozen: the daemon cannot go on from its record, which is of a newer version, or damaged, or broke an "
        "invariant.";
    out.next.push_back({"journalctl -u syzygyd | grep frozen", "See what the daemon says of it, on its host"});
    return out;
  }
  if (record.resync) {
    out.attention = Attention::kWaits;
    out.text = legible(with_stop("Resynchronises, nothing is granted until that is over: " + record.resync->why));
    out.since = record.resync->since;
    return out;
  }
  if (const round::Round* r = foremost(record)) {
    // Its database was made anew: what became of the one before is no news.
    const bool gone = record.past && r == &*record.past && r->state == State::kSuperseded;
    if (!gone) return cause_of(record, *r);
  }
  const auto last = std::ranges::max_element(record.visits, {}, [](const auto& visit) { return visit.second.at; });
  out.text = "Nobody is here" +
             (last == record.visits.end() ? "" : "; last came " + last->first.value + ", with nothing pending") + ".";
  return out;
}

}  // namespace syzygy::api
