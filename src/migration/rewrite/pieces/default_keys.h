// default_keys.h - the keys and CHECKs that a value of --default must satisfy. Pure.
#pragma once

#include <string>

#include "base/result.h"
#include "migration/rewrite/context.h"

namespace syzygy::migration::recipes {

// `column` adds or drops the column. Describes the values that its keys accept, as a noun phrase; empty without a key.
std::string accepted_defaults(const Context& context, const Action& column);

// Refuses a value that one of them is certain to reject.
Result<void> check_default_against_keys(const Context& context, const Action& column, const std::string& given);

}  // namespace syzygy::migration::recipes
