#include "daemon/round_log.h"

#include <utility>
#include <vector>

#include "api/cause.h"
#include "api/service.h"
#include "daemon/log.h"

namespace syzygy::daemon {
namespace {

// Logs this round's own fields; the target's summary may describe another round.
void log_state_change(const round::Record& record, const round::Round& r) {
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

void log_rejections(const round::Record& record, const std::map<PartyName, round::Rejection>& before) {
  for (const auto& [party, rejection] : record.gate.rejected) {
    const auto old = before.find(party);
    if (old != before.end() && old->second.since == rejection.since) continue;
    log::warning("sidecar reports are being rejected: check the sidecars' token; their log has the reason",
                 {{"target", record.target.value}, {"party", party.value}});
  }
  for (const auto& [party, rejection] : before) {
    if (record.gate.rejected.contains(party)) continue;
    log::info("sidecar reports are no longer being rejected",
              {{"target", record.target.value}, {"party", party.value}});
  }
}

}  // namespace

void RoundLog::see(const engine::Update& update) {
  const engine::TargetState& state = *update.state;
  const bool log_changes = !update.is_initial;
  const round::Record& record = state.record;
  std::vector<const round::Round*> moved;
  std::vector<const round::Round*> lost;
  std::map<PartyName, round::Rejection> rejected_before;
  {
    const std::lock_guard lock(mutex_);
    const auto before = known_.find(record.target);
    const bool known = before != known_.end();
    if (known && before->second.epoch == state.epoch &&
        (record.revision < before->second.revision || (!log_changes && record.revision == before->second.revision))) {
      return;  // already logged
    }
    const Seen past = known ? std::move(before->second) : Seen{};
    Seen now{state.epoch, record.revision, {}, record.gate.rejected};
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
    rejected_before = past.rejected;
    known_.insert_or_assign(record.target, std::move(now));
  }
  if (!log_changes) return;
  for (const round::Round* r : lost) {
    log::warning("an applier was lost",
                 {{"target", record.target.value},
                  {"round", r->id.value},
                  {"party", r->last_run->party.value},
                  {"summary", api::summary(record, *r)},
                  {"hint", "run syzygy status for this target to see whether another party takes over"}});
  }
  for (const round::Round* r : moved) log_state_change(record, *r);
  log_rejections(record, rejected_before);
}

}  // namespace syzygy::daemon
