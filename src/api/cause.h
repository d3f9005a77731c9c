// cause.h - why a target stands where it stands, and what to type: the one place where these words are made.
//
// List, status, dashboard, log and pipelines all show them. Pure: a function of the record alone, so without times of
// day in the words; those are fields.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "round/round.h"

namespace syzygy::api {

// The numbers are those of the API.
enum class Attention : std::uint8_t { kNeedsSomebody = 1, kWaits = 2, kWorks = 3, kQuiet = 4 };

struct NextCommand {
  std::string command;
  std::string does;
};

struct Lock {
  int pid = 0;
  std::string holder;
};

struct Cause {
  Attention attention = Attention::kQuiet;
  std::string text;
  std::vector<std::string> counts;
  std::vector<NextCommand> next;
  RoundId round;  // empty: it speaks of the target
  std::optional<round::State> state;
  std::vector<PartyName> here;
  std::vector<PartyName> missing;
  std::size_t missing_unnamed = 0;
  std::string step;
  std::optional<Instant> since;
  std::optional<Instant> gives_up_at;
  std::optional<Instant> next_attempt_at;
  std::optional<Lock> lock;
};

// The round that matters most: the one that holds the target, else of those where somebody waits the one nearest to its
// quorum, else what ended last (round/past.h). nullptr: there never was one.
const round::Round* foremost(const round::Record& record);

Cause cause_of(const round::Record& record, const round::Round& r);
Cause cause_of(const round::Record& record, bool frozen = false);

// Who ran it last; where nobody did, who found its outcome.
PartyName ran_by(const round::Round& r);

}  // namespace syzygy::api
