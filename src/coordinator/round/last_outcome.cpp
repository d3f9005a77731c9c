#include "round/last_outcome.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

namespace syzygy::round {
namespace {

constexpr std::size_t kPastParties = 1'000;
constexpr std::size_t kPastSteps = 256;

bool has_outcome(const Round& round) { return round.state == State::kSucceeded || round.state == State::kFailed; }

// Whether its parties moved to another round or were cancelled, so that none waited until its deadline.
bool says_nothing(const Round& round) {
  if (round.state == State::kSuperseded) return true;
  return round.state == State::kExpired && std::ranges::none_of(round.members, [&](const Member& member) {
           return waited_until_deadline(round, member);
         });
}

// One member per party: the one that counted at the end, otherwise the newest.
std::vector<Member> one_each(const std::vector<Member>& members) {
  std::map<PartyName, const Member*> newest;
  for (const Member& member : members) {
    const Member*& kept = newest[member.party];
    const auto rank = [](const Member& m) { return std::pair{m.standing == Standing::kLive, m.order}; };
    if (kept == nullptr || rank(*kept) < rank(member)) kept = &member;
  }
  std::vector<Member> out;
  for (const auto& [party, member] : newest) out.push_back(*member);
  return out;
}

// A retired round records only that a party joined, not how.
void forget_vote(Member& member) {
  member.vote_until = member.voted_since = Instant{};
  member.absent = false;
  member.reason.clear();
  member.hold = Duration{0};
  member.unattended = member.accepts_prefix = false;
}

void add_names(const Round& round, std::set<PartyName>& names) {
  for (const Member& member : round.members) names.insert(member.party);
  names.insert(round.asked.roster.begin(), round.asked.roster.end());
  names.insert(round.effective.roster.begin(), round.effective.roster.end());
}

}  // namespace

bool waited_until_deadline(const Round& round, const Member& member) {
  // Clients leave shortly before the deadline that is in the record.
  constexpr Duration kLeavesEarly{5'000};
  return round.state == State::kExpired && member.deadline <= round.ended_at + kLeavesEarly;
}

bool says_more(const Round& a, const Round& b) {
  if (says_nothing(a) != says_nothing(b)) return says_nothing(b);
  if (has_outcome(a) == has_outcome(b))
    return std::pair{a.ended_at, a.generation} > std::pair{b.ended_at, b.generation};
  return has_outcome(a) ? b.opened_at < a.ended_at : a.opened_at >= b.ended_at;
}

void keep_last_outcome(Record& record, const Round& retires) {
  const bool replaces = !record.past || says_more(retires, *record.past);
  Round kept = replaces ? retires : *record.past;
  const Round* other = replaces ? (record.past ? &*record.past : nullptr) : &retires;
  if (replaces) {
    kept.prefix = 0;
    kept.members = one_each(retires.members);
    for (Member& member : kept.members) {
      forget_vote(member);
      if (!has_outcome(kept)) member.standing = waited_until_deadline(kept, member) ? Standing::kLive : Standing::kLeft;
    }
    kept.completed_by.reset();
    kept.acknowledged.clear();
    kept.linger_until = Instant{};
    if (kept.plan.steps.size() > kPastSteps) {
      kept.plan.steps.erase(kept.plan.steps.begin(), kept.plan.steps.end() - kPastSteps);
    }
  }
  if (other != nullptr) {
    for (Member member : one_each(other->members)) {
      if (std::ranges::find(kept.members, member.party, &Member::party) != kept.members.end()) continue;
      // Still expected if the newer round has no outcome; otherwise only a known name.
      const bool awaited = replaces && !has_outcome(kept) && member.standing != Standing::kLeft;
      member.standing = awaited ? Standing::kLapsed : Standing::kLeft;
      forget_vote(member);
      kept.members.push_back(std::move(member));
    }
  }
  if (kept.members.size() > kPastParties) {
    std::ranges::sort(kept.members, std::greater{},
                      [](const Member& m) { return std::pair{m.standing != Standing::kLeft, m.order}; });
    kept.members.resize(kPastParties);
  }
  record.past = std::move(kept);
}

void learn_history(Record& record, const Snapshot& seen, bool checked) {
  std::vector<StepId> standing = seen.standing;
  if (standing.empty() && !seen.standing_all) {  // as from Django; `recent` has the newest first
    for (auto step = seen.recent.rbegin(); step != seen.recent.rend(); ++step) {
      if (step->direction == Direction::kUp) standing.push_back(step->id);
    }
    if (standing.empty()) return;
  }
  // A snapshot from before the last success is outdated, unless the client has checked because of that success.
  if (seen.token < record.history.token && !checked) return;
  record.history = KnownHistory{std::move(standing), seen.standing_all, seen.token};
}

void learn_history(Record& record, const Round& succeeded) {
  KnownHistory& history = record.history;
  if (succeeded.plan.opaque || history == KnownHistory{}) return;
  for (const Step& step : succeeded.plan.steps) {
    std::erase(history.steps, step.id);
    if (step.direction == Direction::kUp) history.steps.push_back(step.id);
  }
  if (history.steps.size() > kKnownStepsMax) {
    history.steps.erase(history.steps.begin(), history.steps.end() - kKnownStepsMax);
    history.all = false;
  }
  if (succeeded.outcome) history.token = std::max(history.token, succeeded.outcome->token);
}

Round as_round(const KnownHistory& history) {
  Round round;
  round.id = kHistoryRound;
  round.state = State::kSucceeded;
  round.plan.opaque = !history.all;
  for (const StepId& id : history.steps) round.plan.steps.emplace_back().id = id;
  round.outcome.emplace().token = history.token;
  return round;
}

KnownHistory history_of(const Round& round) {
  KnownHistory history;
  history.all = !round.plan.opaque;
  for (const Step& step : round.plan.steps) history.steps.push_back(step.id);
  if (round.outcome) history.token = round.outcome->token;
  return history;
}

void learn_step_names(Record& record, const StepNames& told) {
  if (told.empty() && record.step_names.empty()) return;
  const StepNames before = std::exchange(record.step_names, {});
  const auto keep = [&](const Round& round) {
    for (const Step& step : round.plan.steps) {
      if (record.step_names.size() == kStepNamesMax) return;
      for (const StepNames* names : {&told, &before}) {
        if (const auto name = names->find({step.id, step.content}); name != names->end())
          record.step_names.insert(*name);
      }
    }
  };
  std::for_each(record.rounds.rbegin(), record.rounds.rend(), keep);
  if (record.past) keep(*record.past);
}

std::string name_of(const Record& record, const Step& step) {
  const auto name = record.step_names.find({step.id, step.content});
  return name == record.step_names.end() ? "" : name->second;
}

// Each name takes two steps: the step itself, and the name as an ID.
Round as_round(const StepNames& names) {
  Round round;
  round.id = kNamesRound;
  round.state = State::kSucceeded;
  round.outcome.emplace();
  for (const auto& [step, name] : names) {
    round.plan.steps.push_back({.id = step.first, .content = step.second});
    round.plan.steps.emplace_back().id = StepId{name};
  }
  return round;
}

StepNames step_names_of(const Round& round) {
  StepNames names;
  const std::vector<Step>& steps = round.plan.steps;
  for (std::size_t i = 0; i + 1 < steps.size(); i += 2) names[{steps[i].id, steps[i].content}] = steps[i + 1].id.value;
  return names;
}

std::set<PartyName> known_parties(const Record& record) {
  std::set<PartyName> names;
  for (const Round& round : record.rounds) add_names(round, names);
  if (record.past) add_names(*record.past, names);
  for (const auto& [party, visit] : record.visits) names.insert(party);
  if (record.pin) names.insert(record.pin->quorum.roster.begin(), record.pin->quorum.roster.end());
  for (const auto& [party, ballot] : record.ballots) names.insert(party);
  for (const auto& [party, deployer] : record.annex.deployers) names.insert(party);
  names.insert(record.gate.reporters.begin(), record.gate.reporters.end());
  return names;
}

std::set<PartyName> usual_parties(const Record& record, const Round& round) {
  const Round* before = nullptr;
  for (const Round& other : record.rounds) {
    if (other.generation < round.generation && has_outcome(other)) before = &other;  // in ascending order
  }
  std::set<PartyName> names;
  if (before == nullptr && record.past && record.past->generation < round.generation) before = &*record.past;
  if (before == nullptr) return names;
  for (const Member& member : before->members) {
    if (member.standing != Standing::kLeft) names.insert(member.party);
  }
  return names;
}

std::string nearest(const PartyName& name, const std::set<PartyName>& names) {
  std::string best;
  std::size_t least = std::max<std::size_t>(2, name.value.size() / 3) + 1;
  for (const PartyName& known : names) {
    const std::string& a = name.value;
    const std::string& b = known.value;
    std::vector<std::size_t> row(b.size() + 1);
    std::iota(row.begin(), row.end(), 0);
    for (std::size_t i = 1; i <= a.size(); ++i) {
      std::size_t diagonal = std::exchange(row[0], i);
      for (std::size_t j = 1; j <= b.size(); ++j) {
        const std::size_t changed = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
        diagonal = row[j];
        row[j] = std::min({row[j] + 1, row[j - 1] + 1, changed});
      }
    }
    if (row.back() >= least) continue;
    least = row.back();
    best = b;
  }
  return best;
}

}  // namespace syzygy::round
