#include "daemon/round_log.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/cause.h"
#include "api/service.h"
#include "daemon/log.h"

namespace syzygy::daemon {
namespace {

RoundLog::Waiting waiting_in(const round::Record& record) {
  RoundLog::Waiting out;
  for (const round::Round& r : record.rounds) {
    if (r.state == round::State::kIndeterminate) out.indeterminate = 1;
    if (round::is_final(r.state)) continue;
    for (const round::Member& member : r.members) {
      if (!round::is_present(member)) continue;
      ++out.parties;
      if (r.state != round::State::kGathering) continue;
      out.oldest_since = std::min(out.oldest_since.value_or(member.joined_at), member.joined_at);
    }
  }
  return out;
}

// Logs this round's own fields; the target's summary may describe another round.
void tell_of(const round::Record& record, const round::Round& r) {
  const api::Cause cause = api::cause_of(record, r);
  const bool bad = r.state == round::State::kFailed || r.state == round::State::kIndeterminate;
  log::write(bad ? LogLevel::kWarning : LogLevel::kInfo, "round state changed",
             {{"target", record.target.value},
              {"round", r.id.value},
              {"state", std::string(round::to_string(r.state))},
              {"revision", std::to_string(record.revision.value)},
              {"token", std::to_string(r.grant     ? r.grant->token.value
                                       : r.outcome ? r.outcome->token.value
                                                   : 0)},
              {"summary", api::summary(record, r)},
              {"next", cause.next.empty() ? "" : cause.next.front().command}});
}

}  // namespace

void RoundLog::take(const engine::TargetState& state, bool tell) {
  const round::Record& record = state.record;
  std::vector<const round::Round*> moved;
  std::vector<const round::Round*> lost;
  {
    const std::lock_guard lock(mutex_);
    const auto before = known_.find(record.target);
    const bool known = before != known_.end();
    if (known && before->second.epoch == state.epoch &&
        (record.revision < before->second.revision || (!tell && record.revision == before->second.revision))) {
      return;  // already logged
    }
    const Seen past = known ? std::move(before->second) : Seen{};
    Seen now{state.epoch, record.revision, {}, waiting_in(record)};
    for (const round::Round& r : record.rounds) {
      const Token granted = r.grant ? r.grant->token : Token{};
      now.rounds.emplace(r.id, std::pair{r.state, granted});
      const auto old = past.rounds.find(r.id);
      const bool seen = old != past.rounds.end();
      if (!seen || old->second.first != r.state) moved.push_back(&r);
      // If a successor is elected in the same commit, the state RECOVERING is never visible.
      if (seen && old->second.second != Token{} && old->second.second != granted && r.last_run &&
          !round::is_final(r.state)) {
        lost.push_back(&r);
      }
    }
    known_.insert_or_assign(record.target, std::move(now));
  }
  if (!tell) return;
  for (const round::Round* r : lost) {
    log::warning("an applier was lost", {{"target", record.target.value},
                                         {"round", r->id.value},
                                         {"party", r->last_run->party.value},
                                         {"summary", api::summary(record, *r)}});
  }
  for (const round::Round* r : moved) tell_of(record, *r);
}

RoundLog::Waiting RoundLog::waiting() const {
  const std::lock_guard lock(mutex_);
  Waiting all;
  for (const auto& [target, seen] : known_) {
    all.parties += seen.waiting.parties;
    all.indeterminate += seen.waiting.indeterminate;
    if (const auto since = seen.waiting.oldest_since)
      all.oldest_since = std::min(all.oldest_since.value_or(*since), *since);
  }
  return all;
}

}  // namespace syzygy::daemon
