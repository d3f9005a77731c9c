// refusals.h - completes a refusal that asks for a flag with the refusals that would follow it. Pure.
#pragma once

#include <functional>
#include <optional>

#include "migration/rewrite/split.h"

namespace syzygy::migration {

// Splits with these options, without writing or asking. Returns the refusal, if there is one.
using SplitAttempt = std::function<std::optional<Error>(const SplitOptions&)>;

// `first` is the refusal for `options`. The result keeps its reason and metadata.
Error with_later_refusals(Error first, SplitOptions options, const SplitAttempt& attempt);

}  // namespace syzygy::migration
