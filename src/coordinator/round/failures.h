// failures.h - maintains Annex::failures: a failed migration is shown until it is applied, withdrawn or aborted, which
// can be long after its round has retired. No election depends on it. Pure.
#pragma once

#include <cstddef>
#include <span>

#include "round/round.h"

namespace syzygy::round {

inline constexpr std::size_t kFailuresMax = 8;  // the oldest is forgotten

// The round has just ended, and has applied `done`.
void update_failures(Record& record, const Round& ended, std::span<const Step> done);
// The party is about to deploy a release that ships `shipped`.
void withdraw_failures(Record& record, const PartyName& party, const StepSet& shipped);
// Those of the plan's steps or, if `plan` is nullptr, the unresolved ones. False if there are none.
bool abort_failures(Record& record, const Plan* plan);

bool has_step(const Plan& plan, const Step& step);
// The newest failure of a migration that is still pending and wanted; nullptr if there is none.
const StepFailure* unresolved_failure(const Record& record);
bool is_unresolved(const Record& record, const StepFailure& failure);

}  // namespace syzygy::round
