// support.h - which parties count for each step of a round: its own members, and ballots that were cast for other
// plans.
//
// Pure. A Support refers to the record and the round, and is valid until either changes.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "round/round.h"

namespace syzygy::round {

// Whether votes for other plans can count for this one: it is gated, not opaque, and reverts nothing.
bool takes_ballots(const Plan& plan);

bool is_pending_and_gated(const ReleaseCatalog& catalog, const StepKey& key, const CatalogEntry& entry);

// Whether the ballot is current, contains the step, and was cast after the step was last applied or reverted.
bool supports(const ReleaseCatalog& catalog, const Ballot& ballot, const StepKey& key, Instant now);
// The time since which its party has voted for the step without a break. REQUIRES: it supports the step.
Instant supported_since(const ReleaseCatalog& catalog, const Ballot& ballot, const StepKey& key);

class Support {
 public:
  struct Backer {
    const Member* member = nullptr;  // of the round, or the voter of a lent ballot
    const Ballot* lent = nullptr;    // set if the party is not a member
    std::size_t steps = 0;           // it counts for this many steps from the start of the plan
  };

  // Since when a party has counted for a step without a break, and by what.
  struct Arrival {
    enum class Kind : std::uint8_t { kVote, kProcess, kVoteWithoutTerms };  // see vote_terms.h
    Instant at;
    Kind kind = Kind::kProcess;

    friend auto operator<=>(const Arrival&, const Arrival&) = default;
  };

  Support(const Record& record, const Round& round);

  // The parties that count for step `index`, without those that are off the round's roster.
  [[nodiscard]] std::vector<Backer> of(std::size_t index) const;
  // How many steps from the start of the plan have the round's quorum and that of each lent ballot.
  [[nodiscard]] std::size_t steps_with_quorum() const;
  // The arrival with which step `index` reached its quorum; the latest if it has not.
  [[nodiscard]] Arrival deciding(std::size_t index) const;
  // A lent ballot whose quorum step `index` lacks, or nullptr.
  [[nodiscard]] const Ballot* unmet(std::size_t index) const;

 private:
  [[nodiscard]] Arrival arrival_of(const Member& member, const StepKey& key) const;
  [[nodiscard]] std::vector<Backer> all_of(std::size_t index) const;
  [[nodiscard]] const Ballot* unmet(std::size_t index, std::span<const Backer> backers) const;
  [[nodiscard]] bool is_enough(std::size_t index, std::span<const Backer> backers) const;

  const Record& record_;
  const Round& round_;
  std::vector<Backer> backers_;  // not excused
};

// Whether any ballot could count for the round. If not, its members alone decide.
bool may_borrow(const Record& record, const Round& round);

// For how many steps from the start of the plan a member of `party` counts: all, unless the round is gathering and the
// party is a deployer (deployers.h).
std::size_t steps_of_member(const Record& record, const Round& round, const PartyName& party);

// The length of the longest prefix of the plan that has its quorum; 0 if that prefix has no gated step and is not the
// whole plan.
std::size_t voted_steps(const Record& record, const Round& round);

}  // namespace syzygy::round
