// effect.h - the results of a step: events for the history, and replies.
//
// Effects are released only after their record is durable. Folding the events over a target's View (history.h) gives
// the View of the new record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "round/round.h"

namespace syzygy::round {

enum class EventKind : std::uint8_t {
  kRoundOpened = 1,
  kRoundMoved = 2,
  kPartyJoined = 3,
  kPartyReplaced = 4,
  kPartyLapsed = 5,
  kPartyRevived = 6,
  kPartyLeft = 7,
  kPartyVisited = 8,
  kApplierGranted = 9,
  kApplierClaimed = 10,
  kApplierDeclined = 11,
  kStepProgress = 12,
  kSevered = 13,
  kAcknowledged = 14,
  kPinSet = 15,
  kExcused = 16,
  kExcuseEnded = 17,
  kBound = 18,
  kDiverged = 19,
  kConverged = 20,
  kResolutionBegun = 21,
  kEvidence = 22,
  kRoundRetired = 23,
  kGraceGiven = 24,
  kTokenRaised = 25,
  kResyncBegun = 26,
  kResyncEnded = 27,
  kVoteStands = 28,
  kReleaseCame = 29,
  kReleaseGone = 30,
  kGateSet = 31,
  kReleaseSilent = 32,
  kReleaseHeard = 33,
};

struct Event {
  Revision revision;
  Instant at;
  EventKind kind = EventKind::kRoundOpened;
  RoundId round;
  PartyName party;
  IncarnationId incarnation;
  State from = State::kGathering;  // kRoundMoved
  State to = State::kGathering;    // kRoundMoved
  Token token;
  std::string text;   // the reason or a description, for display
  std::string actor;  // of an operator's action
  std::string data;   // further data for the fold (history.h)

  friend bool operator==(const Event&, const Event&) = default;
};

std::string encode(const Event& event);
Result<Event> decode_event(std::string_view bytes);

// The answer to one command. The current state is in the record that the step returned.
struct Reply {
  Verdict verdict = Verdict::kDone;
  std::optional<Error> error;  // with kRefused
  std::optional<RoundId> round;
  std::vector<RoundId> rounds;  // of a sever: every round that it affected
  std::size_t from_step = 0;    // kProceed
  Token token;                  // ResolveBegin: the one granted; Renew: the one still held
  std::optional<Instant> lease_until;
  std::string notice;
  bool vote_changed = false;  // the party now votes for something else than before

  friend bool operator==(const Reply&, const Reply&) = default;
};

}  // namespace syzygy::round
