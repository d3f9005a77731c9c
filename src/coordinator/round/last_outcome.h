// last_outcome.h - what a record keeps of retired rounds: the last outcome, and the names of all parties that joined.
//
// It is for display and for checking whether a name is known; no outcome depends on it. It is stored as one round
// (Record::past). Pure.
#pragma once

#include <set>
#include <string>

#include "round/command.h"
#include "round/round.h"

namespace syzygy::round {

// Keeps a retiring round in Record::past if it is more informative than the one there. An outcome ranks above a round
// that ended without one, unless that round opened later.
void keep_last_outcome(Record& record, const Round& retires);

// Whether the member of an EXPIRED round waited until its deadline, and was not cancelled earlier.
bool waited_until_deadline(const Round& round, const Member& member);

// Whether `a` is more informative than `b`. REQUIRES: both have ended.
bool says_more(const Round& a, const Round& b);

// Updates Record::history from a joiner's snapshot, or from a round that succeeded.
void learn_history(Record& record, const Snapshot& seen, bool checked);
void learn_history(Record& record, const Round& succeeded);

// KnownHistory is stored as a round.
inline const RoundId kHistoryRound{"history"};
Round as_round(const KnownHistory& history);
KnownHistory history_of(const Round& round);

// Stores the names sent by a join that opened a round, and drops those of steps that no round has.
void learn_step_names(Record& record, const StepNames& told);
// Empty if only the step's ID is known.
std::string name_of(const Record& record, const Step& step);

// StepNames is stored as a round.
inline const RoundId kNamesRound{"names"};
Round as_round(const StepNames& names);
StepNames step_names_of(const Round& round);

// Every party that has joined, voted or reported on this target, or is on one of its rosters.
std::set<PartyName> known_parties(const Record& record);

// The parties that stayed in the previous round until it ended, or were expected there because of an earlier one.
std::set<PartyName> usual_parties(const Record& record, const Round& round);

// The name of which `name` is most likely a misspelling; empty if none is close.
std::string nearest(const PartyName& name, const std::set<PartyName>& names);

}  // namespace syzygy::round
