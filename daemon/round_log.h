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
  // An initial state is recorded without being logged.
  void see(const engine::Update& update);

 private:
  struct Seen {
    std::string epoch;
    Revision revision;
    std::map<RoundId, std::pair<round::State, Token>> rounds;
    std::map<PartyName, round::Rejection> rejected;
  };

  mutable std::mutex mutex_;
  std::map<TargetName, Seen> known_;
};

}  // namespace syzygy::daemon
