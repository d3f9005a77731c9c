// rules.h - the rules whose findings `syzygy verify` reports. Plain values.
#pragma once

#include <span>

#include "migration/rules/rule.h"

namespace syzygy::verify {

extern const migration::Rule kBrokenQuery;
extern const migration::Rule kMustBeGone;
extern const migration::Rule kResultType;
extern const migration::Rule kLostIndex;
extern const migration::Rule kSkippedStatement;

// They are not among all_rules(), because they have no check of their own.
std::span<const migration::Rule* const> verification_rules();

}  // namespace syzygy::verify
