// round_log.h - logs each state change of a round, and rejected sidecar reports, from the engine's updates.
//
// Called concurrently from engine threads. It blocks only on its own short lock.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "engine/engine.h"

namespace syzygy::daemon {

class RoundLog {
 public:
  void see(const engine::Update& update) { take(*update.state, true); }
  // Records the state found at startup, without logging it.
  void know(const engine::TargetState& state) { take(state, false); }

 private:
  struct Seen {
    std::string epoch;
    Revision revision;
    std::map<RoundId, std::pair<round::State, Token>> rounds;
    std::map<PartyName, round::Rejection> rejected;
  };
  void take(const engine::TargetState& state, bool log_changes);

  mutable std::mutex mutex_;
  std::map<TargetName, Seen> known_;
};

}  // namespace syzygy::daemon
