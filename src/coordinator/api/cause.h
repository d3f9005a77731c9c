// cause.h - why a target is in its state, and what to do next.
//
// Lists, status, the dashboard, logs and pipelines all show this text. Pure: a function of the record alone, so times
// of day are fields, never part of the text.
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
  std::vector<std::string> arguments = {};  // of a syzygy command, unquoted
  bool recommended = false;  // the next step, or one of its alternatives. If no command has this, the first is
};

struct Lock {
  int pid = 0;
  std::string holder;
};

struct Cause {
  Attention attention = Attention::kQuiet;
  std::string text;  // the whole explanation in one line, for logs and the API field `text`
  std::vector<std::string> counts;
  std::vector<NextCommand> next;
  RoundId round;  // empty: the cause is about the target
  std::optional<round::State> state;
  std::vector<PartyName> here;
  std::vector<PartyName> missing;
  std::size_t missing_unnamed = 0;
  std::vector<PartyName> departed;  // joined with this plan and stopped waiting; never among `missing`
  std::string step;
  std::optional<Instant> since;
  std::optional<Instant> gives_up_at;
  std::optional<Instant> next_attempt_at;
  std::optional<Lock> lock;
  std::string label;  // a short title; empty: `state` is the best one
  std::vector<std::string>
      sentences;  // the same for a screen: the headline, then the reasons to list. Empty: use `text`

  // These extend both `text` and `sentences`, and escape control characters.
  void add(const std::string& sentence);
  void add(const Cause& later);
  // "Summary: a; b." in `text`. A screen lists the clauses, unless there is only one.
  void add(const std::string& summary, const std::vector<std::string>& clauses);
  // Begins the text with what led to the cause. It becomes the headline, unless the cause needs an operator.
  void add_background(const std::string& sentence);
};

// The round to show first: the one that holds the target, else the gathering round with the most parties, else the last
// that ended (round/last_outcome.h). nullptr if there has been none.
const round::Round* foremost(const round::Record& record);

Cause cause_of(const round::Record& record, const round::Round& r);
Cause cause_of(const round::Record& record, bool frozen = false);

// The party that last ran the round or, if none did, that determined its outcome.
PartyName ran_by(const round::Round& r);

}  // namespace syzygy::api
