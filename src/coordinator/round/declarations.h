// declarations.h - which releases a declaration of compatibility names, and how long it lasts. Pure.
#pragma once

#include <span>
#include <string>

#include "round/round.h"

namespace syzygy::round {

// `pattern` is a key of ReleaseGate::compatible.
bool matches_release(const std::string& pattern, const ReleaseName& release);

// Removes the applied steps of `plan` from the declarations, except those that a release needs in order to restart.
// Ends the declarations that have none left.
void update_declarations(Record& record, const Plan& plan, std::span<const Step> applied);

}  // namespace syzygy::round
