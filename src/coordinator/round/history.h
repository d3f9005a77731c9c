// history.h - the state of a target as derived from its events alone.
//
// A View holds everything that a watcher may rely on. project() derives it from a record, and fold() updates it event
// by event; after each step the two must agree (invariant 14). Leases, deadlines and remembered requests are excluded,
// because they change without events.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "round/effect.h"
#include "round/round.h"

namespace syzygy::round {

struct RoundView {
  Generation generation;
  PlanHash hash;
  Quorum effective;
  State state = State::kGathering;
  std::map<IncarnationId, PartyName> live;  // members with a live lease or vote
  std::optional<Token> grant;
  bool severed = false;
  std::optional<Outcome> outcome;
  std::set<PartyName> acknowledged;
  std::set<RoundId> diverged;
  std::string step;  // the last step that the applier reported

  friend bool operator==(const RoundView&, const RoundView&) = default;
};

struct View {
  Revision revision;
  Token token;
  std::optional<Binding> binding;
  std::optional<Quorum> pin;
  std::set<PartyName> excused;
  std::map<RoundId, RoundView> rounds;
  bool resynchronising = false;
  std::set<std::pair<PartyName, ReleaseName>> running;

  friend bool operator==(const View&, const View&) = default;
};

View project(const Record& record);
void fold(View& view, const Event& event);

// Event::data for RoundOpened, RoundMoved with an outcome, PinSet and Bound.
std::string opened_data(const Round& round);
std::string outcome_data(const Outcome& outcome);
std::string pin_data(const std::optional<Quorum>& pin);
std::string binding_data(const Binding& binding);
// The plan hash in a RoundOpened event.
PlanHash opened_hash(const Event& event);

}  // namespace syzygy::round
