// region_terms.h - the wording for users, who know regions and need not know the protocol's terms. Pure.
#pragma once

#include <string>

#include "workflow/config.h"

namespace syzygy::workflow {

// Replaces "party" and "roster" in a sentence about coordination. Never pass text that quotes SQL or a database's
// error.
std::string in_region_terms(const Config& config, const std::string& text);

// Whether --region is one of `regions` or --expect. True without `regions`.
bool is_listed(const Config& config);

// The errors for a --region that is not set, or not listed.
std::string missing_party_text(const Config& config);
std::string unlisted_text(const Config& config);

}  // namespace syzygy::workflow
