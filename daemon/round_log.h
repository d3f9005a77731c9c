// round_log.h - logs each state change of a round, and counts waiting parties, from the engine's updates.
//
// Called concurrently from engine threads. It blocks only on its own short lock.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>

#include "engine/engine.h"

namespace syzygy::daemon {

class RoundLog {
 public:
  void see(const engine::Update& update) { take(*update.state, true); }
  // Records the state found at startup, without logging it.
  void know(const engine::TargetState& state) { take(state, false); }

  struct Waiting {
    std::size_t parties = 0;              // processes waiting in a round, excluding observers
    std::optional<Instant> oldest_since;  // start of the longest wait for a quorum
    std::size_t indeterminate = 0;        // targets that wait for an operator
  };
  [[nodiscard]] Waiting waiting() const;

 private:
  struct Seen {
    std::string epoch;
    Revision revision;
    std::map<RoundId, std::pair<round::State, Token>> rounds;
    Waiting waiting;
  };
  void take(const engine::TargetState& state, bool tell);

  mutable std::mutex mutex_;
  std::map<TargetName, Seen> known_;
};

}  // namespace syzygy::daemon
