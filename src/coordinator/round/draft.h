// draft.h - a record while one step changes it: the record, the current time, and the events so far.
//
// Internal to src/coordinator/round. Every change that a watcher can see is noted as an event and takes one revision. A
// Draft belongs to one call of step(). References to rounds are valid until a round is added or retired.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "round/effect.h"
#include "round/round.h"
#include "round/transitions.h"

namespace syzygy::round {

class Draft {
 public:
  Draft(Record& record, Instant now, const Settings& settings) : record(record), now(now), settings(settings) {}

  Record& record;
  const Instant now;
  const Settings& settings;
  std::vector<Event> events;
  std::string broken;  // the first illegal transition

  Event& note(EventKind kind, const Round* round = nullptr);
  Event& note(EventKind kind, const Round* round, const Member& member);

  // Adds a gathering round as the next generation.
  Round& open(Round round, std::string why);

  // The only way to change a round's state. A transition that is not in the table sets `broken` and is not made.
  void move(Round& round, State to, std::string why);

  // Moves to SUCCEEDED, FAILED or INDETERMINATE and stores the outcome. A success supersedes the gathering rounds that
  // share a step with it.
  void conclude(Round& round, State to, Outcome outcome);

  // Ends a gathering round without an outcome: EXPIRED, DISSOLVED or SUPERSEDED.
  void end(Round& round, State to, std::string why);

  // Ends a round between two steps, as SUPERSEDED: the first `done` are applied, and the others stay pending.
  // REQUIRES: it has a last run, of which nothing is running.
  void stop(Round& round, std::size_t done, std::string why);

  // Ends the grant, if any, and moves to RECOVERING.
  void recover(Round& round, std::string why);

  // Raises the record's token to one that was seen in the target.
  void raise_token(Token seen, const Round* round);

  Round* find(const RoundId& id);
  Round* holder();

 private:
  void settle_time(Round& round);
  void learn_success(const Round& round);
};

// Far above any number of break-glass increments, and far below overflow.
inline constexpr Token kTokenMax{std::uint64_t{1} << 62};

}  // namespace syzygy::round
