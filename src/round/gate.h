// gate.h - the release gate: whether old code may still run that a round's steps would break. Pure.
//
// A round is gated unless all its steps are pre-deploy. It tolerates the releases that its counted parties named; what
// else runs, or fell silent and is not known to have ended, keeps the gate shut.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "round/round.h"

namespace syzygy::round {

// The instances of one release in one party.
struct Running {
  PartyName party;
  ReleaseName release;
  std::uint32_t live = 0;
  std::uint32_t silent = 0;

  friend bool operator==(const Running&, const Running&) = default;
};
std::vector<Running> running(const ReleaseGate& gate);

bool is_gated(const Plan& plan);

// Whether an instance of any release but these has reported. If none has, old code may be running without a sidecar.
bool has_seen_other_release(const ReleaseGate& gate, const std::set<ReleaseName>& releases);

// What the gate says of `round` now, whatever its mode.
struct GateView {
  std::set<ReleaseName> tolerates;
  std::vector<Running> holds;       // what runs of other releases
  std::vector<PartyName> blind;     // parties that name a release, and of which no instance ever reported
  std::optional<Instant> opens_at;  // of a hold, if nothing comes back before
  bool unheard = false;             // the store began anew, and the instances are still being heard
  bool unconfirmed = false;  // a party is unattended, no other release ever reported, and no operator has checked

  [[nodiscard]] bool clear() const { return holds.empty() && blind.empty() && !opens_at && !unconfirmed; }
};
GateView look_at_gate(const Record& record, const Round& round, Instant now);

// Whether a round that gathers must wait for it: by its mode, and unless an operator let it pass.
bool gate_is_shut(const Record& record, const Round& round, Instant now);

// Why it is not clear, in words without times of day; empty: it is.
std::string why_not_clear(const GateView& view);

std::string_view to_string(GateMode mode);

}  // namespace syzygy::round
