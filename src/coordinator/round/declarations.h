// declarations.h - which releases a declaration of compatibility names, and how long it lasts. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "round/round.h"

namespace syzygy::round {

// `pattern` is a key of ReleaseGate::compatible.
bool matches_release(const std::string& pattern, const ReleaseName& release);

// Removes the applied steps of `plan` from the declarations, except those that a release needs in order to restart.
// Ends the declarations that have none left.
void update_declarations(Record& record, const Plan& plan, std::span<const Step> applied);

// The oldest declaration that covers no pending step and matches no instance. At the limit, a new one replaces it.
std::optional<std::string> spent_declaration(const Record& record);

}  // namespace syzygy::round
