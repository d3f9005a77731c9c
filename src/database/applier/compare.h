// compare.h - decides the result of a round from its plan and the target's history ("Applier lost" in PROTOCOL.md).
//
// Pure. REQUIRES: the snapshot of a completed claim for this round. It compares the round's steps with the history,
// never the claimer's own pending steps.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <variant>

#include "applier/target.h"
#include "base/plan.h"

namespace syzygy::applier {

// The target records this round's outcome, which takes precedence over whatever is pending now.
struct OutcomeInTarget {
  history::Outcome outcome = history::Outcome::kSucceeded;
  friend bool operator==(const OutcomeInTarget&, const OutcomeInTarget&) = default;
};
// Nothing of the round is pending: SUCCEEDED.
struct NothingPending {
  friend bool operator==(const NothingPending&, const NothingPending&) = default;
};
// steps[from..] are pending and may be applied.
struct SuffixPending {
  std::size_t from = 0;
  friend bool operator==(const SuffixPending&, const SuffixPending&) = default;
};
// INDETERMINATE: this round or a lost one started the step outside a transaction, and its outcome is unknown.
struct BegunUnfinished {
  StepId step;
  RoundId by;
  friend bool operator==(const BegunUnfinished&, const BegunUnfinished&) = default;
};
// INDETERMINATE: the previous run was unfenced and may still be running, or the plan is opaque.
struct OutcomeUnknown {
  std::string why;
  friend bool operator==(const OutcomeUnknown&, const OutcomeUnknown&) = default;
};
// FAILED if the round has reached APPLYING, otherwise SUPERSEDED. `why` says what was committed.
struct CannotResume {
  std::vector<StepId> committed;  // by this round
  std::string why;
  friend bool operator==(const CannotResume&, const CannotResume&) = default;
};

using Comparison =
    std::variant<OutcomeInTarget, NothingPending, SuffixPending, BegunUnfinished, OutcomeUnknown, CannotResume>;

// The step's mark, if it was started outside a transaction and its outcome is unknown; otherwise null.
const history::BegunStep* unfinished(const history::Snapshot& snapshot, const StepId& id);

// The first step that the history lacks: an up that is not applied or has another checksum, or a down whose up is still
// applied. nullopt if there is none, or if the plan is opaque.
std::optional<StepId> first_missing(const Plan& plan, const history::Snapshot& snapshot);

// `last_run` is the previous claim (Claimed::previous). It matters only if it belongs to the same round.
Comparison compare(const Plan& plan, const RoundId& round, const history::Snapshot& snapshot,
                   const history::ClaimRow& last_run);

}  // namespace syzygy::applier
