// refusals.h - completes a refusal that asks for a flag with the refusals that would follow it. Pure.
#pragma once

#include <cstddef>
#include <functional>

#include "migration/rewrite/split.h"
#include "migration/rewrite/split_verdict.h"

namespace syzygy::migration {

// Splits with these options, without writing or asking. Returns a recipe's refusal, or else the verdict.
using SplitAttempt = std::function<Result<SplitVerdict>(const SplitOptions&)>;

// Acts as if the flag that the refusal asks for had been passed. False if it asks for none, or for a choice.
bool assume_flag(const Error& refusal, SplitOptions& options);

// The line of the statement that a recipe's refusal is about; 0 if there is none.
std::size_t line_of(const Error& refusal);

// `first` is the refusal for `options`. The result keeps its reason and metadata.
Error with_later_refusals(Error first, SplitOptions options, const SplitAttempt& attempt);

}  // namespace syzygy::migration
