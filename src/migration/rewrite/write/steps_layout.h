// steps_layout.h - turns the parts of a split migration into one steps file, and leaves every other file alone. Pure.
#pragma once

#include <string_view>

#include "base/result.h"
#include "migration/rewrite/split.h"
#include "migration/source/formats.h"
#include "migration/source/writing.h"

namespace syzygy::migration {

// Whether the migration's SQL depends on placeholders or templates, whose values a steps file would fix for all
// environments.
bool has_placeholders(const Migration& migration);

// `answers` are as in StepsFile. REQUIRES: `migration` is one of the listing, as written; the split has parts. Error:
// SPLIT_REFUSED.
Result<LaidFile> lay_out_steps(const Listing& listing, const Format& format, const Migration& migration,
                               const SplitResult& split, std::string_view answers,
                               StepsFormat steps_format = StepsFormat::kFirst);

}  // namespace syzygy::migration
